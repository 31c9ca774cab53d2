// The HTTP interface of a node: the path, method and handler of each route.
import {
  absentHandlers,
  alertsHandler,
  type ApiCall,
  ApiError,
  type BackupAnswerer,
  backupHandler,
  buildInfoHandler,
  cleanTombstonesHandler,
  type DeleteSeriesDependencies,
  deleteSeriesHandler,
  type ClusterControl,
  configHandler,
  decommissionHandler,
  endQueryHandler,
  errorAnswer,
  featuresHandler,
  flagsHandler,
  healthyHandler,
  importTextHandler,
  interfaceAssetHandler,
  type InterfaceFiles,
  interfacePageHandler,
  interfacePages,
  type KeptTrace,
  type LogInControl,
  logInHandler,
  logOutHandler,
  mayStopHandler,
  metadataHandler,
  otlpHandler,
  Parameters,
  prometheusPages,
  type QueryActivity,
  readChangeParameters,
  readRemoteReadTexts,
  readyHandler,
  redirectHandler,
  recommissionHandler,
  removeHandler,
  type RuntimeInfo,
  runtimeInfoHandler,
  snapshotHandler,
  statusHandler,
  successAnswer,
  toApiError,
  traceHandler,
  type TsdbMaintenance,
  userHandler,
  userOf,
  versionHandler,
  writeHandler,
  type WriteObserver,
  type WriteQueue,
  type WriteTranslator,
} from '../api/index.ts';
import { errorMessage, hasCode } from '../base/index.ts';
import { compileRegex } from '../model/index.ts';
import type { HttpHandler } from '../ports/index.ts';
import type { MetadataPage } from '../storage/index.ts';
import { writeBodyBytesMax, writeRetryAfterSeconds } from './limits.ts';
import { expositionContentType, expositionText } from './metrics/exposition.ts';
import type { MetricFamily } from './metrics/registry.ts';
import { selfMetrics } from './metrics/self-metrics.ts';
import type { Access, NodeRoute } from './http/middleware.ts';
import { openApiHandler } from './http/openapi.ts';
import type { QueryPool } from './query/pool.ts';
import type { UntranslatedBody } from './write/otlp-role.ts';

export interface RouteDependencies {
  readonly queue: WriteQueue;
  readonly otlp: WriteTranslator<UntranslatedBody>;
  readonly queries: QueryPool;
  readonly queryActivity: QueryActivity;
  readonly writeReport: WriteObserver;
  readonly version: string;
  readonly runtimeVersion: string;
  readonly flags: Readonly<Record<string, string>>;
  readonly isAdminOn: boolean;
  readonly externalUrl: URL | undefined;
  readonly interfaceFiles: InterfaceFiles;
  isReady(): boolean;
  /** A message if the node is ready but can't do everything, such as on a full disk. */
  limitation(): string | undefined;
  /** Why an active member is not ready, if it is not. */
  hindrance(): string | undefined;
  mayStop(): Promise<boolean>;
  collect(): Promise<readonly MetricFamily[]>;
  runtimeInfo(): RuntimeInfo;
  metadata(metric: string | undefined): Promise<MetadataPage>;
  readonly cluster: ClusterControl;
  readonly logIn: LogInControl;
  trace(traceId: string): readonly KeptTrace[];
  /** Returns a value that can be sent as JSON. */
  storageStatus(): Promise<unknown>;
  nodeStatus(): Promise<unknown>;
  deleteSeries: DeleteSeriesDependencies['deleteSeries'];
  readonly cleanDeleted: TsdbMaintenance['cleanDeleted'];
  readonly snapshot: TsdbMaintenance['snapshot'];
  readonly answerBackup: BackupAnswerer;
  nowMs(): number;
  /** Writes the head to parts. */
  flush(): Promise<void>;
  /** Merges parts until nothing is left to merge. */
  compact(): Promise<void>;
}

const getPost = ['GET', 'POST'];
const get = ['GET'];
const getHead = ['GET', 'HEAD'];

/** Each route declares the permission that it needs. The middleware checks it. */
export function nodeRoutes(dependencies: RouteDependencies): NodeRoute[] {
  const { queue, queries, flags } = dependencies;
  const routes: NodeRoute[] = [];
  const add = (access: Access, methods: readonly string[], path: string, handler: HttpHandler): void => {
    routes.push({ access, methods, path, handler });
  };
  const addFollowed = (access: Access, methods: readonly string[], path: string, handler: HttpHandler): void => {
    routes.push({ access, methods, path, handler, isFollowed: true });
  };
  const addQuery = (methods: readonly string[], path: string, endpoint: ApiCall['endpoint']): void =>
    addFollowed('read', methods, path, async (request) =>
      queries.answer(request, endpoint, await userOf(request, dependencies.logIn)),
    );

  const limits = {
    bodyBytesMax: writeBodyBytesMax,
    retryAfterSeconds: writeRetryAfterSeconds,
  };
  const write = writeHandler(queue, limits, dependencies.writeReport);
  addFollowed('write', ['POST'], '/api/v1/write', write);
  addFollowed('write', ['POST'], '/write', write);
  const translating = { queue, translator: dependencies.otlp, limits, observer: dependencies.writeReport };
  addFollowed('write', ['POST'], '/api/v1/otlp/v1/metrics', otlpHandler(translating));
  const importText = importTextHandler(translating, dependencies.nowMs);
  addFollowed('write', ['POST', 'PUT'], '/api/v1/import/prometheus', importText);
  addFollowed('write', ['POST', 'PUT'], '/api/v1/import/prometheus/metrics/*', importText);

  addQuery(getPost, '/api/v1/query', 'query');
  addQuery(getPost, '/api/v1/query_range', 'query_range');
  addQuery(get, '/federate', 'federate');
  addQuery(getPost, '/api/v1/series', 'series');
  addQuery(getPost, '/api/v1/series/nodes', 'series_nodes');
  addQuery(getPost, '/api/v1/labels', 'labels');
  addQuery(get, '/api/v1/label/:name/values', 'label_values');
  addQuery(getPost, '/api/v1/format_query', 'format_query');
  addQuery(getPost, '/api/v1/parse_query', 'parse_query');
  addQuery(getPost, '/api/v1/query_exemplars', 'query_exemplars');
  addQuery(get, '/api/v1/rules', 'rules');
  addQuery(getPost, '/api/v1/search/metric_names', 'search_metric_names');
  addQuery(getPost, '/api/v1/search/label_names', 'search_label_names');
  addQuery(getPost, '/api/v1/search/label_values', 'search_label_values');
  addFollowed('read', ['POST'], '/api/v1/read', async (request) =>
    queries.answer(request, 'remote_read', await userOf(request, dependencies.logIn), readRemoteReadTexts),
  );
  addQuery(get, '/api/v1/status/tsdb', 'tsdb');
  addQuery(get, '/api/v1/status/tsdb/blocks', 'tsdb_blocks');
  addQuery(getPost, '/api/v1/cardinality', 'cardinality');
  addQuery(getPost, '/api/v1/admin/tsdb/delete_series/preview', 'delete_preview');

  add('read', get, '/api/v1/alerts', alertsHandler);
  for (const [path, handler] of Object.entries(absentHandlers)) add('read', get, path, handler);
  const features = featuresHandler(dependencies.isAdminOn, () => import('../promql/parse/index.ts'));
  add('read', get, '/api/v1/features', features);
  add('read', get, '/api/v1/metadata', metadataHandler(dependencies.metadata));
  add('read', get, '/api/v1/status/buildinfo', buildInfoHandler(dependencies.version, dependencies.runtimeVersion));
  add('read', get, '/version', versionHandler(dependencies.runtimeVersion));
  add('read', get, '/api/v1/status/self_metrics', selfMetricsHandler(dependencies.collect));
  add('read', get, '/api/v1/status/runtimeinfo', runtimeInfoHandler(dependencies.runtimeInfo));
  add('read', get, '/api/v1/status/flags', flagsHandler(flags));
  add('read', get, '/api/v1/status/config', configHandler(flags));

  add(
    'read',
    get,
    '/api/v1/status/cluster',
    statusHandler(() => dependencies.cluster.status()),
  );
  add('read', get, '/api/v1/status/storage', statusHandler(dependencies.storageStatus));
  add('read', get, '/api/v1/status/node', statusHandler(dependencies.nodeStatus));
  const { queryActivity } = dependencies;
  add(
    'read',
    get,
    '/api/v1/status/active_queries',
    statusHandler(async () => queryActivity.active()),
  );
  add(
    'read',
    get,
    '/api/v1/status/top_queries',
    statusHandler(async () => queryActivity.top()),
  );
  const { deleteSeries, nowMs } = dependencies;
  add(
    'admin',
    ['POST', 'PUT'],
    '/api/v1/admin/tsdb/delete_series',
    deleteSeriesHandler({ frontEnd, deleteSeries, nowMs }),
  );
  add('admin', ['POST', 'PUT'], '/api/v1/admin/tsdb/clean_tombstones', cleanTombstonesHandler(dependencies));
  add('admin', ['POST', 'PUT'], '/api/v1/admin/tsdb/snapshot', snapshotHandler(dependencies));
  add('backup', ['POST'], '/api/v1/backup', backupHandler(dependencies.answerBackup, false));
  const restore = backupHandler(dependencies.answerBackup, true);
  routes.push({
    access: 'admin',
    methods: ['POST'],
    path: '/api/v1/admin/restore',
    handler: restore,
    hasBinaryBody: true,
  });
  add('admin', ['POST'], '/api/v1/admin/cluster/decommission', decommissionHandler(dependencies.cluster));
  add('admin', ['POST'], '/api/v1/admin/cluster/recommission', recommissionHandler(dependencies.cluster));
  add('admin', ['POST'], '/api/v1/admin/cluster/remove', removeHandler(dependencies.cluster));
  add('admin', ['POST'], '/api/v1/admin/queries/end', endQueryHandler(dependencies.queryActivity, dependencies.logIn));

  const page = interfacePageHandler(dependencies.interfaceFiles);
  // Prometheus's links begin with /graph.
  const pages = ['', 'graph', ...interfacePages(dependencies.interfaceFiles)];
  for (const name of pages) add('read', getHead, `/${name}`, page);
  for (const [path, place] of Object.entries(prometheusPages)) add('read', getHead, path, redirectHandler(place));
  add('public', [...getHead, 'POST'], '/login', logInHandler(dependencies.logIn));
  add('public', ['POST'], '/logout', logOutHandler(dependencies.logIn));
  add('read', get, '/api/v1/status/trace/:id', traceHandler(dependencies.trace));
  add('read', get, '/api/v1/status/user', userHandler(dependencies.logIn));
  add('read', getHead, '/assets/:file', interfaceAssetHandler(dependencies.interfaceFiles));
  add('public', getHead, '/-/healthy', healthyHandler);
  add(
    'public',
    getHead,
    '/-/ready',
    readyHandler(dependencies.isReady, dependencies.limitation, dependencies.hindrance),
  );
  add('public', getHead, '/-/may-stop', mayStopHandler(dependencies.mayStop));
  add('read', getHead, '/metrics', async () => ({
    status: 200,
    headers: { 'content-type': expositionContentType },
    body: expositionText(await dependencies.collect()),
  }));
  add('admin', ['POST'], '/internal/flush', maintenance(dependencies.flush));
  add('admin', ['POST'], '/internal/compact', maintenance(dependencies.compact));
  const { version, externalUrl, logIn } = dependencies;
  const facts = { version, externalUrl, isLogInOn: () => logIn.isOn() };
  add('read', get, '/api/v1/openapi.yaml', openApiHandler(routes, facts));
  return routes;
}

/**
 * Loads the parser of PromQL when it is first needed: the main thread evaluates no queries, and most nodes never delete
 * anything.
 */
async function frontEnd(): ReturnType<DeleteSeriesDependencies['frontEnd']> {
  const [parse, numbers] = await Promise.all([
    import('../promql/parse/index.ts'),
    import('../promql/numbers/index.ts'),
  ]);
  return { parse, numbers };
}

function selfMetricsHandler(collect: RouteDependencies['collect']): HttpHandler {
  return async ({ queryText }) => {
    const pattern = new Parameters(queryText).get('metric_name_pattern');
    try {
      const regex = pattern === '' ? undefined : compileRegex(pattern);
      return successAnswer(selfMetrics(await collect(), (name) => regex?.testExact(name) ?? true));
    } catch (error) {
      const isRefused = hasCode(error, 'REGEX_INVALID');
      const reason = `invalid metric_name_pattern: ${errorMessage(error)}`;
      return errorAnswer(isRefused ? new ApiError('bad_data', reason) : toApiError(error));
    }
  };
}

/** Runs maintenance at once, for tests and benchmarks that can't wait for the node's schedule. */
function maintenance(run: () => Promise<void>): HttpHandler {
  return async (request) => {
    try {
      await readChangeParameters(request, {});
      await run();
      return { status: 204, headers: {} };
    } catch (error) {
      if (error instanceof ApiError) return errorAnswer(error);
      return {
        status: 500,
        headers: { 'content-type': 'text/plain; charset=utf-8' },
        body: `${errorMessage(error)}\n`,
      };
    }
  };
}

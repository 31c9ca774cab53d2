// The routes that tell about the node itself.
import {
  absentRoutes,
  ApiError,
  buildInfoHandler,
  featuresHandler,
  flagsHandler,
  healthyHandler,
  overseenBy,
  readerOf,
  Parameters,
  readyHandler,
  runtimeInfoHandler,
  statusHandler,
  successAnswer,
  versionHandler,
} from '../../api/index.ts';
import { errorMessage, hasCode } from '../../base/index.ts';
import { compileRegex } from '../../model/index.ts';
import type { Disk, HttpHandler } from '../../ports/index.ts';
import { hasRoom } from '../../storage/index.ts';
import { expositionContentType, expositionText } from '../metrics/exposition.ts';
import { selfMetrics } from '../metrics/self-metrics.ts';
import { optionFlags } from '../common/options.ts';
import { type NodeRoute, plainAnswer, route, showingOwnState, withTenancy } from '../common/route.ts';
import type { NodeFacts } from '../common/config.ts';
import type { ShownConfigSources } from './shown-config.ts';
import type { NodeReporter } from './reporter.ts';

interface StatusServices extends ShownConfigSources {
  readonly facts: NodeFacts;
  readonly disk: Disk;
  readonly reporter: NodeReporter;
  isReady(): boolean;
  /** Why a member is not ready. */
  hindrance(): string | undefined;
}

export function statusRoutes(services: StatusServices): NodeRoute[] {
  const { config, facts, disk, reporter } = services;
  const { version, runtimeVersion } = facts;
  const flags = flagsHandler(optionFlags(config.given), () => reporter.retention());
  const configuration = statusHandler(async (request) => {
    const { shownConfig } = await import('./shown-config.ts');
    return { yaml: await shownConfig(services, request) };
  });
  // The node is still ready, because it answers queries.
  const limitation = () => (hasRoom(disk) ? undefined : 'The disk is full: writes are refused until there is room.');
  const ready = readyHandler(services.isReady, limitation, services.hindrance);
  const features = featuresHandler(config.isHttpAdminOn, () => import('../../promql/parse/index.ts'));
  const runtimeInfo = runtimeInfoHandler(() => reporter.runtimeInfo());
  const storage = statusHandler((request) => reporter.storageStatus(overseenBy(request)));
  const node = statusHandler((request) => reporter.nodeStatus(overseenBy(request)));
  const problems = statusHandler((request) => reporter.problems.page(readerOf(request)));
  const settings = statusHandler(() => reporter.settings());
  const metrics: HttpHandler = async () => ({
    status: 200,
    headers: { 'content-type': expositionContentType },
    body: expositionText(await reporter.collect()),
  });
  const common = [
    route('public', 'GET HEAD OPTIONS /-/healthy', 'Liveness check', healthyHandler, plainAnswer),
    route('public', 'GET HEAD OPTIONS /-/ready', 'Readiness check', ready, plainAnswer),
    route('read', 'GET /api/v1/features', 'The features that clients can use', features),
    route('read', 'GET /api/v1/status/buildinfo', 'Versions', buildInfoHandler(version, runtimeVersion)),
    route(
      'read',
      'GET /version',
      'The version of the Prometheus API that the node implements',
      versionHandler(runtimeVersion),
    ),
    ...absentRoutes.map(({ path, text, handler, ...details }) => route('read', `GET ${path}`, text, handler, details)),
  ];
  return showingOwnState([
    ...withTenancy('none', common),
    route('read', 'GET HEAD /metrics', 'The metrics of the node itself', metrics, plainAnswer),
    route('read', 'GET /api/v1/status/self_metrics', 'The same as JSON', selfMetricsHandler(reporter), {
      parameters: 'metric_name_pattern',
    }),
    route('read', 'GET /api/v1/status/runtimeinfo', 'The process', runtimeInfo),
    route('read', 'GET /api/v1/status/flags', 'The flags', flags),
    route(
      'read',
      'GET /api/v1/status/config',
      'Intervals, external labels and jobs as YAML; for operators, the whole configuration',
      configuration,
      { tenancy: 'own' },
    ),
    route('read', 'GET /api/v1/status/storage', 'The disk of this node', storage),
    route('read', 'GET /api/v1/status/node', 'This node: versions, problems, memory, limits, flags', node),
    route('read', 'GET /api/v1/status/problems', 'The problems of all members', problems, { tenancy: 'own' }),
    route('read', 'GET /api/v1/status/settings', 'The settings in effect, and where they come from', settings, {
      tenancy: 'all',
    }),
  ]);
}

function selfMetricsHandler(reporter: NodeReporter): HttpHandler {
  return async ({ queryText }) => {
    const regex = namePattern(new Parameters(queryText).get('metric_name_pattern'));
    return successAnswer(selfMetrics(await reporter.collect(), (name) => regex?.testExact(name) ?? true));
  };
}

function namePattern(text: string): ReturnType<typeof compileRegex> | undefined {
  try {
    return text === '' ? undefined : compileRegex(text);
  } catch (error) {
    if (!hasCode(error, 'REGEX_INVALID')) throw error;
    throw new ApiError('bad_data', `invalid metric_name_pattern: ${errorMessage(error)}`);
  }
}

// Connects the routes of a node with its services.
import type { Matcher } from '../model/index.ts';
import { randomHex } from '../ports/index.ts';
import { encodeSelectors, hasRoom } from '../storage/index.ts';
import { mayStopCheck } from './cluster/may-stop.ts';
import type { ClusterStatusPage } from './cluster/status.ts';
import type { NodeConfig, NodeFacts } from './config.ts';
import type { HttpFront } from './http/front.ts';
import { optionFlags } from './options.ts';
import { nodeRoutes } from './routes.ts';
import { DeleteAllowance } from './tenants/delete-allowance.ts';
import type { NodeRoute } from './route.ts';
import type { NodePorts, NodeServices } from './services.ts';

export interface RoutedNode {
  readonly config: NodeConfig;
  readonly ports: NodePorts;
  readonly facts: NodeFacts;
  readonly services: NodeServices;
  readonly front: HttpFront;
  readonly reload: () => Promise<void>;
}

/** Part of the answer of /-/ready. The node is still ready, because it answers queries. */
const diskFullText = 'The disk is full: writes are refused until there is room.';

export function connectedRoutes(node: RoutedNode): NodeRoute[] {
  const { config, ports, facts, services, front, reload } = node;
  const { clock } = ports;
  const deletes = new DeleteAllowance(clock);
  return nodeRoutes({
    ...front.dependencies,
    queue: services.queue,
    otlp: services.otlp,
    queries: services.queries,
    queryActivity: services.queries.watched,
    writeReport: services.writeReport,
    version: facts.version,
    runtimeVersion: facts.runtimeVersion,
    flags: optionFlags(config.given),
    isAdminOn: config.isHttpAdminOn,
    externalUrl: config.externalUrl,
    interfaceFiles: facts.interfaceFiles,
    isReady: () => services.isReady,
    limitation: () => (hasRoom(ports.disk) ? undefined : diskFullText),
    hindrance: () => services.member?.hindrance,
    mayStop: mayStopCheck(clock, () => services.member?.freshStatus() ?? clusterStatus(node)),
    reporter: services.reporter,
    threads: ports.threads,
    series: services.series,
    documents: services.documents,
    tenantSwitch: services.tenantSwitch,
    reload,
    allowDelete: (tenant) => deletes.take(tenant),
    backfill: (call) => services.rules.backfill(call),
    askAboutTargets: (question) => services.scraping.ask(question),
    cluster: {
      status: () => clusterStatus(node),
      decommission: async (isForced) => services.joinedMember().decommission(isForced),
      recommission: async () => services.joinedMember().recommission(),
      remove: async (target) => services.joinedMember().remove(target),
    },
    clusterStatus: () => clusterStatus(node),
    answerBackup: (message, mayChange) => services.backups.answer(message, mayChange),
    ingester: services.storage.ingester,
    compactor: services.storage.compactor,
    deleteSeries: (selectors, startMs, endMs) => deleteSeries(node, selectors, startMs, endMs),
    nowMs: () => clock.nowMs(),
  });
}

async function clusterStatus({ config, services }: RoutedNode): Promise<ClusterStatusPage> {
  if (config.cluster) {
    const page = await services.joinedMember().status();
    return { ...page, events: [...(page.events ?? []), ...services.documents.problems()] };
  }
  const { standaloneStatus } = await import('./cluster/status.ts');
  return standaloneStatus(services.isReady, services.reporter.vitals.current);
}

/** Resolves when the delete is on disk here; in a cluster, on two members. */
async function deleteSeries(
  { config, ports, services }: RoutedNode,
  selectors: readonly (readonly Matcher[])[],
  startMs: number,
  endMs: number,
): Promise<void> {
  const id = randomHex(ports.random, 16);
  const encoded = encodeSelectors(selectors);
  if (config.cluster) {
    await services.joinedMember().delete({ id, matchers: encoded, fromMs: startMs, toMs: endMs });
  } else {
    await services.storage.ingester.call('delete', [{ id, selectors: encoded, startMs, endMs }]);
    await services.backups.noteDelete({ id, selectors, startMs, endMs });
  }
  ports.log.info('series-deleted', { id, startMs, endMs });
}

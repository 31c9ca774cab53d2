// The ingester worker: decodes writes, appends them to the WAL and keeps the head. If the WAL can't continue after a
// failure, the error ends the thread and with it the process. With a channel `replica`, the worker also serves the
// cluster's protocols.
import { codeOf, errorFields, present, reportIfBug, RpcPeer } from '../../base/index.ts';
import { ingesterForReplica, serveReplicaIngester, watchLosses } from '../../distributed/index.ts';
import {
  ActiveSeriesFile,
  identifyStore,
  Ingester,
  MetadataFile,
  type ReplicationOptions,
  type StoreIdentity,
} from '../../storage/index.ts';
import type { IngesterHandlers, IngesterQuestions } from './ingester-protocol.ts';
import { threadStarter } from './ingester-threads.ts';
import { type BodyMessage, packResult, type ResultMessage } from './write-messages.ts';
import { ReaderConnections } from './readers.ts';
import { type RoleContext, type StorageStart, storagePorts } from '../common/role.ts';

export async function startIngesterRole(role: RoleContext): Promise<void> {
  const start = role.start as StorageStart;
  const storage = storagePorts(role.ports, start);
  const { memory } = start;
  const { replica } = role.channels;
  // The protocols ask for dirty marks through an object that exists only after the ingester has opened.
  const marks = Promise.withResolvers<() => Promise<Uint8Array>>();
  const replication: ReplicationOptions = { onLogCut: async () => (await marks.promise)() };
  const owners = {
    catchUp: (): Promise<void> => main.call('catchUp', undefined),
    ask: (keys: Float64Array): Promise<Uint8Array> => main.call('askOwners', keys),
  };
  const spawn = threadStarter(present(role.channels['threads'], 'channel for threads'), role.createChannel);
  const ingester = await Ingester.open({
    ...storage,
    compactor: present(role.channels['compactor'], 'channel to the compactor'),
    onFatal: role.fail,
    spawn,
    fronts: memory.frontsCount > 0 ? { count: memory.frontsCount, spawn: () => spawn('front') } : undefined,
    limits: {
      headBytesMax: memory.headBytesMax,
      lanesCount: memory.lanesCount,
      laneThreadsCount: memory.laneThreadsCount,
      replayThreadsCount: memory.replayThreadsCount,
      ...(memory.areLanesFixed ? { seriesForLanes: 0 } : {}),
      pendingBytesMax: memory.pendingBytesMax,
      wire: { cacheBytesMax: memory.seriesCacheBytesMax, decompressedBytesMax: memory.requestBytesMax },
    },
    ...(replica ? { replication, owners } : {}),
  });
  const metadataFile = new MetadataFile(ingester.metadata, storage, role.fail);
  const { activeSeries } = ingester;
  const seriesFile = new ActiveSeriesFile(activeSeries, storage, role.fail);
  const readers = new ReaderConnections((channel) => ingester.serve(channel));
  let identity: StoreIdentity | undefined;
  if (replica) {
    identity = identifyStore(ingester.state, storage.random, storage.disk.identity(), []);
    replica.gather?.();
    marks.resolve(serveReplicaIngester(replica, ingesterForReplica(ingester)));
    void watchLosses(ingester, storage, role.fail);
  }

  const writeOne = async ([
    buffer,
    lengthBytes,
    version,
    tenant,
    user = '',
    address,
    upsCount,
    isAgeLimited,
  ]: BodyMessage): Promise<ResultMessage> => {
    const sender = address === undefined ? undefined : { user, address, upsCount, isAgeLimited };
    try {
      return packResult({
        outcome: await ingester.write(new Uint8Array(buffer, 0, lengthBytes), version, tenant, sender),
      });
    } catch (error) {
      reportIfBug(error);
      return { errorCode: codeOf(error), fields: errorFields(error) };
    }
  };

  const handlers: IngesterHandlers = {
    write: (bodies) => Promise.all(bodies.map(writeOne)),
    connectReader: (connection) => readers.connect(connection),
    disconnectReader: ({ readerId }) => readers.disconnect(readerId),
    replayed: () => ingester.replayed,
    identify: () => present(identity, 'store of a cluster'),
    status: () => ingester.status(),
    metadata: ({ metric, tenants }) => ingester.metadata.page(metric, tenants),
    metadataOf: ({ metrics, tenants }) => ingester.metadata.of(metrics, tenants),
    metadataDigests: () => ingester.metadata.digests(),
    metadataDifference: ({ digests, firstGroup }) => ingester.metadata.difference(digests, firstGroup),
    mergeMetadata: (entries) => ingester.metadata.merge(entries),
    allMetadata: () => ingester.metadata.encode(),
    restoreMetadata: (entries) => metadataFile.restore(entries),
    setLimits: ({ limits, ruleNames }) => {
      activeSeries.setLimits(limits, ruleNames);
      seriesFile.follow();
    },
    setLimitsSource: (source) => void (activeSeries.remedies.source = source),
    seriesReport: (tenants) => activeSeries.report(tenants),
    seriesByMetric: (tenants) => activeSeries.countsByMetric(tenants),
    seriesTotals: () => activeSeries.totals(),
    areSeriesActive: (keys) => activeSeries.areActive(keys),
    seriesShare: (share) => activeSeries.encode(share),
    mergeSeriesShare: (share) => activeSeries.merge(share),
    flush: () => {
      metadataFile.save();
      return ingester.flushNow();
    },
    delete: (rules) => ingester.delete(rules),
    close: async () => {
      metadataFile.close();
      await Promise.all([seriesFile.close(), ingester.close()]);
    },
  };
  const main: RpcPeer<IngesterQuestions> = new RpcPeer(role.channel, handlers);
}

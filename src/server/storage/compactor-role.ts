// The compactor worker, which alone writes MANIFEST. With a channel `pool`, writers write parts for it. With a channel `replica`, it also
// serves the cluster's protocols.
//
// It keeps the priority of writes, because they wait for it: it commits every flush, and writes it too on a node without writers. A thread
// cannot raise its priority again, so the merges that it runs itself have that priority too.
import { writtenNamesIn } from '../../documents/index.ts';
import { present, RpcPeer } from '../../base/index.ts';
import { serveReplicaCompactor } from '../../distributed/index.ts';
import { Compactor, stateFiles, StateFiles } from '../../storage/index.ts';
import { bucketOf } from './bucket-client.ts';
import type { CompactorHandlers, CompactorEvents } from './ingester-protocol.ts';
import { ReaderConnections } from './readers.ts';
import { type RoleContext, type StorageStart, storagePorts } from '../common/role.ts';

export async function startCompactorRole(role: RoleContext): Promise<void> {
  const start = role.start as StorageStart;
  const { pool, replica } = role.channels;
  const ports = storagePorts(role.ports, start);
  const compactor = await Compactor.open({
    ...ports,
    bucket: bucketOf(role),
    ruleNames: () => {
      const saved = new StateFiles(ports.disk, role.fail, '.').load(stateFiles.documents.name);
      return saved ? writtenNamesIn(saved) : [];
    },
    isScraping: start.memory.scrapeBytesMax > 0,
    retention: start.retention,
    memory: start.memory,
    ingesters: [present(role.channels['ingester'], 'channel to the ingester')],
    onFatal: role.fail,
    isInterrupted: role.isInterrupted,
    isReplica: replica !== undefined,
    pool: pool && { channel: pool, count: start.memory.writersCount },
  });
  const readers = new ReaderConnections((channel) => compactor.serve(channel));
  if (replica) serveReplicaCompactor(replica, compactor);
  const handlers: CompactorHandlers = {
    connectReader: (connection) => readers.connect(connection),
    disconnectReader: ({ readerId }) => readers.disconnect(readerId),
    report: () => compactor.report(),
    compact: () => compactor.compactNow(),
    wantRetention: (wanted) => compactor.wantRetention(wanted),
    pendingDeletesSize: () => compactor.pendingDeletesSize(),
    cleanDeleted: () => compactor.cleanDeleted(),
    allowTenants: () => compactor.allowTenants(),
    limitPresent: (timeMs) => compactor.limitPresent(timeMs),
    setBucket: (settings) => compactor.moves.configure(settings),
    bucketStores: () => compactor.moves.stores(),
    giveUpStore: ({ store, members }) => compactor.moves.giveUp(store, members),
    snapshot: () => compactor.snapshot(),
    tombstoneSeq: (deleteIds) => compactor.pieces.tombstoneSeq(deleteIds),
    commitRestored: ({ directories, dayStartMs, tombstoneSeq }) =>
      compactor.commitRestored(directories, dayStartMs, tombstoneSeq),
    awaitRoom: (restoredFromMs) => compactor.awaitRoom(restoredFromMs),
    unreadable: ({ isConfirmed }) => compactor.unreadable(isConfirmed),
    endRestore: (terms) => compactor.endRestore(terms),
    giveUpUnreadable: (ids) => compactor.giveUpUnreadable(ids),
    close: () => compactor.close(),
  };
  const main = new RpcPeer<CompactorEvents>(role.channel, handlers);
  compactor.watchWork((report) => main.notify('working', report));
}

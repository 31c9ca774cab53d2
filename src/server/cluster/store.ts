// Connects the threads of this node's storage for the cluster's protocols. The ingester and the compactor serve their
// parts on channels of their own, and separate workers read. The main thread holds the object that calls them.
import { reportIfBug, RpcPeer } from '../../base/index.ts';
import type { Channel, Clock, Log, Workers } from '../../ports/index.ts';
import {
  connectReplicaCompactor,
  connectReplicaIngester,
  connectPieceFiles,
  IngesterGate,
  type PieceMethods,
  type ReplicaPieceFiles,
  ReplicaStore,
} from '../../distributed/index.ts';
import type { StoreIdentity } from '../../storage/index.ts';
import type { CompactorHandlers, IngesterHandlers } from '../storage/ingester-protocol.ts';
import type { StorageStart } from '../common/role.ts';
import { PieceWorker } from './piece-worker.ts';
import { type QueryResources, ReplicaWorker } from './replica-worker.ts';

/** The threads of storage, and the main thread's ends of their channels for the protocols. */
export interface StorageActors {
  readonly ingester: RpcPeer<IngesterHandlers>;
  readonly compactor: RpcPeer<CompactorHandlers>;
  readonly replicaIngester: Channel;
  readonly replicaCompactor: Channel;
  readonly queries: QueryResources;
  /** While this node is busy with its own clients, it refuses hints and copies from other nodes. */
  readonly hasClientsWaiting: () => boolean;
}

export interface OpenedStore {
  readonly store: ReplicaStore;
  readonly identity: StoreIdentity;
  readonly gate: IngesterGate;
  /** The worker that reads for the protocols. */
  readonly replica: ReplicaWorker;
  /** Ends the workers. */
  close(): Promise<void>;
}

/**
 * Resolves when the ingester has identified the store; the replay of the WAL may still be going on. Throws
 * STATE_CORRUPT.
 */
export async function openReplicaStore(
  actors: StorageActors,
  start: StorageStart,
  { workers, clock, log }: { readonly workers: Workers; readonly clock: Clock; readonly log: Log },
): Promise<OpenedStore> {
  const { ingester, compactor, replicaIngester, replicaCompactor, hasClientsWaiting } = actors;
  const storage = { ingester, compactor, start, workers };
  const replica = new ReplicaWorker(storage, actors.queries, clock, log);
  const pieces = new PieceWorker<PieceMethods>('pieces', storage, clock, log);
  const close = async (): Promise<void> => void (await Promise.all([replica.close(), pieces.close()]));
  const opened = Promise.withResolvers<ReplicaStore>();
  opened.promise.catch(reportIfBug); // the caller gets the error, too
  // A write needs five messages on this channel.
  replicaIngester.gather?.();
  try {
    const gate = new IngesterGate(
      connectReplicaIngester(replicaIngester, async () => (await opened.promise).marksForLogCut()),
    );
    const identity = await ingester.call('identify', undefined);
    const store = new ReplicaStore({
      id: identity.id,
      clock,
      ingester: gate.ingester,
      compactor: connectReplicaCompactor(replicaCompactor),
      reader: replica.reader,
      pieceFiles: pieceFilesOf(pieces),
      isBusy: () => gate.isOverHalf || hasClientsWaiting(),
    });
    opened.resolve(store);
    return { store, identity, gate, replica, close };
  } catch (error) {
    opened.reject(error);
    await close();
    throw error;
  }
}

export function pieceFilesOf(worker: PieceWorker<PieceMethods>): ReplicaPieceFiles {
  const files = connectPieceFiles(() => worker.peer());
  return {
    ...files,
    make: (id, extent) => files.make(worker.hold(id), extent),
    receive: (id, fileSizes) => files.receive(worker.hold(id), fileSizes),
    release: (id) => Promise.resolve(files.release(id)).finally(() => worker.letGo(id)),
  };
}

// The storage of a cluster member in one thread: the engine, the identity of the store, and the replica store over
// them. In a server, ingester, compactor and reader are workers (server/cluster/store.ts).
import { mib } from '../../base/index.ts';
import {
  identifyStore,
  type InlineStorage,
  openStorage,
  PieceFiles,
  type StorageOptions,
  type StoreIdentity,
} from '../../storage/index.ts';
import { readerForReplica } from '../read/replica-reader.ts';
import { ingesterForReplica, watchLosses } from './replica-ingester.ts';
import { ReplicaStore } from './replica-store.ts';

export interface ReplicaStorage {
  readonly storage: InlineStorage;
  readonly store: ReplicaStore;
  readonly identity: StoreIdentity;
}

/** Above this many pending WAL bytes, the store refuses hints. */
const busyBytesMin = 32 * 1024 * 1024;

/**
 * Throws the errors of openStorage, and STATE_CORRUPT. If the WAL has lost synced records, this is fatal, and the next
 * start creates a new store.
 */
export async function openReplicaStorage(options: Omit<StorageOptions, 'replication'>): Promise<ReplicaStorage> {
  const { disk, clock, random, onFatal = () => undefined } = options;
  const opened = Promise.withResolvers<ReplicaStore>();
  opened.promise.catch(() => undefined); // if opening fails, nobody may be waiting for it
  const replication = { onLogCut: async (): Promise<Uint8Array> => (await opened.promise).marksForLogCut() };
  const storage = await openStorage({ ...options, replication });
  try {
    const { ingester, compactor } = storage;
    const identity = identifyStore(ingester.state, random, disk.identity(), []);
    const store = new ReplicaStore({
      id: identity.id,
      clock,
      ingester: ingesterForReplica(ingester),
      compactor,
      reader: readerForReplica(storage.reader, clock),
      pieceFiles: new PieceFiles({
        ...options,
        reader: storage.reader,
        indexMemoryBytesMax: options.memory?.partIndexBytesMax ?? 64 * mib,
        cacheBytesMax: 8 * mib,
      }),
      isBusy: () => ingester.status().pendingBytes > busyBytesMin,
    });
    opened.resolve(store);
    void watchLosses(ingester, options, onFatal);
    return { storage, store, identity };
  } catch (error) {
    opened.reject(error);
    await storage.close();
    throw error;
  }
}

// The whole storage of a node in one thread: compactor, ingester and one reader, connected by inline channels. Tests and simulations use
// it; the server runs the same three classes in workers.
import { type Channel, createInlineChannel } from '../ports/index.ts';
import type { Retention, StoragePorts } from './contracts.ts';
import { Compactor, type CompactorMemory } from './compactor/compactor.ts';
import { WriterPool, type WriterPoolOptions } from './compactor/writer-pool.ts';
import type { FrontOptions } from './ingester/front-pool.ts';
import { Ingester } from './ingester/ingester.ts';
import type { ReplicationOptions } from './ingester/ingester-options.ts';
import type { IngesterLimits } from './ingester/limits.ts';
import { Reader } from './reader/reader.ts';

export interface StorageOptions extends StoragePorts {
  readonly retention: Retention;
  readonly limits?: Partial<IngesterLimits>;
  readonly memory?: Partial<CompactorMemory>;
  /** Without a pool, the compactor writes all parts itself. */
  readonly pool?: Omit<WriterPoolOptions, 'clock'>;
  readonly fronts?: FrontOptions | undefined;
  readonly replication?: ReplicationOptions;
  readonly onFatal?: (error: unknown) => void;
  /** Returns true if the compactor should give up the part that it is writing. */
  readonly isInterrupted?: () => boolean;
  /** Creates a channel and returns its two ends. Simulations pass channels with delays. */
  readonly createChannel?: () => [Channel, Channel];
}

export interface InlineStorage {
  readonly ingester: Ingester;
  readonly compactor: Compactor;
  readonly reader: Reader;
  close(): Promise<void>;
}

/** Opens the data directory and locks it. The storage accepts writes at once, but can only be queried after `ingester.replayed`. */
export async function openStorage(options: StorageOptions): Promise<InlineStorage> {
  const { retention, limits = {}, memory = {}, replication, onFatal = () => undefined, ...rest } = options;
  const { createChannel = createInlineChannel, pool, ...ports } = rest;
  const lock = ports.disk.lock('lock');
  try {
    const [ingesterToCompactor, compactorToIngester] = createChannel();
    const [readerToIngester, ingesterToReader] = createChannel();
    const [readerToCompactor, compactorToReader] = createChannel();
    const [compactorToPool, poolToCompactor] = createChannel();
    const writers = pool && new WriterPool(poolToCompactor, { ...pool, clock: ports.clock });
    const isReplica = replication !== undefined;
    const compactor = await Compactor.open({
      ...ports,
      retention,
      memory,
      ingesters: [compactorToIngester],
      pool: pool && { channel: compactorToPool, count: pool.count },
      onFatal,
      isReplica,
    });
    const ingesterOptions = { ...ports, compactor: ingesterToCompactor, onFatal, limits };
    const ingester = await Ingester.open(replication ? { ...ingesterOptions, replication } : ingesterOptions);
    ingester.serve(ingesterToReader);
    compactor.serve(compactorToReader);
    const reader = await Reader.open({ ...ports, ingester: readerToIngester, compactor: readerToCompactor });
    return {
      ingester,
      compactor,
      reader,
      close: async () => {
        reader.close();
        await ingester.close();
        await compactor.close();
        await writers?.close();
        lock.release();
      },
    };
  } catch (error) {
    lock.release();
    throw error;
  }
}

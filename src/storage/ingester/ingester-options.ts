// What an ingester is opened with.
import type { Channel, WorkerHandle } from '../../ports/index.ts';
import type { OtherOwners } from '../active-series/active-series.ts';
import type { StoragePorts } from '../contracts.ts';
import type { FrontOptions } from './front-pool.ts';
import type { IngesterLimits } from './limits.ts';

export interface IngesterOptions extends StoragePorts {
  readonly ingester?: number;
  /** The channel to the compactor. */
  readonly compactor: Channel;
  /** Called when the process must end, because the head is broken or nobody can tell what is on disk. The next start replays the WAL. */
  readonly onFatal: (error: unknown) => void;
  readonly limits?: Partial<IngesterLimits>;
  /** Starts a thread of a role, with a channel to this ingester. Without it, the ingester does all work itself. */
  readonly spawn?: (role: string) => WorkerHandle;
  /** Threads that decode writes while the ingester is busy. Default: none. */
  readonly fronts?: FrontOptions | undefined;
  /** Set if the node is a member of a cluster. */
  readonly replication?: ReplicationOptions;
  /** The members that are asked before a limit refuses a series. */
  readonly owners?: OtherOwners;
}

export interface ReplicationOptions {
  /**
   * Called before WAL files are removed. After a crash, those files would show which cells need marks. The ingester therefore first saves
   * the marks that this resolves with, as the durable state `marks`. All appends in the removed files have resolved at least one macrotask
   * before the call.
   */
  readonly onLogCut: () => Promise<Uint8Array>;
}

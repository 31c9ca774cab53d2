// What the pool knows of one of its workers.
import type { RpcPeer } from '../../base/index.ts';
import type { ReaderMethods } from '../../distributed/index.ts';
import type { WorkerHandle } from '../../ports/index.ts';
import type { RulePace } from './gate.ts';
import type { QueryHandlers } from './protocol.ts';

export interface QueryWorker {
  readonly id: number;
  readonly handle: WorkerHandle;
  readonly peer: RpcPeer<QueryHandlers>;
  /** Serves reads of other members. Undefined on a single node. */
  readonly replicaPeer: RpcPeer<ReaderMethods> | undefined;
  isLent: boolean;
  /** Cancels this worker's reads from the cluster. */
  readonly endReads: () => void;
  /** True when the worker serves calls. */
  isOpen: boolean;
  readonly spawnedMs: number;
  /** If set, no other queries go there. */
  readonly forRules: RulePace | undefined;
  /** Calls that the worker is evaluating. */
  activeCount: number;
  /** The calls of rules among them. */
  readonly rulesCounts: Record<RulePace, number>;
  /** Answers that clients are still reading. */
  answersCount: number;
  /** Since when it has had calls without a pause, by the monotonic clock. */
  busySinceMs: number;
  /** Each is called when that ends. */
  readonly onPause: (() => void)[];
  /** The reason why the worker ended. */
  death: unknown;
}

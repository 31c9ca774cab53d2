// Which node fills which partition here. Several nodes have what a new owner lacks. The first one that compares sends it, and
// the others must come later, so that nothing is sent twice. If two nodes compare with each other at once, one gives way.
// Whole partitions that pieces are filling (fill/) are left to those.
import type { Clock } from '../../ports/index.ts';
import type { NodeName, Scope, StateHash } from '../contracts.ts';

/** A lease ends after this many idle times, even if its holder is busy with other partitions. */
const lifetimes = 12;

export type IsFilling = (node: NodeName, partition: number) => boolean;

export class Leases {
  readonly #isFilling: IsFilling;
  readonly #clock: Clock;
  readonly #idleMs: number;
  readonly #leases = new Map<
    number,
    { readonly to: NodeName; readonly topologyHash: StateHash; readonly sinceMs: number }
  >();
  /** When a holder last sent samples. A node that only asks loses its leases, like one that does not respond. */
  readonly #heardMs = new Map<NodeName, number>();
  /** Partitions that this node is comparing with others. */
  readonly #asking = new Map<NodeName, ReadonlySet<number>>();

  constructor(clock: Clock, idleMs: number, isFilling: IsFilling = () => false) {
    this.#isFilling = isFilling;
    this.#clock = clock;
    this.#idleMs = idleMs;
  }

  /** Whether pieces are filling this scope at a node. Single windows are repaired meanwhile: they have what clients wrote. */
  waitsForPieces(node: NodeName, { partition, windowStartMs }: Scope): boolean {
    return windowStartMs === undefined && this.#isFilling(node, partition);
  }

  /** A holder has sent samples, or has finished. */
  heard(from: NodeName): void {
    this.#heardMs.set(from, this.#clock.monotonicMs());
  }

  /** The node that fills a partition, if it is not the asking one. A lease from another topology is void. */
  holder(partition: number, asking: NodeName, topologyHash: StateHash): NodeName | undefined {
    const lease = this.#leases.get(partition);
    if (!lease || lease.to === asking) return undefined;
    const nowMs = this.#clock.monotonicMs();
    const isIdle = nowMs - Math.max(lease.sinceMs, this.#heardMs.get(lease.to) ?? 0) > this.#idleMs;
    if (lease.topologyHash === topologyHash && !isIdle && nowMs - lease.sinceMs < lifetimes * this.#idleMs)
      return lease.to;
    this.#leases.delete(partition);
    return undefined;
  }

  grant(partition: number, to: NodeName, topologyHash: StateHash): void {
    const lease = this.#leases.get(partition);
    if (lease?.to === to && lease.topologyHash === topologyHash) return;
    this.#leases.set(partition, { to, topologyHash, sinceMs: this.#clock.monotonicMs() });
  }

  asks(owner: NodeName, partitions: ReadonlySet<number> | undefined): void {
    if (partitions) this.#asking.set(owner, partitions);
    else this.#asking.delete(owner);
  }

  isAsking(owner: NodeName, partition: number): boolean {
    return this.#asking.get(owner)?.has(partition) ?? false;
  }

  end(partition: number, by: NodeName): void {
    if (this.#leases.get(partition)?.to === by) this.#leases.delete(partition);
  }
}

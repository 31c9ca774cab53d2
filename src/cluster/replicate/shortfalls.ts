// Which owners lack acknowledged samples that only repair will bring, and until when. It is for the status; no decision depends on it.
// Members take over what they hear from each other, so that a restart forgets nothing that another member knows.
import { windowMs } from '../../base/index.ts';
import { type NodeName, type StoreId, windowStartOf } from '../contracts.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';

export interface Shortfall {
  readonly name: NodeName;
  /** When repair begins with the last of the samples. */
  readonly untilMs: number;
}

export class Shortfalls {
  readonly #state: NodeState;
  readonly #graceMs: number;
  /** By store, because one that replaces it is filled at once. */
  readonly #untilMs = new Map<StoreId, number>();
  #killedUntilMs = 0;

  constructor(state: NodeState, { windowGraceMs }: ClusterTiming) {
    this.#state = state;
    this.#graceMs = windowGraceMs;
  }

  noteMissed(store: StoreId, newestMs: number): void {
    this.#note(store, this.#repairMs(newestMs));
  }

  noteHeard({ name, untilMs }: Shortfall): void {
    const member = this.#state.clusterState.member(name);
    if (member) this.#note(member.store, untilMs);
  }

  /** The last process has taken along its debts, and the writes that their last owner had not stored yet. */
  noteKilled(): void {
    this.#killedUntilMs = this.#repairMs(this.#state.clock.nowMs());
  }

  get current(): Shortfall[] {
    const { clusterState, clock } = this.#state;
    return clusterState.actives
      .map(({ name, store }) => ({ name, untilMs: this.#untilMs.get(store) ?? 0 }))
      .filter(({ untilMs }) => untilMs > clock.nowMs());
  }

  /** Until then, any owner may lack samples that this node has acknowledged before it was killed. */
  get killedUntilMs(): number | undefined {
    return this.#killedUntilMs > this.#state.clock.nowMs() ? this.#killedUntilMs : undefined;
  }

  #note(store: StoreId, untilMs: number): void {
    this.#untilMs.set(store, Math.max(untilMs, this.#untilMs.get(store) ?? 0));
  }

  #repairMs(timestampMs: number): number {
    return windowStartOf(timestampMs) + windowMs + this.#graceMs;
  }
}

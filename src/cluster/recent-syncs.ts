// What this node had when it last found a member to have the same. Regular comparisons leave that member out for a while. News still spread
// at once, because the node that has them no longer has what was agreed.
import type { Clock } from '../ports/index.ts';
import type { NodeName } from './contracts.ts';

export class RecentSyncs {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #validMs: number;
  readonly #last = new Map<NodeName, { readonly digest: string; readonly atMs: number }>();

  constructor(clock: Pick<Clock, 'monotonicMs'>, validMs: number) {
    this.#clock = clock;
    this.#validMs = validMs;
  }

  note(peer: NodeName, digest: string): void {
    this.#last.set(peer, { digest, atMs: this.#clock.monotonicMs() });
  }

  forget(peer: NodeName): void {
    this.#last.delete(peer);
  }

  holds(peer: NodeName, digest: string): boolean {
    const last = this.#last.get(peer);
    return last?.digest === digest && this.#clock.monotonicMs() - last.atMs < this.#validMs;
  }
}

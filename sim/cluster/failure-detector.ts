// What gossip tells each simulated node about the others. Real gossip is late, and can be wrong for one observer, so no promise may rest on
// it. sim/membership.ts runs the protocol itself.
//
// It draws from random numbers of its own, so that asking it more or less often changes no other event of a seed.
import { secondMs, SeededRandom } from '../../src/base/index.ts';
import type { NodeName } from '../../src/cluster/index.ts';
import type { SimWorld } from '../world.ts';

/** News of a death or a start takes up to this long. Simulated timeouts are a fifth of those in production. */
const lagMsMax = 3 * secondMs;
const opinionMsMax = 5 * secondMs;

/** How one observer sees one node, for a while. */
interface Opinion {
  readonly lagMs: number;
  readonly takesForDead: boolean;
  readonly untilMs: number;
}

export class FailureDetector {
  /** The fraction of the time in which an observer takes a node for dead without a reason. */
  mistakenFraction = 0;
  readonly #world: SimWorld;
  readonly #random: SeededRandom;
  /** The starts and ends of the processes of each node, oldest first. */
  readonly #changes = new Map<NodeName, { readonly atMs: number; readonly isUp: boolean }[]>();
  readonly #opinions = new Map<string, Opinion>();

  constructor(world: SimWorld, seed: number) {
    this.#world = world;
    this.#random = new SeededRandom(~seed);
  }

  note(name: NodeName, isUp: boolean): void {
    this.#changes.getOrInsert(name, []).push({ atMs: this.#world.nowMs, isUp });
  }

  /** From now on, and for good. */
  takeForDead(observer: NodeName, subject: NodeName): void {
    this.#opinions.set(`${observer}>${subject}`, { lagMs: 0, takesForDead: true, untilMs: Infinity });
  }

  /** Undefined if the observer has not heard of the subject yet. */
  isAlive(observer: NodeName, subject: NodeName): boolean | undefined {
    const { lagMs, takesForDead } = this.#opinionOf(`${observer}>${subject}`);
    const heard = this.#changes.get(subject)?.findLast(({ atMs }) => atMs + lagMs <= this.#world.nowMs);
    return heard && heard.isUp && !takesForDead;
  }

  #opinionOf(pair: string): Opinion {
    const { nowMs } = this.#world;
    const last = this.#opinions.get(pair);
    if (last && nowMs < last.untilMs) return last;
    const opinion = {
      lagMs: last?.lagMs ?? this.#random.below(lagMsMax),
      takesForDead: this.#random.float() < this.mistakenFraction,
      untilMs: nowMs + this.#random.below(opinionMsMax),
    };
    this.#opinions.set(pair, opinion);
    return opinion;
  }
}

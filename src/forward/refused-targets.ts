// The targets whose samples a receiver has lately refused. They are sent apart, so that a receiver that stores all of a request or nothing
// gets the scrapes of the others, and one that stores a part gets nothing twice. A target is known by its key (series-cache.ts).
import { minuteMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';
import type { RequestFacts } from './decision.ts';

/** Longer than any scrape interval that keeps a series from going stale. */
const rememberedMs = 10 * minuteMs;
const targetsMax = 20_000;

interface Refusal {
  /** `suspected`: it was dropped together with others. `refused`: it was dropped alone. `recovered`: it was accepted after that. */
  state: 'suspected' | 'refused' | 'recovered';
  readonly status: number;
  readonly refusedMs: number;
  /** When it was last dropped alone. */
  readonly testedMs: number;
}

export class RefusedTargets {
  readonly #clock: Clock;
  readonly #refusals = new Map<number, Refusal>();
  /** In this round. */
  readonly #accepted = new Set<number>();
  readonly #dropped = new Set<number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#refusals.size === 0;
  }

  recordOf(targets: readonly number[], status: number): RequestFacts['record'] {
    const refusals = targets.map((target) => this.#refusals.get(target));
    if (!refusals.every((refusal) => refusal?.status === status)) return 'none';
    return refusals.every((refusal) => refusal?.state === 'refused') ? 'refused' : 'suspected';
  }

  noteAccepted(targets: readonly number[]): void {
    for (const target of targets) this.#accepted.add(target);
  }

  noteDropped(targets: readonly number[], status: number): void {
    const nowMs = this.#clock.monotonicMs();
    for (const target of targets) {
      const known = this.#refusals.get(target);
      if (!known && this.#refusals.size >= targetsMax) continue;
      const state = targets.length === 1 || known?.state === 'refused' ? 'refused' : 'suspected';
      const testedMs = targets.length === 1 ? nowMs : (known?.testedMs ?? -Infinity);
      this.#refusals.set(target, { state, status, refusedMs: nowMs, testedMs });
      this.#dropped.add(target);
    }
  }

  /** A large scrape takes several requests, so only a whole round shows that a target has recovered. */
  endRound(): void {
    const oldestMs = this.#clock.monotonicMs() - rememberedMs;
    for (const [target, refusal] of this.#refusals) {
      const isClear = this.#accepted.has(target) && !this.#dropped.has(target);
      if (refusal.refusedMs < oldestMs || (isClear && refusal.state === 'suspected')) this.#refusals.delete(target);
      else if (isClear) refusal.state = 'recovered';
    }
    this.#accepted.clear();
    this.#dropped.clear();
  }

  /**
   * Names the group of each of these targets that is to be sent apart. Refused ones share their requests, which would hide that one has
   * recovered. So they take turns at going alone, as long as `takeRetest` agrees.
   */
  groupsOf(targets: readonly number[], takeRetest: () => boolean): Map<number, string> {
    const groups = new Map<number, string>();
    const refused: (readonly [target: number, testedMs: number])[] = [];
    for (const target of targets) {
      const refusal = this.#refusals.get(target);
      if (!refusal || refusal.state === 'recovered') continue;
      groups.set(target, `${refusal.state} ${refusal.status}`);
      if (refusal.state === 'refused') refused.push([target, refusal.testedMs]);
    }
    for (const [target] of refused.sort(([, a], [, b]) => a - b).slice(0, -1)) {
      if (!takeRetest()) break;
      groups.set(target, `alone ${target}`);
    }
    return groups;
  }
}

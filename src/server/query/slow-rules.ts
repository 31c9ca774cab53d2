// The expressions of rules that have lately taken long. A worker finishes one query before it begins the next, so these are kept away
// from the worker of all other rules. An expression is forgotten after a while, because the flood that made it slow may have ended.
import { hashText, minuteMs, secondMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { RuleKind } from '../../scheduler/index.ts';
import type { TypedQuery } from './typed-query.ts';

/** An expression is slow if it computes for longer than this. It then begins again elsewhere. */
export const quickMsMax = 2 * secondMs;
const keptMs = 10 * minuteMs;

const keyOf = (tenant: string, { text, until }: TypedQuery): string => hashText(`${tenant} ${Boolean(until)} ${text}`);

export class SlowRules {
  readonly #clock: Clock;
  /** The oldest first. */
  readonly #notedMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(tenant: string, query: TypedQuery): void {
    this.#notedMs.delete(keyOf(tenant, query));
    this.#notedMs.set(keyOf(tenant, query), this.#clock.monotonicMs());
  }

  /** The first queries, as far as they are of one kind. */
  firstOf(tenant: string, all: readonly TypedQuery[]): { kind: RuleKind; queries: readonly TypedQuery[] } {
    for (const [key, notedMs] of this.#notedMs) {
      if (this.#clock.monotonicMs() - notedMs < keptMs) break;
      this.#notedMs.delete(key);
    }
    const areSlow = all.map((query) => this.#notedMs.size > 0 && this.#notedMs.has(keyOf(tenant, query)));
    const end = areSlow.indexOf(!areSlow[0]);
    return { kind: areSlow[0] ? 'slow-rule' : 'quick-rule', queries: end < 0 ? all : all.slice(0, end) };
  }
}

// Sorts the expressions of rules by the time that they have lately taken, so that the scheduler can keep them apart (docs/scheduler.md).
//
// A worker finishes one query before it begins the next. So an expression that outlasts the patience of its kind is given up, and begins
// again as the next kind. Only a long one may run until its timeout. Otherwise one team's report would hold up another team's alert for
// two minutes at each evaluation. Each finished run sorts the expression again, because the flood that made it slow may have ended.
import { LRUCache } from 'lru-cache';
import { hashText, secondMs } from '../../base/index.ts';
import { queryTimeoutMs, type RuleKind } from '../../scheduler/index.ts';
import type { RulePatience, RuleTimes } from './protocol.ts';
import type { TypedQuery } from './typed-query.ts';

/** Limits count CPU time, so that a busy machine changes no kind. Wider ones count the clock, because a query may wait for the disk. */
const quick = { cpuPatienceMs: 2 * secondMs, patienceMs: 10 * secondMs };
const untried = { cpuPatienceMs: 10 * secondMs, patienceMs: 30 * secondMs };
/** An expression returns to a quicker kind only well within its limits, because each run that is given up is wasted. */
const returnFraction = 0.75;
const expressionsCountMax = 10_000;

const keyOf = (tenant: string, { text, until }: TypedQuery): string => hashText(`${tenant} ${Boolean(until)} ${text}`);

/** A slow rule ends within its interval. Whatever that is, it keeps a shared worker no longer than an untried one may. */
const slowOf = ({ intervalMs = Infinity }: TypedQuery): typeof untried => ({
  ...untried,
  cpuPatienceMs: Math.max(untried.cpuPatienceMs, intervalMs),
});

export function patienceOf(kind: RuleKind, query: TypedQuery): RulePatience {
  const byKind = { 'quick-rule': quick, 'untried-rule': untried, 'slow-rule': slowOf(query), 'long-rule': {} };
  return byKind[kind];
}

const isWellWithin = ({ cpuMs, durationMs }: RuleTimes, { cpuPatienceMs, patienceMs }: typeof quick): boolean =>
  cpuMs < returnFraction * cpuPatienceMs && durationMs < returnFraction * patienceMs;

export class RulePaces {
  /** Quick expressions have no entry. */
  readonly #kinds = new LRUCache<string, RuleKind>({ maxSize: expressionsCountMax, sizeCalculation: () => 1 });

  /** The first queries, as far as they are quick. Any other is evaluated alone. */
  firstOf(tenant: string, all: readonly TypedQuery[]): { kind: RuleKind; queries: readonly TypedQuery[] } {
    if (this.#kinds.size === 0) return { kind: 'quick-rule', queries: all };
    const [first, ...later] = all.map((query) => this.#kinds.get(keyOf(tenant, query)));
    if (first) return { kind: first, queries: all.slice(0, 1) };
    const quickCount = later.findIndex(Boolean) + 1;
    return { kind: 'quick-rule', queries: quickCount === 0 ? all : all.slice(0, quickCount) };
  }

  noteGivenUp(tenant: string, query: TypedQuery, kind: RuleKind): void {
    this.#kinds.set(keyOf(tenant, query), kind === 'quick-rule' ? 'untried-rule' : 'long-rule');
  }

  /** For a run that was not quick, and has ended with a result or an error. */
  noteFinished(tenant: string, query: TypedQuery, kind: RuleKind, times: RuleTimes): void {
    const key = keyOf(tenant, query);
    // In a shared worker, the times include other jobs. A run there that was not given up is therefore long only by its timeout.
    const isLong = kind === 'long-rule' ? !isWellWithin(times, slowOf(query)) : times.durationMs >= queryTimeoutMs;
    if (isWellWithin(times, quick)) this.#kinds.delete(key);
    else this.#kinds.set(key, isLong ? 'long-rule' : 'slow-rule');
  }
}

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

/** It counts CPU time, so that a busy or paused machine makes no rule slow. */
const quickCpuMsMax = 2 * secondMs;
/** A query that waits for the disk keeps its worker too. */
const briefMsMax = 10 * secondMs;
/** No rule waits for longer behind another, whatever the interval of that one is. */
const slowMsMax = 30 * secondMs;
/** An expression returns to a quicker kind only well within its limits, because each run that is given up is wasted. */
const returnFraction = 0.75;
const expressionsCountMax = 10_000;

const keyOf = (tenant: string, { text, until }: TypedQuery): string => hashText(`${tenant} ${Boolean(until)} ${text}`);

/** After this time a run is long. */
const slowMsOf = ({ intervalMs = Infinity }: TypedQuery): number =>
  Math.max(briefMsMax, Math.min(slowMsMax, intervalMs));

export function patienceOf(kind: RuleKind, query: TypedQuery): RulePatience {
  if (kind === 'quick-rule') return { patienceMs: briefMsMax, cpuPatienceMs: quickCpuMsMax };
  if (kind === 'long-rule') return {};
  return { patienceMs: kind === 'untried-rule' ? briefMsMax : slowMsOf(query) };
}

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
  noteFinished(tenant: string, query: TypedQuery, kind: RuleKind, { cpuMs, durationMs }: RuleTimes): void {
    const key = keyOf(tenant, query);
    // In a shared worker, the duration includes other jobs. A run there that was not given up is therefore long only by its timeout.
    const longMs = kind === 'long-rule' ? returnFraction * slowMsOf(query) : queryTimeoutMs;
    if (cpuMs < returnFraction * quickCpuMsMax && durationMs < returnFraction * briefMsMax) this.#kinds.delete(key);
    else this.#kinds.set(key, durationMs < longMs ? 'slow-rule' : 'long-rule');
  }
}

// What a component shows of something that has to be fetched: nothing yet, a value, a newer value under way, or an error.
import type { Signal } from '@preact/signals';
import { createContext } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import { ApiFailure, nodeNowMs } from './node-api.ts';

export interface Loaded<Value> {
  /** The last one that came, also while a newer one is under way and beside an error. */
  readonly value: Value | undefined;
  readonly error: ApiFailure | undefined;
  readonly isLoading: boolean;
}

/** The failure of a request that will be sent again without anybody's action. */
export class RetriedFailure extends ApiFailure {}

/** For each value that should have been refreshed and was not: when it came, by the node's clock. */
export type OverdueValues = Signal<ReadonlyMap<object, number>>;

/** Gets the overdue values of all components within it. */
export const Overdue = createContext<OverdueValues | undefined>(undefined);

/** After a start the node reads its log, and is asked again. */
const retryMs = 2_000;
/** A query that takes long is repeated less often, so that open pages don't keep the node busy. */
const queryRestFactor = 10;
/** Slow responses must not put off the next request for minutes. */
const restMaxMs = 30_000;
/** A refresh is overdue when it is this late, whether the node is slow or the page rests. */
const lateMaxMs = 30_000;
/** A page that comes back into sight has this long to catch up. */
const catchUpMs = 2_000;
/** The same request would fail again. After any other failure, a page that refreshes goes on doing so. */
const lastingFailures = ['bad_data', 'execution', 'timeout', 'forbidden'];

/** The pause before the next request. Undefined: there is none. `tookBeforeMs`: of the request before this one. */
export function restAfter(
  failure: ApiFailure | undefined,
  refreshMs: number | undefined,
  tookMs: number,
  factor: number,
  tookBeforeMs: number,
): number | undefined {
  const type = failure?.type ?? '';
  // After a longer wait, a proxy may have given up on a heavy query, which must not run without a rest.
  if (type === 'unreachable' && tookMs < restMaxMs) return retryMs;
  const leastMs = type === 'unavailable' || type === 'unreachable' ? retryMs : refreshMs;
  if (leastMs === undefined || lastingFailures.includes(type)) return undefined;
  // One slow response may come from a stall, after which the page must catch up. Only a second one shows that the request is heavy.
  const costMs = failure ? tookMs : Math.min(tookMs, tookBeforeMs);
  return Math.max(leastMs, Math.min(factor * costMs, restMaxMs));
}

/** Tells `Overdue` whether a component's value is out of date. */
class Freshness {
  readonly #overdue: OverdueValues | undefined;
  #cameMs: number | undefined;
  #timer: number | undefined;

  constructor(overdue: OverdueValues | undefined) {
    this.#overdue = overdue;
  }

  noteValue(): void {
    this.#cameMs = nodeNowMs();
  }

  /** The value counts as fresh for this long. Undefined: for ever. */
  expireIn(delayMs: number | undefined): void {
    window.clearTimeout(this.#timer);
    this.#report(undefined);
    if (delayMs !== undefined) this.#timer = window.setTimeout(() => this.expire(), delayMs);
  }

  expire(): void {
    this.#report(this.#cameMs);
  }

  #report(cameMs: number | undefined): void {
    if (!this.#overdue || this.#overdue.peek().get(this) === cameMs) return;
    const next = new Map(this.#overdue.peek());
    if (cameMs === undefined) next.delete(this);
    else next.set(this, cameMs);
    this.#overdue.value = next;
  }
}

/**
 * Calls `load` when `key` changes, and ends the call before. `refreshMs`: repeats it that long after each answer, while the page can
 * be seen. `restFactor`: the pause is at least so many times as long as the call was, up to a limit.
 */
export function useLoaded<Value>(
  key: string,
  load: (signal: AbortSignal) => Promise<Value>,
  refreshMs?: number,
  restFactor = queryRestFactor,
): Loaded<Value> {
  const [state, setState] = useState<Loaded<Value>>({ value: undefined, error: undefined, isLoading: true });
  const overdue = useContext(Overdue);
  const [freshness] = useState(() => new Freshness(overdue));
  useEffect(() => {
    const ending = new AbortController();
    const freshMs = refreshMs === undefined ? undefined : refreshMs + lateMaxMs;
    let timer: number | undefined;
    let tookBeforeMs = 0;
    let isDue = false;
    let hasValue = false;
    const run = async (): Promise<void> => {
      isDue = false;
      setState(({ value, error }) => ({ value, error, isLoading: true }));
      const startedMs = performance.now();
      let failure: ApiFailure | undefined;
      try {
        const value = await load(ending.signal);
        if (ending.signal.aborted) return;
        setState({ value, error: undefined, isLoading: false });
        hasValue = true;
        freshness.noteValue();
        freshness.expireIn(freshMs);
      } catch (error) {
        if (ending.signal.aborted) return;
        failure = error instanceof ApiFailure ? error : new ApiFailure('internal', String(error));
      }
      const tookMs = performance.now() - startedMs;
      const restMs = restAfter(failure, refreshMs, tookMs, restFactor, tookBeforeMs);
      tookBeforeMs = failure ? 0 : tookMs;
      if (restMs !== undefined) timer = window.setTimeout(repeat, restMs);
      if (!failure) return;
      const error = restMs === undefined ? failure : new RetriedFailure(failure.type, failure.message);
      setState(({ value }) => ({ value, error, isLoading: false }));
      // After a mistake in a new question, the value belongs to the question before, and no refresh of it is awaited.
      if (hasValue || restMs !== undefined) freshness.expire();
      else freshness.expireIn(undefined);
    };
    const repeat = (): void => {
      isDue = document.hidden;
      if (!isDue) void run();
    };
    const appear = (): void => {
      if (!isDue || document.hidden) return;
      freshness.expireIn(catchUpMs);
      void run();
    };
    document.addEventListener('visibilitychange', appear);
    freshness.expireIn(freshMs);
    void run();
    return () => {
      ending.abort();
      window.clearTimeout(timer);
      freshness.expireIn(undefined);
      document.removeEventListener('visibilitychange', appear);
    };
    // `load` is another function at each drawing; `key` says when it means something else.
  }, [key, refreshMs]);
  return state;
}

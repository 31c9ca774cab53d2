// Limits the number of queries that are evaluated at the same time. Others wait in order, at most for the timeout of a
// query. Those of rules have half as many places of their own, so they never wait for a client's query.
import { ApiError } from '../../api/index.ts';
import type { Clock } from '../../ports/index.ts';
import { queriesWaitingMax, queryTimeoutMs } from '../limits.ts';

interface Waiting {
  admit(): void;
}

export class QueryGate {
  readonly #clock: Clock;
  readonly #activeMax: number;
  readonly #waiting = new Set<Waiting>();
  readonly #waitingRules: (() => void)[] = [];
  #activeCount = 0;
  #rulesCount = 0;

  constructor(clock: Clock, activeMax: number) {
    this.#clock = clock;
    this.#activeMax = activeMax;
  }

  get activeCount(): number {
    return this.#activeCount + this.#rulesCount;
  }

  get waitingCount(): number {
    return this.#waiting.size + this.#waitingRules.length;
  }

  /**
   * Resolves to a function that frees the place; repeated calls of it do nothing. Throws `timeout` if no place became
   * free in time, `unavailable` if too many queries wait already, and `canceled` if `cancelled` resolves first.
   */
  async enter(cancelled: Promise<void>): Promise<() => void> {
    if (this.#activeCount < this.#activeMax) this.#activeCount++;
    else await this.#wait(cancelled);
    let isInside = true;
    return () => {
      if (!isInside) return;
      isInside = false;
      // The place goes directly to the next query, so that no other can take it in between.
      const [next] = this.#waiting;
      if (next) next.admit();
      else this.#activeCount--;
    };
  }

  /** Runs `work` in a place, for which it waits without a limit. */
  async forRules<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#rulesCount < Math.max(1, this.#activeMax >> 1)) this.#rulesCount++;
    else await new Promise<void>((resolve) => void this.#waitingRules.push(resolve));
    try {
      return await work();
    } finally {
      const next = this.#waitingRules.shift();
      if (next) next();
      else this.#rulesCount--;
    }
  }

  #wait(cancelled: Promise<void>): Promise<void> {
    if (this.#waiting.size >= queriesWaitingMax) {
      throw new ApiError(
        'unavailable',
        `QUERY_QUEUE_FULL: ${this.#waiting.size} queries wait already; ask again later`,
      );
    }
    return new Promise((resolve, reject) => {
      const leave = (error: ApiError): void => {
        if (this.#waiting.delete(waiting)) reject(error);
        timer.cancel();
      };
      const waiting: Waiting = {
        admit: () => {
          this.#waiting.delete(waiting);
          timer.cancel();
          resolve();
        },
      };
      const timer = this.#clock.setTimer(queryTimeoutMs, () =>
        leave(new ApiError('timeout', 'query timed out in query queue')),
      );
      this.#waiting.add(waiting);
      void cancelled.then(() => leave(new ApiError('canceled', 'query was canceled in query queue')));
    });
  }
}

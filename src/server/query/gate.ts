// Limits the number of queries that are evaluated at the same time. Others wait, at most for the timeout of a query. Those of rules have
// half as many places of their own, so they never wait for a client's query. Slow ones have as many again, so quick
// ones never wait for them.
import { ApiError } from '../../api/index.ts';
import { defaultTenant } from '../../model/index.ts';
import type { Clock } from '../../ports/index.ts';
import { queriesWaitingMax, queryTimeoutMs } from '../bounds.ts';
import { inPlace, Places, type Waiting } from './places.ts';

interface WaitingClient extends Waiting {
  refuse(error: ApiError): void;
}

export type RulePace = 'quick' | 'slow';

export class QueryGate {
  readonly #clock: Clock;
  readonly #ofClients: Places<WaitingClient>;
  readonly #ofRules: Readonly<Record<RulePace, Places>>;

  constructor(clock: Clock, activeMax: number) {
    this.#clock = clock;
    this.#ofClients = new Places(activeMax);
    const rulesMax = Math.max(1, activeMax >> 1);
    this.#ofRules = { quick: new Places(rulesMax), slow: new Places(rulesMax) };
  }

  get activeCount(): number {
    return this.#ofClients.takenCount + this.#ofRules.quick.takenCount + this.#ofRules.slow.takenCount;
  }

  get waitingCount(): number {
    return this.#ofClients.waitingCount + this.#ofRules.quick.waitingCount + this.#ofRules.slow.waitingCount;
  }

  /**
   * Resolves to a function that frees the place; repeated calls of it do nothing. Throws `timeout` if no place became
   * free in time, `unavailable` if too many queries wait already, and `canceled` if `cancelled` resolves first.
   */
  async enter(cancelled: Promise<void>, tenant = defaultTenant): Promise<() => void> {
    if (!this.#ofClients.take(tenant)) await this.#wait(cancelled, tenant);
    let isInside = true;
    return () => {
      if (!isInside) return;
      isInside = false;
      this.#ofClients.free(tenant);
    };
  }

  /** Runs `work` in a place, for which it waits without a limit. */
  forRules<Result>(work: () => Promise<Result>, tenant: string, pace: RulePace): Promise<Result> {
    return inPlace(this.#ofRules[pace], tenant, work);
  }

  #wait(cancelled: Promise<void>, tenant: string): Promise<void> {
    const places = this.#ofClients;
    if (places.waitingCount >= queriesWaitingMax) {
      const full = new ApiError(
        'unavailable',
        `QUERY_QUEUE_FULL: ${places.waitingCount} queries are already waiting; try again later`,
      );
      const surplus = places.surplusFor(tenant);
      if (!surplus) throw full;
      surplus.refuse(full);
    }
    return new Promise((resolve, reject) => {
      const waiting: WaitingClient = {
        tenant,
        admit: () => {
          timer.cancel();
          resolve();
        },
        refuse: (error) => {
          if (places.leave(waiting)) reject(error);
          timer.cancel();
        },
      };
      const timer = this.#clock.setTimer(queryTimeoutMs, () =>
        waiting.refuse(new ApiError('timeout', 'query timed out in query queue')),
      );
      places.wait(waiting);
      void cancelled.then(() => waiting.refuse(new ApiError('canceled', 'query was canceled in query queue')));
    });
  }
}

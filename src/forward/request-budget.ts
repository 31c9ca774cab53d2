// Bounds the requests that refusals add to an entry: retries, probes, halves, and those of targets that are sent apart.
import { secondMs } from '../base/index.ts';
import { type Clock, sleepUnlessAborted } from '../ports/index.ts';
import type { RequestFacts } from './decision.ts';

/** With the burst, no minute has more than four a second. */
const pace = { perSecond: 3, burstCount: 50 };
/** Searches get half of the pace, so those that never end delay no round. Their burst finds about ten targets among a hundred. */
const searches = { perSecond: 1.5, burstCount: 100 };
/** Targets that are known to be refused leave this much for new ones. */
const searchReserveCount = 90;
/** For halving in place of a drop. The burst takes a request of the usual size down to one sample. */
const halvings = { perSecond: 1, burstCount: 90 };
/** What targets that have lately lost samples may take of a full burst, so that the rest remains for new ones. */
const halvingSpareCount = 24;
/** The requests that one halving adds. Unless the target is known to be refused, they include the proofs. */
const halvingCostOf = (record: RequestFacts['record']): number => (record === 'refused' ? 2 : 8);

class TokenBucket {
  readonly #clock: Clock;
  readonly #limit: typeof pace;
  #count: number;
  #countedMs: number;

  constructor(clock: Clock, limit: typeof pace) {
    this.#clock = clock;
    this.#limit = limit;
    this.#count = limit.burstCount;
    this.#countedMs = clock.monotonicMs();
  }

  /** Returns what is left, which is negative if tokens were taken in advance. */
  take(count: number): number {
    const { perSecond, burstCount } = this.#limit;
    const nowMs = this.#clock.monotonicMs();
    this.#count = Math.min(burstCount, this.#count + (perSecond * (nowMs - this.#countedMs)) / secondMs) - count;
    this.#countedMs = nowMs;
    return this.#count;
  }
}

export class RequestBudget {
  readonly #clock: Clock;
  readonly #pace: TokenBucket;
  readonly #searches: TokenBucket;
  readonly #halvings: TokenBucket;
  /** A round gets only the tokens that are there when it begins, or a slow one could go on halving until each sample is alone. */
  #halvingsOfRound = { grantedCount: 0, spentCount: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#pace = new TokenBucket(clock, pace);
    this.#searches = new TokenBucket(clock, searches);
    this.#halvings = new TokenBucket(clock, halvings);
  }

  beginRound(): void {
    this.#halvingsOfRound = { grantedCount: this.#halvings.take(0), spentCount: 0 };
  }

  /** Resolves when one more request may leave, or after `signal`. */
  async turn(signal: AbortSignal): Promise<void> {
    const owedCount = -this.#pace.take(1);
    if (owedCount <= 0) return;
    await sleepUnlessAborted(this.#clock, Math.ceil((owedCount / pace.perSecond) * secondMs), signal);
    if (signal.aborted) this.#pace.take(-1);
  }

  /** Only if the search can get down to one candidate, because a search that ends halfway has to begin again in the next round. */
  maySearch(candidatesCount: number): boolean {
    return this.#searches.take(0) >= 2 * Math.ceil(Math.log2(candidatesCount));
  }

  noteSplit(): void {
    this.#searches.take(2);
  }

  mayHalve(record: RequestFacts['record']): boolean {
    const { grantedCount, spentCount } = this.#halvingsOfRound;
    // A known target waits for a full burst, because a token at a time would never take it deep enough.
    const spareCount = grantedCount === halvings.burstCount ? halvingSpareCount : 0;
    return spentCount + halvingCostOf(record) <= (record === 'none' ? grantedCount : spareCount);
  }

  noteHalving(record: RequestFacts['record']): void {
    this.#halvings.take(halvingCostOf(record));
    this.#halvingsOfRound.spentCount += halvingCostOf(record);
  }

  /** Takes one request to see whether a refused target has recovered, if one is spare. */
  takeRetest(): boolean {
    const isSpare = this.#searches.take(0) > searchReserveCount;
    if (isSpare) this.#searches.take(1);
    return isSpare;
  }
}

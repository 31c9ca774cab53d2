// Limits requests to a steady rate, with a burst after a pause.
import type { Clock } from '../ports/index.ts';
import type { RateLimit } from './web-settings.ts';

export class RateLimiter {
  readonly #clock: Clock;
  readonly #limit: RateLimit;
  #left: number;
  #countedMs: number;

  constructor(clock: Clock, limit: RateLimit) {
    this.#clock = clock;
    this.#limit = limit;
    this.#left = limit.burst;
    this.#countedMs = clock.monotonicMs();
  }

  take(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#left = Math.min(this.#limit.burst, this.#left + (nowMs - this.#countedMs) / this.#limit.intervalMs);
    this.#countedMs = nowMs;
    if (this.#left < 1) return false;
    this.#left--;
    return true;
  }
}

// Measures which share of the last seconds a thread has spent on some work. The ingester starts further threads by it.
import { secondMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';

/** Work counts less as it gets older: after this time, 1/e as much. Work without a pause reaches a half in two seconds. */
const memoryMs = 3 * secondMs;

export class BusyFraction {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The share at `#atMs`. */
  #share = 0;
  #atMs: number;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#atMs = clock.monotonicMs();
  }

  /** From 0 to 1. Work that is still running does not count yet. */
  get share(): number {
    return this.#fractionAt(this.#clock.monotonicMs());
  }

  /** Runs synchronous work, and counts its time even if it throws. `work` must not call this again. */
  measure<Result>(work: () => Result): Result {
    const startMs = this.#clock.monotonicMs();
    try {
      return work();
    } finally {
      const endMs = this.#clock.monotonicMs();
      this.#share = this.#fractionAt(endMs) + 1 - Math.exp((startMs - endMs) / memoryMs);
      this.#atMs = endMs;
    }
  }

  #fractionAt(nowMs: number): number {
    return this.#share * Math.exp((this.#atMs - nowMs) / memoryMs);
  }
}

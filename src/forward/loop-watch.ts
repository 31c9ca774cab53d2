// Notices that an entry sends hardly anything but late samples. If the receiver writes back through another program, every sample goes
// round for ever, and is late from its second turn on. The lag shows that only when the node is saturated.
import { secondMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';

const periodMs = 20 * secondMs;
/** A sender's backlog or repetition is over sooner, and parallel connections leave far more samples in order. */
const periodsCountMin = 3;
const lateFactorMin = 10;

export class LoopWatch {
  readonly #clock: Clock;
  #startMs = -Infinity;
  #orderedCount = 0;
  #lateCount = 0;
  /** The number of periods in a row that were nearly all late. */
  #periodsCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get seemsLoop(): boolean {
    return this.#periodsCount >= periodsCountMin && this.#clock.monotonicMs() - this.#startMs < 2 * periodMs;
  }

  noteRound(orderedCount: number, lateCount: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#startMs >= periodMs) {
      const isLate = this.#lateCount > lateFactorMin * this.#orderedCount && nowMs - this.#startMs < 2 * periodMs;
      this.#periodsCount = isLate ? this.#periodsCount + 1 : 0;
      this.#startMs = nowMs;
      this.#orderedCount = this.#lateCount = 0;
    }
    this.#orderedCount += orderedCount;
    this.#lateCount += lateCount;
  }
}

// Lets long work share the thread with the scrapes of other targets, and with the notes on which takeovers depend.
import type { Steps } from '../../base/index.ts';
import { type Clock, sleep } from '../../ports/index.ts';

const sliceMs = 20;
/** Reading the clock costs as much as a short step. */
const stepsPerLook = 16;

export class WorkPacer {
  readonly #clock: Clock;
  #lastTurn: Promise<void> = Promise.resolve();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The first slice runs at once. All further slices take turns, one for each round of the event loop. */
  async run<Result>(steps: Steps<Result>, signal?: AbortSignal): Promise<Result> {
    const clock = this.#clock;
    for (let count = 1, endMs = clock.monotonicMs() + sliceMs; ; count++) {
      const step = steps.next();
      if (step.done) return step.value;
      if (count % stepsPerLook !== 0 || clock.monotonicMs() < endMs) continue;
      await (this.#lastTurn = this.#lastTurn.then(() => sleep(clock, 0)));
      if (signal?.aborted) steps.throw(signal.reason);
      endMs = clock.monotonicMs() + sliceMs;
    }
  }
}

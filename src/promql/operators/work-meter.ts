// Checks regularly whether the query must stop. Loops over many windows or series can take seconds, but a query must end within a
// fraction of a second after its timeout, or after the client has disconnected.
import type { QueryControl } from '../queryable.ts';

/** The number of samples between two checks: much less than a millisecond. */
const samplesBetween = 1 << 16;

/** Work on the labels of a series takes about as long as work on this many samples. */
const samplesPerSeries = 256;

export class WorkMeter {
  readonly #control: QueryControl;
  #samplesCount = 0;

  constructor(control: QueryControl) {
    this.#control = control;
  }

  /** Throws what QueryControl.check throws. */
  add(samplesCount: number): void {
    this.#samplesCount += samplesCount;
    if (this.#samplesCount < samplesBetween) return;
    this.#samplesCount = 0;
    this.#control.check();
  }

  /** Counts the work on one series: on its labels, and on `stepsCount` steps. */
  addSeries(stepsCount = 0): void {
    this.add(samplesPerSeries + stepsCount);
  }
}

/** Makes a callback of `map` or `sort` over series check the control now and then. */
export function checking<A, B, Result>(
  control: QueryControl,
  callback: (a: A, b: B) => Result,
): (a: A, b: B) => Result {
  const work = new WorkMeter(control);
  return (a, b) => {
    work.addSeries();
    return callback(a, b);
  };
}

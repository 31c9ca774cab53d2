// Compares the rollups that queries get of a series with its samples. A missing rollup is no fault: queries then read the samples.
//
// Each field is read as a query reads it. The samples of a rollup are gone through only once, for the first field that has it. Of the
// writer's code, only `sumOf` is used, because a sum must be rounded in the same way.
import { hasCode, lowerBound } from '../../base/index.ts';
import {
  rollupAt,
  type RollupField,
  rollupFields,
  Rollups,
  rollupWidth,
  type SampleBuffer,
} from '../../model/index.ts';
import { sumOf } from './rollup-writer.ts';
import type { TimeInterval } from './types.ts';

export interface WithRollups {
  readRollups(position: number, range: TimeInterval, field: RollupField, into: Rollups): void;
}

const allTime = { startMs: -Infinity, endMs: Infinity };

/** The numbers of a *run*, the samples of one rollup. A field that no rollup of these samples may give is NaN, which equals nothing. */
const runAt = {
  firstMs: 0,
  lastMs: 1,
  gapMinMs: 2,
  gapMaxMs: 3,
  last: 4,
  first: 5,
  counter: 6,
  min: 7,
  max: 8,
  sum: 9,
} as const;
const runWidth = 10;

export class RollupCheck {
  /** After `areRight`: at least so many of the first values are finite. */
  finiteCount = 0;
  readonly #part: WithRollups;
  readonly #rollups = new Rollups();
  /** The runs of the present series whose times have been compared. They ascend, unless an earlier field has lacked a rollup. */
  #runs = new Float64Array(0);
  #runsEnd = 0;
  /** The index of the sample after the last run, where the next one usually begins. */
  #nextFrom = 0;
  #constant = { value: NaN, count: 0, sum: NaN };

  constructor(part: WithRollups) {
    this.#part = part;
  }

  /** `samples`: all of the series. */
  areRight(position: number, samples: SampleBuffer): boolean {
    this.#runsEnd = this.finiteCount = 0;
    try {
      return rollupFields.every((field) => {
        this.#part.readRollups(position, allTime, field, this.#rollups);
        return this.#isFieldRight(runAt[field], samples);
      });
    } catch (error) {
      if (!hasCode(error, 'PART_CORRUPT')) throw error;
      return false;
    }
  }

  #isFieldRight(fieldAt: number, samples: SampleBuffer): boolean {
    const { numbers, count } = this.#rollups;
    const knownEnd = this.#runsEnd;
    const runs = this.#reserveRuns(count);
    for (let at = 0, next = 0; at < count * rollupWidth; at += rollupWidth) {
      const firstMs = numbers[at + rollupAt.firstMs] as number;
      while (next < knownEnd && (runs[next + runAt.firstMs] as number) < firstMs) next += runWidth;
      const isKnown = next < knownEnd && runs[next + runAt.firstMs] === firstMs;
      const run = isKnown ? next : this.#runsEnd;
      if (!isKnown && !this.#addRun(at, samples)) return false;
      const isRight = samples.bodies
        ? this.#hasHistogram(samples, firstMs) && this.#hasHistogram(samples, runs[run + runAt.lastMs] as number)
        : isSame(numbers[at + rollupAt.field] as number, runs[run + fieldAt] as number) &&
          isSame(numbers[at + rollupAt.last] as number, runs[run + runAt.last] as number);
      if (!isRight) return false;
    }
    return true;
  }

  #reserveRuns(count: number): Float64Array {
    const needed = this.#runsEnd + count * runWidth;
    if (needed > this.#runs.length) {
      const runs = new Float64Array(2 * needed);
      runs.set(this.#runs);
      this.#runs = runs;
    }
    return this.#runs;
  }

  /** `at`: where the rollup's numbers begin. False if its times are not those of samples. */
  #addRun(at: number, samples: SampleBuffer): boolean {
    const { timestampsMs, values, count } = samples;
    const { numbers } = this.#rollups;
    const runs = this.#runs;
    const run = this.#runsEnd;
    const firstMs = numbers[at + rollupAt.firstMs] as number;
    // Beyond `count`, the buffer has the timestamps of earlier series.
    const isNext = this.#nextFrom < count && timestampsMs[this.#nextFrom] === firstMs;
    const from = isNext ? this.#nextFrom : lowerBound(timestampsMs, firstMs, 0, count);
    const storedCount = numbers[at + rollupAt.count] as number;
    if (!(Number.isInteger(storedCount) && storedCount > 0 && from + storedCount <= count)) return false;
    const to = (this.#nextFrom = (from + storedCount) | 0);
    measureRun(samples, from | 0, to, runs, run);
    runs[run + runAt.sum] = this.#sumOf(values, from | 0, to, run);
    this.#runsEnd += runWidth;
    if (from === this.finiteCount && !Number.isNaN(runs[run + runAt.min])) this.finiteCount = to;
    return (
      firstMs === runs[run + runAt.firstMs] &&
      numbers[at + rollupAt.lastMs] === runs[run + runAt.lastMs] &&
      numbers[at + rollupAt.beforeLastMs] === timestampsMs[Math.max(from, to - 2)] &&
      numbers[at + rollupAt.gapMinMs] === runs[run + runAt.gapMinMs] &&
      numbers[at + rollupAt.gapMaxMs] === runs[run + runAt.gapMaxMs] &&
      (from === 0 || (numbers[at + rollupAt.fromMs] as number) > (timestampsMs[from - 1] as number))
    );
  }

  /** Most series are constant for hours, and so many equal values always have the same sum. */
  #sumOf(values: Float64Array, from: number, to: number, run: number): number {
    const min = this.#runs[run + runAt.min] as number;
    if (Number.isNaN(min)) return NaN;
    if (min !== this.#runs[run + runAt.max]) return sumOf(values, from, to - 1) ?? NaN;
    if (min !== this.#constant.value || to - from !== this.#constant.count)
      this.#constant = { value: min, count: to - from, sum: sumOf(values, from, to - 1) ?? NaN };
    return this.#constant.sum;
  }

  #hasHistogram(samples: SampleBuffer, timestampMs: number): boolean {
    const stored = this.#rollups.histograms.get(timestampMs);
    const body = samples.bodies?.of(samples, lowerBound(samples.timestampsMs, timestampMs, 0, samples.count));
    return stored !== undefined && body !== undefined && Buffer.compare(stored, body) === 0;
  }
}

/** It tells 0 from −0, and is false for NaN. */
const isSame = (a: number, b: number): boolean => a === b && (a !== 0 || Object.is(a, b));

/** Writes what the samples [from, to) give, but for their sum, into the run that begins at `run`. One loop is much faster than two. */
function measureRun(
  { timestampsMs, values }: SampleBuffer,
  from: number,
  to: number,
  runs: Float64Array,
  run: number,
): void {
  const first = values[from] as number;
  let timeMs = timestampsMs[from] as number;
  let gapMinMs = to - from > 1 ? Infinity : 0;
  let gapMaxMs = 0;
  let lastGapMs = NaN;
  let last = first;
  let min = first;
  let max = first;
  let counter = first;
  for (let i = from + 1; i < to; i++) {
    const nextMs = timestampsMs[i] as number;
    const gapMs = nextMs - timeMs;
    timeMs = nextMs;
    if (gapMs !== lastGapMs) {
      if (gapMs < gapMinMs) gapMinMs = gapMs;
      if (gapMs > gapMaxMs) gapMaxMs = gapMs;
      lastGapMs = gapMs;
    }
    const value = values[i] as number;
    if (value === last) continue;
    if (value < last) counter = NaN;
    // No later value is less than a NaN, so it stays.
    if (value < min || Number.isNaN(value)) min = value;
    if (value > max) max = value;
    last = value;
  }
  runs[run + runAt.firstMs] = timestampsMs[from] as number;
  runs[run + runAt.lastMs] = timeMs;
  runs[run + runAt.gapMinMs] = gapMinMs;
  runs[run + runAt.gapMaxMs] = gapMaxMs;
  runs[run + runAt.last] = values[to - 1] as number;
  runs[run + runAt.first] = first;
  runs[run + runAt.counter] = counter;
  runs[run + runAt.min] = min;
  runs[run + runAt.max] = max;
  if (!Number.isFinite(min) || !Number.isFinite(max)) runs.fill(NaN, run + runAt.last, run + runWidth);
}

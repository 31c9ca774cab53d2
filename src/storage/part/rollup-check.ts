// Compares the rollups that queries get of a series with its samples. A missing rollup is no fault: queries then read the samples.
import { hasCode } from '../../base/index.ts';
import { rollupAt, type RollupField, rollupFields, Rollups, type SampleBuffer } from '../../model/index.ts';
import { sumOf } from './rollup-writer.ts';
import { lowerBound } from './slots.ts';
import type { TimeInterval } from './types.ts';

export interface WithRollups {
  readRollups(position: number, range: TimeInterval, field: RollupField, into: Rollups): void;
}

const allTime = { startMs: -Infinity, endMs: Infinity };

/** The samples of a rollup, with the indexes [from, to). `fields`: undefined where no rollup may give that field. */
interface Run {
  readonly from: number;
  readonly to: number;
  readonly fields: Readonly<Record<RollupField, number | undefined>>;
}

export class RollupCheck {
  readonly #part: WithRollups;
  readonly #rollups = new Rollups();
  /** Those of the present series, by their first timestamp. */
  readonly #runs = new Map<number, Run>();

  constructor(part: WithRollups) {
    this.#part = part;
  }

  /** `samples`: all of the series. */
  areRight(position: number, samples: SampleBuffer): boolean {
    const rollups = this.#rollups;
    this.#runs.clear();
    try {
      for (const field of rollupFields) {
        this.#part.readRollups(position, allTime, field, rollups);
        for (let index = 0; index < rollups.count; index++) if (!this.#isRight(index, field, samples)) return false;
      }
    } catch (error) {
      if (!hasCode(error, 'PART_CORRUPT')) throw error;
      return false;
    }
    return true;
  }

  #isRight(index: number, field: RollupField, samples: SampleBuffer): boolean {
    const rollups = this.#rollups;
    const firstMs = rollups.get(index, rollupAt.firstMs);
    const run = this.#runs.get(firstMs) ?? this.#runOf(index, samples);
    if (!run) return false;
    if (samples.bodies) return this.#hasHistogram(samples, run.from) && this.#hasHistogram(samples, run.to - 1);
    return (
      Object.is(rollups.get(index, rollupAt.field), run.fields[field]) &&
      Object.is(rollups.get(index, rollupAt.last), samples.values[run.to - 1])
    );
  }

  /** Undefined if the times of the rollup are not those of samples. */
  #runOf(index: number, samples: SampleBuffer): Run | undefined {
    const { timestampsMs, values, count } = samples;
    const stored = (offset: number): number => this.#rollups.get(index, offset);
    const from = lowerBound(timestampsMs, 0, count, stored(rollupAt.firstMs));
    const to = from + stored(rollupAt.count);
    if (!(to > from && to <= count)) return undefined;
    let [gapMinMs, gapMaxMs] = [to - from > 1 ? Infinity : 0, 0];
    for (let i = from + 1; i < to; i++) {
      const gapMs = (timestampsMs[i] as number) - (timestampsMs[i - 1] as number);
      if (gapMs < gapMinMs) gapMinMs = gapMs;
      if (gapMs > gapMaxMs) gapMaxMs = gapMs;
    }
    const isRight =
      stored(rollupAt.firstMs) === timestampsMs[from] &&
      stored(rollupAt.lastMs) === timestampsMs[to - 1] &&
      stored(rollupAt.beforeLastMs) === timestampsMs[Math.max(from, to - 2)] &&
      stored(rollupAt.gapMinMs) === gapMinMs &&
      stored(rollupAt.gapMaxMs) === gapMaxMs &&
      (from === 0 || stored(rollupAt.fromMs) > (timestampsMs[from - 1] as number));
    if (!isRight) return undefined;
    const run = { from, to, fields: fieldsOf(values, from, to) };
    this.#runs.set(timestampsMs[from] as number, run);
    return run;
  }

  #hasHistogram(samples: SampleBuffer, index: number): boolean {
    const stored = this.#rollups.histograms.get(samples.timestampsMs[index] as number);
    const body = samples.bodies?.of(samples, index);
    return stored !== undefined && body !== undefined && Buffer.compare(stored, body) === 0;
  }
}

function fieldsOf(values: Float64Array, from: number, to: number): Run['fields'] {
  const first = values[from] as number;
  let [min, max, previous, hasFallen] = [first, first, first, false];
  for (let i = from; i < to; i++) {
    const value = values[i] as number;
    if (!Number.isFinite(value))
      return { first: undefined, counter: undefined, min: undefined, max: undefined, sum: undefined };
    if (value < min) min = value;
    if (value > max) max = value;
    if (value < previous) hasFallen = true;
    previous = value;
  }
  return { first, counter: hasFallen ? undefined : first, min, max, sum: sumOf(values, from, to - 1) };
}

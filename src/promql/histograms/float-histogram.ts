// The native histogram that PromQL computes with. All counts are floats. There are no empty buckets, except during a calculation.
// Histograms are never changed: each function returns a new one, so rows and results may share them.
import { type Buckets, customBoundsSchema, type NativeHistogram } from '../../model/index.ts';

/** Says whether the counter was reset between the previous sample and this one. A gauge may decrease at any time. */
export type ResetHint = 'unknown' | 'reset' | 'not-reset' | 'gauge';

export interface FloatHistogram extends Omit<NativeHistogram, 'hasFloatCounts' | 'isGauge' | 'isReset'> {
  readonly hint: ResetHint;
}

/** A histogram with its own timestamp, or with the time of a step. */
export interface HistogramAt {
  readonly timeMs: number;
  readonly histogram: FloatHistogram;
  /** The start timestamp of the counter, for queries that use it. Left out or 0: not known. */
  readonly startMs?: number;
  /** True: a counter that has the resolution of the histogram before and has only grown since. Left out: look at the histogram. */
  readonly hasOnlyGrown?: boolean;
}

/** A histogram takes as long to evaluate as this many floats, because it has some dozens of buckets. */
export const samplesPerHistogram = 50;

export const noBuckets: Buckets = { indexes: [], counts: [] };

export function hasCustomBounds({ schema }: Pick<FloatHistogram, 'schema'>): boolean {
  return schema === customBoundsSchema;
}

/** Custom bounds, in ascending order. */
export function areSameBounds(a: readonly number[], b: readonly number[]): boolean {
  return a === b || (a.length === b.length && a.every((bound, i) => bound === b[i]));
}

/** The approximate memory of a histogram, for QueryControl.addBytes. */
export function histogramBytes({ positive, negative, customBounds }: FloatHistogram): number {
  return bytesOfBuckets(positive.indexes.length + negative.indexes.length) + 8 * customBounds.length;
}

export const bytesOfBuckets = (bucketsCount: number): number => 200 + 16 * bucketsCount;

/** Multiplies all counts and the sum by a number, or divides them by it. Buckets may become empty. */
function scaled(histogram: FloatHistogram, by: number, divides: boolean): FloatHistogram {
  const { schema, hint, count, sum, zeroThreshold, zeroCount, customBounds, positive, negative } = histogram;
  // `rate` does this for every step, and a spread of the histogram would take as long as its buckets.
  return {
    schema,
    hint: by < 0 ? 'gauge' : hint,
    count: divides ? count / by : count * by,
    sum: divides ? sum / by : sum * by,
    zeroThreshold,
    zeroCount: divides ? zeroCount / by : zeroCount * by,
    customBounds,
    positive: scaledBuckets(positive, by, divides),
    negative: scaledBuckets(negative, by, divides),
  };
}

function scaledBuckets(buckets: Buckets, by: number, divides: boolean): Buckets {
  if (buckets.counts.length === 0) return buckets;
  const counts = buckets.counts.slice();
  for (let i = 0; i < counts.length; i++) counts[i] = divides ? (counts[i] as number) / by : (counts[i] as number) * by;
  return { indexes: buckets.indexes, counts };
}

export function asGauge(histogram: FloatHistogram): FloatHistogram {
  const { schema, count, sum, zeroThreshold, zeroCount, customBounds, positive, negative } = histogram;
  return { schema, hint: 'gauge', count, sum, zeroThreshold, zeroCount, customBounds, positive, negative };
}

export function withoutEmptyBuckets(histogram: FloatHistogram): FloatHistogram {
  const { positive, negative } = histogram;
  if (!positive.counts.includes(0) && !negative.counts.includes(0)) return histogram;
  return {
    ...histogram,
    positive: withoutEmpty(positive.indexes, positive.counts),
    negative: withoutEmpty(negative.indexes, negative.counts),
  };
}

export function withoutEmpty(indexes: readonly number[], counts: readonly number[]): Buckets {
  if (!counts.includes(0)) return { indexes, counts };
  return { indexes: indexes.filter((_, i) => counts[i] !== 0), counts: counts.filter((count) => count !== 0) };
}

/** Buckets may become empty, as in `divide`. */
export function multiply(histogram: FloatHistogram, factor: number): FloatHistogram {
  return scaled(histogram, factor, false);
}

export function divide(histogram: FloatHistogram, divisor: number): FloatHistogram {
  const quotient = scaled(histogram, divisor, true);
  // Otherwise each bucket would have infinitely many observations.
  return divisor === 0 ? { ...quotient, positive: noBuckets, negative: noBuckets } : quotient;
}

/** Compares bit for bit, but ignores `hint`. */
export function areEqualHistograms(a: FloatHistogram, b: FloatHistogram): boolean {
  return (
    a === b ||
    (a.schema === b.schema &&
      a.zeroThreshold === b.zeroThreshold &&
      Object.is(a.count, b.count) &&
      Object.is(a.sum, b.sum) &&
      Object.is(a.zeroCount, b.zeroCount) &&
      areSameBounds(a.customBounds, b.customBounds) &&
      areEqualBuckets(a.positive, b.positive) &&
      areEqualBuckets(a.negative, b.negative))
  );
}

function areEqualBuckets(a: Buckets, b: Buckets): boolean {
  return (
    a.indexes.length === b.indexes.length &&
    a.indexes.every((index, i) => index === b.indexes[i] && Object.is(a.counts[i], b.counts[i]))
  );
}

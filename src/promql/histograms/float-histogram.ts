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

/** Changes all counts and the sum in the same way. Buckets may become empty. */
function mapCounts(histogram: FloatHistogram, change: (value: number) => number): FloatHistogram {
  const mapBuckets = ({ indexes, counts }: Buckets): Buckets => ({ indexes, counts: counts.map(change) });
  return {
    ...histogram,
    count: change(histogram.count),
    sum: change(histogram.sum),
    zeroCount: change(histogram.zeroCount),
    positive: mapBuckets(histogram.positive),
    negative: mapBuckets(histogram.negative),
  };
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
  const product = mapCounts(histogram, (value) => value * factor);
  return factor < 0 ? { ...product, hint: 'gauge' } : product;
}

export function divide(histogram: FloatHistogram, divisor: number): FloatHistogram {
  const quotient = mapCounts(histogram, (value) => value / divisor);
  // Otherwise each bucket would have infinitely many observations.
  if (divisor === 0) return { ...quotient, positive: noBuckets, negative: noBuckets };
  return divisor < 0 ? { ...quotient, hint: 'gauge' } : quotient;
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

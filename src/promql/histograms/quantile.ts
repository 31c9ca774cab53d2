// Quantiles, fractions and the variance of the observations in a histogram. They assume that the observations of a bucket are evenly
// spread: on a linear scale in the zero bucket and in custom buckets, and otherwise on a logarithmic scale. Operations have Prometheus's
// order.
import { KahanSum } from '../functions/kahan.ts';
import { exp2, log2 } from '../functions/math/index.ts';
import { type Bucket, fractionBelow, OrderedBuckets } from './bucket-bounds.ts';
import { type FloatHistogram, hasCustomBounds } from './float-histogram.ts';

/** The effect of NaN observations, which are in no bucket, on a result. */
export type NaNEffect = 'result-is-nan' | 'result-is-higher' | 'are-left-out';

export interface OfObservations {
  readonly value: number;
  readonly nanEffect?: NaNEffect;
}

export function histogramQuantile(quantile: number, histogram: FloatHistogram): OfObservations {
  if (quantile < 0) return { value: -Infinity };
  if (quantile > 1) return { value: Infinity };
  if (histogram.count === 0 || Number.isNaN(quantile)) return { value: NaN };
  const hasNaN = Number.isNaN(histogram.sum);
  const found = findRank(quantile, histogram, hasNaN || quantile < 0.5);
  const { rank, isFromBelow } = found;
  let bucket = found.bucket;
  if (hasCustomBounds(histogram)) {
    if (bucket.lower === -Infinity) {
      if (bucket.upper <= 0) return { value: bucket.upper };
      bucket = { ...bucket, lower: 0 };
    } else if (bucket.upper === Infinity) return { value: bucket.lower };
  } else if (bucket.lower < 0 && bucket.upper > 0) bucket = onFilledSide(bucket, histogram);

  const count = Math.min(found.count, histogram.count);
  if (count < rank) return hasNaN ? { value: NaN, nanEffect: 'result-is-nan' } : { value: bucket.upper };
  const fraction = (isFromBelow ? rank - (count - bucket.count) : count - rank) / bucket.count;
  const value = interpolate(bucket, fraction, hasCustomBounds(histogram));
  // Added one by one in this order, so that the last digits are those of Prometheus.
  const total = found.above.reduce((sum, each) => sum + each, count);
  return hasNaN && total < histogram.count ? { value, nanEffect: 'result-is-higher' } : { value };
}

interface FoundRank {
  /** The bucket that contains the rank, or the last one. */
  readonly bucket: Bucket;
  /** Observations up to the bucket, the bucket's own included. */
  readonly count: number;
  /** Observations in each bucket above; listed only if there may be NaN observations. */
  readonly above: readonly number[];
  readonly rank: number;
  readonly isFromBelow: boolean;
}

/** Searches from the end that is nearer to the rank. */
function findRank(quantile: number, histogram: FloatHistogram, isFromBelow: boolean): FoundRank {
  const buckets = new OrderedBuckets(histogram);
  const rank = (isFromBelow ? quantile : 1 - quantile) * histogram.count;
  const last = buckets.length - 1;
  let position = -1;
  let count = 0;
  for (let i = 0; i <= last; i++) {
    position = isFromBelow ? i : last - i;
    count += buckets.count(position);
    if (count >= rank) break;
  }
  const above: number[] = [];
  if (Number.isNaN(histogram.sum)) for (let i = position + 1; i <= last; i++) above.push(buckets.count(i));
  return { bucket: buckets.at(position), count, above, rank, isFromBelow };
}

/** The zero bucket of a histogram with observations on one side of zero only. */
function onFilledSide(bucket: Bucket, { positive, negative }: FloatHistogram): Bucket {
  const hasPositive = positive.indexes.length > 0;
  const hasNegative = negative.indexes.length > 0;
  if (hasPositive === hasNegative) return bucket;
  return hasPositive ? { ...bucket, lower: 0 } : { ...bucket, upper: 0 };
}

function interpolate({ lower, upper }: Bucket, fraction: number, isCustom: boolean): number {
  if (isCustom || (lower <= 0 && upper >= 0)) return lower + (upper - lower) * fraction;
  const logLower = log2(Math.abs(lower));
  const logUpper = log2(Math.abs(upper));
  if (lower > 0) return exp2(logLower + (logUpper - logLower) * fraction);
  return -exp2(logUpper + (logLower - logUpper) * (1 - fraction));
}

/** The fraction of observations between two values. */
export function histogramFraction(lower: number, upper: number, histogram: FloatHistogram): OfObservations {
  if (histogram.count === 0 || Number.isNaN(lower) || Number.isNaN(upper)) return { value: NaN };
  if (lower >= upper) return { value: 0 };
  const buckets = new OrderedBuckets(histogram);
  const hasNaN = Number.isNaN(histogram.sum);
  let observations = histogram.count;
  if (hasNaN) {
    observations = 0;
    for (let i = 0; i < buckets.length; i++) observations += buckets.count(i);
  }
  const rankOf = (value: number): number =>
    Math.min(rankBelow(value, histogram, buckets) ?? observations, observations);
  const value = (rankOf(upper) - rankOf(lower)) / histogram.count;
  return hasNaN && observations < histogram.count ? { value, nanEffect: 'are-left-out' } : { value };
}

/** The number of observations below a value. Undefined: all. */
function rankBelow(value: number, histogram: FloatHistogram, buckets: OrderedBuckets): number | undefined {
  const isCustom = hasCustomBounds(histogram);
  let rank = 0;
  for (let i = 0; i < buckets.length; i++) {
    let bucket = buckets.at(i);
    const isZero = !isCustom && bucket.lower <= 0 && bucket.upper >= 0;
    if (isZero) bucket = onFilledSide(bucket, histogram);
    else if (isCustom && bucket.lower === -Infinity && bucket.upper > 0) bucket = { ...bucket, lower: 0 };
    if (bucket.lower >= value) return rank;
    if (bucket.upper > value) {
      // A bucket without a lower bound cannot be interpolated, so all its observations count.
      if (bucket.lower === -Infinity) return bucket.count;
      return rank + bucket.count * fractionBelow(bucket, value, isCustom || isZero);
    }
    rank += bucket.count;
  }
  return undefined;
}

/** Assumes that all observations of a bucket have its mean value: the geometric mean, or for custom buckets the arithmetic one. */
export function histogramVariance(histogram: FloatHistogram): number {
  const buckets = new OrderedBuckets(histogram);
  const isCustom = hasCustomBounds(histogram);
  const mean = histogram.sum / histogram.count;
  const squares = new KahanSum();
  for (let i = 0; i < buckets.length; i++) {
    const bucket = buckets.at(i);
    const deviation = middleOf(bucket, isCustom) - mean;
    squares.add(bucket.count * deviation * deviation);
  }
  return squares.total / histogram.count;
}

function middleOf({ lower, upper }: Bucket, isCustom: boolean): number {
  if (isCustom) return (upper + lower) / 2;
  if (lower <= 0 && upper >= 0) return 0;
  const middle = Math.sqrt(upper * lower);
  return upper < 0 ? -middle : middle;
}

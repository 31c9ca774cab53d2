// The operators `</` and `>/`: remove the observations above or below a value from a histogram. A bucket around the value is split by
// interpolation. The new sum assumes that all observations of a bucket are at its middle. Operations have Prometheus's order.
import type { Buckets } from '../../model/index.ts';
import { type Bucket, fractionBelow, upperBound } from './bucket-bounds.ts';
import { type FloatHistogram, hasCustomBounds, withoutEmpty } from './float-histogram.ts';

/** The remaining observations of a bucket, and the value that the sum assumes for them. */
interface Kept {
  readonly count: number;
  readonly middle: number;
}

const nothing: Kept = { count: 0, middle: 0 };

/** Keeps the observations below `value` (`</`) or above it (`>/`). */
export function trimHistogram(histogram: FloatHistogram, value: number, keepsBelow: boolean): FloatHistogram {
  const { positive, negative, zeroCount } = histogram;
  let count = 0;
  let sum = 0;
  const add = (kept: Kept): number => {
    count += kept.count;
    sum += kept.middle * kept.count;
    return kept.count;
  };
  const trimSide = (side: Buckets, isPositive: boolean): readonly number[] =>
    side.indexes.map((index, i) => {
      const bucket = bucketOf(histogram, index, side.counts[i] as number, isPositive);
      return add(trimBucket(bucket, value, { keepsBelow, isPositive, isLinear: hasCustomBounds(histogram) }));
    });
  const positiveCounts = trimSide(positive, true);
  const negativeCounts = trimSide(negative, false);
  const zeroKept = zeroCount > 0 ? add(trimZeroBucket(histogram, value, keepsBelow)) : zeroCount;
  const isWhole =
    zeroKept === zeroCount &&
    positiveCounts.every((kept, i) => kept === positive.counts[i]) &&
    negativeCounts.every((kept, i) => kept === negative.counts[i]);
  if (isWhole) return histogram;
  return {
    ...histogram,
    count,
    sum,
    zeroCount: zeroKept,
    positive: withoutEmpty(positive.indexes, positiveCounts),
    negative: withoutEmpty(negative.indexes, negativeCounts),
  };
}

function bucketOf(histogram: FloatHistogram, index: number, count: number, isPositive: boolean): Bucket {
  const inner = upperBound(histogram, index - 1);
  const outer = upperBound(histogram, index);
  const bounds = isPositive ? { lower: inner, upper: outer } : { lower: -outer, upper: -inner };
  return { ...bounds, includesLower: false, includesUpper: false, count };
}

interface TrimOptions {
  readonly keepsBelow: boolean;
  readonly isPositive: boolean;
  readonly isLinear: boolean;
}

function trimBucket(bucket: Bucket, value: number, { keepsBelow, isPositive, isLinear }: TrimOptions): Kept {
  const { lower, upper, count } = bucket;
  const middle = (from: number, to: number): number => middleOf(from, to, isPositive, isLinear);
  if (keepsBelow ? upper <= value : lower >= value) return { count, middle: middle(lower, upper) };
  if (!(keepsBelow ? lower < value : upper > value)) return nothing;
  if (lower === -Infinity || upper === Infinity) return trimEndless(bucket, value, keepsBelow);
  const below = count * fractionBelow(bucket, value, isLinear);
  return keepsBelow
    ? { count: below, middle: middle(lower, value) }
    : { count: count - below, middle: middle(value, upper) };
}

/** Splits a bucket without a lower or an upper bound. Interpolation is not possible there, so Prometheus has special rules. */
function trimEndless({ lower, upper, count }: Bucket, value: number, keepsBelow: boolean): Kept {
  const finite = (bound: number): number => (Math.abs(bound) === Infinity ? 0 : bound);
  if (lower !== -Infinity) return keepsBelow ? { count: 0, middle: finite(lower) } : { count, middle: value };
  // If the upper bound is above 0, the bucket is treated as if it began at 0.
  const isPositive = upper > 0 && upper !== Infinity;
  if (keepsBelow) {
    if (value > 0 && isPositive) return { count: (count * value) / upper, middle: value / 2 };
    return upper <= 0 ? { count, middle: value } : { count: 0, middle: finite(upper) };
  }
  if (value >= 0 && isPositive) return { count: count * (1 - value / upper), middle: (value + upper) / 2 };
  return { count: 0, middle: finite(upper) };
}

function trimZeroBucket(histogram: FloatHistogram, value: number, keepsBelow: boolean): Kept {
  const { zeroThreshold, zeroCount: count, positive, negative } = histogram;
  const hasPositive = positive.indexes.length > 0;
  const hasNegative = negative.indexes.length > 0;
  const lower = hasPositive && !hasNegative ? 0 : -zeroThreshold;
  const upper = hasNegative && !hasPositive ? 0 : zeroThreshold;
  const all = { count, middle: (lower + upper) / 2 };
  if (value <= lower) return keepsBelow ? nothing : all;
  if (value >= upper) return keepsBelow ? all : nothing;
  return keepsBelow
    ? { count: count * ((value - lower) / (upper - lower)), middle: (lower + value) / 2 }
    : { count: count * ((upper - value) / (upper - lower)), middle: (value + upper) / 2 };
}

/** The arithmetic mean of the bounds, or the geometric one; of an endless bucket, its finite bound or half of it. */
function middleOf(lower: number, upper: number, isPositive: boolean, isLinear: boolean): number {
  if (Math.abs(lower) === Infinity) {
    if (Math.abs(upper) === Infinity) return 0;
    return upper > 0 ? upper / 2 : upper;
  }
  if (Math.abs(upper) === Infinity) return lower;
  if (isLinear) return (lower + upper) / 2;
  const middle = Math.sqrt(Math.abs(lower * upper));
  return isPositive ? middle : -middle;
}

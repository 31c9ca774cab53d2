// Quantiles of samples and of classic histograms (series of cumulative buckets with the label `le`).
import { firstNotBefore } from '../../base/index.ts';

/** The φ-quantile by linear interpolation between neighbours. Sorts the values in place, with NaN first. */
export function quantileOf(quantile: number, values: Float64Array): number {
  const bound = quantileOutOfRange(quantile);
  if (values.length === 0) return NaN;
  if (bound !== undefined) return bound;
  sortNaNFirst(values);
  return interpolate(quantile, values, 0, values.length);
}

/** The same of the values from `first` to before `end`, which are sorted already, NaN first. */
export function sortedQuantileOf(quantile: number, sorted: Float64Array, first: number, end: number): number {
  const bound = quantileOutOfRange(quantile);
  if (first === end) return NaN;
  return bound ?? interpolate(quantile, sorted, first, end - first);
}

function interpolate(quantile: number, values: Float64Array, first: number, count: number): number {
  const last = count - 1;
  const rank = quantile * last;
  const lower = Math.floor(rank);
  const weight = rank - lower;
  const lowerValue = values[first + lower] as number;
  if (weight === 0) return lowerValue;
  return between(lowerValue, values[first + Math.min(last, lower + 1)] as number, weight);
}

/** Equal values are not weighted, because that would round them. */
export const between = (lower: number, upper: number, weight: number): number =>
  Object.is(lower, upper) ? lower : lower * (1 - weight) + upper * weight;

/** The result of every quantile function for a φ outside [0, 1]. Undefined: φ is valid. */
function quantileOutOfRange(quantile: number): number | undefined {
  if (Number.isNaN(quantile)) return NaN;
  if (quantile < 0) return -Infinity;
  return quantile > 1 ? Infinity : undefined;
}

/** Go sorts up to this many elements by insertion, which keeps the order of -0 and +0. */
const insertionSortMax = 12;

function sortNaNFirst(values: Float64Array): void {
  if (values.length <= insertionSortMax) {
    insertionSort(values);
    return;
  }
  values.sort();
  // Typed arrays sort NaN last, and -0 before +0. Go does not define the order of zeros.
  let numbersCount = values.length;
  while (numbersCount > 0 && Number.isNaN(values[numbersCount - 1])) numbersCount--;
  const nanCount = values.length - numbersCount;
  if (nanCount === 0 || numbersCount === 0) return;
  values.copyWithin(nanCount, 0, numbersCount);
  values.fill(NaN, 0, nanCount);
}

/** NaN is first. */
const comesBefore = (value: number, other: number): boolean => value < other || Number.isNaN(value);

function insertionSort(values: Float64Array): void {
  for (let i = 1; i < values.length; i++) {
    const value = values[i] as number;
    let at = i;
    for (; at > 0 && comesBefore(value, values[at - 1] as number); at--) values[at] = values[at - 1] as number;
    values[at] = value;
  }
}

/** Reports counts that bucketQuantile had to raise, because they were lower than in the bucket before. Reused by all calls. */
export class MonotonicityReport {
  forced = false;
  /** The upper bounds of the lowest and the highest bucket that was raised. */
  bucketMin = Infinity;
  bucketMax = -Infinity;
  /** The largest increase of a bucket. */
  differenceMax = 0;

  clear(): void {
    this.forced = false;
    this.bucketMin = Infinity;
    this.bucketMax = -Infinity;
    this.differenceMax = 0;
  }
}

/** Relative differences between buckets below this are treated as rounding errors. */
const differenceTolerance = 1e-12;
const smallestNormal = 2 ** -1022;

/**
 * The φ-quantile of the first `bucketsCount` buckets, which must be sorted by upper bound. Merges equal bounds, and raises counts that are
 * lower than in the bucket before, both in place. NaN if there are no observations, fewer than two buckets, or no bucket with the bound
 * +Inf.
 */
export function bucketQuantile(
  quantile: number,
  upperBounds: Float64Array,
  counts: Float64Array,
  bucketsCount: number,
  report: MonotonicityReport,
): number {
  report.clear();
  const bound = quantileOutOfRange(quantile);
  if (bound !== undefined) return bound;
  return quantileOfMended(quantile, upperBounds, counts, mendBuckets(upperBounds, counts, bucketsCount, report));
}

/** The same for several φ, which is faster than one call for each. `into[i]` is the result for `quantiles[i]`. */
export function bucketQuantiles(
  quantiles: Float64Array,
  upperBounds: Float64Array,
  counts: Float64Array,
  bucketsCount: number,
  report: MonotonicityReport,
  into: Float64Array,
): void {
  report.clear();
  let mendedCount: number | undefined;
  for (const [i, quantile] of quantiles.entries()) {
    const bound = quantileOutOfRange(quantile);
    if (bound === undefined) mendedCount ??= mendBuckets(upperBounds, counts, bucketsCount, report);
    into[i] = bound ?? quantileOfMended(quantile, upperBounds, counts, mendedCount ?? 0);
  }
}

/** Returns the number of buckets that are left; 0 if none has the bound +Inf. */
function mendBuckets(
  upperBounds: Float64Array,
  counts: Float64Array,
  bucketsCount: number,
  report: MonotonicityReport,
): number {
  if (bucketsCount === 0 || upperBounds[bucketsCount - 1] !== Infinity) return 0;
  const count = mergeEqualBounds(upperBounds, counts, bucketsCount);
  raiseFallingCounts(upperBounds, counts, count, report);
  return count;
}

/** `quantile` must be within [0, 1]. */
function quantileOfMended(quantile: number, upperBounds: Float64Array, counts: Float64Array, count: number): number {
  const observations = counts[count - 1] as number;
  if (count < 2 || observations === 0) return NaN;

  const rank = quantile * observations;
  // If a count is NaN, the result depends on the steps of the search, which are those of Prometheus.
  const bucket = firstNotBefore(0, count - 1, (index) => !((counts[index] as number) >= rank));
  const upper = upperBounds[bucket] as number;
  if (bucket === count - 1) return upperBounds[count - 2] as number;
  if (bucket === 0 && upper <= 0) return upper;
  // Positive buckets begin at zero.
  const lower = bucket === 0 ? 0 : (upperBounds[bucket - 1] as number);
  const below = bucket === 0 ? 0 : (counts[bucket - 1] as number);
  return lower + (upper - lower) * ((rank - below) / ((counts[bucket] as number) - below));
}

function mergeEqualBounds(upperBounds: Float64Array, counts: Float64Array, bucketsCount: number): number {
  let last = 0;
  for (let i = 1; i < bucketsCount; i++) {
    if (upperBounds[i] === upperBounds[last]) {
      counts[last] = (counts[last] as number) + (counts[i] as number);
    } else {
      last++;
      upperBounds[last] = upperBounds[i] as number;
      counts[last] = counts[i] as number;
    }
  }
  return last + 1;
}

function raiseFallingCounts(
  upperBounds: Float64Array,
  counts: Float64Array,
  bucketsCount: number,
  report: MonotonicityReport,
): void {
  let previous = counts[0] as number;
  for (let i = 1; i < bucketsCount; i++) {
    const count = counts[i] as number;
    if (count === previous) continue;
    if (isRoundingError(previous, count)) {
      counts[i] = previous;
    } else if (count < previous) {
      counts[i] = previous;
      report.forced = true;
      report.bucketMin = Math.min(report.bucketMin, upperBounds[i] as number);
      report.bucketMax = Math.max(report.bucketMax, upperBounds[i] as number);
      if (previous - count > report.differenceMax) report.differenceMax = previous - count;
    } else {
      previous = count;
    }
  }
}

function isRoundingError(a: number, b: number): boolean {
  if (Number.isNaN(a) && Number.isNaN(b)) return true;
  const sum = Math.abs(a) + Math.abs(b);
  const difference = Math.abs(a - b);
  if (a === 0 || b === 0 || sum < smallestNormal) return difference < differenceTolerance * smallestNormal;
  return difference / Math.min(sum, Number.MAX_VALUE) < differenceTolerance;
}

/** The fraction of observations between two values. For the buckets, see bucketQuantile. */
export function bucketFraction(
  lower: number,
  upper: number,
  upperBounds: Float64Array,
  counts: Float64Array,
  bucketsCount: number,
): number {
  if (bucketsCount === 0 || upperBounds[bucketsCount - 1] !== Infinity) return NaN;
  const count = mergeEqualBounds(upperBounds, counts, bucketsCount);
  const observations = counts[count - 1] as number;
  if (observations === 0 || Number.isNaN(lower) || Number.isNaN(upper)) return NaN;
  if (lower >= upper) return 0;
  const lowerRank = rankOf(lower, upperBounds, counts, count);
  const upperRank = rankOf(upper, upperBounds, counts, count);
  return (upperRank - lowerRank) / observations;
}

/** The number of observations below a value, by linear interpolation. */
function rankOf(value: number, upperBounds: Float64Array, counts: Float64Array, bucketsCount: number): number {
  const observations = counts[bucketsCount - 1] as number;
  // Positive buckets begin at zero.
  let lowerBound = (upperBounds[0] as number) <= 0 ? -Infinity : 0;
  let rank = 0;
  for (let i = 0; i < bucketsCount; i++) {
    const upperBound = upperBounds[i] as number;
    const count = counts[i] as number;
    if (lowerBound >= value) return atMost(rank, observations);
    if (lowerBound < value && upperBound > value) {
      // A bucket without a lower bound cannot be interpolated, so all its observations count.
      if (lowerBound === -Infinity) return atMost(count, observations);
      return atMost(rank + ((count - rank) * (value - lowerBound)) / (upperBound - lowerBound), observations);
    }
    rank = count;
    lowerBound = upperBound;
  }
  return observations;
}

function atMost(rank: number, observations: number): number {
  return rank > observations ? observations : rank;
}

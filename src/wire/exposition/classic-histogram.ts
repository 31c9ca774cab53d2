// Makes one native histogram with custom bounds of the buckets, the sum and the count of a classic one.
import { customBoundsSchema, type NativeHistogram, spannedBuckets } from '../../model/index.ts';
import type { ClassicBucket } from '../metric-families.ts';

export interface ClassicHistogram {
  /** In any order. Of two with one bound, the first counts. */
  readonly buckets: readonly ClassicBucket[];
  readonly sum: number;
  readonly count: number | undefined;
}

/** Undefined if the counts contradict each other. */
export function nativeOfClassic(classic: ClassicHistogram, isGauge: boolean): NativeHistogram | undefined {
  const buckets = classic.buckets
    .toSorted((a, b) => a.upperBound - b.upperBound)
    .filter(({ upperBound }, at, all) => upperBound !== all[at - 1]?.upperBound);
  const count = classic.count ?? buckets.at(-1)?.cumulativeCount;
  if (count === undefined) return undefined;
  if (buckets.at(-1)?.upperBound !== Infinity) buckets.push({ upperBound: Infinity, cumulativeCount: count });
  const counts = buckets.map(({ cumulativeCount }, at) => cumulativeCount - (buckets[at - 1]?.cumulativeCount ?? 0));
  if (buckets.at(-1)?.cumulativeCount !== count || counts.some((each) => each < 0)) return undefined;
  return {
    schema: customBoundsSchema,
    hasFloatCounts: !counts.every((each) => Number.isSafeInteger(2 * each) && Number.isInteger(each)),
    isGauge,
    isReset: false,
    count,
    sum: classic.sum,
    zeroThreshold: 0,
    zeroCount: 0,
    customBounds: buckets.slice(0, -1).map(({ upperBound }) => upperBound),
    positive: spannedBuckets([{ offset: 0, length: counts.length }], counts),
    negative: { indexes: [], counts: [] },
  };
}

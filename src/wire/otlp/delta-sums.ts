// Adds up data points with deltas. A series has one sample for a millisecond, so of several deltas in it all but one would be lost.
// Each function takes points that have a value, and needs a time that is linear in their size.
import { sumOf } from '../../base/index.ts';
import { type Buckets, type NativeHistogram, reduceBuckets } from '../../model/index.ts';
import type { HistogramPoint, NumberPoint, ObservedPoint } from './points.ts';

/** An exponential histogram that has been checked. */
export interface NativePoint extends ObservedPoint {
  /** Undefined if it has no value. */
  readonly histogram: NativeHistogram | undefined;
}

/** The first point, with the exemplars of all. */
function united<Point extends ObservedPoint>(points: readonly Point[]): Point {
  return { ...(points[0] as Point), exemplars: points.flatMap((point) => point.exemplars) };
}

export const sumOfNumbers = (points: readonly NumberPoint[]): NumberPoint => ({
  ...united(points),
  value: sumOf(points, ({ value }) => value),
});

/** Keeps the bounds that all points with observations have: nothing tells how many of the others' are below a further one. */
export function sumOfHistograms(points: readonly HistogramPoint[]): HistogramPoint {
  const filled = points.filter(({ count }) => count > 0);
  let common: Map<number, number> | undefined;
  for (const { bounds, bucketCounts } of filled.length > 0 ? filled : points) {
    const cumulative = new Map<number, number>();
    let belowCount = 0;
    for (const [i, bound] of bounds.slice(0, bucketCounts.length).entries()) {
      belowCount += bucketCounts[i] as number;
      const othersCount = common ? common.get(bound) : 0;
      if (othersCount !== undefined) cumulative.set(bound, othersCount + belowCount);
    }
    common = cumulative;
  }
  const count = sumOf(points, (point) => point.count);
  return {
    ...united(points),
    count,
    sum: points.some(({ sum }) => sum !== undefined) ? sumOf(points, ({ sum = 0 }) => sum) : undefined,
    bounds: [...(common?.keys() ?? [])],
    bucketCounts: [...(common?.values() ?? []), count].map((below, i, all) => below - (all[i - 1] ?? 0)),
  };
}

/** Has the widest buckets that any of the points uses. The points of a series are taken to have the same zero bucket. */
export function sumOfNative(points: readonly NativePoint[]): NativePoint {
  const all = points.flatMap(({ histogram }) => histogram ?? []);
  const filled = all.filter(({ positive, negative }) => positive.counts.length + negative.counts.length > 0);
  const first = (filled[0] ?? all[0]) as NativeHistogram;
  const schema = filled.reduce((least, each) => Math.min(least, each.schema), first.schema);
  const sumOfSide = (side: 'positive' | 'negative'): Buckets => {
    const byIndex = new Map<number, number>();
    for (const each of filled) {
      const { indexes, counts } = reduceBuckets(each[side], each.schema - schema);
      for (const [i, index] of indexes.entries()) byIndex.set(index, (byIndex.get(index) ?? 0) + (counts[i] as number));
    }
    const indexes = [...byIndex.keys()].sort((a, b) => a - b);
    return { indexes, counts: indexes.map((index) => byIndex.get(index) as number) };
  };
  const count = sumOf(all, (each) => each.count);
  const histogram = {
    ...first,
    schema,
    count,
    hasFloatCounts: count >= 2 ** 52,
    sum: sumOf(all, ({ sum }) => sum),
    zeroCount: sumOf(all, ({ zeroCount }) => zeroCount),
    positive: sumOfSide('positive'),
    negative: sumOfSide('negative'),
  };
  return { ...united(points), histogram };
}

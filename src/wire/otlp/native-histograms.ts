// Converts histograms of OTLP to native histograms.
import { type Buckets, checkHistogram, customBoundsSchema, type NativeHistogram } from '../../model/index.ts';
import type { DenseBuckets, ExponentialPoint, HistogramPoint } from './points.ts';

/**
 * For a point without a threshold. Prometheus stored it until 3.16, as Timbala always has. A series whose threshold fell to 0 would seem to
 * have been reset.
 */
export const usualZeroThreshold = 1e-128;

/** The counts of a delta may fall, like those of a gauge. Throws HISTOGRAM_INVALID if Prometheus would refuse the histogram, too. */
export function nativeHistogramOf(point: ExponentialPoint, isDelta: boolean): NativeHistogram {
  return checkHistogram({
    schema: point.scale,
    hasFloatCounts: false,
    isGauge: isDelta,
    isReset: false,
    count: point.count,
    sum: point.sum ?? 0,
    zeroThreshold: point.zeroThreshold || usualZeroThreshold,
    zeroCount: point.zeroCount,
    customBounds: [],
    positive: sparse(point.positive),
    negative: sparse(point.negative),
  });
}

/** The same for a histogram with explicit bounds. */
export function customHistogramOf(
  { count, sum = 0, bounds, bucketCounts }: HistogramPoint,
  isDelta: boolean,
): NativeHistogram {
  return checkHistogram({
    schema: customBoundsSchema,
    hasFloatCounts: false,
    isGauge: isDelta,
    isReset: false,
    count,
    sum,
    zeroThreshold: 0,
    zeroCount: 0,
    customBounds: bounds,
    positive: sparse({ offset: -1, counts: bucketCounts }),
    negative: { indexes: [], counts: [] },
  });
}

/** Bucket 0 of OTLP begins at 1. In Prometheus, that is bucket 1. */
function sparse({ offset, counts }: DenseBuckets): Buckets {
  const indexes: number[] = [];
  const filled: number[] = [];
  for (const [i, count] of counts.entries()) {
    if (count === 0) continue;
    indexes.push(offset + i + 1);
    filled.push(count);
  }
  return { indexes, counts: filled };
}

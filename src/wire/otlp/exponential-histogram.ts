// Converts exponential histograms of OTLP to native histograms. Both have the same buckets with different indexes.
import { type Buckets, checkHistogram, type NativeHistogram } from '../../model/index.ts';
import type { DenseBuckets, ExponentialPoint } from './messages.ts';

/**
 * Prometheus ignores the threshold of the data point and stores this one. The same data must give the same answers
 * here.
 */
const zeroThreshold = 1e-128;

/** The counts of a delta may fall, like those of a gauge. Throws HISTOGRAM_INVALID if Prometheus would refuse the histogram, too. */
export function nativeHistogramOf(point: ExponentialPoint, isDelta: boolean): NativeHistogram {
  return checkHistogram({
    schema: point.scale,
    hasFloatCounts: false,
    isGauge: isDelta,
    isReset: false,
    count: point.count,
    sum: point.sum ?? 0,
    zeroThreshold,
    zeroCount: point.zeroCount,
    customBounds: [],
    positive: sparse(point.positive),
    negative: sparse(point.negative),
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

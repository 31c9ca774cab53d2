// Adds and subtracts histograms, in Prometheus's order of operations. The result has the lower resolution and the wider zero bucket of the
// two, or the custom bounds that both have.
import { type Buckets, reduceBuckets } from '../../model/index.ts';
import { exponentialBound } from './bucket-bounds.ts';
import { CoarseBuckets, commonBounds } from './custom-bounds.ts';
import {
  areSameBounds,
  type FloatHistogram,
  hasCustomBounds,
  noBuckets,
  type ResetHint,
  withoutEmpty,
} from './float-histogram.ts';
import { reconcileZeroBuckets } from './zero-bucket.ts';

export interface HistogramSum {
  readonly histogram: FloatHistogram;
  /** One of the counters was reset, and the other was not. */
  readonly hasResetConflict: boolean;
  /** Their custom bounds differ. */
  readonly hasOtherBounds: boolean;
}

/** Undefined if one histogram has exponential buckets and the other custom ones. */
export function addHistograms(a: FloatHistogram, b: FloatHistogram): HistogramSum | undefined {
  return join(a, b, 1);
}

/** a − b; otherwise as `addHistograms`. */
export function subtractHistograms(a: FloatHistogram, b: FloatHistogram): HistogramSum | undefined {
  return join(a, b, -1);
}

function join(a: FloatHistogram, b: FloatHistogram, sign: 1 | -1): HistogramSum | undefined {
  if (hasCustomBounds(a) !== hasCustomBounds(b)) return undefined;
  const { hint, isConflict: hasResetConflict } = joinHints(a.hint, b.hint);
  const count = a.count + sign * b.count;
  const sum = a.sum + sign * b.sum;
  if (hasCustomBounds(a)) {
    const hasOtherBounds = !areSameBounds(a.customBounds, b.customBounds);
    const buckets = hasOtherBounds
      ? joinCustom(a, b, sign)
      : { customBounds: a.customBounds, positive: joinBuckets(a.positive, b.positive, sign) };
    return { histogram: { ...a, hint, count, sum, ...buckets }, hasResetConflict, hasOtherBounds };
  }
  const { histogram, otherCount } = reconcileZeroBuckets(a, b);
  const { zeroThreshold } = histogram;
  const schema = Math.min(a.schema, b.schema);
  const joinSide = (side: Buckets, other: Buckets): Buckets =>
    joinBuckets(
      atSchema(side, a.schema, schema),
      beyond(atSchema(other, b.schema, schema), schema, zeroThreshold),
      sign,
    );
  const joined = {
    schema,
    hint,
    count,
    sum,
    zeroThreshold,
    zeroCount: histogram.zeroCount + sign * otherCount,
    customBounds: histogram.customBounds,
    positive: joinSide(histogram.positive, b.positive),
    negative: joinSide(histogram.negative, b.negative),
  };
  return { histogram: joined, hasResetConflict, hasOtherBounds: false };
}

export function joinHints(a: ResetHint, b: ResetHint): { readonly hint: ResetHint; readonly isConflict: boolean } {
  if (a === b) return { hint: a, isConflict: false };
  if (a === 'gauge' || b === 'gauge') return { hint: 'gauge', isConflict: false };
  return { hint: 'unknown', isConflict: a !== 'unknown' && b !== 'unknown' };
}

function atSchema(buckets: Buckets, from: number, to: number): Buckets {
  return from === to ? buckets : reduceBuckets(buckets, from - to);
}

/** Converts the histogram to wider buckets. */
export function withSchema<Histogram extends Omit<FloatHistogram, 'hint'>>(
  histogram: Histogram,
  schema: number,
): Histogram {
  if (schema === histogram.schema) return histogram;
  const positive = atSchema(histogram.positive, histogram.schema, schema);
  return { ...histogram, schema, positive, negative: atSchema(histogram.negative, histogram.schema, schema) };
}

/** A bucket that was found to end outside the zero bucket. Most histograms have the same resolution and the same zero bucket. */
let outer = { schema: 0, zeroThreshold: 0, index: Infinity };

/** The buckets that end outside the zero bucket. */
export function beyond(buckets: Buckets, schema: number, zeroThreshold: number): Buckets {
  const { indexes, counts } = buckets;
  if (indexes.length === 0) return buckets;
  const lowest = indexes[0] as number;
  if (lowest >= outer.index && schema === outer.schema && zeroThreshold === outer.zeroThreshold) return buckets;
  const first = indexes.findIndex((index) => exponentialBound(index, schema) > zeroThreshold);
  if (first < 0) return noBuckets;
  outer = { schema, zeroThreshold, index: indexes[first] as number };
  return first === 0 ? buckets : { indexes: indexes.slice(first), counts: counts.slice(first) };
}

function joinCustom(
  a: FloatHistogram,
  b: FloatHistogram,
  sign: 1 | -1,
): Pick<FloatHistogram, 'customBounds' | 'positive'> {
  const customBounds = commonBounds(a.customBounds, b.customBounds);
  const coarse = new CoarseBuckets(customBounds);
  coarse.add(a.positive, a.customBounds, 1);
  coarse.add(b.positive, b.customBounds, sign);
  const { indexes, counts } = coarse.read().buckets;
  return { customBounds, positive: withoutEmpty(indexes, counts) };
}

/** Results are gathered here and then copied, because arrays that grow would be made several times. The counts are an array of doubles. */
const joinedIndexes = [0];
const joinedCounts = [0.5];

function joinBuckets(a: Buckets, b: Buckets, sign: 1 | -1): Buckets {
  if (b.indexes.length === 0) return a;
  const { indexes: left, counts: leftCounts } = a;
  const { indexes: right, counts: rightCounts } = b;
  let length = 0;
  for (let i = 0, j = 0; i < left.length || j < right.length;) {
    const order = i === left.length ? 1 : j === right.length ? -1 : (left[i] as number) - (right[j] as number);
    joinedIndexes[length] = (order <= 0 ? left[i] : right[j]) as number;
    let count = 0;
    if (order <= 0) count = leftCounts[i++] as number;
    if (order >= 0) count += sign * (rightCounts[j++] as number);
    if (count !== 0) joinedCounts[length++] = count;
  }
  return { indexes: joinedIndexes.slice(0, length), counts: joinedCounts.slice(0, length) };
}

// Adds up many histograms with a compensation for the rounding error of each count (functions/kahan.ts), in Prometheus's order of
// operations.
import type { Buckets } from '../../model/index.ts';
import { KahanSum } from '../functions/kahan.ts';
import { beyond, joinHints } from './add.ts';
import { CoarseBuckets, commonBounds } from './custom-bounds.ts';
import { areSameBounds, type FloatHistogram, hasCustomBounds } from './float-histogram.ts';
import { reconcileZeroBuckets } from './zero-bucket.ts';

/** Buckets, and the rounding errors of their counts. Both have the same indexes. */
interface CompensatedBuckets {
  readonly buckets: Buckets;
  readonly lost: Buckets;
}

export interface CompensatedSum {
  readonly histogram: FloatHistogram;
  /** The rounding errors: a histogram with the same buckets, whose counts are the errors. */
  readonly lost: FloatHistogram;
  readonly hasOtherBounds: boolean;
}

/** Undefined if one histogram has exponential buckets and the other custom ones. `lost`: the rounding errors of the sum so far. */
export function addCompensated(
  sum: FloatHistogram,
  addition: FloatHistogram,
  lost: FloatHistogram = nothingLost(sum),
): CompensatedSum | undefined {
  if (hasCustomBounds(sum) !== hasCustomBounds(addition)) return undefined;
  const { hint } = joinHints(sum.hint, addition.hint);
  if (hasCustomBounds(sum)) return addCustom({ ...sum, hint }, addition, lost);

  const zeros = reconcileZeroBuckets(sum, addition, lost);
  const known = zeros.lost ?? lost;
  const schema = Math.min(sum.schema, addition.schema);
  const { zeroThreshold } = zeros.histogram;
  const addSide = (side: 'positive' | 'negative'): CompensatedBuckets => {
    const held = reduceCompensated(zeros.histogram[side], known[side], sum.schema - schema);
    if (addition.schema === schema) {
      return addBuckets(held, { buckets: beyond(addition[side], schema, zeroThreshold), lost: undefined });
    }
    // Reducing the resolution of the second histogram has rounding errors, too.
    const added = reduceCompensated(addition[side], undefined, addition.schema - schema);
    return addBuckets(held, {
      buckets: beyond(added.buckets, schema, zeroThreshold),
      lost: beyond(added.lost, schema, zeroThreshold),
    });
  };
  const positive = addSide('positive');
  const negative = addSide('negative');
  const zero = new KahanSum();
  zero.sum = zeros.histogram.zeroCount;
  zero.compensation = known.zeroCount;
  zero.add(zeros.otherCount);
  zero.add(zeros.otherLost);
  const totals = addTotals(sum, addition, lost);
  const shape = { schema, zeroThreshold, hint };
  return {
    histogram: {
      ...sum,
      ...shape,
      ...totals.held,
      zeroCount: zero.sum,
      positive: positive.buckets,
      negative: negative.buckets,
    },
    lost: {
      ...sum,
      ...shape,
      ...totals.lost,
      zeroCount: zero.compensation,
      positive: positive.lost,
      negative: negative.lost,
    },
    hasOtherBounds: false,
  };
}

function nothingLost(histogram: FloatHistogram): FloatHistogram {
  const empty = ({ indexes }: Buckets): Buckets => ({ indexes, counts: indexes.map(() => 0) });
  return {
    ...histogram,
    count: 0,
    sum: 0,
    zeroCount: 0,
    positive: empty(histogram.positive),
    negative: empty(histogram.negative),
  };
}

type Totals = Pick<FloatHistogram, 'count' | 'sum'>;

function addTotals(held: Totals, addition: Totals, lost: Totals): { readonly held: Totals; readonly lost: Totals } {
  const count = added(held.count, addition.count, lost.count);
  const sum = added(held.sum, addition.sum, lost.sum);
  return {
    held: { count: count.sum, sum: sum.sum },
    lost: { count: count.compensation, sum: sum.compensation },
  };
}

function added(held: number, addition: number, lost: number): KahanSum {
  const total = new KahanSum();
  total.sum = held;
  total.compensation = lost;
  total.add(addition);
  return total;
}

function addCustom(sum: FloatHistogram, addition: FloatHistogram, lost: FloatHistogram): CompensatedSum {
  const hasOtherBounds = !areSameBounds(sum.customBounds, addition.customBounds);
  const totals = addTotals(sum, addition, lost);
  let { customBounds } = sum;
  let positive: CompensatedBuckets;
  if (hasOtherBounds) {
    customBounds = commonBounds(sum.customBounds, addition.customBounds);
    const coarse = new CoarseBuckets(customBounds);
    coarse.add(sum.positive, sum.customBounds, 1, lost.positive);
    coarse.add(addition.positive, addition.customBounds, 1);
    positive = coarse.read();
  } else {
    positive = addBuckets(
      { buckets: sum.positive, lost: lost.positive },
      { buckets: addition.positive, lost: undefined },
    );
  }
  return {
    histogram: { ...sum, ...totals.held, customBounds, positive: positive.buckets },
    lost: { ...lost, ...totals.lost, customBounds, positive: positive.lost },
    hasOtherBounds,
  };
}

/** `steps`: the difference between the schemas. Left out `lost`: there are no rounding errors yet. */
function reduceCompensated(buckets: Buckets, lost: Buckets | undefined, steps: number): CompensatedBuckets {
  const known = lost ?? { indexes: buckets.indexes, counts: buckets.counts.map(() => 0) };
  if (steps === 0) return { buckets, lost: known };
  const indexes: number[] = [];
  const counts: number[] = [];
  const losses: number[] = [];
  for (const [i, index] of buckets.indexes.entries()) {
    const target = Math.floor((index - 1) / 2 ** steps) + 1;
    const count = buckets.counts[i] as number;
    const loss = known.counts[i] as number;
    const last = indexes.length - 1;
    if (indexes[last] !== target) {
      indexes.push(target);
      counts.push(count);
      losses.push(loss);
      continue;
    }
    const total = added(counts[last] as number, count, losses[last] as number);
    total.add(loss);
    counts[last] = total.sum;
    losses[last] = total.compensation;
  }
  return { buckets: { indexes, counts }, lost: { indexes, counts: losses } };
}

/** Left out `lost`: the second histogram has no rounding errors. */
function addBuckets(
  held: CompensatedBuckets,
  addition: { readonly buckets: Buckets; readonly lost: Buckets | undefined },
): CompensatedBuckets {
  const indexes: number[] = [];
  const counts: number[] = [];
  const losses: number[] = [];
  const total = new KahanSum();
  let i = 0;
  let j = 0;
  const ofHeld = held.buckets.indexes;
  const ofAddition = addition.buckets.indexes;
  while (i < ofHeld.length || j < ofAddition.length) {
    const left = ofHeld[i] ?? Infinity;
    const right = ofAddition[j] ?? Infinity;
    indexes.push(Math.min(left, right));
    if (left < right) {
      counts.push(held.buckets.counts[i] as number);
      losses.push(held.lost.counts[i++] as number);
      continue;
    }
    const count = addition.buckets.counts[j] as number;
    const loss = addition.lost?.counts[j] ?? 0;
    j++;
    if (right < left) {
      counts.push(count);
      losses.push(loss);
      continue;
    }
    total.sum = held.buckets.counts[i] as number;
    total.compensation = held.lost.counts[i] as number;
    total.add(count);
    if (loss !== 0) total.add(loss);
    counts.push(total.sum);
    losses.push(total.compensation);
    i++;
  }
  return { buckets: { indexes, counts }, lost: { indexes, counts: losses } };
}

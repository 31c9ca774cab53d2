// The usual case of compensated-sum.ts, without allocations. After its first few histograms, a sum has all buckets of the next ones, so
// they can be added in place. The operations and their order are the same, and so are the results.
import type { Buckets } from '../../model/index.ts';
import { KahanSum } from '../functions/kahan.ts';
import { beyond, joinHints } from './add.ts';
import type { CompensatedSum } from './compensated-sum.ts';
import { areSameBounds, type FloatHistogram, hasCustomBounds } from './float-histogram.ts';

/** Owns the arrays of its counts. */
type OwnHistogram = { -readonly [Field in Exclude<keyof FloatHistogram, Side>]: FloatHistogram[Field] } & Readonly<
  Record<Side, { readonly indexes: readonly number[]; readonly counts: number[] }>
>;
type Side = 'positive' | 'negative';

const total = new KahanSum();

export class RunningSum {
  /** Changes with each `add`, as does `lost`. */
  readonly histogram: OwnHistogram;
  readonly lost: OwnHistogram;

  constructor({ histogram, lost }: CompensatedSum) {
    this.histogram = copyOf(histogram);
    this.lost = copyOf(lost);
  }

  /** Returns false, and changes nothing, if the sum would need other buckets. */
  add(addition: FloatHistogram): boolean {
    if (!this.#fits(addition)) return false;
    const { histogram, lost } = this;
    histogram.hint = joinHints(histogram.hint, addition.hint).hint;
    histogram.count = added(histogram.count, lost.count, addition.count);
    lost.count = total.compensation;
    histogram.sum = added(histogram.sum, lost.sum, addition.sum);
    lost.sum = total.compensation;
    addSide(histogram.positive, lost.positive.counts, addition.positive);
    if (hasCustomBounds(histogram)) return true;
    addSide(histogram.negative, lost.negative.counts, addition.negative);
    added(histogram.zeroCount, lost.zeroCount, addition.zeroCount);
    // The rounding error of the addition's zero bucket, which Prometheus adds even though it is 0.
    total.add(0);
    histogram.zeroCount = total.sum;
    lost.zeroCount = total.compensation;
    return true;
  }

  #fits(addition: FloatHistogram): boolean {
    const { schema, zeroThreshold, customBounds, positive, negative } = this.histogram;
    if (addition.schema !== schema || addition.zeroThreshold !== zeroThreshold) return false;
    if (!includes(positive, addition.positive) || !includes(negative, addition.negative)) return false;
    if (hasCustomBounds(addition)) return areSameBounds(customBounds, addition.customBounds);
    const isOutsideZero = (side: Buckets): boolean => beyond(side, schema, zeroThreshold) === side;
    return isOutsideZero(addition.positive) && isOutsideZero(addition.negative);
  }
}

function addSide({ indexes, counts }: OwnHistogram[Side], losses: number[], addition: Buckets): void {
  const { indexes: wanted, counts: additions } = addition;
  for (let i = 0, next = 0; next < wanted.length; i++) {
    if (indexes[i] !== wanted[next]) continue;
    counts[i] = added(counts[i] as number, losses[i] as number, additions[next++] as number);
    losses[i] = total.compensation;
  }
}

/** Returns the new sum, and leaves its rounding error in `total`. */
function added(sum: number, lost: number, addition: number): number {
  total.sum = sum;
  total.compensation = lost;
  total.add(addition);
  return total.sum;
}

function includes({ indexes }: Buckets, { indexes: wanted }: Buckets): boolean {
  let found = 0;
  for (let i = 0; i < indexes.length && found < wanted.length; i++) if (indexes[i] === wanted[found]) found++;
  return found === wanted.length;
}

function copyOf(histogram: FloatHistogram): OwnHistogram {
  const own = ({ indexes, counts }: Buckets) => ({ indexes, counts: counts.slice() });
  return { ...histogram, positive: own(histogram.positive), negative: own(histogram.negative) };
}

// The sum or the mean of histograms, which are added one after another. They are those of a window, or those of a group at one step.
import { addHistograms } from './add.ts';
import { addCompensated } from './compensated-sum.ts';
import { divide, type FloatHistogram, multiply, withoutEmptyBuckets } from './float-histogram.ts';
import { RunningSum } from './running-sum.ts';

const sameBounds = { hasOtherBounds: false };

export class HistogramTotal {
  readonly #isMean: boolean;
  /** The sum so far; after an overflow, the mean so far. */
  #held: FloatHistogram;
  #lost: FloatHistogram | undefined;
  /** Changes `#held` and `#lost` in place. Not for a mean, which needs the sum before an overflow. */
  #running: RunningSum | undefined;
  #count = 1;
  #hasOverflowed = false;
  #hasReset = false;
  #hasNoReset = false;

  constructor(first: FloatHistogram, isMean: boolean) {
    this.#held = first;
    this.#isMean = isMean;
    this.#noteHint(first);
  }

  #noteHint({ hint }: FloatHistogram): void {
    this.#hasReset ||= hint === 'reset';
    this.#hasNoReset ||= hint === 'not-reset';
  }

  /** True if some counters were reset and others were not. */
  get hasResetConflict(): boolean {
    return this.#hasReset && this.#hasNoReset;
  }

  /** Undefined if one has exponential buckets and the other custom ones. The total is then no longer valid. */
  add(addition: FloatHistogram): { readonly hasOtherBounds: boolean } | undefined {
    this.#count++;
    this.#noteHint(addition);
    if (this.#hasOverflowed) return this.#addToMean(addition);
    if (this.#running?.add(addition)) return sameBounds;
    const added = addCompensated(this.#held, addition, this.#lost);
    if (!added) return undefined;
    if (!this.#isMean || !hasOverflow(added.histogram)) {
      if (!this.#isMean) this.#running = new RunningSum(added);
      ({ histogram: this.#held, lost: this.#lost } = this.#running ?? added);
      return added;
    }
    this.#hasOverflowed = true;
    const before = this.#count - 1;
    this.#held = divide(this.#held, before);
    this.#lost &&= divide(this.#lost, before);
    const mean = this.#addToMean(addition);
    return mean && { hasOtherBounds: added.hasOtherBounds || mean.hasOtherBounds };
  }

  #addToMean(addition: FloatHistogram): { readonly hasOtherBounds: boolean } | undefined {
    const share = (this.#count - 1) / this.#count;
    const lost = this.#lost && multiply(this.#lost, share);
    const added = addCompensated(multiply(this.#held, share), divide(addition, this.#count), lost);
    if (!added) return undefined;
    this.#held = added.histogram;
    this.#lost = added.lost;
    return added;
  }

  read(): FloatHistogram {
    const divisor = this.#isMean && !this.#hasOverflowed ? this.#count : 1;
    const held = divide(this.#held, divisor);
    const total = this.#lost && addHistograms(held, divide(this.#lost, divisor))?.histogram;
    return withoutEmptyBuckets(total ?? held);
  }
}

function hasOverflow({ count, sum, zeroCount, positive, negative }: FloatHistogram): boolean {
  const isInfinite = (value: number): boolean => value === Infinity || value === -Infinity;
  return (
    [count, sum, zeroCount].some(isInfinite) || positive.counts.some(isInfinite) || negative.counts.some(isInfinite)
  );
}

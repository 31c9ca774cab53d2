// `rate` and `increase` of the usual series of histograms: a counter that has only grown. A kernel compares and subtracts their stored
// bytes, so they never become objects. rate.ts serves all other series, and its results are equal in every bit.
import { decodeHistogram, encodedTotals, type HistogramSamples } from '../../model/index.ts';
import { durationSeconds } from '../numbers/index.ts';
import { beyond } from './add.ts';
import { type FloatHistogram, hasCustomBounds, multiply, noBuckets } from './float-histogram.ts';
import { extrapolationFactor } from './rate.ts';

/** src/wasm/histograms.ts implements this. */
export interface GrowthKernel {
  haveOnlyGrown(encoded: readonly Uint8Array[]): boolean;
  subtract(last: Uint8Array, first: Uint8Array): Pick<FloatHistogram, 'zeroCount' | 'positive' | 'negative'>;
}

/** As in operators/row-function.ts. */
interface Steps {
  readonly references: Float64Array;
  readonly rangeMs: number;
  readonly omitted: Float64Array | undefined;
}

const noGrowth = { zeroCount: 0, positive: noBuckets, negative: noBuckets };
const noBounds: readonly number[] = [];

export class GrowingRates {
  readonly #kernel: GrowthKernel;
  readonly #isRate: boolean;
  readonly #withBuckets: boolean;

  /** `withBuckets`: false if the query needs only counts and sums. */
  constructor(kernel: GrowthKernel, isRate: boolean, withBuckets: boolean) {
    this.#kernel = kernel;
    this.#isRate = isRate;
    this.#withBuckets = withBuckets;
  }

  /** True if `atSteps` can evaluate these histograms. */
  takes({ encoded }: HistogramSamples): boolean {
    if (encoded.length === 0 || !this.#kernel.haveOnlyGrown(encoded)) return false;
    // The last one has all buckets of the others. Prometheus does not subtract those that lie within the zero bucket.
    const last = decodeHistogram(encoded.at(-1) as Uint8Array);
    const { schema, zeroThreshold, positive, negative } = last;
    return !hasCustomBounds(last) && [positive, negative].every((side) => beyond(side, schema, zeroThreshold) === side);
  }

  /** The result of each step. */
  atSteps(
    { timestampsMs, encoded }: HistogramSamples,
    { references, rangeMs, omitted }: Steps,
  ): (FloatHistogram | undefined)[] {
    const zeroThreshold = this.#withBuckets ? decodeHistogram(encoded[0] as Uint8Array).zeroThreshold : 0;
    const seconds = durationSeconds(rangeMs);
    const results = Array<FloatHistogram | undefined>(references.length).fill(undefined);
    for (let step = 0, first = 0, end = 0; step < references.length; step++) {
      const rangeEndMs = references[step] as number;
      const rangeStartMs = rangeEndMs - rangeMs;
      while (end < encoded.length && (timestampsMs[end] as number) <= rangeEndMs) end++;
      while (first < end && (timestampsMs[first] as number) <= rangeStartMs) first++;
      if (end - first < 2) continue;
      const before = encodedTotals(encoded[first] as Uint8Array);
      const change = this.#changeTo(
        encoded[end - 1] as Uint8Array,
        encoded[first] as Uint8Array,
        before,
        zeroThreshold,
      );
      const factor = extrapolationFactor(
        { rangeStartMs, rangeEndMs, omittedCount: omitted?.[step] ?? 0 },
        { firstMs: timestampsMs[first] as number, lastMs: timestampsMs[end - 1] as number, count: end - first },
        before.count,
        change.count,
      );
      results[step] = multiply(change, this.#isRate ? factor / seconds : factor);
    }
    return results;
  }

  #changeTo(
    last: Uint8Array,
    first: Uint8Array,
    before: Pick<FloatHistogram, 'count' | 'sum'>,
    zeroThreshold: number,
  ): FloatHistogram {
    const { schema, count, sum } = encodedTotals(last);
    const { zeroCount, positive, negative } = this.#withBuckets ? this.#kernel.subtract(last, first) : noGrowth;
    return {
      schema,
      hint: 'gauge',
      count: count - before.count,
      sum: sum - before.sum,
      zeroThreshold,
      zeroCount,
      customBounds: noBounds,
      positive,
      negative,
    };
  }
}

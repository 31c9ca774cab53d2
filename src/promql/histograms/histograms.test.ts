// Tests rules that are true for all histograms. test/promql and test/differential compare the results of functions with Prometheus's.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SeededRandom } from '../../base/index.ts';
import {
  type Buckets,
  customBoundsSchema,
  encodeHistogram,
  GrowthDetector,
  type NativeHistogram,
} from '../../model/index.ts';
import { countingHistograms } from '../../../test/fixtures/model/histograms.ts';
import { exponentialBound } from './bucket-bounds.ts';
import { addCompensated, type CompensatedSum } from './compensated-sum.ts';
import { hasAnyFallen, isReset } from './detect-reset.ts';
import { type FloatHistogram, noBuckets } from './float-histogram.ts';
import { addHistograms, histogramFraction, histogramQuantile, trimHistogram } from './index.ts';
import { RunningSum } from './running-sum.ts';
import { widenedZeroBucket } from './zero-bucket.ts';

test('buckets have the bounds of Prometheus', () => {
  assert.deepEqual(
    [0, 1, 2, 3, -1].map((index) => exponentialBound(index, 1)),
    [1, 1.414213562373095, 2, 2.82842712474619, 0.7071067811865475],
  );
  assert.deepEqual([exponentialBound(1, -4), exponentialBound(-1, -2)], [65_536, 1 / 16]);
  for (const schema of [-4, 0, 8]) {
    const last = 1024 * 2 ** schema;
    assert.deepEqual(
      [last, last + 1].map((index) => exponentialBound(index, schema)),
      [Number.MAX_VALUE, Infinity],
    );
  }
});

const side = fc
  .uniqueArray(fc.tuple(fc.integer({ min: -20, max: 20 }), fc.integer({ min: 1, max: 1000 })), {
    selector: ([index]) => index,
  })
  .map((buckets): Buckets => {
    const sorted = buckets.toSorted(([a], [b]) => a - b);
    return { indexes: sorted.map(([index]) => index), counts: sorted.map(([, count]) => count) };
  });

const histogramsOf = (schema: number): fc.Arbitrary<FloatHistogram> =>
  fc
    .record({ positive: side, negative: side, zeroCount: fc.nat(1000), threshold: fc.constantFrom(0, 1e-6, 0.3, 2, 5) })
    .map(({ positive, negative, zeroCount, threshold }) => {
      const histogram = { schema, hint: 'unknown' as const, sum: 1, customBounds: [], positive, negative };
      return withCount({ ...histogram, zeroCount, zeroThreshold: threshold, count: 0 });
    })
    // As in histograms of real programs, no bucket is within the zero bucket.
    .map((histogram) => {
      const { threshold, count } = widenedZeroBucket({ ...histogram, zeroThreshold: 0 }, histogram.zeroThreshold);
      const outside = ({ indexes, counts }: Buckets): Buckets => {
        const first = indexes.findIndex((index) => exponentialBound(index - 1, schema) >= threshold);
        return first < 0 ? { indexes: [], counts: [] } : { indexes: indexes.slice(first), counts: counts.slice(first) };
      };
      const positive = outside(histogram.positive);
      const negative = outside(histogram.negative);
      return withCount({ ...histogram, zeroThreshold: threshold, zeroCount: count, positive, negative });
    });

function withCount(histogram: FloatHistogram): FloatHistogram {
  const { positive, negative, zeroCount } = histogram;
  return { ...histogram, count: [...positive.counts, ...negative.counts].reduce((a, b) => a + b, zeroCount) };
}

const pair = fc.integer({ min: -4, max: 8 }).chain((schema) => fc.tuple(histogramsOf(schema), histogramsOf(schema)));

const anyCount = fc.oneof(
  fc.double({ min: -1e17, max: 1e17, noNaN: true }),
  fc.double({ min: 0, max: 9 }),
  fc.double(),
);
const fewBuckets = fc.subarray([-30, 0, 1, 2]).chain((indexes) => {
  const counts = fc.array(anyCount, { minLength: indexes.length, maxLength: indexes.length });
  return counts.map((each): Buckets => ({ indexes, counts: each }));
});
/** Mostly with the same buckets. Some of these lie inside the zero bucket. */
const exponential = fc.record(
  {
    schema: fc.constantFrom(0, 0, 0, 0, 0, 1),
    hint: fc.constantFrom('unknown', 'reset', 'not-reset', 'gauge'),
    count: anyCount,
    sum: anyCount,
    zeroThreshold: fc.constantFrom(1e-20, 1e-20, 1e-20, 1e-20, 1e-3),
    zeroCount: anyCount,
    customBounds: fc.constant([]),
    positive: fewBuckets,
    negative: fewBuckets,
  },
  { noNullPrototype: true },
);
const custom = fc.tuple(exponential, fc.constantFrom(2, 2, 2, 3)).map(([histogram, bound]) => {
  const positive = { ...histogram.positive, indexes: histogram.positive.indexes.map((_, i) => i) };
  const shape = { schema: customBoundsSchema, customBounds: [1, bound, 4], zeroThreshold: 0, zeroCount: 0 };
  return { ...histogram, ...shape, positive, negative: noBuckets };
});

test('adding in place has the result of the general sum in every bit, and changes no operand', async () => {
  let inPlaceCount = 0;
  const check = ([first, second, ...rest]: readonly FloatHistogram[]): void => {
    const operands = structuredClone([first, second, ...rest]);
    let expected = addCompensated(first as FloatHistogram, second as FloatHistogram) as CompensatedSum;
    let running = new RunningSum(expected);
    for (const addition of rest) {
      const before = expected;
      expected = addCompensated(before.histogram, addition, before.lost) as CompensatedSum;
      const isAdded = running.add(addition);
      const { histogram, lost } = isAdded ? expected : before;
      assert.deepEqual(running.histogram, histogram);
      // Nothing reads the hint of rounding errors.
      assert.deepEqual({ ...running.lost, hint: lost.hint }, lost);
      if (isAdded) inPlaceCount++;
      else running = new RunningSum(expected);
    }
    assert.deepEqual([first, second, ...rest], operands);
  };
  const lists = [exponential, custom].map((kind) => fc.array<FloatHistogram>(kind, { minLength: 3, maxLength: 12 }));
  await fc.assert(fc.property(fc.oneof(...lists), check), { numRuns: 1500 });
  assert.ok(inPlaceCount > 1000, `only ${inPlaceCount} were added in place`);
});

test('a sum has all observations of both histograms, with any zero buckets', async () => {
  await fc.assert(
    fc.property(pair, ([a, b]) => {
      const sum = addHistograms(a, b)?.histogram;
      assert(sum);
      assert.equal(sum.count, a.count + b.count);
      assert.equal(withCount(sum).count, sum.count);
      assert.deepEqual(addHistograms(b, a)?.histogram, sum);
      for (const each of [a, b]) assert.equal(isReset(sum, each), false);
      if (a.count > 0) assert.equal(isReset(b, sum), true);
    }),
  );
});

test('the parts below and above a value together have all observations', async () => {
  await fc.assert(
    fc.property(histogramsOf(2), fc.double({ min: -50, max: 50, noNaN: true }), (histogram, value) => {
      const below = trimHistogram(histogram, value, true);
      const above = trimHistogram(histogram, value, false);
      assert(Math.abs(below.count + above.count - histogram.count) < 1e-6 * (1 + histogram.count));
    }),
  );
});

test('the φ-quantile has a share φ of the observations below it', async () => {
  await fc.assert(
    fc.property(histogramsOf(3), fc.double({ min: 0.01, max: 0.99, noNaN: true }), (histogram, quantile) => {
      // A zero bucket without width has no fractions.
      fc.pre(histogram.count > 0 && (histogram.zeroThreshold > 0 || histogram.zeroCount === 0));
      const { value } = histogramQuantile(quantile, histogram);
      assert(Math.abs(histogramFraction(-Infinity, value, histogram).value - quantile) < 1e-6);
    }),
  );
});

test('a negated histogram with NaN observations gives the annotations of Prometheus', () => {
  const positive: Buckets = { indexes: [1, 2], counts: [-3, -4] };
  const rest = {
    schema: 0,
    hint: 'unknown' as const,
    customBounds: [],
    negative: noBuckets,
    zeroCount: 0,
    zeroThreshold: 0,
  };
  const { nanEffect } = histogramQuantile(1, { ...rest, positive, count: -8, sum: NaN });
  assert.equal(nanEffect, 'result-is-higher');
});

test('a counter that has only grown is recognized without decoding it', async () => {
  const growing = countingHistograms(new SeededRandom(1), 40, 20);
  const growth = new GrowthDetector();
  assert.deepEqual(
    growing.map((histogram) => growth.add(encodeHistogram(histogram))),
    growing.map(({ positive }, i) => (i === 0 ? undefined : positive.indexes.length)),
  );
  // Few buckets with small counts, so that many of these histograms have grown, and many have not.
  const fewBuckets = fc.array(fc.integer({ min: 0, max: 2 }), { maxLength: 3 }).map((counts): Buckets => {
    const indexes = counts.flatMap((count, index) => (count > 0 ? [index - 1] : []));
    return { indexes, counts: counts.filter((count) => count > 0) };
  });
  const any = fc
    .record({ positive: fewBuckets, negative: fewBuckets, zeroCount: fc.nat(2), schema: fc.constantFrom(0, 0, 0, 1) })
    .map((fields): NativeHistogram => {
      const counts = [fields.zeroCount, ...fields.positive.counts, ...fields.negative.counts];
      const count = counts.reduce((sum, each) => sum + each);
      const others = { hasFloatCounts: false, isGauge: false, isReset: false, sum: 1, zeroThreshold: 0.1 };
      return { ...fields, ...others, count, customBounds: [] };
    });
  let grownCount = 0;
  await fc.assert(
    fc.property(any, any, (previous, next) => {
      growth.add(encodeHistogram(previous));
      const bucketsCount = growth.add(encodeHistogram(next));
      const hasGrown = previous.schema === next.schema && !hasAnyFallen(next, previous);
      assert.equal(bucketsCount !== undefined, hasGrown);
      if (hasGrown) grownCount++;
    }),
    { numRuns: 2000 },
  );
  assert.ok(grownCount > 100, `${grownCount} have grown`);
});

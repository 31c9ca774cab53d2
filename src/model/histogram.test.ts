import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  checkHistogram,
  customBoundsSchema,
  decodeHistogram,
  encodeHistogram,
  type NativeHistogram,
  spannedBuckets,
} from './index.ts';

const none = { indexes: [], counts: [] };
const plain: NativeHistogram = {
  schema: 3,
  hasFloatCounts: false,
  isGauge: false,
  isReset: false,
  count: 12,
  sum: 18.4,
  zeroThreshold: 0.001,
  zeroCount: 2,
  customBounds: [],
  positive: { indexes: [-3, 4], counts: [3, 5] },
  negative: { indexes: [0], counts: [2] },
};

/** Any histogram with integer counts that `checkHistogram` returns unchanged. */
const histograms = fc
  .record({
    schema: fc.integer({ min: -4, max: 8 }),
    hasFloatCounts: fc.boolean(),
    isGauge: fc.boolean(),
    isReset: fc.boolean(),
    sum: fc.double(),
    zeroThreshold: fc.double({ min: 0, noNaN: true }).map(Math.abs),
    zeroCount: fc.nat(),
    sides: fc.tuple(
      ...[0, 1].map(() => fc.uniqueArray(fc.tuple(fc.integer(), fc.integer({ min: 1 })), { selector: (b) => b[0] })),
    ),
  })
  .map(({ sides, ...fields }): NativeHistogram => {
    const [positive, negative] = sides.map((side) => {
      const sorted = side.toSorted((a, b) => a[0] - b[0]);
      return { indexes: sorted.map(([index]) => index), counts: sorted.map(([, count]) => count) };
    }) as [typeof none, typeof none];
    const count = [fields.zeroCount, ...positive.counts, ...negative.counts].reduce((a, b) => a + b);
    return { ...fields, count, customBounds: [], positive, negative };
  });

test('histograms survive a round trip, and truncated bytes are refused', async () => {
  await fc.assert(
    fc.property(histograms, fc.nat(), (histogram, cut) => {
      const bytes = encodeHistogram(checkHistogram(histogram));
      assert.deepEqual(decodeHistogram(bytes), histogram);
      assert.throws(() => decodeHistogram(bytes.subarray(0, cut % bytes.length)), /DECODE_|HISTOGRAM_CORRUPT/);
    }),
  );
});

test('the encoding of version 1 does not change', () => {
  const expected = '0003fca9f1d24d62503f66666666666632400c02000205030605010002';
  assert.equal(Buffer.from(encodeHistogram(plain)).toString('hex'), expected);
});

test('histograms that Prometheus refuses are refused with the reason', () => {
  const cases: [Partial<NativeHistogram>, RegExp][] = [
    [{ schema: 53 }, /no schema 53/],
    [{ schema: -5 }, /no schema -5/],
    [{ count: 13 }, /12 observations are in its buckets, but it counts 13/],
    [{ count: 11, sum: Number.NaN }, /12 observations/],
    [{ customBounds: [1] }, /has no bounds of its own/],
    [{ schema: customBoundsSchema, customBounds: [1] }, /neither a zero bucket nor negative ones/],
    [{ schema: customBoundsSchema, customBounds: [1, 1] }, /do not ascend/],
    [{ schema: customBoundsSchema, customBounds: [1, Number.POSITIVE_INFINITY] }, /\+Inf/],
    [{ hasFloatCounts: true, zeroCount: -1 }, /negative/],
  ];
  for (const [fields, reason] of cases) assert.throws(() => checkHistogram({ ...plain, ...fields }), reason);
  assert.deepEqual(checkHistogram({ ...plain, count: 13, sum: Number.NaN }).count, 13);
});

test('buckets that are finer than the stored ones are combined', () => {
  const fine = { ...plain, schema: 10, positive: { indexes: [-4, -3, 1, 4, 5], counts: [1, 1, 2, 2, 2] } };
  const { schema, positive } = checkHistogram(fine);
  assert.equal(schema, 8);
  // Bucket 0 of schema 8 is −3 to 0 of schema 10, bucket 1 is 1 to 4.
  assert.deepEqual(positive, { indexes: [-1, 0, 1, 2], counts: [1, 1, 4, 2] });
});

test('spans give the indexes of buckets, and empty buckets are left out', () => {
  const spans = [
    { offset: -2, length: 2 },
    { offset: 3, length: 2 },
  ];
  assert.deepEqual(spannedBuckets(spans, [1, 0, 4, 5]), { indexes: [-2, 3, 4], counts: [1, 4, 5] });
  assert.throws(() => spannedBuckets(spans, [1, 2, 3]), /more buckets than there are counts/);
  assert.throws(() => spannedBuckets(spans, [1, 2, 3, 4, 5]), /5 counts for 4 buckets/);
  assert.throws(() => spannedBuckets([...spans, { offset: -1, length: 0 }], [1, 2, 3, 4]), /span 3 begins before/);
});

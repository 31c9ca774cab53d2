import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { customBoundsSchema, encodeHistogram, type NativeHistogram } from '../../model/index.ts';
import { applyDamage, bytesField, damage, varintField } from '../../../test/fixtures/wasm/wire-requests.ts';
import { encodeHistogramMessage } from '../../wire/index.ts';
import { readSentHistogram } from './sent-histogram.ts';

const none = { indexes: [], counts: [] };
const plain: NativeHistogram = {
  schema: 3,
  hasFloatCounts: false,
  isGauge: false,
  isReset: true,
  count: 17,
  sum: -18.4,
  zeroThreshold: 0.001,
  zeroCount: 2,
  customBounds: [],
  positive: { indexes: [-3, -2, 4], counts: [3, 5, 1] },
  negative: { indexes: [7], counts: [6] },
};

test('a histogram is read as it was sent', () => {
  const sent: NativeHistogram[] = [
    plain,
    { ...plain, isReset: false, isGauge: true },
    { ...plain, hasFloatCounts: true, count: 17.5, zeroCount: 0.5 },
    { ...plain, schema: -4, count: 0, zeroCount: 0, positive: none, negative: none },
    {
      ...plain,
      schema: customBoundsSchema,
      count: 9,
      zeroThreshold: 0,
      zeroCount: 0,
      customBounds: [-1, 0.5, Math.PI],
      positive: { indexes: [0, 3], counts: [8, 1] },
      negative: none,
    },
  ];
  for (const histogram of sent) assert.deepEqual(readSentHistogram(encodeHistogramMessage(histogram, 5)), histogram);
});

test('deltas and counts may come unpacked, and the last of two counts is used', () => {
  const packed = encodeHistogramMessage({ ...plain, count: 5, negative: none, positive: none, zeroCount: 2 }, 5);
  const single = Buffer.concat([
    packed,
    bytesField(11, Buffer.concat([varintField(1, 0), varintField(2, 2)])),
    varintField(12, 2),
    varintField(12, 2),
  ]);
  assert.deepEqual(readSentHistogram(single).positive, { indexes: [0, 1], counts: [1, 2] });
  assert.equal(readSentHistogram(Buffer.concat([single, varintField(1, 5)])).hasFloatCounts, false);
});

test('invalid histograms are refused with the reason', () => {
  const message = encodeHistogramMessage(plain, 5);
  const cases: [Uint8Array, RegExp][] = [
    [encodeHistogramMessage({ ...plain, count: 18 }, 5), /17 observations are in its buckets, but it counts 18/],
    [encodeHistogramMessage({ ...plain, schema: 60 }, 5), /there is no schema 60/],
    [message.subarray(0, -1), /malformed/],
    [Buffer.concat([message, varintField(3, 1)]), /malformed/],
    [Buffer.concat([message, bytesField(16, Buffer.alloc(7))]), /malformed/],
    [Buffer.concat([message, bytesField(20, Buffer.alloc(200_000))]), /at most 131072 are accepted/],
  ];
  for (const [bytes, reason] of cases) assert.throws(() => readSentHistogram(bytes), reason);
});

test('a damaged message is refused with HISTOGRAM_INVALID or read as a valid histogram', async () => {
  const messages = [plain, { ...plain, hasFloatCounts: true }].map((one) => encodeHistogramMessage(one, 5));
  await fc.assert(
    fc.property(fc.constantFrom(...messages), damage, (message, steps) => {
      try {
        encodeHistogram(readSentHistogram(applyDamage(message, steps)));
      } catch (error) {
        assert.equal((error as { code?: string }).code, 'HISTOGRAM_INVALID');
      }
    }),
    { numRuns: 2000 },
  );
});

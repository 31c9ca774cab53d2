// The wire kernel's conversion of histograms against sent-histogram.ts, which decides what is valid and what its bytes are.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteWriter, hasCode, SeededRandom } from '../../base/index.ts';
import { customBoundsSchema, encodeHistogram, type NativeHistogram, standInBitsOf } from '../../model/index.ts';
import { countingHistograms } from '../../../test/fixtures/model/histograms.ts';
import type { SentHistogram } from '../../wasm/index.ts';
import { createKernel, decodeBody, FakeHead, readBatch } from '../../../test/fixtures/wasm/wire-kernel.ts';
import { applyDamage, bytesField, damage, varintField } from '../../../test/fixtures/wasm/wire-requests.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy } from '../../wire/index.ts';
import { encodeHistograms } from './histograms.ts';
import { readSentHistogram } from './sent-histogram.ts';

const numRuns = Number(process.env['TIMBALA_TEST_RUNS'] ?? 3000);
const kernel = createKernel();
const head = new FakeHead();

function decoded(...messages: readonly Uint8Array[]): readonly SentHistogram[] {
  const series = Buffer.concat([
    encodeLabelFields([['__name__', 'm']]),
    ...messages.map((each) => bytesField(4, each)),
  ]);
  const batch = decodeBody(kernel, wrapSnappy(bytesField(1, series)), -Infinity, Infinity);
  readBatch(batch, head);
  return batch.histograms().sent;
}

/** True if the kernel has converted it. Then TypeScript must accept it too, with the same result. */
function isEqual({ message, converted }: SentHistogram): boolean {
  if (!converted) return false;
  const encoded = encodeHistogram(readSentHistogram(message));
  assert.deepEqual(converted, { encoded, standInBits: standInBitsOf(encoded) });
  return true;
}

function isConverted(message: Uint8Array): boolean {
  try {
    return decoded(message).some(isEqual);
  } catch (error) {
    if (hasCode(error, 'WIRE_CORRUPT')) return false;
    throw error;
  }
}

const total = (counts: readonly number[]): number => counts.reduce((a, b) => a + b, 0);
const counts = fc.oneof(fc.nat(3), fc.nat(100_000), fc.integer({ min: 0, max: 2 ** 38 }));
/** Some buckets are empty. */
const buckets = (index: fc.Arbitrary<number>) =>
  fc.uniqueArray(fc.tuple(index, counts), { selector: ([each]) => each, maxLength: 300, size: 'medium' }).map((all) => {
    const sorted = all.toSorted(([a], [b]) => a - b);
    return { indexes: sorted.map(([each]) => each), counts: sorted.map(([, count]) => count) };
  });
const indexes = fc.oneof(
  { arbitrary: fc.integer({ min: -200, max: 200 }), weight: 20 },
  fc.integer({ min: 1 - 2 ** 31 }),
);
const exponential = fc.record({
  schema: fc.integer({ min: -4, max: 8 }),
  zeroThreshold: fc.double(),
  zeroCount: counts,
  customBounds: fc.constant([]),
  positive: buckets(indexes),
  negative: buckets(indexes),
});
const custom = fc.uniqueArray(fc.integer()).chain((bounds) =>
  buckets(fc.nat(bounds.length)).map((positive) => ({
    schema: customBoundsSchema,
    zeroThreshold: 0,
    zeroCount: 0,
    customBounds: bounds.toSorted((a, b) => a - b),
    positive,
    negative: { indexes: [], counts: [] },
  })),
);
const valid = fc
  .tuple(fc.oneof(exponential, custom), fc.double(), fc.nat(3))
  .map(([layout, sum, hint]): NativeHistogram => {
    const count =
      layout.zeroCount + total(layout.positive.counts) + total(layout.negative.counts) + (Number.isNaN(sum) ? hint : 0);
    return { ...layout, sum, count, hasFloatCounts: false, isReset: hint === 1, isGauge: hint === 3 };
  });

test('the kernel converts all valid histograms with integer counts, to the same bytes and stand-ins', async () => {
  await fc.assert(
    fc.property(fc.array(valid, { minLength: 1, maxLength: 3 }), (histograms) => {
      const sent = decoded(...histograms.map((each) => encodeHistogramMessage(each, 5)));
      assert.equal(sent.filter(isEqual).length, histograms.length);
    }),
    { numRuns: numRuns / 10 },
  );
});

function packed(values: readonly number[], write: 'varint' | 'f64'): Uint8Array {
  const writer = new ByteWriter();
  for (const value of values) writer[write](value);
  return writer.copy();
}

const zigzag = (value: number): number => (value < 0 ? -2 * value - 1 : 2 * value);
const span = (field: number, offset: number, length: number): Uint8Array =>
  bytesField(field, Buffer.concat([varintField(1, zigzag(offset)), varintField(2, length)]));
const double = (field: number, value: number): Uint8Array =>
  Buffer.concat([Uint8Array.of(8 * field + 1), packed([value], 'f64')]);
/** A varint of ten bytes with a bit beyond the 64th, which only one of the readers drops. */
const overlong = (value: number): number[] => [value | 128, ...Array<number>(8).fill(128), 2];

test('of any fields in any order, the kernel converts only what TypeScript accepts', async () => {
  const small = fc.integer({ min: -1, max: 2 });
  const doubles = fc.constantFrom(0, -0, 1, 2, NaN, Infinity, -Infinity);
  const fields = fc.oneof(
    fc
      .tuple(fc.constantFrom(1, 1, 6, 14, 9, 12, 2, 33, 40), fc.nat(3))
      .map(([field, value]) => varintField(field, value)),
    fc.constantFrom(-53, -53, -5, -4, 8, 9).map((schema) => varintField(4, zigzag(schema))),
    fc.tuple(fc.constantFrom(3, 3, 5, 2, 7, 1), doubles).map(([field, value]) => double(field, value)),
    fc
      .tuple(
        fc.constantFrom(8, 11, 11),
        fc.oneof(small, fc.constantFrom(2 ** 31 - 1, -(2 ** 31))),
        fc.nat(2),
        fc.array(small, { maxLength: 2 }),
      )
      .chain(([field, offset, length, deltas]) =>
        fc.shuffledSubarray([span(field, offset, length), bytesField(field + 1, packed(deltas, 'varint'))], {
          minLength: 1,
        }),
      )
      .map((each) => Buffer.concat(each)),
    fc
      .tuple(fc.constantFrom(16, 16, 10, 13), fc.array(doubles, { maxLength: 2 }))
      .map(([field, values]) => bytesField(field, packed(values, 'f64'))),
    fc.constantFrom(
      Uint8Array.of(8, ...overlong(0)),
      Uint8Array.of(...overlong(8), 0),
      bytesField(16, new Uint8Array(3)),
    ),
  );
  let convertedCount = 0;
  // A sum of NaN and a large count make valid what the buckets do not add up to.
  const lenient = fc.constantFrom([], [double(3, NaN), varintField(1, 9)]);
  await fc.assert(
    fc.property(lenient, fc.array(fields, { maxLength: 4 }), (first, others) => {
      if (isConverted(Buffer.concat([...first, ...others]))) convertedCount++;
    }),
    { numRuns },
  );
  assert.ok(convertedCount > numRuns / 10, `only ${convertedCount} were converted`);
});

test('the kernel leaves alone spans that overlap, and negative buckets beside custom bounds', () => {
  const deltas = (field: number): Uint8Array => bytesField(field, packed([1, 0], 'varint'));
  const positive = (offset: number): Uint8Array =>
    Buffer.concat([varintField(1, 2), span(11, 0, 1), span(11, offset, 1), deltas(12)]);
  assert.deepEqual([0, -1].map(positive).map(isConverted), [true, false]);
  const negative = (schema: number): Uint8Array =>
    Buffer.concat([
      varintField(1, 2),
      varintField(4, zigzag(schema)),
      span(8, 0, 2),
      deltas(9),
      bytesField(16, packed(schema < 0 ? [1] : [], 'f64')),
    ]);
  assert.deepEqual([0, customBoundsSchema].map(negative).map(isConverted), [true, false]);
});

test('of damaged messages, the kernel converts only what TypeScript accepts', async () => {
  await fc.assert(
    fc.property(
      valid,
      damage,
      (histogram, steps) => void isConverted(applyDamage(encodeHistogramMessage(histogram, 5), steps)),
    ),
    { numRuns: numRuns / 3 },
  );
});

test('many buckets, float counts and histograms beyond the room of the kernel are all encoded alike', () => {
  const [usual] = countingHistograms(new SeededRandom(1), 1, 50) as [NativeHistogram];
  const wide = (length: number, count: number): NativeHistogram => ({
    ...usual,
    zeroCount: 0,
    count: length * count,
    positive: { indexes: Array.from({ length }, (_, i) => i), counts: Array<number>(length).fill(count) },
    negative: { indexes: [], counts: [] },
  });
  // Equal counts take one byte each in a message, and several in canonical bytes.
  const many = Array<NativeHistogram>(25).fill(wide(10_000, 2 ** 30));
  const histograms = [
    wide(127, 1),
    wide(128, 1),
    wide(16_384, 1),
    { ...usual, hasFloatCounts: true },
    wide(2, 2 ** 50),
    ...many,
    usual,
  ];
  const sent = decoded(...histograms.map((each) => encodeHistogramMessage(each, 5)));
  const areConverted = sent.map(isEqual);
  assert.deepEqual(areConverted.slice(0, 6), [true, true, true, false, false, true]);
  assert.deepEqual(areConverted.slice(-2), [false, true]);
  const found = encodeHistograms(sent, Uint32Array.of(7), String, []);
  // The results are copies.
  decoded(encodeHistogramMessage(wide(1000, 5), 5));
  const expected = histograms
    .map(encodeHistogram)
    .map((encoded) => ({ ref: 7, timestampMs: 5, encoded, standInBits: standInBitsOf(encoded) }));
  assert.deepEqual(found, expected);
});

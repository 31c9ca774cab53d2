// Decodes chunks that Prometheus 3.16 wrote, and chunks after a round trip.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeHistogram, type NativeHistogram, SampleBuffer } from '../../model/index.ts';
import {
  decodeHistogramChunk,
  encodeHistogramChunks,
  FloatChunkDecoder,
  FloatChunkEncoder,
  type PrometheusChunk,
  SeriesEncoder,
  type TimedHistogram,
  unknownEncoding,
} from './index.ts';

interface GoldenHistogram extends Pick<
  NativeHistogram,
  'schema' | 'zeroThreshold' | 'zeroCount' | 'count' | 'isGauge' | 'customBounds'
> {
  readonly timeMs: number;
  readonly isStale?: boolean;
  readonly sum: string;
  readonly positive: readonly [number, number][];
  readonly negative: readonly [number, number][];
}

interface GoldenChunk {
  readonly case: string;
  readonly encoding: number;
  readonly isExact: boolean;
  readonly data: string;
  readonly samples: readonly ([number, string] | GoldenHistogram)[];
}

const golden = readFileSync(new URL('../../../test/golden/prometheus-chunks/chunks.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as GoldenChunk);
const isOfFloats = ({ encoding }: GoldenChunk): boolean => encoding === 1 || encoding === 4;

const hex = (half: number): string => (half >>> 0).toString(16).padStart(8, '0');

function rowsOf({ count, timestampsMs, valueHalves }: SampleBuffer): [number, string][] {
  return Array.from({ length: count }, (_, i) => [
    timestampsMs[i] as number,
    hex(valueHalves[2 * i + 1] as number) + hex(valueHalves[2 * i] as number),
  ]);
}

function bufferOf(rows: readonly (readonly [number, string])[]): SampleBuffer {
  const samples = new SampleBuffer();
  samples.reserve(rows.length);
  for (const [timeMs, bits] of rows) {
    const at = samples.count++;
    samples.timestampsMs[at] = timeMs;
    samples.valueHalves[2 * at + 1] = Number.parseInt(bits.slice(0, 8), 16);
    samples.valueHalves[2 * at] = Number.parseInt(bits.slice(8), 16);
  }
  return samples;
}

test('chunks of floats have the same bytes as in Prometheus', () => {
  const decoder = new FloatChunkDecoder();
  const encoder = new FloatChunkEncoder();
  const chunks = golden.filter(isOfFloats);
  assert.deepEqual(new Set(chunks.map(({ encoding }) => encoding)), new Set([1, 4]));
  for (const { case: name, encoding, isExact, data, samples } of chunks) {
    const bytes = Buffer.from(data, 'base64');
    const decoded = new SampleBuffer();
    decoder.decode(encoding, bytes, decoded);
    assert.deepEqual(rowsOf(decoded), samples, name);
    if (isExact) assert.equal(Buffer.from(encoder.encode(decoded, 0, decoded.count)).toString('base64'), data, name);
  }
});

function histogramOf(sample: GoldenHistogram, hasFloatCounts: boolean): TimedHistogram {
  const { timeMs, isStale, sum, positive, negative, ...fields } = sample;
  if (isStale) return { timeMs, histogram: undefined };
  const sideOf = (pairs: GoldenHistogram['positive']): NativeHistogram['positive'] => ({
    indexes: pairs.map(([index]) => index),
    counts: pairs.map(([, count]) => count),
  });
  const value = Buffer.from(sum, 'hex').readDoubleBE();
  return {
    timeMs,
    histogram: {
      ...fields,
      hasFloatCounts,
      isReset: false,
      sum: value,
      positive: sideOf(positive),
      negative: sideOf(negative),
    },
  };
}

test('chunks of histograms have the same bytes as in Prometheus', () => {
  const chunks = golden.filter((each) => !isOfFloats(each));
  assert.deepEqual(new Set(chunks.map(({ encoding }) => encoding)), new Set([2, 3]));
  for (const { case: name, encoding, isExact, data, samples } of chunks) {
    const bytes = Buffer.from(data, 'base64');
    const expected = samples.map((sample) => histogramOf(sample as GoldenHistogram, encoding === 3));
    const decoded = decodeHistogramChunk(encoding, bytes);
    assert.deepEqual(decoded, expected, name);
    if (!isExact) continue;
    const [chunk, ...others] = copies(decoded);
    assert.equal(others.length, 0, name);
    // If a chunk begins with a stale marker, nothing shows whether its counts are integers.
    if (expected[0]?.histogram) assert.equal(chunk?.encoding, encoding, name);
    else if (encoding === 3) continue;
    // The third byte depends on the previous chunk in Prometheus.
    const withoutFlags = (whole: Uint8Array): string => Buffer.from(whole).fill(0, 2, 3).toString('base64');
    assert.equal(withoutFlags(chunk?.data ?? new Uint8Array(3)), withoutFlags(bytes), name);
  }
});

/** The data of a chunk is valid only until the next chunk. */
const copies = (samples: readonly TimedHistogram[]): PrometheusChunk[] =>
  Array.from(encodeHistogramChunks(samples), (chunk) => ({ ...chunk, data: chunk.data.slice() }));

const times = (gaps: readonly number[]): number[] => {
  let timeMs = -1000;
  return gaps.map((gap) => (timeMs += 1 + gap));
};

const gap = fc.oneof(fc.nat(3), fc.constant(14_999), fc.nat(10_000), fc.nat(1_000_000), fc.nat(2 ** 40));
const bits = fc.oneof(
  fc.constantFrom('0000000000000000', '7ff0000000000002', '8000000000000000', '3ff0000000000000', '4059000000000000'),
  fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map((value) => value.toString(16).padStart(16, '0')),
);

test('floats survive a round trip, in chunks of at most 120 samples', async () => {
  const decoder = new FloatChunkDecoder();
  const encoder = new FloatChunkEncoder();
  await fc.assert(
    fc.property(fc.array(fc.tuple(gap, bits), { maxLength: 300 }), (drawn) => {
      const timesMs = times(drawn.map(([each]) => each));
      const rows = drawn.map(([, value], i): [number, string] => [timesMs[i] as number, value]);
      const decoded = new SampleBuffer();
      let chunksCount = 0;
      for (const { encoding, data, minTimeMs, maxTimeMs } of encoder.chunks(bufferOf(rows))) {
        const first = decoded.count;
        decoder.decode(encoding, data, decoded);
        assert.deepEqual(
          [minTimeMs, maxTimeMs],
          [decoded.timestampsMs[first], decoded.timestampsMs[decoded.count - 1]],
        );
        chunksCount++;
      }
      assert.deepEqual(rowsOf(decoded), rows);
      assert.equal(chunksCount, Math.ceil(rows.length / 120));
    }),
  );
});

const side = fc
  .uniqueArray(fc.tuple(fc.integer({ min: -20, max: 20 }), fc.integer({ min: 1, max: 2 ** 30 })), {
    selector: ([index]) => index,
    maxLength: 6,
  })
  .map((buckets) => {
    const sorted = buckets.toSorted(([a], [b]) => a - b);
    return { indexes: sorted.map(([index]) => index), counts: sorted.map(([, count]) => count) };
  });

const histogram: fc.Arbitrary<NativeHistogram> = fc
  .record({
    schema: fc.constantFrom(-4, 0, 8),
    hasFloatCounts: fc.boolean(),
    isGauge: fc.boolean(),
    isReset: fc.boolean(),
    sum: fc.double(),
    zeroThreshold: fc.constantFrom(0, 2 ** -128, 0.001, 2 ** -250),
    zeroCount: fc.nat(5),
    positive: side,
    negative: side,
  })
  .map((drawn) => {
    const count = [drawn.zeroCount, ...drawn.positive.counts, ...drawn.negative.counts].reduce((a, b) => a + b);
    return { ...drawn, count, customBounds: [] };
  });

test('histograms survive a round trip, and no counter decreases within a chunk', async () => {
  // Repeats some histograms, as for a counter that does not change.
  const sample = fc.tuple(gap, fc.option(histogram, { nil: undefined, freq: 5 }), fc.integer({ min: 1, max: 3 }));
  await fc.assert(
    fc.property(fc.array(sample, { maxLength: 12 }), (drawn) => {
      const repeated = drawn.flatMap(([each, value, count]) => Array.from({ length: count }, () => ({ each, value })));
      const timesMs = times(repeated.map(({ each }) => each));
      const samples = repeated.map(({ value }, i) => ({ timeMs: timesMs[i] as number, histogram: value }));
      const chunks = copies(samples).map(({ encoding, data }) => decodeHistogramChunk(encoding, data));
      const expected = samples.map(({ timeMs, histogram: value }) => ({
        timeMs,
        histogram: value && { ...value, isReset: false },
      }));
      assert.deepEqual(chunks.flat(), expected);
      for (const chunk of chunks) {
        for (const [i, { histogram: next }] of chunk.entries()) {
          const before = chunk[i - 1]?.histogram;
          if (before && next && !next.isGauge) assert.ok(before.count <= next.count);
        }
      }
    }),
  );
});

test('a series of floats and histograms becomes chunks in time order', async () => {
  const encoder = new SeriesEncoder();
  const decoder = new FloatChunkDecoder();
  const kind = fc.oneof(bits, histogram, fc.constant('7ff0000000000002'));
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(kind, fc.oneof(fc.integer({ min: 1, max: 130 }), fc.constant(1205))), { maxLength: 6 }),
      (drawn) => {
        const values = drawn.flatMap(([value, count]) => Array.from({ length: count }, () => value));
        const timed = values.map((value, i) => [1000 * i, value] as const);
        const samples = bufferOf(timed.filter((each): each is [number, string] => typeof each[1] === 'string'));
        const histograms = timed.filter((each): each is [number, NativeHistogram] => typeof each[1] !== 'string');
        samples.histograms = {
          timestampsMs: histograms.map(([timeMs]) => timeMs),
          encoded: histograms.map(([, value]) => encodeHistogram(value)),
        };
        const found: [number, unknown][] = [];
        for (const { encoding, data } of encoder.chunks(samples)) {
          if (encoding === 1) {
            const floats = new SampleBuffer();
            decoder.decode(encoding, data, floats);
            found.push(...rowsOf(floats));
          } else {
            // All kinds of stale markers are equivalent.
            const stale = '7ff0000000000002';
            for (const each of decodeHistogramChunk(encoding, data)) found.push([each.timeMs, each.histogram ?? stale]);
          }
        }
        const expected = timed.map(([timeMs, value]) => [
          timeMs,
          typeof value === 'string' ? value : { ...value, isReset: false },
        ]);
        assert.deepEqual(found, expected);
      },
    ),
    { numRuns: 12 },
  );
});

test('damaged chunks give an error or other samples', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(...golden), fc.nat(), fc.nat(255), fc.boolean(), (chunk, at, byte, isCut) => {
      const whole = Buffer.from(chunk.data, 'base64');
      const position = at % whole.length;
      const damaged = isCut ? whole.subarray(0, position) : Buffer.from(whole).fill(byte, position, position + 1);
      try {
        if (isOfFloats(chunk)) new FloatChunkDecoder().decode(chunk.encoding, damaged, new SampleBuffer());
        else decodeHistogramChunk(chunk.encoding, damaged);
      } catch (error) {
        assert.match(String(error), /CHUNK_CORRUPT|HISTOGRAM_INVALID/);
      }
    }),
    { numRuns: 1000 },
  );
});

test('an unsupported encoding is refused by its number', () => {
  assert.match(unknownEncoding(9).message, /CHUNK_CORRUPT: there is no encoding 9/);
});

// Limits of the wire kernel: refused requests, rejected series, and samples out of range.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeWriteRequest, wrapSnappy } from '../wire/index.ts';
import { referenceRequest } from '../../test/fixtures/wasm/wire-reference.ts';
import {
  bytesField,
  fixed64Field,
  labelField,
  maxMs,
  metricField,
  minMs,
  nowMs,
  sampleField,
  varintField,
} from '../../test/fixtures/wasm/wire-requests.ts';
import { labelLimits } from './wire-rejections.ts';
import { rejectedRef } from './head-contract.ts';
import { createKernel, decodeBody, hex } from '../../test/fixtures/wasm/wire-kernel.ts';

test('decompression bombs, long bodies and too many samples are refused, and the error has the limit', () => {
  const kernel = createKernel({ bodyBytesMax: 1 << 16, decompressedBytesMax: 1000 });
  assert.throws(
    () => decodeBody(kernel, Buffer.from([0xe9, 0x07, 0])),
    /WIRE_TOO_LARGE: .*1001 bytes decompressed, at most 1000/,
  );
  assert.throws(() => decodeBody(kernel, Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f, 0])), { code: 'WIRE_TOO_LARGE' });
  assert.throws(() => kernel.bodyBuffer(65_537), /WIRE_TOO_LARGE: .*65537 bytes, at most 65536/);
  // Two bytes for each sample without value and timestamp. The limit is one sample per 8 bytes of the longest request.
  const wide = createKernel({ bodyBytesMax: 8 << 20, decompressedBytesMax: 8 << 20 });
  const samples = Buffer.alloc(2 * ((1 << 20) + 1));
  for (let i = 0; i < samples.length; i += 2) samples[i] = 0x12;
  const request = bytesField(1, Buffer.concat([metricField('m'), samples]));
  assert.throws(() => decodeBody(wide, wrapSnappy(request), -1, 1), /WIRE_TOO_LARGE: .*more series or samples/);
  const allowed = bytesField(1, Buffer.concat([metricField('m'), samples.subarray(2)]));
  assert.equal(decodeBody(wide, wrapSnappy(allowed), -1, 1).samplesCount, 1 << 20);
  // Four bytes for each series without labels. The limit is one series per 32 bytes.
  const seriesRequest = Buffer.alloc(4 * ((1 << 18) + 1), Uint8Array.of(0x0a, 2, 0x12, 0));
  assert.throws(() => decodeBody(wide, wrapSnappy(seriesRequest), -1, 1), /WIRE_TOO_LARGE: .*more series or samples/);
  assert.equal(decodeBody(wide, wrapSnappy(seriesRequest.subarray(4)), -1, 1).rejections[0]?.seriesCount, 1 << 18);
});

test("a kernel can't be created with limits that exceed the memory", () => {
  const gib = 1 << 30;
  assert.throws(() => createKernel({ bodyBytesMax: 3 * gib, decompressedBytesMax: 3 * gib }), {
    code: 'WIRE_MEMORY_EXHAUSTED',
  });
});

test('rejections name the series and the reason, and the rest of the request is accepted', () => {
  const kernel = createKernel();
  const long = 'x'.repeat(1025);
  const cases: [string, Buffer[], RegExp][] = [
    ['METRIC_NAME_MISSING', [labelField('job', 'a')], /^series \{job="a"\}: the metric name is missing$/],
    ['METRIC_NAME_MISSING', [metricField(''), labelField('job', 'a')], /the metric name is missing/],
    ['LABEL_NAME_EMPTY', [metricField('m'), labelField('', 'a')], /^series m\{""="a"\}: a label name is empty$/],
    [
      'LABEL_NAME_INVALID',
      [metricField('m'), labelField(Buffer.from([0xc0, 0x80]), 'a')],
      /label name "\ufffd\ufffd" is not valid UTF-8/,
    ],
    [
      'LABEL_VALUE_INVALID',
      [metricField('m'), labelField('a', Buffer.from([0xed, 0xa0, 0x80]))],
      /the value of label "a" is not valid UTF-8/,
    ],
    [
      'LABEL_NAME_DUPLICATE',
      [metricField('m'), labelField('b', 'x'), labelField('a', 'x'), labelField('b', '')],
      /label name "b" is there twice/,
    ],
    ['LABEL_RESERVED', [metricField('m'), labelField('__tenant__', 'a')], /label name "__tenant__" is reserved/],
    [
      'LABEL_RESERVED',
      [metricField('m'), labelField('__value_kind__', 'a')],
      /label name "__value_kind__" is reserved/,
    ],
    ['LABEL_NAME_TOO_LONG', [metricField('m'), labelField(long, 'a')], /label name "x+" is longer than 1024 bytes/],
    [
      'LABEL_VALUE_TOO_LONG',
      [metricField('m'), labelField('a', 'x'.repeat(65_537))],
      /the value of label "a" is longer than 65536 bytes/,
    ],
    [
      'LABELS_TOO_MANY',
      [metricField('m'), ...Array.from({ length: 256 }, (_, i) => labelField(`l${i}`, 'v'))],
      /m\{l0="v", .*…\}: more than 256 labels/,
    ],
    [
      'LABELS_TOO_LONG',
      [metricField('m'), ...['a', 'b', 'c'].map((name) => labelField(name, 'x'.repeat(50_000)))],
      /longer than 131072 bytes in all/,
    ],
  ];
  for (const [reason, fields, text] of cases) {
    const bad = bytesField(1, Buffer.concat([...fields, sampleField(nowMs), sampleField(nowMs + 1)]));
    const good = bytesField(1, Buffer.concat([metricField('good'), sampleField(nowMs)]));
    for (let i = 0; i < 2; i++) {
      const batch = decodeBody(kernel, wrapSnappy(Buffer.concat([good, bad, bad, good])));
      assert.equal(batch.rejections.length, 1, reason);
      assert.equal(batch.rejections[0]?.reason, reason);
      assert.match(batch.rejections[0]?.text ?? '', text);
      assert.equal(batch.rejections[0]?.seriesCount, 2);
      assert.equal(batch.rejections[0]?.samplesCount, 4);
      assert.deepEqual(
        [...batch.refs].map((reference) => reference === rejectedRef),
        [false, true, true, false],
      );
    }
  }
});

test('values exactly at a limit are accepted', () => {
  const kernel = createKernel();
  const { countMax, nameBytesMax, valueBytesMax, seriesBytesMax } = labelLimits;
  const many = Array.from({ length: countMax - 1 }, (_, i) => labelField(`l${i}`, 'v'));
  // Each label counts six additional bytes. The metric name m takes 15 in all.
  const rest = seriesBytesMax - 15 - (1 + valueBytesMax + 6) - (1 + 6);
  const cases = [
    [labelField('n'.repeat(nameBytesMax), 'v'.repeat(valueBytesMax))],
    many,
    [labelField('a', 'v'.repeat(valueBytesMax)), labelField('b', 'v'.repeat(rest))],
  ];
  for (const fields of cases) {
    const request = bytesField(1, Buffer.concat([metricField('m'), ...fields, sampleField(nowMs)]));
    const batch = decodeBody(kernel, wrapSnappy(request));
    assert.deepEqual([batch.newSeriesCount, batch.rejections], [1, []]);
    assert.equal(hex(batch.newSeriesLabels(0)), referenceRequest(request, 0n, BigInt(maxMs)).rows[0]?.labels);
  }
  const over = [labelField('a', 'v'.repeat(valueBytesMax)), labelField('b', 'v'.repeat(rest + 1))];
  const request = bytesField(1, Buffer.concat([metricField('m'), ...over, sampleField(nowMs)]));
  assert.equal(decodeBody(kernel, wrapSnappy(request)).rejections[0]?.reason, 'LABELS_TOO_LONG');
});

test('samples out of range are left out and counted, and the range includes its bounds', () => {
  const kernel = createKernel();
  const times = [minMs - 1, minMs, nowMs, maxMs, maxMs + 1, maxMs + 2];
  const series = { labels: ['__name__', 'up'], timestampsMs: times, values: new Float64Array(times.length).fill(1) };
  const batch = decodeBody(kernel, wrapSnappy(encodeWriteRequest([series])));
  assert.deepEqual([...batch.timestampsMs], [minMs, nowMs, maxMs].map(BigInt));
  const [old, future] = batch.rejections;
  assert.deepEqual(
    [old?.reason, old?.samplesCount, future?.reason, future?.samplesCount],
    ['OUT_OF_BOUNDS_OLD', 1, 'OUT_OF_BOUNDS_FUTURE', 2],
  );
  assert.match(old?.text ?? '', new RegExp(`^series up: timestamp ${minMs - 1} ms is older`));
  assert.match(future?.text ?? '', new RegExp(`timestamp ${maxMs + 1} ms is too far in the future`));
  const gone = { ...series, timestampsMs: [0], values: new Float64Array(1) };
  assert.equal(
    decodeBody(kernel, wrapSnappy(encodeWriteRequest([gone]))).rowsCount,
    0,
    'a series without samples in bounds has no row',
  );
});

test('histograms are returned as they were sent, and their stale markers as samples', () => {
  const histogram = (sum: bigint, timestampMs = nowMs): Buffer =>
    Buffer.concat([varintField(1, 0), fixed64Field(3, sum), varintField(15, timestampMs)]);
  const stale = 0x7ff0000000000002n;
  const series = [
    [metricField('both'), sampleField(nowMs), bytesField(4, histogram(1n)), bytesField(4, histogram(2n))],
    [metricField('only'), bytesField(4, histogram(3n))],
    [metricField('ended'), bytesField(4, histogram(stale))],
    [labelField('nameless', 'x'), bytesField(4, histogram(4n)), bytesField(4, histogram(stale))],
    [metricField('old'), bytesField(4, histogram(5n, minMs - 1))],
  ].map((fields) => bytesField(1, Buffer.concat(fields)));
  const kernel = createKernel();
  for (const isKnown of [false, true]) {
    const batch = decodeBody(kernel, wrapSnappy(Buffer.concat(series)));
    assert.deepEqual([batch.newSeriesCount, batch.histogramsCount], [isKnown ? 0 : 3, 6]);
    for (let i = 0; i < batch.newSeriesCount; i++) batch.setReference(i, i);
    assert.deepEqual([...batch.samplesEnd], [1, 1, 2, 3]);
    assert.equal(batch.valueBits[1], stale);
    const { sent, staleCount } = batch.histograms();
    assert.deepEqual(
      sent.map(({ row, timestampMs, message }) => [row, timestampMs, hex(message)]),
      [1n, 2n, 3n].map((sum, i) => [i < 2 ? 0 : 1, BigInt(nowMs), hex(histogram(sum))]),
    );
    assert.equal(staleCount, 1);
    assert.deepEqual(
      batch.rejections.map(({ reason, samplesCount }) => [reason, samplesCount]),
      [
        ['OUT_OF_BOUNDS_OLD', 1],
        ['METRIC_NAME_MISSING', 2],
      ],
    );
  }
});

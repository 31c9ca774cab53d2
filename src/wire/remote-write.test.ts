import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import snappy from 'snappyjs';
import { encodeExemplarMessage, encodeWriteRequest, readWriteHeaders, seriesText, wrapSnappy } from './index.ts';

test('an encoded request has the bytes that the specification requires', () => {
  const request = encodeWriteRequest(
    [{ labels: ['__name__', 'up'], timestampsMs: [1, 300, -1, 0], values: new Float64Array([1, 0, -0, 0]) }],
    [{ metric: 'up', type: 'gauge', help: 'h', unit: 'u' }],
  );
  const label = `0a0e${'0a08'}${Buffer.from('__name__').toString('hex')}${'1202'}${Buffer.from('up').toString('hex')}`;
  const samples = ['120b09000000000000f03f1001', '120310ac02', '121409000000000000008010ffffffffffffffffff01', '1200'];
  const series = label + samples.join('');
  const metadata = ['1a0c', '0802', '12027570', '220168', '2a0175'].join('');
  assert.equal(Buffer.from(request).toString('hex'), `0a${(series.length / 2).toString(16)}${series}${metadata}`);
});

test('an exemplar from before 1970 has the bytes that the specification requires', () => {
  const message = Buffer.from(encodeExemplarMessage([['a', 'b']], 1, -1)).toString('hex');
  assert.equal(message, '0a060a016112016211000000000000f03f18ffffffffffffffffff01');
});

test('a series is written as text that Prometheus reads', () => {
  assert.equal(seriesText('up', []), 'up');
  assert.equal(seriesText('up', ['job', 'a"b\\\n']), 'up{job="a\\"b\\\\\\n"}');
  assert.equal(seriesText('http.status', ['a:b', 'c']), '{"http.status","a:b"="c"}');
});

test('value bits are copied exactly, for every NaN', () => {
  const values = new Float64Array(new BigUint64Array([0x7ff0000000000002n, 0xfff0000000000001n]).buffer);
  const request = Buffer.from(encodeWriteRequest([{ labels: [], timestampsMs: [1, 1], values }]));
  assert.ok(request.includes(Buffer.from('09020000000000f07f', 'hex')));
  assert.ok(request.includes(Buffer.from('09010000000000f0ff', 'hex')));
});

test('other snappy readers can read our blocks', async () => {
  for (const length of [1, 60, 61, 65_535, 65_536, 65_537, 200_000]) {
    const bytes = Uint8Array.from({ length }, (_, i) => (i * 31) & 255);
    assert.deepEqual(new Uint8Array(snappy.uncompress(wrapSnappy(bytes))), bytes);
  }
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1 }), (bytes) =>
      assert.deepEqual(new Uint8Array(snappy.uncompress(wrapSnappy(bytes))), bytes),
    ),
  );
});

test('the headers of Prometheus and of old senders are accepted', () => {
  const accepted: [string | undefined, string | undefined, 1 | 2][] = [
    ['application/x-protobuf', 'snappy', 1],
    ['application/x-protobuf;proto=prometheus.WriteRequest', 'snappy', 1],
    ['Application/X-Protobuf; proto="prometheus.WriteRequest"', 'Snappy', 1],
    ['application/x-protobuf; charset=utf-8', 'snappy', 1],
    [undefined, undefined, 1],
    ['application/x-protobuf;proto=io.prometheus.write.v2.Request', 'snappy', 2],
    ['application/x-protobuf; charset=utf-8; Proto="io.prometheus.write.v2.Request"', undefined, 2],
  ];
  for (const [type, encoding, version] of accepted)
    assert.deepEqual(readWriteHeaders(type, encoding), { version, refusal: undefined }, `${type} ${encoding}`);
});

test('other formats are answered with 415 and the accepted ones', () => {
  const refused: [string, string, 1 | 2, RegExp][] = [
    ['application/json', 'snappy', 1, /"application\/json" is not supported; send application\/x-protobuf/],
    ['application/x-protobuf', 'gzip', 1, /"gzip" is not supported; compress with snappy/],
    ['application/x-protobuf;proto=io.prometheus.write.v2.Request', 'zstd', 2, /"zstd" is not supported/],
    [
      'application/x-protobuf;proto=some.Other',
      'snappy',
      1,
      /"some\.Other" is not supported; send prometheus\.WriteRequest or io\.prometheus\.write\.v2\.Request/,
    ],
  ];
  for (const [type, encoding, version, message] of refused) {
    const headers = readWriteHeaders(type, encoding);
    assert.deepEqual([headers.version, headers.refusal?.statusCode], [version, 415]);
    assert.match(headers.refusal?.message ?? '', message);
  }
});

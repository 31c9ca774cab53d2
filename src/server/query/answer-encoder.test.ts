import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync, gzipSync, inflateSync } from 'node:zlib';
import * as fc from 'fast-check';
import { TextKernel } from '../../wasm/index.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { AnswerEncoder, chooseEncoding } from './answer-encoder.ts';

test('Accept-Encoding chooses the encoding, and gzip wins if deflate is equally welcome', () => {
  const cases: [string | undefined, string][] = [
    [undefined, 'identity'],
    ['', 'identity'],
    ['br, zstd', 'identity'],
    ['gzip', 'gzip'],
    ['deflate', 'deflate'],
    ['gzip, deflate, br, zstd', 'gzip'],
    ['deflate, gzip', 'gzip'],
    ['deflate;q=1, gzip;q=0.5', 'deflate'],
    ['GZIP;q=0', 'identity'],
    ['*', 'gzip'],
    ['gzip;q=nonsense', 'identity'],
  ];
  for (const [header, expected] of cases) assert.equal(chooseEncoding(header), expected, String(header));
});

test('chunks of any size and number decompress to the original bytes', async () => {
  const chunks = fc.array(fc.uint8Array({ maxLength: 5000 }), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(chunks, fc.constantFrom('gzip' as const, 'deflate' as const), (parts, encoding) => {
      const encoder = new AnswerEncoder(encoding, 1024, false);
      const encoded = parts.map((part, index) => encoder.encode(new Uint8Array(part), index === parts.length - 1));
      const decode = encoding === 'gzip' ? gunzipSync : inflateSync;
      assert.deepEqual(decode(Buffer.concat(encoded)), Buffer.concat(parts));
    }),
    { numRuns: 50 },
  );
});

const kernel = new TextKernel(loadTestModule('text'));

function byKernel(chunks: readonly Uint8Array[]): Buffer {
  const encoder = new AnswerEncoder('gzip', 1024, false, kernel);
  return Buffer.concat(
    chunks.map((chunk, index) => encoder.encode(new Uint8Array(chunk), index === chunks.length - 1)),
  );
}

test('the kernel compresses any bytes rightly, with repeats of all lengths and distances', async () => {
  const words = fc.array(fc.uint8Array({ maxLength: 300, size: 'max' }), { minLength: 1, maxLength: 8 });
  const uses = fc.array(fc.tuple(fc.nat(), fc.nat(300), fc.oneof(fc.nat(3), fc.nat(33_000))), {
    maxLength: 60,
    size: 'max',
  });
  await fc.assert(
    fc.property(words, uses, fc.nat(), (all, used, cut) => {
      const whole = Buffer.concat(
        used.flatMap(([word, length, gap]) => [
          Buffer.from(',"'),
          (all[word % all.length] as Uint8Array).subarray(0, length),
          Buffer.alloc(gap, word),
        ]),
      );
      const at = cut % (whole.length + 1);
      assert.ok(gunzipSync(byKernel([whole.subarray(0, at), whole.subarray(at)])).equals(whole));
    }),
    { numRuns: 40 },
  );
});

test('the kernel reaches back as far as deflate allows, and no further', () => {
  for (const distance of [32_767, 32_768, 32_769]) {
    const text = Buffer.from('"a repeated text"'.padEnd(distance, '\u00ff').repeat(9), 'latin1');
    assert.ok(gunzipSync(byKernel([text])).equals(text), `a distance of ${distance}`);
  }
});

test('the kernel makes samples without a pattern about as small as zlib does', () => {
  const samples = (series: number) =>
    Array.from({ length: 300 }, (_, i) => [1.79e9 + 60 * i, `${Math.sin(series + i)}`]);
  const text = Buffer.from(JSON.stringify(Array.from({ length: 30 }, (_, series) => samples(1000 * series))));
  const ratio = byKernel([text]).length / gzipSync(text, { level: 1 }).length;
  assert.ok(ratio < 1.1, `${ratio} times as large`);
});

test('the checksum does not overflow for a long answer of bytes 255', () => {
  const chunk = new Uint8Array(100_000).fill(255);
  const encoder = new AnswerEncoder('deflate', chunk.length, false);
  const encoded = [encoder.encode(chunk, false), encoder.encode(chunk, true)];
  assert.equal(inflateSync(Buffer.concat(encoded)).length, 200_000);
});

test('a small answer is not compressed, but a small first chunk of a longer one is', () => {
  assert.equal(new AnswerEncoder('gzip', 100, true).encoding, 'identity');
  assert.equal(new AnswerEncoder('gzip', 100, false).encoding, 'gzip');
  assert.equal(new AnswerEncoder('gzip', 5000, true).encoding, 'gzip');
});

test('compressed chunks own their memory, so that they can be transferred', () => {
  const encoded = new AnswerEncoder('gzip', 5000, true).encode(new Uint8Array(5000), true);
  assert.equal(encoded.byteLength, encoded.buffer.byteLength);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader, ByteWriter } from './bytes.ts';

const lengths = [1, 2, 3, 4, 5, 6, 7];
const values = [0, ...lengths.flatMap((length) => [2 ** (7 * length) - 1, 2 ** (7 * length)]), Number.MAX_SAFE_INTEGER];

test('variable-length integers of all sizes survive a round trip, also at the end of the input', () => {
  for (const value of values) {
    const writer = new ByteWriter();
    writer.uvarint(value);
    const bytes = writer.copy();
    for (const after of [0, 1, 8]) {
      const reader = new ByteReader(Uint8Array.of(...bytes, ...Array<number>(after).fill(255)));
      assert.equal(reader.uvarint(), value);
      assert.equal(reader.remaining, after);
    }
    const cut = new ByteReader(bytes.subarray(0, -1));
    assert.throws(() => cut.uvarint(), { code: 'DECODE_SHORT' });
  }
});

test('a variable-length integer of more than 53 bits is refused', () => {
  const reader = new ByteReader(Uint8Array.of(255, 255, 255, 255, 255, 255, 255, 31));
  assert.throws(() => reader.uvarint(), { code: 'DECODE_OVERLONG' });
});

test('a range of any length is appended, also where the buffer must grow', () => {
  const source = Uint8Array.from({ length: 200 }, (_, index) => index);
  for (let end = 3; end <= source.length; end++) {
    const writer = new ByteWriter(4);
    writer.uvarint(7);
    writer.range(source, 3, end);
    assert.deepEqual(writer.copy(), Uint8Array.of(7, ...source.subarray(3, end)));
  }
});

test('content that is written before its length has the bytes of a string', () => {
  for (const length of [0, 1, 127, 128, 16_383, 16_384, 2 ** 21]) {
    const text = 'abc'.repeat(length).slice(0, length);
    const inPlace = new ByteWriter(1);
    const plain = new ByteWriter();
    const start = inPlace.beginSized();
    inPlace.bytes(Buffer.from(text));
    inPlace.endSized(start);
    plain.string(text);
    assert.deepEqual(inPlace.view(), plain.view());
  }
});

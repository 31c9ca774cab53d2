import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { mib } from '../../base/index.ts';
import { ByteInterner } from './byte-interner.ts';

// Up to half a segment, so that many strings do not fit into the segment of the previous one.
const someBytes = fc
  .tuple(fc.nat(5), fc.constantFrom(1, 2, 300, 5000, 100_000, 500_000))
  .map(([byte, length]) => new Uint8Array(length).fill(byte));

test('equal strings get the same number, which returns the string', async () => {
  await fc.assert(
    fc.property(fc.array(someBytes, { maxLength: 60, size: 'max' }), (strings) => {
      const interner = new ByteInterner(1);
      const numbers = new Map<string, number>();
      for (const bytes of strings) {
        const key = `${bytes[0]} ${bytes.length}`;
        const number = interner.intern(bytes, 0, bytes.length);
        assert.equal(number, numbers.get(key) ?? numbers.size);
        numbers.set(key, number);
      }
      for (const [key, number] of numbers) {
        const bytes = interner.bytesOf(number);
        assert.equal(`${bytes[0]} ${bytes.length}`, key);
        const offset = interner.offsetOf(number);
        assert.deepEqual(interner.segmentOf(number).subarray(offset, offset + bytes.length), bytes);
      }
    }),
    { numRuns: 40 },
  );
});

test('long strings take little more memory than their contents', () => {
  const interner = new ByteInterner(1);
  const text = new Uint8Array(20_000);
  for (let i = 0; i < 1000; i++) {
    text[0] = i & 255;
    text[1] = i >> 8;
    interner.intern(text, 0, text.length);
  }
  assert.ok(interner.sizeBytes < 1.1 * 20_000 * 1000 + mib, `${interner.sizeBytes} bytes`);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { TimbalaError } from '../../base/index.ts';
import { decodeExtensions, encodeExtensions, type Extensions, mergeExtensions } from './extensions.ts';

const content = fc.uint8Array({ maxLength: 4 });
const fields: fc.Arbitrary<Extensions> = fc
  .array(fc.tuple(fc.integer({ min: 1, max: 3 }), fc.record({ version: fc.integer({ min: 1, max: 3 }), content })))
  .map((entries) => new Map(entries));
const texts: fc.Arbitrary<Uint8Array> = fields.map((each) => encodeExtensions(each));

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** What members whose `format` is below 2 make of two texts. */
const keepLonger = (own: Uint8Array, other: Uint8Array): Uint8Array => (own.length >= other.length ? own : other);

test('of each field the newest wins, whichever side merges, however long it is', async () => {
  const older = encodeExtensions(new Map([[7, { version: 1, content: new Uint8Array(9).fill(1) }]]));
  const newer = encodeExtensions(new Map([[7, { version: 2, content: Uint8Array.of(5) }]]));
  for (const merged of [mergeExtensions(older, newer), mergeExtensions(newer, older)]) {
    assert.deepEqual(decodeExtensions(merged).get(7), { version: 2, content: Uint8Array.of(5) });
  }
  await fc.assert(
    fc.property(texts, texts, (a, b) => {
      const merged = mergeExtensions(a, b);
      assert.equal(hex(merged), hex(mergeExtensions(b, a)));
      assert.equal(hex(merged), hex(mergeExtensions(merged, a)));
      for (const [number, { version }] of [...decodeExtensions(a), ...decodeExtensions(b)]) {
        assert.ok((decodeExtensions(merged).get(number)?.version ?? 0) >= version);
      }
    }),
  );
});

test('members that know no fields and keep the longer text come to hold the newest fields as well', async () => {
  await fc.assert(
    fc.property(fc.array(texts, { minLength: 4, maxLength: 4 }), (held) => {
      // The first two know no fields. Each hears each, again and again, until nobody learns anything.
      const rules = [keepLonger, keepLonger, mergeExtensions, mergeExtensions];
      for (let round = 0, before = ''; before !== held.map(hex).join(); round++) {
        assert.ok(round < 20, 'they never agree');
        before = held.map(hex).join();
        for (const [i, merge] of rules.entries()) {
          for (const other of held) held[i] = merge(held[i] ?? other, other);
        }
      }
      assert.equal(new Set(held.map(hex)).size, 1);
    }),
  );
});

test('bytes that are no fields are refused with a code, and merged alike by all', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), texts, (bytes, text) => {
      assert.equal(hex(mergeExtensions(bytes, text)), hex(mergeExtensions(text, bytes)));
      try {
        decodeExtensions(bytes);
      } catch (error) {
        assert.ok(error instanceof TimbalaError && error.code.startsWith('DECODE_'));
      }
    }),
  );
});

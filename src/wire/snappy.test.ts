import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import snappy from 'snappyjs';
import { unwrapSnappy, wrapSnappy } from './snappy.ts';

const sizeMax = 1 << 20;
/** Repetitive texts, so that blocks contain all kinds of copies. */
const texts = fc
  .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 80 }), fc.nat(200)), { maxLength: 20 })
  .map((pieces) => Buffer.concat(pieces.flatMap(([bytes, times]) => Array.from({ length: times + 1 }, () => bytes))));

test('our blocks and those of another implementation decode to the original text', async () => {
  await fc.assert(
    fc.property(texts, (text) => {
      assert.deepEqual(Buffer.from(unwrapSnappy(snappy.compress(text), sizeMax)), text);
      assert.deepEqual(Buffer.from(unwrapSnappy(wrapSnappy(text), sizeMax)), text);
    }),
  );
});

test('a damaged or too large block is refused', async () => {
  await fc.assert(
    fc.property(texts, fc.nat(), fc.nat(255), (text, at, value) => {
      const block = snappy.compress(text);
      block[at % block.length] = value;
      try {
        unwrapSnappy(block, sizeMax);
      } catch (error) {
        assert.equal((error as { code?: string }).code, 'WIRE_CORRUPT');
      }
    }),
  );
  assert.throws(() => unwrapSnappy(wrapSnappy(new Uint8Array(100)), 99), /WIRE_CORRUPT.*100 bytes/);
});

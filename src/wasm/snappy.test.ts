import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import snappy from 'snappyjs';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';
import { mib } from '../base/index.ts';
import { SnappyKernel } from './snappy.ts';

const kernel = new SnappyKernel(loadTestModule('snappy'));

/** Repetitive texts, so that blocks contain all kinds of copies. */
const texts = fc
  .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 300, size: 'max' }), fc.nat(40)), { maxLength: 12 })
  .map((pieces) => Buffer.concat(pieces.flatMap(([bytes, times]) => Array.from({ length: times + 1 }, () => bytes))));

test('another implementation reads the blocks of the kernel, and the kernel reads its blocks', async () => {
  await fc.assert(
    fc.property(texts, (text) => {
      assert.ok(text.equals(snappy.uncompress(kernel.compress(text))));
      assert.ok(text.equals(kernel.decompress(snappy.compress(text))));
    }),
  );
});

test('repetitions are copied only from within the reach of an offset', () => {
  for (const distance of [1000, 65_535, 65_536, 70_000]) {
    const start = randomBytes(500);
    const text = Buffer.concat([start, Buffer.alloc(distance - start.length), start]);
    const block = kernel.compress(text);
    assert.ok(text.equals(snappy.uncompress(block)));
    assert.ok(block.length < (distance < 65_536 ? 700 : 1200) + distance / 20, `${block.length} bytes`);
  }
});

test('a large request leaves no memory behind', () => {
  const text = randomBytes(17 * mib);
  assert.ok(text.equals(kernel.decompress(kernel.compress(text))));
  assert.ok(kernel.memoryBytes < mib);
});

test('a cut block is refused', () => {
  const block = kernel.compress(Buffer.from('up{job="a"} '.repeat(20)));
  for (let length = 0; length < block.length; length++)
    assert.throws(() => kernel.decompress(block.subarray(0, length)), { code: 'WIRE_CORRUPT' });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SystemRandom } from './random.ts';

test('targets of any length are filled to their ends, and no bytes are given twice', () => {
  const random = new SystemRandom();
  const seen = new Set(['00'.repeat(12)]);
  const lengths = Array.from({ length: 1200 }, (_, index) => 24 + index);
  for (const length of lengths) {
    const bytes = Buffer.alloc(length);
    random.fill(bytes);
    seen.add(bytes.toString('hex', 0, 12)).add(bytes.toString('hex', length - 12));
  }
  assert.equal(seen.size, 1 + 2 * lengths.length);
});

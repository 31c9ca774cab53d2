import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DigestTable } from './digests.ts';

test('sums in words carry as bigints do, and not into the next partition', () => {
  const edges = [0, 1, 0xffff_ffff];
  const sums = edges.flatMap((a) => edges.flatMap((b) => edges.flatMap((c) => edges.map((d) => [a, b, c, d]))));
  const table = new DigestTable();
  table.add(8, 1, 5n);
  let expected = 0n;
  for (const [index, words] of sums.entries()) {
    table.addWords(7, 2, Uint32Array.from(words));
    expected += words.reduceRight((sum, word) => (sum << 32n) | BigInt(word), 0n);
    assert.deepEqual(table.entries().toArray(), [
      { partition: 7, count: 2 * (index + 1), sum: BigInt.asUintN(128, expected) },
      { partition: 8, count: 1, sum: 5n },
    ]);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib } from '../base/index.ts';
import { inBatches } from './batches.ts';
import { LimitedQueryControl } from './query-control.ts';

/** Each item is the memory that it needs, in MiB. The guess is 4 MiB. */
async function batchesOf(items: readonly number[], limitMib = 1024): Promise<(readonly number[])[]> {
  const control = new LimitedQueryControl({ bytesMax: limitMib * mib });
  const batches = inBatches({ items, weightOf: () => 1, bytesPerWeight: 4 * mib }, control, async (batch, bounded) => {
    for (const item of batch) bounded.addBytes(item * mib);
    return batch;
  });
  const done = await Array.fromAsync(batches);
  assert.deepEqual(done.flat(), items);
  assert.doesNotThrow(() => control.addBytes(limitMib * mib), 'all memory is released');
  return done;
}

const times = (count: number, item: number): number[] => Array.from({ length: count }, () => item);
const largestOf = (batches: readonly (readonly number[])[]): number =>
  Math.max(...batches.map((batch) => batch.reduce((sum, item) => sum + item)));

test('batches grow while they need little', async () => {
  assert.deepEqual(
    (await batchesOf(times(200, 0))).map(({ length }) => length),
    [4, 64, 132],
  );
});

test('dear items after cheap ones are repeated in smaller batches', async () => {
  assert.ok(largestOf(await batchesOf([...times(100, 0), ...times(30, 10)])) <= 32);
});

test('batches fit a small budget, and a single item may use all of a large one', async () => {
  assert.equal(largestOf(await batchesOf(times(20, 2), 3)), 2);
  assert.equal(largestOf(await batchesOf(times(3, 500))), 500);
  await assert.rejects(batchesOf([1, 1, 5], 3), { code: 'QUERY_TOO_MUCH_MEMORY' });
});

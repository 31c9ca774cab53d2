import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testRandom } from '../../../test/support/seeds.ts';
import { kib, mib } from '../../base/index.ts';
import { ageMax, metricIdMax, ActiveTable } from './active-table.ts';

function entriesOf(table: ActiveTable): Map<number, string> {
  const entries = new Map<number, string>();
  table.visit((key, id, age) => entries.set(key, `${id} ${age}`));
  return entries;
}

test('the table holds what a Map holds, over many rounds', () => {
  const random = testRandom();
  const table = new ActiveTable(mib, 7);
  const model = new Map<number, { readonly id: number; age: number }>();
  // Few shards, so that they grow and shrink; and keys that differ in their partition only.
  const partitions = [0, 1, 255, 256, 65_535];
  for (let round = 0; round < 30; round++) {
    for (let step = random.below(300); step > 0; step--) {
      const key = (partitions[random.below(5)] as number) * 2 ** 32 + (Math.imul(random.below(200), 0x9e3779b1) >>> 0);
      const age = random.below(ageMax + 1);
      const known = model.get(key);
      assert.equal(table.touch(key, age), known !== undefined);
      if (known) known.age = Math.min(known.age, age);
      else {
        const id = random.below(2) === 0 ? metricIdMax : 1 + random.below(1000);
        assert(table.add(key, id, age));
        model.set(key, { id, age });
      }
    }
    const ended = [...model].filter(([, entry]) => ++entry.age > ageMax);
    for (const [key] of ended) model.delete(key);
    assert.equal(table.nextRound(), ended.length);
    assert.deepEqual(entriesOf(table), new Map(Array.from(model, ([key, { id, age }]) => [key, `${id} ${age}`])));
  }
});

test('a full table takes no more, until series have ended', () => {
  const table = new ActiveTable(200 * kib, 7);
  const addedCount = Array.from({ length: 200 }, (_, key) => table.add(key, 1, ageMax)).filter(Boolean).length;
  assert.equal(addedCount, 80);
  assert.equal(table.touch(199, 0), false);
  table.nextRound();
  assert(table.add(199, 1, 0));
});

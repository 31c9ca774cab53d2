import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decode, encode } from '../codec.ts';
import { cellKey } from '../contracts.ts';
import { PartitionSet } from '../partition-set.ts';
import { type HeardLayer, OwnerLists, type ToldLayer } from './layer.ts';
import { MarksTable } from './marks-table.ts';
import { changesCodec, layerCodec, packChanges, packLayer, unpackLayer, withChanges } from './told.ts';

const owners = [[], [], ['a/1'], ['a/1', 'b/2']];

test('what a layer says survives telling it', async () => {
  const layer = fc.record({
    windowStartMs: fc.option(fc.integer({ min: -9, max: 9 }), { nil: undefined }),
    shape: fc.nat(),
    lists: fc.array(fc.nat(3), { maxLength: 300 }).map((numbers) => Uint16Array.from(numbers)),
  });
  await fc.assert(
    fc.property(layer, (given) => {
      const told = unpackLayer(decode(layerCodec, encode(layerCodec, packLayer({ ...given, owners }))));
      assert.deepEqual([told.windowStartMs, told.shape], [given.windowStartMs, given.shape]);
      for (const [partition, number] of given.lists.entries()) {
        const heard = told.lists[partition] ?? 0;
        assert.equal(heard === 0, number === 0, `partition ${partition}`);
        assert.deepEqual(told.owners[heard], owners[number]);
      }
      assert.ok([...told.lists.subarray(given.lists.length)].every((number) => number === 0));
    }),
  );
});

test('an open window of all partitions is told in a bit for each', () => {
  const lists = new Uint16Array(65_536).fill(1);
  assert.ok(encode(layerCodec, packLayer({ windowStartMs: 0, shape: 1, lists, owners })).length < 8300);
});

const marksIn = ({ lists, owners: byNumber }: HeardLayer): string[] =>
  [...lists].flatMap((number, partition) => (number === 0 ? [] : `${partition}: ${byNumber[number]}`));

test('a node that is told only changes knows the same as one that asks for the first time', async () => {
  const current = { startMs: 0, owned: new PartitionSet([1, 2, 20]) };
  const steps: Record<string, (table: MarksTable, partition: number, windowStartMs?: number) => void> = {
    write: (table, partition) => table.markWritten([cellKey(partition, 0)], current),
    whole: (table, partition) => table.markPartition(partition),
    clear: (table, partition, windowStartMs) => table.clear({ partition, windowStartMs }),
    retain: (table, partition) => table.retain((each) => each !== partition),
    confirm: (table, partition, windowStartMs) =>
      table.confirm(
        { partition, windowStartMs },
        table.get({ partition, windowStartMs })?.version ?? 0,
        `o${table.history % 3}`,
      ),
  };
  const step = fc.tuple(
    fc.constantFrom(...Object.keys(steps)),
    fc.constantFrom(0, 1, 2, 40),
    fc.constantFrom(0, undefined),
    fc.boolean(),
  );
  let changesCount = 0;
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (history) => {
      const table = new MarksTable();
      const numbers = new OwnerLists();
      const known = new Map<number | undefined, ToldLayer>();
      const hear = (layer: ToldLayer): ToldLayer => {
        const last = known.get(layer.windowStartMs);
        const changed = last && table.changedSince(last.windowStartMs, last.shape);
        changesCount += changed?.length ?? 0;
        const heard = changed
          ? withChanges(last, decode(changesCodec, encode(changesCodec, packChanges(layer, changed))), numbers)
          : unpackLayer(packLayer(layer), numbers);
        known.set(layer.windowStartMs, heard);
        return heard;
      };
      for (const [at, [name, partition, windowStartMs, isAsked]] of history.entries()) {
        steps[name]?.(table, partition, windowStartMs);
        if (!isAsked) continue;
        const unasked = new MarksTable();
        for (const each of history.slice(0, at + 1)) steps[each[0]]?.(unasked, each[1], each[2]);
        assert.deepEqual(table.told(0, 0).map(hear).map(marksIn), unasked.told(0, 0).map(marksIn));
      }
    }),
  );
  assert.ok(changesCount > 0);
});

test('changes are known completely or not at all, and the last 4,096 always are', () => {
  const table = new MarksTable();
  const shapes = Array.from({ length: 10_000 }, (_, partition) => {
    table.markPartition(partition);
    return table.layers()[0]?.shape ?? 0;
  });
  const countSince = (at: number): number | undefined => table.changedSince(undefined, shapes[at] ?? 0)?.length;
  assert.deepEqual([0, 4095, 4096, 9998].map(countSince), [undefined, undefined, 5903, 1]);
});

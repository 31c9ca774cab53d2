// A derived assignment equals one that is worked out from nothing, and costs only what has changed.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { windowMs } from '../../base/index.ts';
import { cellKey } from '../contracts.ts';
import { MarksTable } from '../marks/index.ts';
import { Assignments } from './assignments.ts';
import { partitionsIn } from './bitmaps.ts';
import type { PlanInput } from './plan-input.ts';
import { PlanMemory, planRead } from './plan.ts';
import { chooseWithoutWitnesses, PushDownPlans } from './push-down-plans.ts';

const names = ['a', 'b', 'c', 'd', 'e', 'f'];
const ownerSets = names.map((_, first) => [...names, ...names].slice(first, first + 3));

function inputOf(tables: readonly MarksTable[], change: Partial<PlanInput>): PlanInput {
  const marksOf = (table: MarksTable) =>
    new Map(table.told(0, 3 * windowMs).map((layer) => [layer.windowStartMs, layer]));
  return {
    fromMs: 0,
    toMs: 3 * windowMs - 1,
    partitionsCount: 600,
    heard: new Map(tables.map((table, at) => [names[at] ?? '', marksOf(table)])),
    owners: (partition) => ownerSets[partition % names.length] ?? [],
    token: (name) => name,
    rank: () => 0,
    maySpare: true,
    unsparable: new Set(),
    avoided: new Set(),
    ...change,
  };
}

test('whatever changes, a memory gives what a new one gives, and leaves earlier results as they were', async () => {
  const step = fc.record({
    at: fc.nat(names.length - 1),
    partition: fc.constantFrom(0, 1, 299, 300, 599),
    windowStartMs: fc.constantFrom(undefined, 0, windowMs),
    listed: fc.subarray(names),
    isCleared: fc.boolean(),
    avoided: fc.subarray(names, { maxLength: 1 }),
    heardCount: fc.constantFrom(6, 6, 6, 3),
    windows: fc.subarray([0, windowMs]),
  });
  await fc.assert(
    fc.property(
      fc.constantFrom<() => Assignments>(
        () => new PlanMemory(),
        () => new Assignments(chooseWithoutWitnesses),
      ),
      fc.array(step, { maxLength: 20, size: 'max' }),
      (newMemory, steps) => {
        const tables = names.map(() => new MarksTable());
        const memory = newMemory();
        const results = steps.map(({ at, listed, isCleared, avoided, heardCount, windows, ...scope }) => {
          const table = tables[at] ?? assert.fail();
          if (isCleared) for (const mark of table.all().take(1)) table.clear(mark.scope);
          if (scope.windowStartMs === undefined) table.markPartition(scope.partition);
          else table.markWritten([cellKey(scope.partition, scope.windowStartMs)]);
          for (const owner of listed) table.confirm(scope, table.get(scope)?.version ?? 0, owner);
          const input = inputOf(tables.slice(0, heardCount), { avoided: new Set(avoided) });
          return [memory.of(input, windows), newMemory().of(input, windows)];
        });
        for (const [derived, fresh] of results) assert.deepEqual(derived, fresh);
      },
    ),
  );
});

test('a changed mark costs its partition, and an avoided member those that it owns, for samples and for aggregations', () => {
  const samples = new PlanMemory();
  const pushDowns = new PushDownPlans();
  for (const plan of [
    (input: PlanInput) => planRead(input, samples),
    (input: PlanInput) => pushDowns.planWholeRange(input),
  ]) {
    const tables = names.map(() => new MarksTable());
    const plannedCount = (avoided: string[] = []): number => {
      const counters = { plannedPartitions: 0 };
      assert.ok(plan(inputOf(tables, { counters, partitionsCount: 60_000, avoided: new Set(avoided) })));
      return counters.plannedPartitions;
    };
    assert.deepEqual([plannedCount(), plannedCount()], [60_000, 0]);
    for (const partition of [6, 54_000, 12]) {
      tables[0]?.markWritten([cellKey(partition, windowMs)]);
      assert.deepEqual([plannedCount(), plannedCount()], [1, 0]);
    }
    assert.ok(plannedCount(['c']) <= 30_003);
    assert.deepEqual([plannedCount(), plannedCount(['c'])], [0, 0]);
  }
});

test('partitions are taken for alike only where all that was told of them is', () => {
  // So many lists that their numbers do not fit into one: 40 members with 16 lists each.
  const layers = Array.from({ length: 40 }, (_, teller) => ({
    lists: Uint16Array.from({ length: 600 - teller }, (_, at) => (at * (teller % 3)) % (2 + (teller % 14))),
    owners: Array.from({ length: 16 }, (_, number) => [`${number % 2}`]),
  }));
  const heard = new Map(layers.map((layer, at) => [`n${at}`, new Map([[0, layer]])]));
  let decidedCount = 0;
  const { bySource } = new Assignments((_input, _owners, markers) => {
    decidedCount++;
    return { sources: [...markers.keys()].filter((name) => markers.get(name)?.[0]?.[0] === '1'), isOwnerless: false };
  }).of(inputOf([], { heard, partitionsCount: 1000 }), [0]);
  for (const [at, { lists }] of layers.entries()) {
    const odd = [...lists.keys()].filter((partition) => (lists[partition] ?? 0) % 2 === 1);
    assert.deepEqual([...partitionsIn(bySource.get(`n${at}`) ?? new Uint8Array())], odd);
  }
  assert.ok(decidedCount <= 600 + ownerSets.length);
});

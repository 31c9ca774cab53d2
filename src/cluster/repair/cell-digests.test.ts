// Digests of cells are computed once, and again after anything that could change them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionsCount, type Sample } from '../../../sim/cluster/data.ts';
import { matchersOf } from '../../../sim/cluster/model-store.ts';
import { minuteMs, windowMs } from '../../base/index.ts';
import { windowStartOf } from '../contracts.ts';
import { type TestOwner, TestOwners } from '../../../test/fixtures/cluster/owners.ts';

interface Stage {
  readonly owners: TestOwners;
  readonly a: TestOwner;
  readonly startMs: number;
  /** The partitions that the store of `a` was asked for. */
  readonly read: number[];
  readonly counts: (...partitions: number[]) => Promise<number[]>;
}

/** Three owners with the same marked samples in a window that has ended. Partition n has n + 1 samples. */
async function stage(): Promise<Stage> {
  const owners = await TestOwners.start(['a', 'b', 'c']);
  const startMs = windowStartOf(owners.world.clock.nowMs()) - 2 * windowMs;
  const samplesOf = (series: number): Sample[] =>
    Array.from({ length: series + 1 }, (_, value) => ({ series, timestampMs: startMs + value, value }));
  const samples = Array.from({ length: partitionsCount }, (_, series) => samplesOf(series)).flat();
  for (const owner of owners.owners.values()) owner.write(samples);
  const a = owners.get('a');
  const read: number[] = [];
  const digestsOf = a.store.digestsOf.bind(a.store);
  a.store.digestsOf = (partitions, fromMs, toMs) => {
    read.push(...partitions);
    return digestsOf(partitions, fromMs, toMs);
  };
  const counts = async (...partitions: number[]): Promise<number[]> => {
    const digests = await a.settled(a.context.cellDigests.of(Uint32Array.from(partitions), startMs));
    return digests.map(({ samplesCount }) => samplesCount);
  };
  return { owners, a, startMs, read, counts };
}

test('an owner reads each cell once while all owners compare a window', async () => {
  const { owners, read } = await stage();
  const all = [...owners.owners.values()];
  for (const { repairer } of all) repairer.start();
  assert.ok(await owners.world.runSettledUntil(() => all.every(({ state }) => state.marks.count === 0), minuteMs));
  assert.equal(read.length, partitionsCount);
});

test('overlapping questions share digests, even while clients write to another window', async () => {
  const { a, startMs, read, counts } = await stage();
  assert.deepEqual(await counts(1, 3), [2, 4]);
  a.mark([{ series: 1, timestampMs: startMs + windowMs, value: 0 }]);
  assert.deepEqual(await counts(0, 1, 2, 3), [1, 2, 3, 4]);
  assert.deepEqual(read, [1, 3, 0, 2]);
});

const events: Record<string, (stage: Stage) => unknown> = {
  'a write': ({ a, startMs }) => a.mark([{ series: 1, timestampMs: startMs, value: 9 }]),
  'a copy': ({ a, startMs }) => a.hold([{ series: 1, timestampMs: startMs, value: 9 }]),
  'a drop': ({ a }) => a.state.beginDrop(1),
  'a delete': ({ a, startMs }) => {
    const request = { id: 'x', matchers: matchersOf([1]), fromMs: startMs, toMs: startMs };
    return a.settled(a.state.change((clusterState) => clusterState.withDelete(request)));
  },
  'a minute without questions': async ({ owners, a }) => {
    await owners.world.runSettledUntil(() => false, minuteMs + 1);
    a.context.cellDigests.forgetUnused();
  },
};

for (const [name, happen] of Object.entries(events)) {
  test(`a cell is read again after ${name}`, async () => {
    const staged = await stage();
    await staged.counts(1);
    await happen(staged);
    await staged.counts(1);
    assert.deepEqual(staged.read, [1, 1]);
  });
}

test('a failure is not remembered', async (t) => {
  const { a, counts } = await stage();
  t.mock.method(a.store, 'digestsOf', () => Promise.reject(new Error('busy')), { times: 1 });
  await assert.rejects(counts(1), /busy/);
  assert.deepEqual(await counts(1), [2]);
});

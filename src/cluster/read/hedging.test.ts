// Reads of a simulated cluster with slow members, with the timing of production. Every answer must be complete, without a warning.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { seriesCount } from '../../../sim/cluster/data.ts';
import type { Plant } from '../../../sim/cluster/process.ts';
import { Stage } from '../../../sim/cluster/stage.ts';
import { hourMs, secondMs, TimbalaError } from '../../base/index.ts';
import { sleep } from '../../ports/index.ts';
import type { NodeName, PeerLinks } from '../contracts.ts';
import { defaultClusterTiming as timing } from '../timing.ts';

/** Without a delay, a read takes less. */
const usualMs = 30;

async function clusterOf(t: TestContext, nodesCount: number, plant: Plant = {}) {
  /** By member: how long all its answers take, and how long its storage takes for a read. */
  const answersMs = new Map<NodeName, number>();
  const storageMs = new Map<NodeName, number | 'fails'>();
  const links = (inner: PeerLinks): PeerLinks =>
    Object.assign(Object.create(inner) as PeerLinks, {
      request: async (...[to, ...rest]: Parameters<PeerLinks['request']>) => {
        if (answersMs.has(to)) await sleep(stage.cluster.world.clock, answersMs.get(to) ?? 0);
        return inner.request(to, ...rest);
      },
    });
  const stage = await Stage.set(1, { ...plant, links, timing }, nodesCount);
  t.after(() => assert.deepEqual(stage.end(), []));
  const { cluster } = stage;
  for (const { name, store } of cluster.nodes.map(({ state }) => state)) {
    const readAtOnce = store.read.bind(store);
    store.read = async function* read(...asked) {
      const delayMs = storageMs.get(name) ?? 0;
      if (delayMs === 'fails') throw new TimbalaError('DISK_IO', name);
      await sleep(cluster.world.clock, delayMs);
      yield* readAtOnce(...asked);
    };
  }
  for (let series = 0; series < seriesCount; series++)
    stage.write('n0', { ...cluster.newSample(series), timestampMs: cluster.nowMs });
  await stage.pass(5 * secondMs);
  /** The times of some reads, rounded down to 100 ms. */
  const reads = async (count: number, at = 'n0'): Promise<number[]> => {
    const timesMs: number[] = [];
    while (timesMs.length < count) {
      const beganMs = cluster.world.nowMs;
      await stage.finish(cluster.readAt(stage.node(at), false, true));
      timesMs.push(Math.floor((cluster.world.nowMs - beganMs) / 100) * 100);
    }
    return timesMs;
  };
  return { stage, answersMs, storageMs, reads, counters: stage.node('n0').reader.counters };
}

for (const nodesCount of [3, 5]) {
  test(`a slow member of ${nodesCount} is waited for once, then for 100 ms every ten seconds, and is asked when it is well`, async (t) => {
    const { stage, answersMs, reads, counters } = await clusterOf(t, nodesCount);
    answersMs.set('n1', 1500);
    assert.deepEqual(await reads(3), [1000, 0, 0]);
    await stage.pass(timing.doubtMs);
    assert.deepEqual(await reads(3), [100, 0, 0]);
    answersMs.clear();
    await stage.pass(timing.doubtMs);
    await reads(3);
    assert.deepEqual([counters.slowSources, counters.failedSources], [6, 0]);
  });

  test(`a member of ${nodesCount} whose storage hangs while it answers questions is not read if others suffice`, async (t) => {
    const { stage, storageMs, reads } = await clusterOf(t, nodesCount);
    storageMs.set('n1', hourMs);
    assert.deepEqual(await reads(3), [1000, 0, 0]);
    await stage.pass(timing.doubtMs);
    assert.deepEqual(await reads(3), [100, 0, 0]);
  });

  test(`a read that is heavy for all ${nodesCount} members is not begun again for the slowest`, async (t) => {
    const { stage, storageMs, reads, counters } = await clusterOf(t, nodesCount);
    for (const name of stage.cluster.machines.keys()) storageMs.set(name, name === 'n1' ? 5000 : 2000);
    await reads(3);
    assert.equal(counters.stale, 0);
  });
}

test('no member is skipped for less than 100 ms, or for one short pause', async (t) => {
  const { answersMs, storageMs, reads, counters } = await clusterOf(t, 5);
  answersMs.set('n1', 100 - usualMs);
  await reads(5);
  storageMs.set('n1', 500);
  await reads(1);
  assert.equal(counters.slowSources, 0);
});

test('if a second member fails, the read waits for the slow one and does not warn', async (t) => {
  for (const slow of ['answersMs', 'storageMs'] as const) {
    for (const isCrash of [true, false]) {
      for (const afterMs of [500, 1005, 3000]) {
        const { stage, reads, ...delays } = await clusterOf(t, 5);
        delays[slow].set('n1', 1500);
        stage.cluster.world.schedule(afterMs, () =>
          isCrash ? stage.cluster.crash('n2') : delays.storageMs.set('n2', 'fails'),
        );
        await reads(1);
        await stage.pass(3 * secondMs);
        const [tookMs = 0] = await reads(1);
        assert.ok(tookMs >= 1500, `${slow}, ${isCrash}, ${afterMs}: ${tookMs} ms`);
      }
    }
  }
});

test('no member is skipped that may have the only copy, or while a store is lost, or while the own one is damaged', async (t) => {
  const lost: string[] = [];
  const causes: ((stage: Stage) => unknown)[] = [
    (stage) => Object.assign(stage.node('n0').state.clusterState.member('n1') ?? {}, { alone: 1 }),
    (stage) => stage.node('n0').suspectOwn(),
    () => lost.push('a store'),
  ];
  for (const cause of causes) {
    const { stage, answersMs, reads, counters } = await clusterOf(t, 5, {
      decisions: { countedLostStores: () => lost },
    });
    cause(stage);
    answersMs.set('n1', 1500);
    await reads(3);
    assert.deepEqual([counters.slowSources, counters.stale], [0, 0]);
  }
});

test('each of three members reads from one other, and each from a different one', async (t) => {
  const { stage, reads } = await clusterOf(t, 3);
  for (const name of stage.cluster.machines.keys()) await reads(1, name);
  assert.deepEqual(
    stage.cluster.nodes.map(({ reader }) => reader.counters.served),
    [1, 1, 1],
  );
});

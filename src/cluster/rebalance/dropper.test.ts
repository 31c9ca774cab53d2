// The dropper removes only what no node may still need.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeSamples, partitionsCount, type Sample } from '../../../sim/cluster/data.ts';
import { matchersOf } from '../../../sim/cluster/model-store.ts';
import { dayMs, hourMs, minuteMs, secondMs, TimbalaError, windowMs } from '../../base/index.ts';
import { windowStartOf } from '../contracts.ts';
import { type TestOwner, TestOwners } from '../../../test/fixtures/cluster/owners.ts';
import { defaultClusterTiming } from '../timing.ts';
import { Dropper } from './dropper.ts';

/** Three owners, and one that owns nothing and forgets. */
async function stage(): Promise<{ owners: TestOwners; d: TestOwner; dropper: Dropper; left: string[] }> {
  const owners = await TestOwners.start(['a', 'b', 'c', 'd']);
  const d = owners.get('d');
  const left: string[] = [];
  const dropper = new Dropper(d.state, d.context.timing, async () => {
    left.push(d.state.self?.state ?? '');
  });
  return { owners, d, dropper, left };
}

const oneOfEach = (timestampMs: number): Sample[] =>
  Array.from({ length: partitionsCount }, (_, series) => ({ series, timestampMs, value: series }));

const pass = (owners: TestOwners, durationMs: number): Promise<boolean> =>
  owners.world.runSettledUntil(() => false, durationMs);

test('partitions without ownership or marks are dropped, those with marks stay', async () => {
  const { owners, d, dropper } = await stage();
  const samples = oneOfEach(owners.world.clock.nowMs());
  d.hold(samples);
  d.mark(samples.slice(0, 3));
  dropper.start();
  await pass(owners, 20 * secondMs);
  assert.deepEqual([...d.state.held], [0, 1, 2]);
  assert.deepEqual(new Set([...d.store.disk.samples.values()].map(({ series }) => series)), new Set([0, 1, 2]));
  assert.equal(dropper.partitionsDropped, partitionsCount - 3);
  assert.equal(dropper.underWay.handedOverCount, 0);
  dropper.stop();
});

test('during a handover, finished partitions are dropped together: after ten minutes, and at its end', async () => {
  const { owners, d } = await stage();
  const dropper = new Dropper(d.state, defaultClusterTiming, async () => {});
  d.hold(oneOfEach(owners.world.clock.nowMs()));
  for (const partition of [0, 1]) d.state.marks.markPartition(partition);
  dropper.start();
  await pass(owners, 9 * minuteMs);
  assert.equal(d.state.held.size, partitionsCount);
  await pass(owners, 2 * minuteMs);
  assert.deepEqual([...d.state.held], [0, 1]);
  d.state.marks.clear({ partition: 0, windowStartMs: undefined });
  await pass(owners, minuteMs);
  assert.deepEqual([...d.state.held], [0, 1]);
  d.state.marks.clear({ partition: 1, windowStartMs: undefined });
  await pass(owners, 10 * secondMs);
  assert.equal(d.store.disk.samples.size, 0);
  dropper.stop();
});

/** A hint for each of these partitions arrives, and all owners confirm it. */
async function deliverHints(d: TestOwner, partitions: readonly number[]): Promise<void> {
  const decoded = await d.store.decode(
    encodeSamples(oneOfEach(d.state.clock.nowMs()).filter(({ series }) => partitions.includes(series))),
  );
  d.state.noteWritten(await d.settled(decoded.append(new Set(decoded.partitions))));
  for (const { scope } of d.state.marks.all()) d.state.marks.clear(scope);
}

const storedSeries = (d: TestOwner): number[] => Array.from(d.store.disk.samples.values(), ({ series }) => series);

test('delivered hints are not foreign, and go after the next flush unless more have come since', async () => {
  const { owners, d, dropper } = await stage();
  dropper.start();
  await deliverHints(d, [0, 1]);
  await pass(owners, 20 * minuteMs);
  assert.deepEqual([d.state.foreignPartitions(), storedSeries(d)], [[], [0, 1]]);
  d.store.flush();
  await deliverHints(d, [1]);
  await pass(owners, minuteMs);
  assert.deepEqual(storedSeries(d), [1, 1]);
  d.store.flush();
  await pass(owners, minuteMs);
  assert.deepEqual([storedSeries(d), d.store.forcedFlushesMs], [[], []]);
  dropper.stop();
});

test('hints that a restart finds in the WAL cause no flush either', async () => {
  const { owners, d, dropper } = await stage();
  d.write(oneOfEach(owners.world.clock.nowMs()));
  await owners.settled(d.state.finishReplay());
  for (const { scope } of d.state.marks.all()) d.state.marks.clear(scope);
  dropper.start();
  await pass(owners, minuteMs);
  assert.deepEqual([storedSeries(d), d.store.forcedFlushesMs], [[], []]);
  dropper.stop();
});

test('a leaving node does not wait for a flush to drop delivered hints', async () => {
  const { owners, d, dropper, left } = await stage();
  dropper.start();
  await deliverHints(d, [0]);
  await pass(owners, minuteMs);
  await owners.settled(d.state.changeOwn(() => ({ state: 'leaving' })));
  await pass(owners, minuteMs);
  assert.deepEqual([left, storedSeries(d)], [['left'], []]);
  dropper.stop();
});

test('an owner drops nothing', async () => {
  const { owners } = await stage();
  const a = owners.get('a');
  a.hold(oneOfEach(owners.world.clock.nowMs()));
  const dropper = new Dropper(a.state, a.context.timing, async () => {});
  dropper.start();
  await pass(owners, 20 * secondMs);
  assert.equal(a.state.held.size, partitionsCount);
  assert.equal(a.store.disk.samples.size, partitionsCount);
  dropper.stop();
});

test('while a partition is dropped it is ignored; if the drop fails, all of it is marked', async () => {
  const { owners, d, dropper } = await stage();
  d.hold(oneOfEach(owners.world.clock.nowMs()).slice(0, 1));
  d.store.dropPartition = async () => {
    await new Promise<void>((resolve) => owners.world.schedule(secondMs, resolve));
    throw new Error('the disk is full');
  };
  const { dropsCount } = d.state;
  dropper.start();
  assert.ok(await owners.world.runSettledUntil(() => d.state.isDropping(0), minuteMs));
  assert.ok(!d.state.isKept(0, d.state.dropsCount));
  assert.throws(() => d.state.refuseUnkept([0], d.state.dropsCount), /PEER_DROPPED/);
  assert.ok(await owners.world.runSettledUntil(() => !d.state.isDropping(0), minuteMs));
  assert.ok(d.state.held.has(0) && d.state.marks.isMarked(0));
  // Appends from before the drop may be gone; later ones are kept.
  assert.throws(() => d.state.refuseUnkept([0], dropsCount), /PEER_DROPPED/);
  d.state.refuseUnkept([0], d.state.dropsCount);
  assert.equal(dropper.partitionsDropped, 0);
  dropper.stop();
});

test('a leaving node has left when it has no samples and no marks', async () => {
  const { owners, d, dropper, left } = await stage();
  const samples = oneOfEach(owners.world.clock.nowMs());
  d.write(samples);
  await owners.settled(d.state.change((clusterState) => clusterState.withOwn('d', { state: 'leaving' })));
  dropper.start();
  await pass(owners, 20 * secondMs);
  assert.equal(d.state.self?.state, 'leaving', 'what it has marked nobody else may have');
  for (const mark of d.state.marks.all()) d.state.marks.clear(mark.scope);
  await pass(owners, 20 * secondMs);
  assert.deepEqual(left, ['left']);
  assert.equal(d.store.disk.samples.size, 0);
  dropper.stop();
});

test('what is past retention rests, and is dropped one window later, by a clock that others share only', async () => {
  const { owners, d, dropper } = await stage();
  const nowMs = owners.world.clock.nowMs();
  const windows = Array.from({ length: 8 }, (_, window) => windowStartOf(nowMs) - window * windowMs);
  d.write(windows.map((timestampMs, window) => ({ series: 0, timestampMs, value: window })));
  await owners.settled(d.state.change((clusterState) => clusterState.withRetention(3 * windowMs, 'd')));
  const held = (): number => d.store.disk.samples.size;
  for (const name of ['a', 'b', 'c']) d.state.clocks.note(name, d.state.clock.nowMs() - hourMs, 0);
  dropper.start();
  await pass(owners, 10 * secondMs);
  assert.equal(held(), 8, 'an hour off its peers it drops nothing');
  for (const name of ['a', 'b', 'c']) d.state.clocks.note(name, d.state.clock.nowMs());
  await pass(owners, 10 * secondMs);
  assert.equal(held(), 8);
  await pass(owners, 10 * secondMs);
  // The open window, three of retention, and the one that is dropped later.
  assert.equal(held(), 5);
  dropper.stop();
});

test('a delete is forgotten a day after its range has gone', async () => {
  const { owners, d, dropper } = await stage();
  const nowMs = d.state.clock.nowMs();
  const horizonMs = nowMs - 10 * dayMs;
  const ends = { old: horizonMs - 3 * dayMs, late: horizonMs - hourMs, young: nowMs - dayMs };
  await owners.settled(
    d.state.change((clusterState) =>
      Object.entries(ends).reduce(
        (some, [id, toMs]) => some.withDelete({ id, matchers: matchersOf([1]), fromMs: 0, toMs }),
        clusterState.withRetention(10 * dayMs, 'd'),
      ),
    ),
  );
  dropper.start();
  await pass(owners, 10 * secondMs);
  assert.equal(d.state.clusterState.deletes.length, 3);
  await pass(owners, 10 * secondMs);
  assert.deepEqual(new Set(d.state.clusterState.deletes.map(({ id }) => id)), new Set(['late', 'young']));
  dropper.stop();
});

test('a delete that is saved while retention gets longer holds for what is there again', async () => {
  const { owners, d, dropper } = await stage();
  const [oldMs, toMs] = [5, 4].map((windows) => windowStartOf(owners.world.clock.nowMs()) - windows * windowMs);
  await owners.settled(d.state.change((clusterState) => clusterState.withRetention(windowMs, 'd')));
  dropper.start();
  await pass(owners, 10 * secondMs);
  await owners.settled(d.state.change((clusterState) => clusterState.withRetention(20 * windowMs, 'd')));
  d.write([{ series: 0, timestampMs: oldMs ?? 0, value: 1 }]);
  const saveState = d.store.saveState.bind(d.store);
  d.store.saveState = async (name, bytes) => {
    await new Promise<void>((resolve) => owners.world.schedule(10 * secondMs, resolve));
    return saveState(name, bytes);
  };
  void d.state.change((clusterState) =>
    clusterState.withDelete({ id: 'd', matchers: matchersOf([0]), fromMs: 0, toMs: toMs ?? 0 }),
  );
  await pass(owners, minuteMs);
  assert.equal(d.state.clusterState.deletes.length, 1);
  const everything = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY] as const;
  const [digest] = await owners.settled(d.store.digestsOf(Uint32Array.of(0), ...everything));
  assert.equal(digest?.samplesCount, 0);
  dropper.stop();
});

test('the node writes the effect of its limit in bytes into its entry', async () => {
  const { owners, d, dropper } = await stage();
  const floorMs = windowStartOf(owners.world.clock.nowMs()) - 4 * windowMs;
  d.store.disk.sizeFloorMs = floorMs + minuteMs;
  dropper.start();
  await pass(owners, 10 * secondMs);
  const version = d.state.self?.version;
  assert.equal(d.state.self?.floorMs, floorMs);
  await pass(owners, 10 * secondMs);
  assert.equal(d.state.self?.version, version, 'told once');
  dropper.stop();
});

test('the cluster state changes while busy storage has not taken the retention limit, and a failure is retried', async (t) => {
  const { owners, d, dropper } = await stage();
  const busy = Promise.withResolvers<void>();
  const { mock } = t.mock.method(d.store, 'dropBefore');
  mock.mockImplementationOnce(() => busy.promise);
  dropper.start();
  await pass(owners, 20 * secondMs);
  void d.state.changeOwn(() => ({ storedUntilMs: windowMs }));
  await pass(owners, secondMs);
  assert.equal(d.state.self?.storedUntilMs, windowMs);
  assert.equal(mock.callCount(), 1);
  busy.reject(new TimbalaError('RPC_CLOSED', 'the compactor has ended'));
  await pass(owners, 20 * secondMs);
  assert.equal(mock.callCount(), 2);
  dropper.stop();
});

// Snapshots of a data directory, and the removal of deleted samples from disk. Operators start both through the routes of Prometheus.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { dayMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, deleteSeries, openWorld, readAll, startMs, type World } from '../crash/world.ts';

const run = <Result>({ clock }: World, work: Promise<Result>): Promise<Result> => clock.runUntil(work);

async function write(world: World, series: number, timestampMs: number): Promise<void> {
  await run(world, world.storage.ingester.write(body([{ series, timestampMs, bits: BigInt(series) }])));
}

const remove = (world: World, series: number): Promise<void> => run(world, deleteSeries(world, series, 0, startMs));

/** Two parts, each in its own window. */
async function storedWorld(): Promise<World> {
  const world = await openWorld(new SimDisk());
  for (const [series, timestampMs] of [
    [1, startMs - 20 * dayMs],
    [2, startMs - dayMs],
  ] as const) {
    await write(world, series, timestampMs);
    await run(world, world.storage.ingester.flushNow());
  }
  return world;
}

const seriesOf = async (world: World): Promise<string[]> =>
  [...(await readAll(world)).keys()].map((key) => key.split(' ')[0] as string).sort();

const names = (disk: SimDisk): string[] => (disk.exists('snapshots') ? disk.list('snapshots') : []).map((e) => e.name);

suite('a snapshot', () => {
  test('keeps the samples of all parts, whatever happens to the node, and a node can start from it', async () => {
    const world = await storedWorld();
    await write(world, 3, startMs);
    const before = world.disk.freeBytes();
    const name = await run(world, world.storage.compactor.snapshot());
    assert.match(name, /^\d{8}T\d{6}Z-[0-9a-f]{16}$/);
    assert.ok(world.disk.freeBytes() === before || world.disk.freeBytes() > before - 2000, 'it shares the files');
    await remove(world, 2);
    await run(world, world.storage.compactor.cleanDeleted());
    await run(world, world.storage.compactor.compactNow());
    await world.clock.advance(minuteMs);
    assert.deepEqual(await seriesOf(world), ['1', '3']);

    const restored = await openWorld(world.disk.below(`snapshots/${name}`));
    assert.deepEqual(await seriesOf(restored), ['1', '2'], 'what was in memory alone was not asked for');
    await write(restored, 4, startMs);
    await run(restored, restored.storage.ingester.flushNow());
    await run(restored, restored.storage.compactor.compactNow());
    const again = await openWorld(restored.disk.afterCrash(undefined));
    assert.deepEqual(await seriesOf(again), ['1', '2', '4']);
    assert.deepEqual(await seriesOf(world), ['1', '3'], 'the node has files of its own');
  });

  test('is complete or absent after a crash at any of its operations', async () => {
    const stored = (await storedWorld()).disk.afterCrash(undefined);
    const whole = await openWorld(stored.afterCrash(undefined));
    await readAll(whole);
    const from = whole.disk.operationsCount;
    await run(whole, whole.storage.compactor.snapshot());
    const count = whole.disk.operationsCount - from;
    assert.ok(count > 10);
    let wholeCount = 0;
    for (let i = 1; i <= count + 1; i++) {
      const world = await openWorld(stored.afterCrash(undefined));
      await readAll(world);
      world.disk.fault = { atOperation: world.disk.operationsCount + i, kind: 'crash' };
      const taken = await run(world, world.storage.compactor.snapshot()).catch(() => undefined);
      world.disk.crash();
      const after = await openWorld(world.disk.afterCrash(new SeededRandom(i)));
      assert.deepEqual(await seriesOf(after), ['1', '2']);
      const found = names(after.disk);
      if (taken !== undefined) assert.deepEqual(found, [taken]);
      for (const name of found) {
        wholeCount++;
        const restored = await openWorld(after.disk.below(`snapshots/${name}`));
        assert.deepEqual(await seriesOf(restored), ['1', '2'], `operation ${i}`);
      }
    }
    assert.ok(wholeCount > 0);
  });

  test('leaves nothing if the disk refuses it, and the node continues', async () => {
    const world = await storedWorld();
    const from = world.disk.operationsCount;
    await run(world, world.storage.compactor.snapshot());
    const count = world.disk.operationsCount - from;
    const kept = names(world.disk);
    for (const kind of ['io', 'full'] as const) {
      for (let i = 1; i < count - 1; i++) {
        world.disk.fault = { atOperation: world.disk.operationsCount + i, kind };
        await assert.rejects(run(world, world.storage.compactor.snapshot()), /DISK_(?:IO|FULL)/, `${kind} at ${i}`);
        assert.deepEqual(names(world.disk), kept);
      }
    }
    assert.deepEqual(world.fatal, []);
    await write(world, 3, startMs);
    assert.deepEqual(await seriesOf(world), ['1', '2', '3']);
  });
});

test('deleted samples are removed from disk on request, and parts without any stay as they are', async () => {
  const world = await storedWorld();
  await write(world, 3, startMs - dayMs);
  await remove(world, 2);
  const { compactor } = world.storage;
  const parts = (): string[] => world.disk.list('parts').map(({ name }) => name);
  assert.equal(compactor.status().partSamplesCount, 3);
  await run(world, compactor.cleanDeleted());
  assert.equal(compactor.status().partSamplesCount, 2);
  assert.deepEqual(await seriesOf(world), ['1', '3']);
  await world.clock.advance(minuteMs);
  const cleaned = parts();
  await run(world, compactor.cleanDeleted());
  assert.deepEqual(parts(), cleaned);
});

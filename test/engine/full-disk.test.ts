// A full disk stops writes and nothing else, and a node that stops gives up long work.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { dayMs, minuteMs } from '../../src/base/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, openWorld, readAll, startMs, type World } from '../crash/world.ts';

const write = (world: World, series: number, timestampMs: number): Promise<unknown> =>
  world.clock.runUntil(world.storage.ingester.write(body([{ series, timestampMs, bits: BigInt(series) }])));

const fill = (disk: SimDisk): void => {
  disk.capacityBytes = 0;
  disk.capacityBytes = -disk.freeBytes();
};

/** Parts of two days, and a WAL that was not flushed. */
async function storedWorld(): Promise<SimDisk> {
  const world = await openWorld(new SimDisk());
  await write(world, 1, startMs - 20 * dayMs);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await write(world, 2, startMs - dayMs);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await write(world, 3, startMs);
  return world.disk.afterCrash(undefined);
}

suite('a full disk', () => {
  test('a node still starts, with or without a reserve, and refused writes leave no files', async () => {
    for (const hasReserve of [true, false]) {
      const disk = await storedWorld();
      if (!hasReserve) disk.removeFile('reserve');
      fill(disk);
      const world = await openWorld(disk);
      assert.equal((await readAll(world)).size, 3);
      const before = disk.list('log').length;
      for (let i = 0; i < 5; i++) {
        await assert.rejects(write(world, 4, startMs + i), { code: 'DISK_FULL' });
        await world.clock.advance(1000);
      }
      assert.ok(disk.list('log').length <= before);
      disk.capacityBytes += 3_000_000;
      await world.clock.advance(minuteMs);
      await write(world, 4, startMs);
      assert.equal((await readAll(world)).size, 4);
      assert.deepEqual(world.fatal, []);
      await world.clock.runUntil(world.storage.close());
    }
  });

  test('retention and deletes still take effect', async () => {
    const disk = await storedWorld();
    fill(disk);
    const world = await openWorld(disk, { retentionMs: 10 * dayMs });
    await readAll(world);
    const selectors = new TextEncoder().encode('[[["series","=","2"]]]');
    const rule = { id: 'd', selectors, startMs: 0, endMs: startMs };
    await world.clock.runUntil(world.storage.compactor.applyDeletes([rule]));
    await world.clock.advance(minuteMs);
    assert.deepEqual([...(await readAll(world)).keys()], [`3 ${startMs}`]);
    const again = await openWorld(disk.afterCrash(undefined), { retentionMs: 10 * dayMs });
    assert.deepEqual([...(await readAll(again)).keys()], [`3 ${startMs}`]);
  });

  test('the reserve helps again and again, although another program takes whatever is free', async () => {
    const disk = await storedWorld();
    const world = await openWorld(disk);
    const { compactor, ingester } = world.storage;
    for (let round = 0; round < 100; round++) {
      fill(disk);
      ingester.state.save('record', new Uint8Array(2_000).fill(round));
      fill(disk);
      const selectors = new TextEncoder().encode(`[[["series","=","${100 + round}"]]]`);
      await world.clock.runUntil(compactor.applyDeletes([{ id: `d${round}`, selectors, startMs: 0, endMs: startMs }]));
    }
    assert.equal(ingester.state.load('record')?.[0], 99);
  });

  test('work for which the reserve is too small does not use it up', async () => {
    const disk = await storedWorld();
    const { state } = (await openWorld(disk)).storage.ingester;
    fill(disk);
    assert.throws(() => state.save('marks', new Uint8Array(2_000_000)), { code: 'DISK_FULL' });
    fill(disk);
    state.save('record', new Uint8Array(500_000));
  });

  test('the head is flushed with the space of the reserve, also by a writer', async () => {
    for (const writersCount of [0, 1]) {
      const disk = await storedWorld();
      const world = await openWorld(disk, { writersCount });
      await write(world, 5, startMs);
      fill(disk);
      await world.clock.runUntil(world.storage.ingester.flushNow());
      assert.ok(world.storage.compactor.status().partsCount >= 3);
      assert.equal((await readAll(world)).size, 4);
    }
  });
});

test('files of refused writes are read only a few times each, whatever their number, and are removed', async () => {
  const disk = await storedWorld();
  const filesCount = 3000;
  for (let i = 0; i < filesCount; i++) disk.open(`log/${100 + i}-0-0`, 'create');
  const openFile = disk.open.bind(disk);
  let opensCount = 0;
  disk.open = (path, mode) => {
    if (path.startsWith('log/')) opensCount++;
    return openFile(path, mode);
  };
  const world = await openWorld(disk);
  const report = await world.clock.runUntil(world.storage.ingester.replayed);
  assert.deepEqual([report.samplesCount, report.damage], [1, []]);
  assert.ok(opensCount < 3 * filesCount, `${opensCount} files were opened`);
  await world.clock.advance(minuteMs);
  assert.ok(disk.list('log').length < 5);
});

test('if the node stops while it writes a part, it gives up the part and leaves nothing of it', async () => {
  let isInterrupted = false;
  const world = await openWorld(new SimDisk(), { isInterrupted: () => isInterrupted });
  const { ingester, compactor } = world.storage;
  for (const series of [1, 2]) {
    await write(world, series, startMs - dayMs);
    await world.clock.runUntil(ingester.flushNow());
  }
  isInterrupted = true;
  await assert.rejects(world.clock.runUntil(compactor.compactNow()), { code: 'STORAGE_CLOSED' });
  assert.deepEqual(
    world.disk.list('parts').map(({ name }) => name),
    ['1', '2'],
  );
  assert.equal((await readAll(world)).size, 2);
});

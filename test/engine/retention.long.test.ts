// Retention on a single node. What senders store decides which samples are old, and after a wrong decision the samples can return.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs } from '../../src/base/index.ts';
import { ownJob } from '../../src/model/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, deleteSeries, openWorld, readAll, startMs, type World, type WorldOptions } from '../crash/world.ts';

const retentionMs = 30 * dayMs;

async function write(world: World, ...timestampsMs: number[]): Promise<number> {
  const samples = timestampsMs.map((timestampMs) => ({ series: 1, timestampMs, bits: 1n }));
  const { rejections } = await world.clock.runUntil(world.storage.ingester.write(body(samples)));
  return rejections.length;
}

/** The node's own metrics, with timestamps from its clock. */
async function writeOwn(world: World): Promise<void> {
  const timestampsMs = Float64Array.of(world.clock.nowMs());
  const series = { labels: ['__name__', 'up', 'job', ownJob], timestampsMs, values: Float64Array.of(1) };
  await world.clock.runUntil(world.storage.ingester.write(wrapSnappy(encodeWriteRequest([series]))));
}

const flush = (world: World): Promise<void> => world.clock.runUntil(world.storage.ingester.flushNow());

/** Opens the same directory after a stop, with a clock that shows another time. */
async function restart(world: World, nowMs: number, options: WorldOptions = {}): Promise<World> {
  await world.clock.runUntil(world.storage.close());
  return openWorld(world.disk.afterCrash(undefined), { retentionMs, clock: new SimClock(nowMs), ...options });
}

/** The days that have samples, counted back from `startMs`. */
const daysOf = async (world: World): Promise<number[]> =>
  [...(await readAll(world)).keys()].map((key) => (startMs - Number(key.split(' ')[1])) / dayMs).sort((a, b) => b - a);

async function filled(): Promise<World> {
  const world = await openWorld(new SimDisk(), { retentionMs, clock: new SimClock(startMs) });
  for (const days of [20, 2]) {
    await write(world, startMs - days * dayMs);
    await flush(world);
  }
  // Only in the WAL.
  await write(world, startMs - dayMs);
  return world;
}

test('a clock that is ahead makes no samples expire, whatever the node writes, flushes and merges', async () => {
  let world = await restart(await filled(), startMs + 400 * dayMs);
  for (let minute = 0; minute < 3; minute++) {
    await writeOwn(world);
    await flush(world);
    await world.clock.runUntil(world.storage.compactor.compactNow());
    await world.clock.advance(minuteMs);
  }
  assert.deepEqual(await daysOf(world), [20, 2, 1]);
  assert.equal(await write(world, startMs), 0, 'senders with the right time are taken');
  await world.clock.advance(3 * dayMs);
  world = await restart(world, startMs + 3 * dayMs);
  assert.deepEqual(await daysOf(world), [20, 2, 1, 0]);
});

test('if the clocks of senders are ahead too, old samples are hidden, and return when the time is right', async () => {
  let world = await restart(await filled(), startMs + 400 * dayMs);
  await write(world, startMs + 400 * dayMs);
  await flush(world);
  await world.clock.advance(20 * hourMs);
  assert.deepEqual(await daysOf(world), [-400]);
  world = await restart(world, startMs + dayMs);
  await world.clock.advance(minuteMs);
  assert.deepEqual(await daysOf(world), [20, 2, 1, -400]);
});

test('a node without writes removes nothing, and when writes return, old samples rest for a day before they are removed', async () => {
  let world = await restart(await filled(), startMs + 60 * dayMs);
  await world.clock.advance(2 * dayMs);
  assert.deepEqual(await daysOf(world), [20, 2, 1]);
  await write(world, startMs + 62 * dayMs);
  await flush(world);
  assert.deepEqual(await daysOf(world), [-62]);
  await world.clock.advance(12 * hourMs);
  world = await restart(world, startMs + 63 * dayMs);
  await world.clock.advance(11 * hourMs);
  assert.equal(world.storage.compactor.status().partsCount, 2);
  await world.clock.advance(2 * hourMs);
  assert.equal(world.storage.compactor.status().partsCount, 1);
  assert.equal(world.disk.list('parts').length, 1);
});

test('a retention that was too short by mistake removes only samples that were deleted before', async () => {
  const first = await filled();
  await first.clock.runUntil(deleteSeries(first, 1, startMs - 21 * dayMs, startMs - 19 * dayMs));
  let world = await restart(first, startMs, { retentionMs: 30 * hourMs });
  await write(world, startMs);
  await flush(world);
  await world.clock.advance(5 * hourMs);
  assert.deepEqual(await daysOf(world), [1, 0]);
  world = await restart(world, startMs + 5 * hourMs);
  await world.clock.advance(hourMs);
  assert.deepEqual(await daysOf(world), [2, 1, 0]);
});

test('hidden samples make room when the disk is nearly full', async () => {
  const world = await restart(await filled(), startMs, { retentionMs: 30 * hourMs });
  await write(world, startMs);
  await flush(world);
  await world.clock.advance(minuteMs);
  assert.equal(world.storage.compactor.status().partsCount, 4);
  const { disk } = world;
  disk.capacityBytes = 1e9;
  disk.capacityBytes -= disk.freeBytes() - 1000;
  await world.clock.advance(minuteMs);
  assert.equal(world.storage.compactor.status().partsCount, 2);
});

test('a node that stops soon after its start creates no file, but after a longer run it saves how long samples have rested', async () => {
  for (const [runMs, isSaved] of [
    [minuteMs, false],
    [20 * minuteMs, true],
  ] as const) {
    const world = await filled();
    await world.clock.advance(runMs);
    const before = world.disk.list('.').map(({ name }) => name);
    await world.clock.runUntil(world.storage.close());
    const made = world.disk.list('.').filter(({ name }) => !before.includes(name));
    assert.deepEqual(
      made.map(({ name }) => name),
      isSaved ? ['retention'] : [],
    );
  }
});

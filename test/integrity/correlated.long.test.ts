// Data that resembles itself (correlated.ts) comes back bit for bit from every place that a sample reaches in its life.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { defaultTenant, SampleBuffer } from '../../src/model/index.ts';
import { alignedWindow } from '../../src/storage/windows.ts';
import { SimBucket } from '../../sim/bucket.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { allSeries } from '../bucket/store.ts';
import { control, deleteSeries, openWorld, startMs, type World } from '../crash/world.ts';
import { Member, wholeWindow } from '../engine/piece-members.ts';
import { casesCount, testSeeds } from '../support/seeds.ts';
import { CorrelatedData, lineOf } from './correlated.ts';

/** The samples lie on both sides of this bound of all windows. */
const boundMs = alignedWindow(startMs - 120 * dayMs, 3).startMs;
/** At each of these times, the parts of the time before are due for a larger merge. */
const visitsMs = [hourMs, 5 * hourMs, 2 * dayMs, 10 * dayMs, 36 * dayMs].map((afterMs) => boundMs + afterMs);

async function assertHolds({ storage, clock, fatal }: World, data: CorrelatedData, place: string): Promise<void> {
  await clock.runUntil(storage.ingester.replayed);
  const session = storage.reader.openSession();
  const [selection] = await clock.runUntil(session.select([{ matchers: allSeries, startMs: 0, endMs: 4e12 }], control));
  const found = new Set<string>();
  for (const series of selection?.series ?? []) {
    const samples = new SampleBuffer();
    series.read(samples);
    for (const [index, bits] of new BigUint64Array(samples.values.buffer, 0, samples.count).entries()) {
      const timeMs = samples.timestampsMs[index] as number;
      const body = samples.bodies?.of(samples, index);
      found.add(lineOf({ labels: series.labels, timeMs, bits, body }));
    }
  }
  session.close();
  const expected = new Set(data.lines());
  const [missing, foreign] = [expected.difference(found), found.difference(expected)].map((all) =>
    [...all].slice(0, 3),
  );
  assert.deepEqual({ place, missing, foreign, fatal }, { place, missing: [], foreign: [], fatal: [] });
}

/** Writes, deletes, crashes, flushes and merges. Returns the disk. */
async function age(data: CorrelatedData, random: SeededRandom): Promise<SimDisk> {
  const open = (disk: SimDisk, nowMs: number): Promise<World> =>
    openWorld(disk.afterCrash(random), {
      clock: new SimClock(nowMs),
      seed: random.uint32(),
      limits: { lanesCount: 1 + 3 * random.below(2), seriesForLanes: 0 },
      memory: random.below(2) === 0 ? { rangeSeriesMax: 24 } : {},
    });
  let disk = new SimDisk();
  for (const nowMs of visitsMs) {
    let world = await open(disk, nowMs);
    for (const tenant of [defaultTenant, 'shop', defaultTenant]) {
      const fromMs = random.below(2) === 0 ? nowMs - 4 * hourMs : boundMs - 2 * dayMs;
      const request = data.request(tenant, fromMs, nowMs);
      const { rejections } = await world.clock.runUntil(world.storage.ingester.write(request, 2, tenant));
      assert.deepEqual(rejections, []);
    }
    if (random.below(2) === 0) {
      const { series, fromMs, toMs } = data.deletion();
      await world.clock.runUntil(deleteSeries(world, series, fromMs, toMs));
    }
    await assertHolds(world, data, 'head');
    world = await open(world.disk, nowMs);
    await assertHolds(world, data, 'replay');
    await world.clock.runUntil(world.storage.ingester.flushNow());
    await assertHolds(world, data, 'flush');
    await world.clock.runUntil(world.storage.compactor.compactNow());
    await assertHolds(world, data, 'merge');
    ({ disk } = world);
  }
  return disk.afterCrash(undefined);
}

for (const seed of testSeeds(casesCount(3, 200))) {
  test(`seed ${seed}: all comes back after replay, flush, merges, a fill, a restore and the bucket`, async () => {
    const random = new SeededRandom(seed);
    const data = new CorrelatedData(random);
    const member = await Member.start(await age(data, random));
    await member.run(member.storage.compactor.compactNow());
    await assertHolds(member, data, 'last merge');

    const filled = await Member.start();
    for (const window of [-1, 0, 32 * dayMs].map((afterMs) => alignedWindow(boundMs + afterMs, 3))) {
      for (const half of [0, 1]) {
        const partitions = wholeWindow.partitions.filter((partition) => partition % 2 === half);
        const extent = { ...window, fromMs: window.startMs, partitions };
        await filled.take(await member.make(extent), await filled.expect(extent));
      }
    }
    await assertHolds(filled, data, 'fill');

    const restored = await Member.start();
    for (let dayStartMs = boundMs + 36 * dayMs; dayStartMs >= boundMs - 2 * dayMs; dayStartMs -= dayMs) {
      const day = { ...wholeWindow, startMs: dayStartMs, fromMs: dayStartMs, endMs: dayStartMs + dayMs };
      await restored.restore(await filled.make(day), dayStartMs, day);
    }
    await assertHolds(restored, data, 'restore');

    const clock = new SimClock(startMs);
    const moving = await openWorld(restored.disk.afterCrash(undefined), { clock, bucket: new SimBucket(clock) });
    await clock.runUntil(moving.storage.compactor.compactNow());
    moving.storage.compactor.moves.configure({ afterMs: 40 * dayMs, node: 'node' });
    await clock.advance(minuteMs);
    const { partsCount } = moving.storage.compactor.status();
    assert.equal(moving.storage.compactor.moves.status().partsCount, partsCount);
    await assertHolds(moving, data, 'bucket');
  });
}

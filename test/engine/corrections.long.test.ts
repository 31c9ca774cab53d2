// On a single node, samples can be deleted and written again with new values, and the new values stay. This is how wrong values are
// corrected.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { hasCode, minuteMs, secondMs, TimbalaError } from '../../src/base/index.ts';
import { encodeLabels } from '../../src/model/index.ts';
import { Manifest } from '../../src/storage/manifest/manifest-file.ts';
import { PagesKernel } from '../../src/wasm/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { SimRandom } from '../../sim/random.ts';
import {
  body,
  deleteSeries,
  labelsOf,
  modules,
  openWorld,
  readAll,
  type Sample,
  startMs,
  type World,
} from '../crash/world.ts';
import { crashFromDeleteOn } from './crash-after-delete.ts';

const atMs = startMs - 5000;
const sample = (series: number, bits: number): Sample => ({ series, timestampMs: atMs, bits: BigInt(bits) });
const written = [sample(1, 9), sample(2, 1), sample(3, 5), sample(4, 7)];
const corrected = [sample(1, 1), sample(2, 9)];
const expected = new Map([
  [`1 ${atMs}`, 1n],
  [`2 ${atMs}`, 9n],
  [`4 ${atMs}`, 7n],
]);

const remove = (world: World): Promise<void> => deleteSeries(world, '1|2|3', atMs - 1000, atMs + 1000);
const write = (world: World, samples: readonly Sample[]) =>
  world.clock.runUntil(world.storage.ingester.write(body(samples)));

/** Writes as a sender does: again and again, until the samples are accepted. */
async function writePatiently(world: World, samples: readonly Sample[]): Promise<void> {
  for (let tries = 0; tries < 100; tries++) {
    try {
      return assert.deepEqual((await write(world, samples)).rejections, []);
    } catch (error) {
      if (!hasCode(error, 'LANE_BUSY')) throw error;
      await world.clock.advance(secondMs);
    }
  }
  assert.fail('the samples are never accepted');
}

/** A store that has acknowledged a delete, and can't write its head to parts until `mend` is called. */
async function deletedWithoutFlush(t: TestContext): Promise<{ world: World; mend(): void }> {
  const world = await openWorld(new SimDisk());
  await write(world, written);
  const failing = t.mock.method(world.disk, 'makeDirectory', () => {
    throw new TimbalaError('DISK_IO', 'no part can be written');
  });
  await world.clock.runUntil(remove(world));
  assert.ok(failing.mock.callCount() > 0);
  assert.deepEqual([...(await readAll(world)).keys()], [`4 ${atMs}`]);
  return { world, mend: () => failing.mock.restore() };
}

test('corrected values stay in memory, in parts, after merges and after restarts, and other deleted samples stay deleted', async () => {
  for (const isFlushed of [false, true]) {
    let world = await openWorld(new SimDisk());
    const run = <Result>(work: Promise<Result>): Promise<Result> => world.clock.runUntil(work);
    const check = async (): Promise<void> => assert.deepEqual(await readAll(world), expected);
    await run(world.storage.ingester.write(body(written)));
    if (isFlushed) await run(world.storage.ingester.flushNow());
    await run(remove(world));
    assert.deepEqual([...(await readAll(world)).keys()], [`4 ${atMs}`]);
    const { rejections } = await run(world.storage.ingester.write(body(corrected)));
    assert.deepEqual(rejections, []);
    await check();
    world = await openWorld(world.disk.afterCrash(undefined));
    await check();
    await run(world.storage.ingester.flushNow());
    await check();
    await run(world.storage.compactor.compactNow());
    await check();
    assert.equal(world.storage.compactor.status().tombstonesCount, 0, 'a delete that is done with is forgotten');
    world = await openWorld(world.disk.afterCrash(undefined));
    await check();
  }
});

test('while the flush of a delete is not done, writes into its range are refused as a whole, and others are stored', async (t) => {
  const { world, mend } = await deletedWithoutFlush(t);
  await assert.rejects(
    write(world, [sample(5, 1), ...corrected]),
    /LANE_BUSY: series .*series="1".* is in a deleted range/,
  );
  await write(world, [sample(6, 1), { ...sample(1, 3), timestampMs: startMs }]);
  mend();
  await writePatiently(world, corrected);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  assert.deepEqual(await readAll(world), new Map([...expected, [`6 ${atMs}`, 1n], [`1 ${startMs}`, 3n]]));
});

test('after a crash or a stop before a delete is settled, no deleted sample is back and no correction is lost', async (t) => {
  for (const isStopped of [false, true]) {
    const { world } = await deletedWithoutFlush(t);
    if (isStopped) await world.clock.runUntil(world.storage.close());
    const again = await openWorld(world.disk.afterCrash(undefined));
    // While it still reads its WAL.
    await writePatiently(again, corrected);
    assert.deepEqual(await readAll(again), expected);
    assert.deepEqual(await readAll(await openWorld(again.disk.afterCrash(undefined))), expected);
  }
});

test('whichever disk operation of a delete fails, a correction is stored without a restart', async () => {
  let acknowledgedCount = 0;
  for (let at = 1; ; at++) {
    const world = await openWorld(new SimDisk());
    await write(world, written);
    const atOperation = world.disk.operationsCount + at;
    world.disk.fault = { atOperation, kind: 'io' };
    const isDeleted = await world.clock.runUntil(remove(world)).then(
      () => true,
      () => false,
    );
    if (world.disk.operationsCount < atOperation) break;
    if (!isDeleted || world.fatal.length > 0) continue;
    acknowledgedCount++;
    await world.clock.advance(minuteMs);
    await write(world, corrected);
    assert.deepEqual(await readAll(world), expected, `operation ${at}`);
  }
  assert.ok(acknowledgedCount > 5, `${acknowledgedCount}`);
});

test('deletes at the same time, each followed by its correction, keep all corrections', async () => {
  const world = await openWorld(new SimDisk(), { delaysMax: 20 });
  await write(world, written);
  const correct = async (series: number): Promise<void> => {
    await deleteSeries(world, series, atMs, atMs);
    await world.storage.ingester.write(body(corrected.filter((each) => each.series === series)));
  };
  await world.clock.runUntil(Promise.all([1, 2, 3].map(correct)));
  assert.deepEqual(await readAll(world), expected);
});

test('a tombstone with fingerprints, as earlier versions wrote it, hides its samples until they are written again', async () => {
  const before = await openWorld(new SimDisk());
  await write(before, written.slice(0, 2));
  await before.clock.runUntil(before.storage.ingester.flushNow());
  await write(before, written.slice(2));
  const disk = before.disk.afterCrash(undefined);
  const kernel = new PagesKernel(modules.pages);
  const ofSeries = [1, 2, 3].map((series) => kernel.fingerprint(encodeLabels(labelsOf(series))).slice());
  const fingerprints = Buffer.concat(ofSeries.sort((a, b) => Buffer.compare(a, b)));
  const manifest = Manifest.open({ disk, random: new SimRandom(1), onFatal: assert.ifError });
  manifest.commit({ addTombstones: [{ seq: 1, startMs: atMs, endMs: atMs, fingerprints }] });
  manifest.close();
  const world = await openWorld(disk);
  assert.deepEqual([...(await readAll(world)).keys()], [`4 ${atMs}`]);
  await writePatiently(world, corrected);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await world.clock.runUntil(world.storage.compactor.compactNow());
  assert.deepEqual(await readAll(world), expected);
});

test('after a crash at any operation from a delete on, deleted samples stay deleted and corrected values are kept', () =>
  crashFromDeleteOn({
    async live(disk, progress) {
      const world = await openWorld(disk);
      const run = async (work: Promise<unknown>): Promise<void> => {
        const state = { isSettled: false };
        const settle = (): void => void (state.isSettled = true);
        work.then(settle, settle);
        while (!state.isSettled && !disk.crashed) await world.clock.advance(1);
        if (disk.crashed) throw new Error('the machine is down');
        await work;
      };
      await run(world.storage.ingester.write(body(written)));
      progress.deleteAt = disk.operationsCount;
      await run(remove(world));
      progress.isDeleted = true;
      await run(world.storage.ingester.write(body(corrected)));
      progress.isCorrected = true;
      await run(world.storage.ingester.flushNow());
      await run(world.storage.compactor.compactNow());
      await run(world.storage.close());
    },
    readAfter: async (disk) => readAll(await openWorld(disk)),
    deletedKey: `3 ${atMs}`,
    corrected: expected,
  }));

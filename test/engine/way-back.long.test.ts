// Release 0.2.0 works on a directory with corrections, with deletes that were only noted, or with ranges of labels. This version is
// right afterwards.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { SimClock } from '../../sim/clock.ts';
import * as worlds from '../crash/world.ts';
import { release } from '../support/last-release.ts';
import { AgedStore, asMember, oldWindowsMs } from './aged-store.ts';
import { oneLane } from '../support/lanes.ts';

test('release 0.2.0 ignores corrections, and those that it has outdated are not used again', async () => {
  const old = (await import(join(release('0.2.0'), 'test/crash/world.ts'))) as typeof worlds;
  const [firstMs = 0, secondMs = 0] = oldWindowsMs;
  const late = (series: number, timestampMs: number) => ({ series, timestampMs, bits: 1n << 62n });
  const store = await AgedStore.filled({ ...asMember, limits: oneLane });
  await store.write([late(1, firstMs), late(77, firstMs), late(2, secondMs)]);
  await store.flush();
  await store.delete(77);
  await store.rest();
  const expected = await worlds.readAll(store.world);
  const files = store.world.disk.list('corrections');
  assert.equal(files.length, 2);

  store.world.disk.crash();
  const clock = new SimClock(store.world.clock.nowMs());
  const back = await old.openWorld(store.world.disk.afterCrash(undefined), { ...asMember, clock });
  assert.deepEqual(await old.readAll(back), expected);
  await clock.runUntil(back.storage.ingester.write(old.body([late(3, secondMs + hourMs)])));
  await clock.runUntil(back.storage.ingester.flushNow());
  expected.set(`3 ${secondMs + hourMs}`, 1n << 62n);
  const check = async (): Promise<void> => {
    assert.deepEqual(back.disk.list('corrections'), files);
    store.world = { ...back, disk: back.disk.afterCrash(undefined) };
    await store.restart();
    assert.deepEqual(await worlds.readAll(store.world), expected);
    assert.deepEqual(await store.totals(), await store.totalsOfSamples());
  };
  await check();
  await clock.advance(2 * minuteMs);
  assert.ok(back.storage.compactor.status().compactionsTotal > 0);
  await check();
});

test('release 0.2.0 reads and merges parts with ranges of labels, and this version cuts them again', async () => {
  const old = (await import(join(release('0.2.0'), 'test/crash/world.ts'))) as typeof worlds;
  const [firstMs = 0] = oldWindowsMs;
  const store = await AgedStore.empty({ memory: { rangeSeriesMax: 12 }, limits: oneLane });
  const addScrape = async (timestampMs: number): Promise<void> => {
    await store.write(Array.from({ length: 40 }, (_, series) => ({ series, timestampMs, bits: 1n })));
    await store.flush();
    await store.rest();
  };
  for (const timestampMs of [firstMs, firstMs + 1]) await addScrape(timestampMs);
  assert.equal((await store.parts()).length, 4);
  const expected = await worlds.readAll(store.world);

  store.world.disk.crash();
  const clock = new SimClock(store.world.clock.nowMs());
  const back = await old.openWorld(store.world.disk.afterCrash(undefined), { clock });
  assert.deepEqual(await old.readAll(back), expected);
  await clock.runUntil(back.storage.compactor.compactNow());
  assert.equal(back.storage.compactor.status().partsCount, 1);
  store.world = back;
  await store.restart();
  assert.deepEqual(await worlds.readAll(store.world), expected);
  await addScrape(firstMs + 2);
  assert.equal((await store.parts()).length, 4);
});

test('release 0.2.0 refuses a WAL with lanes, and reads the directory after a start with one lane', async () => {
  const old = (await import(join(release('0.2.0'), 'test/crash/world.ts'))) as typeof worlds;
  const limits = { lanesCount: 4, seriesForLanes: 0 };
  const store = await AgedStore.empty({ limits });
  const scrape = (timestampMs: number) =>
    Array.from({ length: 40 }, (_, series) => ({ series, timestampMs, bits: 1n }));
  await store.write(scrape(worlds.startMs - 1));
  await store.flush();
  await store.write(scrape(worlds.startMs));
  const expected = await worlds.readAll(store.world);
  await assert.rejects(old.openWorld(store.world.disk.afterCrash(undefined)), { code: 'LOG_VERSION' });
  limits.lanesCount = 1;
  await store.restart();
  await store.flush();
  assert.deepEqual(await old.readAll(await old.openWorld(store.world.disk.afterCrash(undefined))), expected);
});

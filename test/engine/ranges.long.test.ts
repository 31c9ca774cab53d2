// A node with more series than one part should have. The limit is scaled down from four million series to twelve.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, SeededRandom, windowMs } from '../../src/base/index.ts';
import { readMeta } from '../../src/storage/part/index.ts';
import { openWorld, readAll, type Sample, startMs, type WorldOptions } from '../crash/world.ts';
import { AgedStore, asMember, seriesCount, watchReads } from './aged-store.ts';
import { oneLane } from '../support/lanes.ts';

const generationMs = 40 * minuteMs;

class RangedStore {
  readonly store: AgedStore;
  readonly written = new Map<string, bigint>();

  static async open(options: WorldOptions = {}): Promise<RangedStore> {
    return new RangedStore(
      await AgedStore.empty({ ...asMember, memory: { rangeSeriesMax: 12 }, writersCount: 4, ...options }),
    );
  }

  private constructor(store: AgedStore) {
    this.store = store;
  }

  async write(samples: readonly Sample[]): Promise<void> {
    await this.store.write(samples);
    for (const { series, timestampMs, bits } of samples) this.written.set(`${series} ${timestampMs}`, bits);
    await this.store.flush();
  }

  /** Flushes three generations in each window, up to the first one after `endMs`. Each repeats a scrape of the one before. */
  async scrapeUntil(endMs: number, count = seriesCount): Promise<void> {
    const { clock } = this.store.world;
    while (clock.nowMs() < endMs + generationMs) {
      const fromMs = clock.nowMs();
      await clock.advance(generationMs - (fromMs % minuteMs));
      const timesMs = [fromMs, fromMs + 20 * minuteMs, clock.nowMs()].map((ms) => ms - (ms % minuteMs) - 1);
      await this.write(
        Array.from({ length: count }).flatMap((_, series) =>
          timesMs.map((timestampMs) => ({ series, timestampMs, bits: BigInt(timestampMs + series) })),
        ),
      );
    }
    await this.store.rest();
  }

  /** The upper bounds of the parts that begin at this time. The last range has none. */
  async boundsAt(windowStartMs: number): Promise<(string | undefined)[]> {
    const parts = (await this.store.parts()).filter((part) => part.startMs === windowStartMs);
    return parts.map(({ id }) => readMeta(this.store.world.disk, `parts/${id}`).meta.labelsThrough);
  }
}

test('comparing a window that was merged into ranges reads no sample', async (context) => {
  const ranged = await RangedStore.open();
  const { store } = ranged;
  await ranged.scrapeUntil(startMs + windowMs);
  assert.equal((await ranged.boundsAt(startMs)).length, 4);
  const expected = await store.totalsOfSamples(startMs, startMs + windowMs);
  const reads = watchReads(context);
  assert.deepEqual(await store.totals(startMs, startMs + windowMs), expected);
  // The same before the compactor has written down that there is nothing to correct.
  store.world.disk.removeTree('corrections');
  assert.deepEqual(await store.totals(startMs, startMs + windowMs), expected);
  assert.equal(reads.samplesCount, 0);
});

test('the generations of a window that has not ended are compared without a correction on disk', async () => {
  const ranged = await RangedStore.open({ limits: oneLane });
  const { store } = ranged;
  await ranged.scrapeUntil(startMs + generationMs);
  const { disk } = store.world;
  assert.ok((await ranged.boundsAt(startMs)).length > 1);
  assert.deepEqual(disk.exists('corrections') ? disk.list('corrections') : [], []);
  assert.deepEqual(await store.totals(), await store.totalsOfSamples());
});

test('windows take over the bounds, also after a restart, and each range of a day is merged alone', async () => {
  const ranged = await RangedStore.open();
  const { store } = ranged;
  await ranged.scrapeUntil(startMs + windowMs);
  const bounds = await ranged.boundsAt(startMs);
  await store.restart();
  // On its own, a window with these series would be cut elsewhere.
  await ranged.scrapeUntil(startMs + 2 * windowMs, seriesCount - 7);
  assert.deepEqual(await ranged.boundsAt(startMs + windowMs), bounds);
  await ranged.scrapeUntil(startMs + 3 * windowMs, 2 * seriesCount);
  const split = await ranged.boundsAt(startMs + 2 * windowMs);
  assert.ok(split.length > bounds.length && bounds.every((bound) => split.includes(bound)), `${split}`);
  await store.rest(3 * hourMs);
  // The lone parts before and after these windows have all labels, and would tie the ranges together.
  await store.delete('.*', { fromMs: 0, toMs: startMs - 1 });
  await store.delete('.*', { fromMs: startMs + 3 * windowMs, toMs: startMs + dayMs });
  await store.rest();
  const { compactor } = store.world.storage;
  const before = compactor.status().compactionsTotal;
  await store.run(compactor.compactNow());
  assert.equal(compactor.status().compactionsTotal - before, bounds.length);
  const [merged] = await store.parts();
  assert.deepEqual(new Set(await ranged.boundsAt(merged?.startMs ?? 0)), new Set(split));
  const inWindows = [...ranged.written].filter(([key]) => {
    const timeMs = Number(key.split(' ')[1]);
    return timeMs >= startMs && timeMs < startMs + 3 * windowMs;
  });
  assert.deepEqual(await readAll(store.world), new Map(inWindows));
});

test('a delete rewrites only the range that it concerns, and the bounds stay', async () => {
  const ranged = await RangedStore.open();
  const { store } = ranged;
  await ranged.scrapeUntil(startMs + windowMs);
  const ids = await store.partIds();
  const bounds = await ranged.boundsAt(startMs);
  await store.delete(0, { fromMs: startMs, toMs: startMs + windowMs - 1 });
  await store.run(store.world.storage.compactor.cleanDeleted());
  assert.equal((await store.partIds()).filter((id) => !ids.includes(id)).length, 1);
  assert.deepEqual(new Set(await ranged.boundsAt(startMs)), new Set(bounds));
  assert.deepEqual(await store.totals(), await store.totalsOfSamples());
});

/** Two generations of an ended window. */
async function beforeMerge(): Promise<RangedStore> {
  const ranged = await RangedStore.open({
    memory: { rangeSeriesMax: 5 },
    writersCount: 3,
    limits: { lanesCount: 2, seriesForLanes: 0 },
  });
  for (const timestampMs of [startMs - 2, startMs - 1])
    await ranged.write(Array.from({ length: 12 }, (_, series) => ({ series, timestampMs, bits: 1n })));
  return ranged;
}

for (const kind of ['crash', 'full'] as const) {
  test(`a fault (${kind}) at any disk operation of a merge leaves all its ranges or none`, async () => {
    const faultless = (await beforeMerge()).store;
    const first = faultless.world.disk.operationsCount + 1;
    await faultless.run(faultless.world.storage.compactor.compactNow());
    assert.equal((await faultless.parts()).length, 3);
    for (let atOperation = first; atOperation <= faultless.world.disk.operationsCount; atOperation++) {
      const { store, written } = await beforeMerge();
      const { disk, storage, fatal } = store.world;
      const inputsCount = disk.list('parts').length;
      disk.fault = { atOperation, kind };
      await store.run(storage.compactor.compactNow()).catch((error: unknown) => {
        if (kind === 'crash' || fatal.length > 0) return;
        assert.match(String(error), /DISK_FULL/);
        assert.equal(disk.list('parts').length, inputsCount, `operation ${atOperation}: the space is free again`);
      });
      disk.crash();
      const world = await openWorld(disk.afterCrash(new SeededRandom(atOperation)));
      const { partsCount, partSamplesCount } = world.storage.compactor.status();
      assert.deepEqual([partSamplesCount, world.disk.list('parts').length], [written.size, partsCount]);
      assert.deepEqual(await readAll(world), written, `operation ${atOperation}`);
    }
  });
}

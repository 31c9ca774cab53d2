// A head with lanes: when it gets them and gives them up, and that nobody else can tell. `npm run test:lanes` runs all other tests of the
// engine with them. The limit is scaled down from two million series to a hundred.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { hourMs, mib, minuteMs, present, SeededRandom } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import type { IngesterLimits } from '../../src/storage/index.ts';
import { frameTypes } from '../../src/storage/log/frame.ts';
import { GenerationReader, listSegments, readSegmentHeader } from '../../src/storage/log/log-reader.ts';
import { readFile } from '../../src/storage/read-file.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { histogramSample, openWorld, readAll, type Sample, startMs } from '../crash/world.ts';
import { testSeeds } from '../support/seeds.ts';
import { AgedStore } from './aged-store.ts';

const growing = { lanesCount: 4, seriesForLanes: 100 };
const fixed = (lanesCount: number): Partial<IngesterLimits> => ({ lanesCount, seriesForLanes: 0 });
const scrape = (count: number, timestampMs: number): Sample[] =>
  Array.from({ length: count }, (_, series) => ({ series, timestampMs, bits: BigInt(series) }));

/** The lanes of the head, and the versions of the WAL's segments. */
function shapeOf({ world: { disk, storage } }: AgedStore): [number, (number | undefined)[]] {
  const versions = listSegments(disk, 0).map(({ path }) => readSegmentHeader(disk, path)?.version);
  return [storage.ingester.status().lanesCount, [...new Set(versions)]];
}

test('a node has lanes and their WAL only while its series need them', async () => {
  const store = await AgedStore.empty({ limits: growing });
  let samplesCount = 0;
  const scrapeFor = async (seriesCount: number, durationMs: number): Promise<void> => {
    await store.write(scrape(seriesCount, store.world.clock.nowMs()));
    samplesCount += seriesCount;
    await store.rest(durationMs);
  };
  await scrapeFor(99, 3 * hourMs);
  assert.deepEqual(shapeOf(store), [1, [1]]);
  await scrapeFor(199, minuteMs);
  assert.deepEqual(shapeOf(store), [1, [1]], 'lanes are not yet worth a flush of their own');
  await store.flush();
  assert.deepEqual(shapeOf(store), [4, [2]]);

  await scrapeFor(10, minuteMs);
  await store.flush();
  await store.restart();
  await store.flush();
  assert.deepEqual(
    shapeOf(store),
    [4, [2]],
    'neither a short generation nor a restart shows how many series there are',
  );
  await scrapeFor(50, 3 * hourMs);
  assert.deepEqual(shapeOf(store), [4, [2]]);
  await scrapeFor(49, 3 * hourMs);
  assert.deepEqual(shapeOf(store), [1, [1]]);
  assert.equal((await readAll(store.world)).size, samplesCount);
});

test('a head with twice the series that need lanes is flushed for them', async () => {
  const store = await AgedStore.empty({ limits: growing });
  await store.write(scrape(200, store.world.clock.nowMs()));
  await store.rest(minuteMs);
  assert.deepEqual(shapeOf(store), [4, [2]]);
});

/** Everything that can be asked of a store after each of some random steps. `lanes`: for each start. */
async function answersWith(lanes: readonly number[], seed: number): Promise<unknown[]> {
  const random = new SeededRandom(seed);
  const limits = fixed(lanes[0] ?? 1);
  const store = await AgedStore.empty({ limits });
  const histograms = countingHistograms(random, 3, 5);
  const answers: unknown[] = [];
  const sample = (): Sample => {
    const series = random.below(40);
    const timestampMs = startMs - random.below(30) * 10 * minuteMs;
    return random.below(4) === 0
      ? histogramSample(series, timestampMs, present(histograms[random.below(3)], 'histogram'))
      : { series, timestampMs, bits: BigInt(random.below(3)) << 60n };
  };
  for (let step = 1; step <= 12; step++) {
    await store.write(Array.from({ length: 60 }, sample));
    const { reader, ingester } = store.world.storage;
    const { seriesCount, headSamplesCount, conflictsTotal } = ingester.status();
    answers.push(await store.run(reader.tsdbStatus(5)), seriesCount, headSamplesCount, conflictsTotal);
    if (step % 5 === 0) await store.flush();
    if (step === 7) await store.delete(random.below(40));
    if (step % 3 === 0) {
      Object.assign(limits, fixed(lanes[(step / 3) % lanes.length] ?? 1));
      await store.restart();
      await store.rest();
    }
    answers.push(await readAll(store.world), await store.totals());
  }
  return answers;
}

test('samples, digests and counts are the same to the bit, whatever lanes each start has', async () => {
  for (const seed of testSeeds(2)) {
    const expected = await answersWith([1], seed);
    assert.deepEqual(await answersWith([4, 1, 8, 2], seed), expected);
  }
});

test('servers of a pair are noticed although their series are in different lanes', async () => {
  const pairLabelsOf = async (sets: readonly Record<string, string>[]): Promise<readonly string[]> => {
    const { clock, storage } = await openWorld(new SimDisk(), { limits: fixed(16) });
    const columns = { timestampsMs: Float64Array.of(startMs), values: Float64Array.of(1) };
    const series = sets.map((set) => ({ labels: Labels.of({ __name__: 'up', job: 'j', ...set }).pairs, ...columns }));
    await clock.runUntil(storage.ingester.write(wrapSnappy(encodeWriteRequest(series))));
    return storage.ingester.status().pairLabels;
  };
  const [a, b] = ['a', 'b'].map((replica) => ({ instance: 'x', replica }));
  assert.deepEqual(await pairLabelsOf([{ ...a }, { ...b }]), ['replica']);
  assert.deepEqual(await pairLabelsOf([{ ...a }, { ...b, instance: 'y' }]), []);
  assert.deepEqual(await pairLabelsOf([{ ...a }, { ...b }, { __name__: 'other', instance: 'x' }]), []);
});

test('the lanes of a generation are merged when their window has ended, or with three more generations', async () => {
  const store = await AgedStore.empty({ limits: fixed(4), memory: { mergeCacheBytesMax: 32 * mib } });
  const partsCounts: number[] = [];
  for (let generation = 0; generation < 5; generation++) {
    await store.write(scrape(40, store.world.clock.nowMs()));
    await store.flush();
    await store.rest();
    partsCounts.push((await store.parts()).length);
  }
  assert.deepEqual(partsCounts, [4, 8, 12, 1, 5]);
  await store.rest(4 * hourMs);
  assert.equal((await store.parts()).length, 1);
});

// zstd may compress differently in another version of Node, so the file is only read. TIMBALA_WRITE_GOLDEN=1 writes a missing one.
test('the golden WAL of version 2 is read, with one lane too', async () => {
  const golden = new URL('../golden/log/version-2/1-0-0', import.meta.url);
  const samples = scrape(50, startMs);
  if (process.env['TIMBALA_WRITE_GOLDEN']) {
    const store = await AgedStore.empty({ limits: fixed(4) });
    await store.write(samples);
    writeFileSync(golden, readFile(store.world.disk, 'log/1-0-0'), { flag: 'wx' });
  }
  const store = await AgedStore.empty({ limits: fixed(1) });
  await store.run(store.world.storage.close());
  const { disk } = store.world;
  const file = disk.open('log/1-0-0', 'write');
  file.write(readFileSync(golden), 0);
  file.sync();
  const reader = new GenerationReader(disk, 0, 1, listSegments(disk, 0));
  assert.deepEqual([reader.next()?.type, reader.next()?.type], [frameTypes.packedSeries, frameTypes.samples]);
  await store.restart();
  const expected = new Map(samples.map(({ series, bits }) => [`${series} ${startMs}`, bits]));
  assert.deepEqual(await readAll(store.world), expected);
});

// The totals that owners compare come from stored digests and corrections. They must equal those of the samples, and cost no reading.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hasCode, hourMs, kib, present, SeededRandom, windowMs } from '../../src/base/index.ts';
import { cutOf } from '../../src/cluster/repair/stretches.ts';
import { StoredCorrection } from '../../src/storage/partitions/correction-files.ts';
import type { Sample } from '../crash/world.ts';
import { casesCount, testSeeds } from '../support/seeds.ts';
import { AgedStore, asMember, oldWindowsMs, seriesCount, watchReads } from './aged-store.ts';
import { oneLane } from '../support/lanes.ts';

const [firstMs = 0, secondMs = 0, thirdMs = 0] = oldWindowsMs;
/** Wins against every value that the store was filled with. */
const twoBits = 0x4000_0000_0000_0000n;
const late = (series: number, timestampMs: number): Sample => ({ series, timestampMs, bits: twoBits });

/** Has late parts that replace samples of two main parts, and deletes that are not merged. */
async function untidyStore(): Promise<AgedStore> {
  const store = await AgedStore.filled(asMember);
  await store.write([late(1, firstMs + hourMs), late(2, firstMs + 20 * dayMs), late(3, secondMs + 1)]);
  await store.flush();
  await store.delete(4);
  await store.delete(5, { fromMs: thirdMs, toMs: thirdMs + dayMs });
  await store.rest();
  assert.ok((await store.parts()).length >= 8);
  return store;
}

test('the daily comparison reads no sample of a window with several parts', async (context) => {
  const store = await AgedStore.filled(asMember);
  assert.equal((await store.parts()).length, 2 * oldWindowsMs.length);
  const expected = await store.totalsOfSamples();
  const reads = watchReads(context);
  assert.deepEqual(await store.totals(), expected);
  assert.equal(reads.samplesCount, 0);
});

test('the daily comparison reads no sample of parts that were cut by the memory of their index', async (context) => {
  const store = await AgedStore.empty({ ...asMember, memory: { partIndexBytesMax: 4 * kib } });
  await store.write(Array.from({ length: seriesCount }, (_, series) => late(series, firstMs)));
  await store.flush();
  assert.ok((await store.parts()).length > 1);
  const expected = await store.totalsOfSamples();
  const reads = watchReads(context);
  assert.deepEqual(await store.totals(), expected);
  assert.equal(reads.samplesCount, 0);
});

test('the daily comparison reads no sample with late parts and pending deletes, also after a restart', async (context) => {
  const store = await untidyStore();
  const expected = await store.totalsOfSamples();
  const reads = watchReads(context);
  assert.deepEqual(await store.totals(), expected);
  await store.delete('nothing');
  assert.deepEqual(await store.totals(), expected);
  await store.restart();
  assert.deepEqual(await store.totals(), expected);
  await store.drop([9]);
  await store.rest();
  const afterDrop = await store.totals();
  assert.equal(reads.samplesCount, 0, 'the compactor has not computed a correction again either');
  assert.deepEqual(afterDrop, await store.totalsOfSamples());
});

test('repair reads no sample to compare the times between its cuts', async (context) => {
  const store = await untidyStore();
  const nowMs = store.world.clock.nowMs();
  for (let agoMs = hourMs; agoMs < 50 * dayMs; agoMs += 13 * hourMs) await store.write([late(1, nowMs - agoMs)]);
  await store.flush();
  await store.rest();
  const reads = watchReads(context);
  const countOf = async (fromMs: number, toMs: number): Promise<number> => {
    const count = (await store.totals(fromMs, toMs)).reduce((sum, { samplesCount }) => sum + samplesCount, 0);
    const cutMs = cutOf(fromMs, toMs, nowMs);
    if (count > 0 && cutMs !== undefined)
      assert.equal((await countOf(fromMs, cutMs)) + (await countOf(cutMs, toMs)), count);
    return count;
  };
  assert.ok((await countOf(-Infinity, Infinity)) > 0);
  assert.equal(reads.samplesCount, 0);
});

test('for a late sample, only the samples of its time are read, in the head and before its correction is kept', async (context) => {
  const store = await AgedStore.filled(asMember);
  const reads = watchReads(context);
  for (const step of [() => store.write([late(1, firstMs + hourMs)]), () => store.flush()]) {
    await step();
    const expected = await store.totalsOfSamples();
    reads.samplesCount = 0;
    assert.deepEqual(await store.totals(), expected);
    assert.equal(reads.samplesCount, 2);
  }
});

test('a correction that is lost or damaged costs only time, and is written again', async (context) => {
  const store = await untidyStore();
  const expected = await store.totalsOfSamples();
  const { disk } = store.world;
  const [lost, ...damaged] = disk.list('corrections').map(({ name }) => `corrections/${name}`);
  disk.removeFile(present(lost, 'a file'));
  for (const [index, path] of damaged.entries()) {
    const file = disk.open(path, 'write');
    if (index === 0) file.truncate(10);
    else file.write(Uint8Array.of(1, 2, 3), file.sizeBytes() - 3);
    file.close();
  }
  assert.deepEqual(await store.totals(), expected);
  await store.restart();
  await store.rest();
  const reads = watchReads(context);
  assert.deepEqual(await store.totals(), expected);
  assert.equal(reads.samplesCount, 0);
});

test('corrections go when their parts are rewritten, and a single node writes none', async () => {
  const member = await AgedStore.filled({ ...asMember, limits: oneLane });
  const single = await AgedStore.filled();
  for (const store of [member, single]) {
    await store.delete(4);
    await store.rest();
  }
  assert.equal(single.world.disk.exists('corrections'), false);
  assert.equal(member.world.disk.list('corrections').length, 6);
  await member.run(member.world.storage.compactor.compactNow());
  assert.deepEqual(member.world.disk.list('corrections'), []);
});

/** Times close to the borders of three old windows and to the present, so that samples of different parts meet. */
function randomTimeMs(store: AgedStore, random: SeededRandom): number {
  const recentMs = Math.floor(store.world.clock.nowMs() / hourMs) * hourMs - 20 * hourMs;
  const baseMs = [firstMs, firstMs, secondMs - 10 * hourMs, recentMs][random.below(4)] ?? 0;
  return baseMs + random.below(20) * hourMs;
}

async function randomStep(store: AgedStore, random: SeededRandom): Promise<void> {
  const series = (): number => random.below(seriesCount);
  const sample = (): Sample => ({
    series: series(),
    timestampMs: randomTimeMs(store, random),
    bits: BigInt(random.below(3)),
  });
  // The range of a delete that is not settled refuses writes.
  const write = (count: number): Promise<void> =>
    store
      .write(Array.from({ length: count }, sample))
      .catch((error: unknown) => assert.ok(hasCode(error, 'LANE_BUSY'), String(error)));
  const flushed = (count: number): Promise<void> => write(count).then(() => store.flush());
  const { compactor, ingester } = store.world.storage;
  const steps = [
    () => write(20),
    () => flushed(5),
    () => flushed(40),
    () => flushed(600),
    () => store.rest(),
    () => store.rest(),
    async () => {
      const fromMs = randomTimeMs(store, random);
      await store.delete(`${series()}|${series()}`, { fromMs, toMs: fromMs + random.below(15) * hourMs });
      if (random.below(4) > 0) ingester.replication.settleDeletes(await store.run(compactor.applyDeletes([])));
    },
    () => store.drop([series()]),
    () => store.run(random.below(2) === 0 ? compactor.compactNow() : compactor.cleanDeleted()),
    () => store.restart(random),
    async () => {
      // The power fails in the middle of the compactor's work.
      const { disk } = store.world;
      disk.fault = { atOperation: disk.operationsCount + 1 + random.below(12), kind: 'crash' };
      await store.rest();
      await store.restart(random);
    },
    async () => {
      if (random.below(4) > 0) return;
      await store.run(compactor.dropBefore({ byTimeMs: -Infinity, bySizeMs: firstMs + 40 * dayMs }, []));
      await store.run(compactor.dropBefore({ byTimeMs: -Infinity, bySizeMs: -Infinity }, []));
    },
  ];
  await present(steps[random.below(steps.length)], 'a step')();
}

async function checkRandomHistory(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  // With the lowest limit nothing is merged, and with the second only small parts are.
  const memory = { mergeBytesMax: [1, 6 * kib, 1000 * kib][seed % 3] ?? 0 };
  const store = await AgedStore.empty({ ...asMember, seed, memory });
  for (let step = 0; step < 40; step++) {
    await randomStep(store, random);
    const cutMs = Math.floor(randomTimeMs(store, random) / windowMs) * windowMs;
    for (const range of [[], random.below(2) === 0 ? [cutMs] : [-Infinity, cutMs]]) {
      const message = `totals differ: seed ${seed}, step ${step}, range ${range}`;
      assert.deepEqual(await store.totals(...range), await store.totalsOfSamples(...range), message);
    }
  }
}

async function checkRandomHistories(): Promise<void> {
  for (const seed of testSeeds(casesCount(2, 6))) await checkRandomHistory(seed);
}

test('totals with corrections equal those of the samples, whatever was written, deleted, dropped, merged or lost in a crash', async () => {
  await checkRandomHistories();
});

test('the planted bug "a correction that outlives its parts" is caught', async (context) => {
  context.mock.method(StoredCorrection.prototype, 'isFor', () => true);
  await assert.rejects(checkRandomHistories(), /totals differ/);
});

// Release 0.4.0 on what this version writes after a mismatch, and this version on the histograms that 0.4.0 has stored wrongly.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { dayMs, hourMs, onBug } from '../../src/base/index.ts';
import { PartWriter } from '../../src/storage/part/index.ts';
import { Mismatch } from '../../src/storage/part/mismatch.ts';
import { alignedWindow } from '../../src/storage/windows.ts';
import { SimDisk } from '../../sim/disk.ts';
import * as worlds from '../crash/world.ts';
import { Member, wholeWindow } from '../engine/piece-members.ts';
import { release } from '../support/last-release.ts';
import { borrowedTimes, changingZeros, logInto, modelOf, oldDayMs, scatteredBuckets } from './support.ts';
import { failingFlushes, keptSamples, otherSamples, restarted, withKeptSeries } from './unflushed.ts';

const old = (await import(join(release('0.4.0'), 'test/crash/world.ts'))) as typeof worlds;

async function hold({ storage, clock }: worlds.World, samples: readonly worlds.Sample[]): Promise<void> {
  for (let from = 0; from < samples.length; from += 1000)
    await clock.runUntil(storage.ingester.write(worlds.body(samples.slice(from, from + 1000))));
  await clock.runUntil(storage.ingester.flushNow());
}

test('it leaves kept samples alone, and they return after the next upgrade', async () => {
  const fault = failingFlushes();
  const { disk } = await withKeptSeries().finally(() => fault[Symbol.dispose]());
  const back = await old.openWorld(disk.afterCrash(undefined));
  const late = { series: 2, timestampMs: oldDayMs, bits: 5n };
  await hold(back, [late]);
  await back.clock.runUntil(back.storage.compactor.compactNow());
  const floats = [...keptSamples, ...otherSamples, late].filter(({ series }) => series !== 3);
  const world = await restarted(back);
  await world.clock.runUntil(worlds.deleteSeries(world, 3, 0, worlds.startMs));
  assert.deepEqual(await worlds.readAll(world), modelOf(floats));
});

test('it reads series that were written plainly, and histograms with scattered buckets', async (t) => {
  const samples = [...borrowedTimes(), ...changingZeros(2), ...scatteredBuckets(1).slice(0, 500)];
  for (const failuresCount of [0, 2]) {
    using _planted = onBug(() => undefined);
    const finish = t.mock.method(PartWriter.prototype, 'finish');
    for (let call = 0; call < failuresCount; call++) {
      finish.mock.mockImplementationOnce(() => {
        throw new Mismatch('writer', 'planted');
      }, call);
    }
    const lines: string[] = [];
    const world = await worlds.openWorld(new SimDisk(), { log: logInto(lines), limits: { lanesCount: 1 } });
    await hold(world, samples);
    finish.mock.restore();
    assert.equal(/simpler encoding/.test(lines.join()), failuresCount > 0);
    assert.deepEqual(await old.readAll(await old.openWorld(world.disk.afterCrash(undefined))), modelOf(samples));
  }
});

/** Merges, fills and restores it. Returns how many samples each of the results has in parts. */
async function countsAfterRewrites(disk: SimDisk): Promise<{ counts: number[]; restored: Member }> {
  const member = await Member.start(disk.afterCrash(undefined));
  await member.hold([{ series: 0, timestampMs: oldDayMs + 2 * hourMs, bits: 2n }]);
  await member.run(member.storage.compactor.compactNow());
  const day = { ...wholeWindow, ...alignedWindow(oldDayMs, 1), fromMs: oldDayMs };
  const [filled, restored] = [await Member.start(), await Member.start()];
  await filled.take(await member.make(day), await filled.expect(day));
  await restored.restore(await filled.make(day), oldDayMs, day);
  const all = [member, filled, restored].map(({ storage }) => storage.compactor.status());
  assert.deepEqual(
    all.map(({ partsCount }) => partsCount),
    [1, 1, 1],
  );
  return { counts: all.map(({ partSamplesCount }) => partSamplesCount), restored };
}

test('the histograms that its flush has hidden come back', async () => {
  const back = await old.openWorld(new SimDisk());
  await hold(back, changingZeros(2));
  await assert.rejects(old.readAll(back), /has its histogram/);
  const { restored } = await countsAfterRewrites(back.disk);
  assert.deepEqual(await worlds.readAll(restored), modelOf(changingZeros(2)).set(`0 ${oldDayMs + 2 * hourMs}`, 2n));
});

test('those that its merge has lost are named, and block no merge, fill or restore', async () => {
  const back = await old.openWorld(new SimDisk());
  await hold(back, changingZeros(2));
  await hold(back, [{ series: 0, timestampMs: oldDayMs + hourMs, bits: 1n }]);
  await back.clock.runUntil(back.storage.compactor.compactNow());
  const { counts, restored } = await countsAfterRewrites(back.disk);
  assert.deepEqual(counts, [102, 102, 102]);
  const lines: string[] = [];
  const world = await worlds.openWorld(restored.disk.afterCrash(undefined), { log: logInto(lines) });
  assert.equal((await worlds.readAll(world, 0, oldDayMs + 9 * 15_000)).size, 10);
  await world.clock.advance(dayMs);
  assert.match(lines.join('\n'), /^histograms-missing 90 .*series="2"/m);
  assert.doesNotMatch(lines.join('\n'), /part-damaged/);
});

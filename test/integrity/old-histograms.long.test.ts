// The histograms that release 0.4.0 has stored wrongly: those of `changingZeros(2)`, after its flush and after its merge.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { dayMs, hourMs } from '../../src/base/index.ts';
import { alignedWindow } from '../../src/storage/windows.ts';
import * as worlds from '../crash/world.ts';
import { Member, wholeWindow } from '../engine/piece-members.ts';
import { loadDisk } from '../golden/releases/disk-files.ts';
import { changingZeros, logInto, modelOf, oldDayMs } from './support.ts';

/** Merges, fills and restores it. Returns how many samples each of the results has in parts. */
async function countsAfterRewrites(golden: string): Promise<{ counts: number[]; restored: Member }> {
  const member = await Member.start(loadDisk(join(import.meta.dirname, '../golden/releases/0.4.0', golden)));
  await member.hold([{ series: 0, timestampMs: oldDayMs + 2 * hourMs, bits: 2n }]);
  await member.run(member.storage.compactor.compactNow());
  const day = { ...wholeWindow, ...alignedWindow(oldDayMs, 1), fromMs: oldDayMs };
  const filled = await Member.start();
  const restored = await Member.start();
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
  const { restored } = await countsAfterRewrites('hidden-histograms');
  assert.deepEqual(await worlds.readAll(restored), modelOf(changingZeros(2)).set(`0 ${oldDayMs + 2 * hourMs}`, 2n));
});

test('those that its merge has lost are named, and block no merge, fill or restore', async () => {
  const { counts, restored } = await countsAfterRewrites('lost-histograms');
  assert.deepEqual(counts, [102, 102, 102]);
  const lines: string[] = [];
  const world = await worlds.openWorld(restored.disk.afterCrash(undefined), { log: logInto(lines) });
  assert.equal((await worlds.readAll(world, 0, oldDayMs + 9 * 15_000)).size, 10);
  await world.clock.advance(dayMs);
  assert.match(lines.join('\n'), /^histograms-missing 90 .*series="2"/m);
  assert.doesNotMatch(lines.join('\n'), /part-damaged/);
});

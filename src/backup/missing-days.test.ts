// Backups of an origin that can't read some days, or has lost them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimObjectStore } from '../../sim/object-store.ts';
import { dayMs, hourMs } from '../base/index.ts';
import { Matcher } from '../model/index.ts';
import { chooseBackup, openBackup } from './choice.ts';
import { releaseBackup } from './held-backups.ts';
import { pruneBackups } from './prune.ts';
import { spanName } from './spans.ts';
import { borderMs, scratch, TestOrigin } from '../../test/fixtures/backup/origin.ts';
import { verifyBackup } from './verify.ts';

const keepsNewest = { allMs: 0, dailyMs: 0, monthlyMs: 0 };
const late = { __name__: 'up', job: 'late' };
const oldWindow = { startMs: borderMs - 32 * dayMs, endMs: borderMs };
const oldMs = borderMs - 9 * dayMs;
const ofOldDay = { id: 'd', selectors: [[new Matcher('job', '=', 'a')]], startMs: oldMs, endMs: oldMs + hourMs };

/** A backup of 36 samples in three days, two of them in `oldWindow`. */
async function prepare(): Promise<{ origin: TestOrigin; objects: SimObjectStore; name: string }> {
  const origin = new TestOrigin().fill([-9, -8, 0]);
  const objects = new SimObjectStore(origin);
  return { origin, objects, name: (await origin.backUp(objects)).list.name };
}

/** The samples of the newest complete backup, when all that it does not need is gone. */
async function savedCount(origin: TestOrigin, objects: SimObjectStore): Promise<number> {
  origin.time += 3 * dayMs;
  await origin.backUp(objects);
  await pruneBackups(objects, keepsNewest);
  const { faults, samplesCount } = await verifyBackup(objects, await chooseBackup(objects, undefined), scratch());
  assert.deepEqual(faults, []);
  return samplesCount;
}

function loseDay(origin: TestOrigin, jobs = ['a', 'b', 'timbala']): void {
  for (const job of jobs) {
    for (const share of [0, 0.25, 0.4, 0.99])
      origin.set({ __name__: 'up', job }, borderMs + (share - 9) * dayMs, undefined);
  }
}

test('unreadable days are carried over with a warning, new days are saved, and nothing is written when they are back', async () => {
  const { origin, objects } = await prepare();
  origin.fill([1]).unreadable = [oldWindow];
  const { list, saved } = await origin.backUp(objects);
  assert.deepEqual([list.state, saved.map(spanName), list.held], ['complete', ['2026-01-28'], undefined]);
  assert.match(list.warnings.join(), /can't read all samples of 32 days from 2025-12-26 to 2026-01-26.*carried over/);
  assert.equal(await savedCount(origin, objects), 48);
  origin.unreadable = [];
  const after = await origin.backUp(objects);
  assert.deepEqual([after.saved, after.list.warnings, after.list.spans.filter(({ carried }) => carried)], [[], [], []]);
});

test('late samples in unreadable days are saved once, and stay if they become unreadable too', async () => {
  const { origin, objects } = await prepare();
  origin.unreadable = [oldWindow];
  for (const timeMs of [oldMs + 1, oldMs + 2, oldMs - dayMs]) {
    origin.set(late, timeMs, 1);
    assert.equal((await origin.backUp(objects)).saved.length, 1);
  }
  const { list, saved } = await origin.backUp(objects);
  assert.deepEqual([saved, list.spans.map(({ pieces }) => pieces.length)], [[], [2, 2, 3, 1]]);
  origin.set(late, oldMs + 1, undefined);
  assert.equal(await savedCount(origin, objects), 39);
});

test('today is carried over as one day', async () => {
  const { origin, objects } = await prepare();
  await origin.fill([3]).backUp(objects);
  origin.unreadable = [{ startMs: borderMs + 3 * dayMs, endMs: borderMs + 3 * dayMs + 2 * hourMs }];
  origin.set({ __name__: 'up', job: 'a' }, origin.time, 1);
  assert.deepEqual((await origin.backUp(objects)).saved.map(spanName), ['2026-01-30']);
  assert.equal(await savedCount(origin, objects), 46);
});

test('a backup tells which deletes its carried days have missed, as long as it has them', async () => {
  const { origin, objects } = await prepare();
  const missed = async (): Promise<unknown> => {
    await origin.backUp(objects);
    return (await (await openBackup(objects, undefined)).facts()).missedDeletes;
  };
  origin.unreadable = [oldWindow];
  origin.deletes = [{ ...ofOldDay, startMs: -Infinity, endMs: Infinity }];
  for (let run = 0; run < 2; run++) assert.deepEqual(await missed(), [{ ...ofOldDay, endMs: oldMs + 2 * dayMs - 1 }]);
  origin.unreadable = [];
  assert.deepEqual(await missed(), []);
});

test('a new place has nothing to carry over, and needs --partial', async () => {
  const origin = new TestOrigin().fill([-9, 0]);
  const objects = new SimObjectStore(origin);
  origin.unreadable = [oldWindow];
  await assert.rejects(origin.backUp(objects), /BACKUP_INCOMPLETE: .*objects are missing.*--partial/);
  const { list } = await origin.backUp(objects, { isPartial: true });
  assert.deepEqual([list.state, list.spans.map(spanName)], ['partial', ['2026-01-27']]);
});

for (const [what, jobs] of [
  ['a day', undefined],
  ['half of a day', ['a']],
] as const) {
  test(`if ${what} vanishes, the last backup with it is held until it is released`, async () => {
    const { origin, objects, name } = await prepare();
    loseDay(origin, jobs && [...jobs]);
    await savedCount(origin, objects);
    await savedCount(origin, objects);
    assert.equal((await verifyBackup(objects, await chooseBackup(objects, name), scratch())).samplesCount, 36);
    await assert.rejects(releaseBackup(objects, 'x'), /BACKUP_NOT_FOUND: .*x that is held/);
    assert.deepEqual((await pruneBackups(objects, keepsNewest)).held, [
      { name, days: [{ startMs: oldMs, samplesCount: 8 }] },
    ]);
    await releaseBackup(objects, name);
    assert.deepEqual((await pruneBackups(objects, keepsNewest)).backups, [name]);
  });
}

test('a hold ends when the samples are back', async () => {
  const { origin, objects } = await prepare();
  loseDay(origin);
  assert.equal((await origin.backUp(objects)).list.held?.length, 1);
  assert.equal((await origin.fill([-9]).backUp(objects)).list.held, undefined);
});

test('a hold ends when the samples are past retention, but not while that can be undone', async () => {
  const { origin, objects } = await prepare();
  loseDay(origin);
  await origin.backUp(objects);
  origin.retainedFromMs = oldMs + 1;
  const counts = [];
  for (const waitMs of [hourMs, dayMs, dayMs]) {
    origin.time += waitMs;
    counts.push((await origin.backUp(objects)).list.held?.length);
  }
  assert.deepEqual(counts, [1, 1, undefined]);
});

test('retention and a new delete explain missing samples, also during the run, and an earlier delete does not', async () => {
  const reasons: ((origin: TestOrigin) => void)[] = [
    (origin) => (origin.deletes = [ofOldDay]),
    (origin) => (origin.retainedFromMs = oldMs + dayMs),
    (origin) => (origin.selectorHorizonMs = oldMs + hourMs),
  ];
  for (const explain of reasons) {
    const { origin, objects } = await prepare();
    loseDay(origin);
    assert.equal((await origin.backUp(objects, { onProgress: () => explain(origin) })).list.held, undefined);
  }
  const { origin, objects } = await prepare();
  origin.deletes = [ofOldDay];
  await origin.backUp(objects);
  loseDay(origin);
  assert.equal((await origin.backUp(objects)).list.held?.length, 1);
});

test('the fuller backup is named after retention was shortened, but not if days expire with time', async () => {
  const origin = new TestOrigin().fill([-30, -20, -9, 0]);
  const objects = new SimObjectStore(origin);
  origin.retainedFromMs = borderMs - 31 * dayMs;
  await origin.backUp(objects);
  origin.time += 10 * dayMs;
  origin.retainedFromMs += 10 * dayMs;
  const { list, fullerName } = await origin.backUp(objects);
  assert.equal(fullerName, undefined);
  origin.retainedFromMs += 10 * dayMs;
  assert.equal((await origin.backUp(objects)).fullerName, list.name);
  assert.equal((await origin.backUp(objects)).fullerName, undefined);
  assert.equal((await openBackup(objects, undefined)).fullerName, list.name);
  assert.equal((await openBackup(objects, list.name)).fullerName, undefined);
});

/** Saves all, and then with each of these retentions. Resolves to the names of all backups. */
async function shorten(origin: TestOrigin, objects: SimObjectStore, daysCounts: readonly number[]): Promise<string[]> {
  const names = [];
  for (const daysCount of [40, ...daysCounts]) {
    origin.retainedFromMs = borderMs - daysCount * dayMs;
    names.push((await origin.backUp(objects)).list.name);
  }
  return names;
}

test('when a shortened retention is undone, the last backups with the days that do not come back are held', async () => {
  const origin = new TestOrigin().fill([-30, -20, -9, 0]);
  const objects = new SimObjectStore(origin);
  const [whole, shorter] = await shorten(origin, objects, [15, 2, 2]);
  origin.retainedFromMs = borderMs - 40 * dayMs;
  origin.unreadable = [oldWindow];
  const dayOf = (day: number) => ({ startMs: borderMs + day * dayMs, samplesCount: 8 });
  const held = [
    { name: shorter, days: [dayOf(-9)] },
    { name: whole, days: [dayOf(-20), dayOf(-30)] },
  ];
  assert.equal(await savedCount(origin, objects), 12);
  assert.deepEqual((await pruneBackups(objects, keepsNewest)).held, held);
  assert.equal((await verifyBackup(objects, await chooseBackup(objects, whole), scratch())).samplesCount, 48);
  origin.unreadable = [];
  assert.equal((await origin.backUp(objects)).list.held, undefined);
});

test('a retention that is undone in steps holds one backup for all days, and none if they come back', async () => {
  for (const isLost of [true, false]) {
    const origin = new TestOrigin().fill([-30, -9, 0]);
    const objects = new SimObjectStore(origin);
    const [whole] = await shorten(origin, objects, [2]);
    if (isLost) origin.unreadable = [oldWindow];
    origin.retainedFromMs = borderMs - 15 * dayMs;
    await origin.backUp(objects);
    origin.retainedFromMs = borderMs - 40 * dayMs;
    const { held = [] } = (await origin.backUp(objects)).list;
    assert.deepEqual(
      held.map(({ name, days }) => [name, days.length]),
      isLost ? [[whole, 2]] : [],
    );
  }
});

test('a longer retention holds no backup for days that have expired with time', async () => {
  const origin = new TestOrigin().fill([-9, 0]);
  const objects = new SimObjectStore(origin);
  origin.retainedFromMs = oldMs;
  await origin.backUp(objects);
  origin.time += 6 * dayMs;
  origin.retainedFromMs += 6 * dayMs;
  await origin.backUp(objects);
  loseDay(origin);
  origin.retainedFromMs = borderMs - 40 * dayMs;
  assert.equal((await origin.backUp(objects)).list.held, undefined);
});

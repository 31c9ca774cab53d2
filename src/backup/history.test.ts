// Wrong clocks change neither which backup is the newest nor which ones a prune keeps.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimObjectStore } from '../../sim/object-store.ts';
import { dayMs, hourMs, present } from '../base/index.ts';
import { chooseBackup } from './choice.ts';
import { readHistory } from './history.ts';
import { listKey, writeList } from './list.ts';
import { type KeepRule, pruneBackups, usualKeepRule } from './prune.ts';
import { TestOrigin } from '../../test/fixtures/backup/origin.ts';

const keepsNewest = { allMs: 0, dailyMs: 0, monthlyMs: 0 };

class Scene {
  readonly origin = new TestOrigin();
  readonly objects: SimObjectStore;
  /** The newest first. */
  readonly made: string[] = [];

  /** A directory on the node's own machine has the node's clock. */
  constructor(storeClock: 'right' | 'of the node' = 'right') {
    const { origin } = this;
    this.objects = new SimObjectStore({ nowMs: () => origin.time + (storeClock === 'right' ? 0 : origin.aheadMs) });
  }

  /** `isOld`: as release 0.3.0 writes it. */
  async backUp({ afterMs = 6 * hourMs, aheadDays = 0, isOld = false } = {}): Promise<string> {
    this.origin.time += afterMs - 1000;
    this.origin.aheadMs = aheadDays * dayMs;
    const { list } = await this.origin.backUp(this.objects);
    if (isOld) await writeList(this.objects, { ...list, number: undefined, follows: undefined });
    this.made.unshift(list.name);
    return list.name;
  }

  async order(): Promise<string[]> {
    return (await readHistory(this.objects)).lists.map(({ name }) => name);
  }

  async prune(rule: KeepRule): Promise<readonly string[]> {
    return (await pruneBackups(this.objects, rule)).backups;
  }
}

for (const storeClock of ['right', 'of the node'] as const) {
  for (const leapsDays of [[400], [3], [-20_000], [400, 800], [-400, 0, 400], [400, 0, 400]]) {
    test(`the node's clock is off by ${leapsDays.join(', ')} days, and the store's is ${storeClock}`, async () => {
      const scene = new Scene(storeClock);
      for (const aheadDays of [0, 0, 0, ...leapsDays, 0]) {
        const name = await scene.backUp({ afterMs: hourMs, aheadDays });
        assert.deepEqual(await scene.prune(usualKeepRule), []);
        assert.deepEqual(await scene.order(), scene.made);
        assert.equal((await chooseBackup(scene.objects, undefined)).name, name);
      }
      await scene.prune(keepsNewest);
      assert.deepEqual(await scene.order(), scene.made.slice(0, 1));
    });
  }

  test(`a list of release 0.3.0 from the future is older than the next, if the store's clock is ${storeClock}`, async () => {
    const scene = new Scene(storeClock);
    await scene.backUp({ isOld: true });
    await scene.backUp({ isOld: true, aheadDays: 400 });
    for (let run = 0; run < 2; run++) {
      await scene.backUp();
      assert.deepEqual([await scene.prune(usualKeepRule), await scene.order()], [[], scene.made]);
    }
  });
}

test('lists with and without a number keep their order, also in a copy of the place with other times', async () => {
  const scene = new Scene();
  for (const isOld of [true, true, false, true, false, false, true]) await scene.backUp({ isOld });
  assert.deepEqual(await scene.order(), scene.made);
  for (const [i, object] of [...scene.objects.objects.values()].entries())
    object.writtenMs = scene.origin.time + dayMs - i;
  assert.deepEqual(await scene.order(), scene.made);
});

test("the store's clock puts lists of release 0.3.0 in order", async () => {
  const scene = new Scene();
  for (const aheadDays of [0, 400, 0]) await scene.backUp({ isOld: true, aheadDays });
  assert.deepEqual([await scene.prune(usualKeepRule), await scene.order()], [[], scene.made]);
});

test('after one backup from the future, no other goes earlier than without it, and in the end the same are left', async () => {
  const rule = { allMs: dayMs, dailyMs: 10 * dayMs, monthlyMs: 0 };
  const right = new Scene();
  const wrong = new Scene('of the node');
  const timesOf = async (scene: Scene): Promise<string[]> => (await scene.order()).map((name) => name.slice(0, 11));
  for (let run = 0; run < 30; run++) {
    await right.backUp({ afterMs: dayMs });
    if (run === 15) await wrong.backUp({ afterMs: 1000, aheadDays: 400 });
    await wrong.backUp({ afterMs: run === 15 ? dayMs - 1000 : dayMs });
    await Promise.all([right.prune(rule), wrong.prune(rule)]);
    const kept = await timesOf(wrong);
    assert.ok(
      (await timesOf(right)).every((time) => kept.includes(time)),
      `run ${run}`,
    );
  }
  assert.deepEqual(await timesOf(wrong), await timesOf(right));
});

test('a leap of the clock after the very first backup does not make that one old', async () => {
  const scene = new Scene('of the node');
  for (const aheadDays of [0, 400]) await scene.backUp({ aheadDays });
  assert.deepEqual(await scene.prune({ ...keepsNewest, allMs: dayMs }), []);
});

test('long gaps count in full if they are usual', async () => {
  const scene = new Scene();
  for (let week = 0; week < 6; week++) await scene.backUp({ afterMs: 7 * dayMs });
  await scene.prune({ ...keepsNewest, allMs: 15 * dayMs });
  assert.deepEqual(await scene.order(), scene.made.slice(0, 3));
});

test('a damaged list stops a restore only if it may be the newest', async () => {
  const scene = new Scene();
  const names = [await scene.backUp({ aheadDays: 400 }), await scene.backUp(), await scene.backUp()];
  const damage = (name = ''): void =>
    void (present(scene.objects.objects.get(listKey(name)), name).bytes = Uint8Array.of(1));
  damage(names[0]);
  assert.equal((await chooseBackup(scene.objects, undefined)).name, names[2]);
  damage(names[2]);
  await assert.rejects(chooseBackup(scene.objects, undefined), new RegExp(`BACKUP_DAMAGED: .*${names[2]}`));
  assert.equal((await chooseBackup(scene.objects, names[1])).name, names[1]);
});

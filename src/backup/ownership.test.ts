// Places that have lost their backups, clones of a single node, and buckets that replace no object.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimObjectStore } from '../../sim/object-store.ts';
import { dayMs, minuteMs, TimbalaError } from '../base/index.ts';
import { chooseBackup } from './choice.ts';
import { readHistory } from './history.ts';
import { pruneBackups } from './prune.ts';
import { borderMs, scratch, TestOrigin } from '../../test/fixtures/backup/origin.ts';
import { verifyBackup } from './verify.ts';

const keepsNewest = { allMs: 0, dailyMs: 0, monthlyMs: 0 };

async function assertRefused(origin: TestOrigin, objects: SimObjectStore, expected: RegExp): Promise<void> {
  const before = new Map(objects.objects);
  await assert.rejects(origin.backUp(objects), expected);
  assert.deepEqual(objects.objects, before);
}

for (const lost of ['', 'backups/', 'owner']) {
  test(`a place that has lost ${lost || 'everything'} gets nothing until it is taken over`, async () => {
    const origin = new TestOrigin().fill([0]);
    const objects = new SimObjectStore(origin);
    await origin.backUp(objects);
    for (const key of objects.objects.keys()) if (key.startsWith(lost)) objects.objects.delete(key);
    await assertRefused(origin, objects, /BACKUP_PLACE_LOST: sim:\/\/objects has lost .*--take-over/);
    await origin.backUp(objects, { takesOver: true });
    await origin.backUp(objects);
  });
}

test('a first run may fail at any operation, and the place is not taken for lost or for that of a clone', async () => {
  for (let point = 0, isReached = true; isReached; point++) {
    const origin = new TestOrigin();
    origin.runsCount = 0;
    const objects = new SimObjectStore(origin);
    let count = 0;
    objects.onOperation = () => assert.ok(count++ < point);
    await origin.backUp(objects).catch(() => undefined);
    isReached = count > point;
    objects.onOperation = () => undefined;
    await origin.backUp(objects);
  }
});

test('two first runs of one node, at any distance, refuse neither', async () => {
  for (let point = 0, isReached = true; isReached; point++) {
    const origin = new TestOrigin();
    origin.runsCount = 0;
    const objects = new SimObjectStore(origin);
    let count = 0;
    objects.onOperation = async () => {
      if (count++ === point) await origin.backUp(new SimObjectStore(origin, objects.objects));
    };
    await origin.backUp(objects);
    isReached = count > point;
  }
});

test('a clone is refused once its original has made a backup, and the original once the clone has taken over', async () => {
  const original = new TestOrigin().fill([0]);
  const clone = new TestOrigin().fill([0]);
  const objects = new SimObjectStore(original);
  original.runsCount = 0;
  await original.backUp(objects);
  clone.runsCount = original.runsCount;
  await original.backUp(objects);
  for (let attempt = 0; attempt < 2; attempt++)
    await assertRefused(clone, objects, /OTHER_OWNER: .*another copy of this node/);
  await clone.backUp(objects, { takesOver: true });
  await clone.backUp(objects);
  await assertRefused(original, objects, /OTHER_OWNER: .*another copy of this node/);
});

/** Replaces no object, and removes none in its first days. */
function lockedBucket(origin: TestOrigin, lockDays: number): SimObjectStore {
  const objects = new SimObjectStore(origin);
  objects.onOperation = ({ kind, key, when }) => {
    const found = when === 'before' && objects.objects.get(key);
    if (found && (kind === 'put' || (kind === 'remove' && origin.time < found.writtenMs + lockDays * dayMs))) {
      throw new TimbalaError('OBJECTS_DENIED', `${key} is locked`);
    }
  };
  return objects;
}

test('in a locked bucket, runs are continued and finished, and a prune removes what it may', async () => {
  const origin = new TestOrigin().fill([0, 1, 2]);
  const objects = lockedBucket(origin, 10);
  const stop = new AbortController();
  const onProgress = ({ span }: { span: string }): void => {
    origin.time += 3 * minuteMs;
    if (span === '2026-01-27') stop.abort(new Error('stopped'));
  };
  await assert.rejects(origin.backUp(objects, { signal: stop.signal, onProgress }), /stopped/);
  assert.equal((await origin.backUp(objects)).saved.length, 1);
  for (const [run, expected] of [0, 1, 1].entries()) {
    origin.time += 6 * dayMs;
    origin.set({ __name__: 'up', job: 'a' }, borderMs, run);
    const { list } = await origin.backUp(objects);
    const { backups, denial } = await pruneBackups(objects, keepsNewest);
    assert.deepEqual([backups.length, /locked/.test(String(denial))], [expected, true]);
    assert.equal((await chooseBackup(objects, undefined)).name, list.name);
    for (const { name, state } of (await readHistory(objects)).lists) {
      if (state === 'complete')
        assert.deepEqual((await verifyBackup(objects, await chooseBackup(objects, name), scratch())).faults, []);
    }
  }
});

test('a locked bucket is taken over, and back, also after its lock was lifted', async () => {
  const first = new TestOrigin();
  const second = new TestOrigin();
  second.id = 'b'.repeat(32);
  const objects = lockedBucket(first, Infinity);
  await first.backUp(objects);
  for (const [turn, next] of [second, first, second, first, second].entries()) {
    if (turn === 3) objects.onOperation = () => undefined;
    await assertRefused(next, objects, /BACKUP_OTHER_OWNER/);
    await next.backUp(objects, { takesOver: true });
    await next.backUp(objects);
  }
});

test('keys that may not write fail the run', async () => {
  const origin = new TestOrigin();
  const objects = new SimObjectStore(origin);
  await origin.backUp(objects);
  objects.onOperation = ({ kind }) => {
    if (kind === 'put') throw new TimbalaError('OBJECTS_DENIED', 'read only');
  };
  await assertRefused(origin, objects, /read only/);
  origin.id = 'b'.repeat(32);
  await assert.rejects(origin.backUp(objects, { takesOver: true }), /read only/);
});

// Who may remove objects: snapshots, copies of a data directory, clones of its disk, and stores that are lost.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs } from '../../src/base/index.ts';
import { BucketStore, usualAfterMs } from './store.ts';

async function passTogether(hoursCount: number, ...stores: BucketStore[]): Promise<void> {
  for (let hour = 0; hour < hoursCount; hour++) for (const store of stores) await store.pass(hourMs);
}

const movedStore = async (): Promise<BucketStore> => (await BucketStore.filled()).configure();

test('a snapshot holds its objects until it is removed', async () => {
  const store = await movedStore();
  const name = await store.run(store.compactor.snapshot());
  const whole = new Map(store.model);
  await store.delete(1);
  await store.pass(16 * hourMs);
  const started = await store.startFrom(store.world.disk.afterCrash(undefined).below(`snapshots/${name}`));
  for (const [key, bits] of whole) started.model.set(key, bits);
  await started.assertWhole();
  store.world.disk.removeTree(`snapshots/${name}`);
  await store.pass(16 * hourMs);
  assert.deepEqual(store.inBucket(), store.named());
});

for (const [kind, identity] of [
  ['copy of a directory', 'copy'],
  ['clone of a disk', 'original'],
] as const) {
  test(`a ${kind} and its original change their samples, and each keeps all of its own`, async () => {
    const original = await movedStore();
    const objects = new Map(original.bucket.stored.entries().filter(([key]) => key.startsWith('parts/')));
    const copy = await (await original.copy({ identity })).configure();
    const second = await (await original.copy({ identity: 'second' })).configure();
    await copy.delete(1);
    await passTogether(16, copy, original);
    assert.notEqual(copy.moves.store, original.moves.store);
    assert.equal(copy.named().filter((name) => original.named().includes(name)).length, 0);
    for (const [key, object] of objects) assert.equal(original.bucket.stored.get(key), object);
    await Promise.all([original.assertWhole('the original'), copy.assertWhole('the copy')]);
    await original.delete(2);
    await passTogether(16, original);
    await Promise.all([original.assertWhole('the original'), second.assertWhole('a copy that has stopped')]);
  });
}

test('a directory that has moved uploads nothing again, and frees its old objects once they are given up', async () => {
  const before = await movedStore();
  const store = await (await before.copy({ identity: 'new disk' })).configure();
  assert.deepEqual(
    store.bucket.requests.filter(({ kind }) => kind === 'put'),
    [{ kind: 'put', key: `stores/${store.moves.store}` }],
  );
  const { moves } = store.compactor;
  const [old] = await store.run(moves.stores());
  assert.ok(old && !old.isOwn && old.sizeBytes > 0 && old.neededBytes === old.sizeBytes);
  assert.deepEqual(await store.run(moves.giveUp(old.store, [])), { removedBytes: 0, keptBytes: old.sizeBytes });
  await store.assertWhole();
  await store.delete(1);
  await store.pass(16 * hourMs);
  assert.deepEqual([store.inBucket(), (await store.run(moves.stores())).length], [store.named(), 1]);
  await store.assertWhole();
});

test('the objects of a lost store are removed on request, but not those of a member or of this node', async () => {
  const lost = await movedStore();
  const store = await movedStore();
  for (const [key, object] of lost.bucket.stored) store.bucket.stored.set(key, object);
  const registrationKey = `stores/${lost.moves.store}`;
  const registration = Buffer.from(store.bucket.stored.get(registrationKey)?.bytes ?? []).toString();
  store.bucket.stored.set(registrationKey, {
    bytes: Buffer.from(registration.replace('"member":""', '"member":"b"')),
    writtenMs: 0,
  });
  const giveUp = (id: string, members: string[]) => store.run(store.compactor.moves.giveUp(id, members));
  await assert.rejects(giveUp(lost.moves.store, ['b']), { code: 'BUCKET_STORE_IN_USE' });
  await assert.rejects(giveUp(store.moves.store, []), { code: 'BUCKET_STORE_IN_USE' });
  await assert.rejects(giveUp('../x', []), { code: 'BUCKET_STORE_UNKNOWN' });
  assert.equal(store.inBucket().length, 4);
  assert.ok((await giveUp(lost.moves.store, ['a'])).removedBytes > 0);
  assert.deepEqual([store.inBucket(), store.bucket.stored.has(registrationKey)], [store.named(), false]);
});

test('nothing is removed while a part that MANIFEST names is missing', async () => {
  const moved = await movedStore();
  const disk = moved.world.disk.afterCrash(undefined);
  disk.removeTree(`parts/${disk.list('parts').find(({ name }) => disk.exists(`parts/${name}/kept`))?.name}`);
  const store = await (await moved.startFrom(disk)).configure();
  await store.pass(16 * hourMs);
  assert.deepEqual(store.inBucket(), moved.named());
});

test('a process that is frozen for a day while it reads its registration removes nothing that it needs', async () => {
  const store = await movedStore();
  const { objects } = store.bucket;
  const { get } = objects;
  objects.get = async (key) => {
    objects.get = get;
    await new Promise<void>((resolve) => store.world.clock.setTimer(24 * hourMs, resolve));
    return get(key);
  };
  await store.pass(28 * hourMs);
  await store.assertWhole();
});

test('no part moves to a directory that has had the registration and is empty, also after a restart, until it has any file', async () => {
  const useDirectory = async (store: BucketStore, afterMs: number, directory = '/mnt/share'): Promise<BucketStore> => {
    store.compactor.moves.configure({ afterMs, node: 'node', directory });
    await store.pass(hourMs);
    return store;
  };
  const first = await useDirectory(await BucketStore.filled(), 1000 * usualAfterMs);
  const restart = (): Promise<BucketStore> => first.startFrom(first.world.disk.afterCrash(undefined), new Map());
  const unmounted = await useDirectory(await restart(), usualAfterMs);
  assert.match(unmounted.moves.failure, /\/mnt\/share has had objects of this node, and is empty; check .* mounted/);
  assert.equal(unmounted.bucket.stored.size, 0);
  unmounted.bucket.stored.set('note', first.bucket.stored.values().next().value ?? assert.fail());
  assert.equal((await useDirectory(unmounted, usualAfterMs)).moves.partsCount, 2);
  assert.equal((await useDirectory(await restart(), usualAfterMs, '/mnt/other')).moves.partsCount, 2);
});

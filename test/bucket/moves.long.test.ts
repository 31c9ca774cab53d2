// What a storage asks of its bucket, and when: moves, reads, changes of moved parts, and checks for damage.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, gib, hourMs, mib, minuteMs } from '../../src/base/index.ts';
import { Matcher } from '../../src/model/index.ts';
import { CellReader } from '../../src/storage/index.ts';
import { trimCache } from '../../src/storage/bucket/page-cache.ts';
import { control, readAll, startMs } from '../crash/world.ts';
import { asMember } from '../engine/aged-store.ts';
import { allSeries, BucketStore, olderMs, oldMs } from './store.ts';

const partitions = Uint32Array.from({ length: 65_536 }, (_, partition) => partition);
const totalsOf = (store: BucketStore) =>
  store.run(new CellReader(store.world.storage.reader).digestsOf(partitions, -Infinity, Infinity));
const filesOf = ({ world: { disk } }: BucketStore): string[] =>
  disk
    .list('parts')
    .map(({ name }) =>
      disk
        .list(`parts/${name}`)
        .map((file) => file.name)
        .join(' '),
    )
    .sort();

test('parts move by the age of their window, come back, and leave an empty bucket', async () => {
  const store = await BucketStore.filled();
  await store.configure(startMs - oldMs - 31 * dayMs);
  assert.equal(store.moves.partsCount, 1);
  await store.configure();
  assert.deepEqual(filesOf(store), ['index kept meta.json', 'index kept meta.json', 'index meta.json pages']);
  await store.assertWhole();
  await store.configure(Infinity);
  assert.deepEqual(new Set(filesOf(store)), new Set(['index meta.json pages']));
  assert.ok(store.inBucket().length === 2 && !store.moves.isEmpty, 'objects rest');
  await store.pass(16 * hourMs);
  assert.deepEqual([store.bucket.stored.size, store.moves.isEmpty], [0, true]);
  await store.assertWhole();
});

test('labels, series and digests never ask the bucket, and a query asks only once', async () => {
  const store = await BucketStore.filled(asMember);
  const totals = await totalsOf(store);
  await store.configure();
  store.bucket.requests.length = 0;
  const session = store.world.storage.reader.openSession();
  const request = { selectors: [allSeries], startMs: olderMs + hourMs, endMs: oldMs + hourMs };
  assert.equal((await store.run(session.series(request, control))).length, 7);
  assert.equal((await store.run(session.labelValues('series', request, control))).length, 7);
  session.close();
  assert.deepEqual(await totalsOf(store), totals);
  assert.deepEqual(store.bucket.requests, []);
  await store.query();
  assert.equal(store.bucket.requests.length, 2);
  const again = await store.copy();
  assert.deepEqual([await readAll(again.world), again.bucket.requests], [store.model, []]);
});

test('a day without changes makes no request but those of the check for damage', async () => {
  const store = await (await (await (await BucketStore.filled(asMember)).configure()).copy()).configure();
  await store.pass(16 * hourMs);
  assert.equal(store.compactor.status().partsCheckedTotal, 3);
  store.bucket.requests.length = 0;
  await store.pass(dayMs);
  assert.deepEqual(store.bucket.requests, Array(8).fill({ kind: 'get', key: `stores/${store.moves.store}` }));
});

test('small changes download little and upload nothing; a large one replaces the objects of its part only', async () => {
  const store = await (await BucketStore.filled({ ...asMember, seriesCount: 100, samplesCount: 2000 })).configure();
  const before = store.inBucket();
  const { partsBytes } = store.moves;
  store.bucket.readBytes = 0;
  await store.write([{ series: 50, timestampMs: oldMs + hourMs, bits: 1n }]);
  await store.flush();
  await store.pass(2 * minuteMs);
  assert.ok(store.bucket.readBytes < partsBytes / 10, `${store.bucket.readBytes} of ${partsBytes} bytes were read`);
  assert.deepEqual(store.inBucket(), before);
  const cold = await store.copy();
  await cold.query({ matchers: [new Matcher('series', '=~', '1.')], startMs: olderMs, endMs: olderMs + dayMs });
  assert.ok(cold.bucket.requests.length <= 4, `${cold.bucket.requests.length} requests`);

  const single = await (await BucketStore.filled()).configure();
  const named = single.named();
  await single.delete(1, oldMs, oldMs + dayMs);
  await single.pass(16 * hourMs);
  assert.equal(single.named().filter((objects) => named.includes(objects)).length, 1);
  assert.deepEqual([single.moves.partsCount, single.inBucket()], [2, single.named()]);
  await single.assertWhole();
});

test('while the bucket is away, writes and merges go on, answers have a warning, and nothing is damaged', async () => {
  const moved = await (await BucketStore.filled()).configure();
  const store = await moved.copy();
  store.bucket.faultOf = () => 'fails';
  await store.configure();
  await store.delete(1);
  for (let i = 1; i <= 4; i++) {
    await store.write([{ series: 0, timestampMs: startMs + i, bits: 1n }]);
    await store.flush();
  }
  await store.pass(hourMs);
  assert.ok(store.compactor.status().compactionsTotal > 0);
  assert.deepEqual(await store.query({ matchers: allSeries, startMs, endMs: Infinity }), { count: 5, warnings: [] });
  assert.match(
    (await store.query()).warnings.join('\n'),
    /^the bucket can't be read; samples from 2025-\S+ to 2025-\S+ may be missing[^\n]*$/,
  );
  await assert.rejects(
    readAll(store.world),
    { code: 'BUCKET_UNAVAILABLE' },
    'replicas never take it for missing samples',
  );
  assert.match(store.moves.failure, /OBJECTS_FAILED/);
  store.bucket.faultOf = () => undefined;
  await store.pass(2 * hourMs);
  assert.deepEqual(
    [(await store.query()).warnings, store.moves.failure, store.compactor.status().partsDamagedTotal],
    [[], '', 0],
  );
});

test('a lost, cut or changed object makes a part unavailable until it is back, and never damaged', async () => {
  const moved = await (await BucketStore.filled(asMember)).configure();
  const key = `parts/${moved.named()[0]}/pages.000000`;
  const { bytes } = moved.bucket.stored.get(key) ?? assert.fail();
  const spoil = (spoiled: Uint8Array) => (stored: typeof moved.bucket.stored) =>
    stored.set(key, { bytes: spoiled, writtenMs: 0 });
  const cases: [change: (stored: typeof moved.bucket.stored) => unknown, causes: string[]][] = [
    [(stored) => stored.delete(key), ['missing']],
    [spoil(bytes.slice(0, -1)), ['missing']],
    [spoil(bytes.map((byte) => ~byte)), ['wrong']],
    [(stored) => stored.clear(), ['missing', 'missing']],
  ];
  for (const [change, causes] of cases) {
    const store = await moved.copy({ isAlone: true });
    const causesOf = ({ compactor }: BucketStore): string[] => compactor.report().unreadable.map(({ cause }) => cause);
    store.compactor.attach({ reach: () => undefined, mayAbandon: () => true });
    change(store.bucket.stored);
    await (await store.configure()).pass(minuteMs);
    assert.deepEqual([causesOf(store), store.compactor.status().partsDamagedTotal, store.world.fatal], [causes, 0, []]);
    assert.equal((await store.query()).warnings.length, 1);
    if (causes.length === 2)
      assert.deepEqual([store.bucket.stored.size, /not the bucket/.test(store.moves.failure)], [0, true]);
    assert.deepEqual(causesOf(await store.copy({ isAlone: true })), causes, 'a restart does not forget it');
    for (const [name, object] of moved.bucket.stored)
      if (name.startsWith('parts/')) store.bucket.stored.set(name, object);
    await store.pass(10 * minuteMs);
    assert.deepEqual([causesOf(store), (await store.query()).warnings, store.moves.failure], [[], [], '']);
  }
});

test('a damaged part does not move, and a damaged cache is read around', async () => {
  const store = await BucketStore.filled();
  const overwrite = (path: string): void => store.world.disk.open(path, 'write').write(new Uint8Array(64).fill(1), 100);
  overwrite(`parts/${store.world.disk.list('parts')[0]?.name}/pages`);
  await store.configure();
  assert.deepEqual([store.moves.partsCount, store.compactor.status().partsDamagedTotal], [1, 1]);

  const sound = await (await BucketStore.filled()).configure();
  await sound.query();
  const { disk } = sound.world;
  for (const { name } of disk.list('cache/new'))
    disk.open(`cache/new/${name}`, 'write').write(new Uint8Array(64).fill(1), 100);
  assert.deepEqual((await (await sound.copy()).query()).warnings, []);
});

test('the cache keeps to a tenth of the free space, drops what was not used, and takes nothing of a small rest', async () => {
  const store = await (
    await BucketStore.filled({ seriesCount: 100, samplesCount: 2000, windowsMs: [oldMs] })
  ).configure();
  const { disk } = store.world;
  const present = new Set(store.named());
  await store.query();
  const { sizeBytes } = trimCache(disk, present);
  assert.ok(sizeBytes > mib);
  disk.capacityBytes = gib;
  disk.capacityBytes += 15 * sizeBytes - disk.freeBytes();
  assert.equal(trimCache(disk, present).sizeBytes, sizeBytes);
  assert.ok(disk.exists('cache/old') && !disk.exists('cache/new'));
  const used = await store.copy();
  await used.query({ matchers: [new Matcher('series', '=', '0')], startMs: oldMs, endMs: oldMs + hourMs });
  used.world.disk.capacityBytes -= 10 * sizeBytes;
  assert.deepEqual([used.bucket.requests, trimCache(used.world.disk, present).sizeBytes], [[], mib / 4]);
  await used.query();
  assert.equal(trimCache(used.world.disk, present).sizeBytes, mib / 4);
  assert.equal(trimCache(used.world.disk, new Set()).sizeBytes, 0);
});

test('a node empties its cache by itself when its disk fills', async () => {
  const store = await (await BucketStore.filled()).configure();
  const { disk } = store.world;
  await store.query();
  await store.pass(minuteMs);
  assert.ok(store.moves.cacheBytes > 0);
  disk.capacityBytes = gib;
  disk.capacityBytes += store.moves.cacheBytes - disk.freeBytes();
  await store.pass(minuteMs);
  assert.deepEqual([store.moves.cacheBytes, disk.exists('cache/new'), disk.exists('cache/old')], [0, false, false]);
});

test('the limit by size counts only the disk, and retention by time removes objects', async () => {
  const filling = { seriesCount: 20, samplesCount: 2000 };
  const moved = await (await BucketStore.filled(filling)).configure();
  const { partsBytes } = moved.compactor.status();
  assert.ok(partsBytes < moved.moves.partsBytes / 2);
  const limited = await moved.copy({ isAlone: true, options: { retentionBytes: partsBytes } });
  await (await limited.configure()).assertWhole();
  const short = await (await moved.copy({ options: { retentionMs: startMs - oldMs } })).configure();
  for (let hour = 0; short.moves.partsCount === 2 && hour < 72; hour++) await short.pass(hourMs);
  await short.pass(16 * hourMs);
  assert.deepEqual([short.moves.partsCount, short.inBucket()], [1, short.named()]);
});

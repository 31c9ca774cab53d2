// Small deletes and late samples rewrite no large part. What stays hidden in parts must stay right, and must not pile up without bound.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs } from '../../src/base/index.ts';
import { pendingDeletesMax } from '../../src/storage/compactor/delete-work.ts';
import { HeadReader } from '../../src/wasm/index.ts';
import { control, readAll, startMs } from '../crash/world.ts';
import { AgedStore, oldWindowsMs, seriesCount } from './aged-store.ts';
import { oneLane } from '../support/lanes.ts';

const [firstMs = 0, , thirdMs = 0] = oldWindowsMs;
const at = (timeMs: number): { fromMs: number; toMs: number } => ({ fromMs: timeMs, toMs: timeMs });
const statusOf = (store: AgedStore) => store.world.storage.compactor.status();

test('deleting one sample rewrites no part, and only its part is rewritten on request', async () => {
  for (const request of ['cleanDeleted', 'compactNow'] as const) {
    const store = await AgedStore.filled({ limits: oneLane });
    await store.write([{ series: 77, timestampMs: thirdMs - dayMs, bits: 1n }]);
    for (let series = 0; series < seriesCount; series++) {
      await store.write([{ series, timestampMs: thirdMs - dayMs, bits: 1n }]);
    }
    await store.flush();
    await store.run(store.world.storage.compactor.compactNow());
    const ids = await store.partIds();
    const expected = await readAll(store.world);
    // Without a start and an end, the delete concerns every part.
    await store.delete(77);
    expected.delete(`77 ${thirdMs - dayMs}`);
    await store.rest(2 * hourMs);
    await store.restart();
    await store.rest();
    assert.deepEqual(await store.partIds(), ids);
    assert.deepEqual(await readAll(store.world), expected);
    assert.equal(store.world.storage.compactor.report().usage.deletes[0]?.partsCount, 1);

    await store.run(store.world.storage.compactor[request]());
    await store.rest();
    assert.equal((await store.partIds()).filter((id) => !ids.includes(id)).length, 1, request);
    assert.equal(statusOf(store).partSamplesCount, expected.size);
    assert.equal(statusOf(store).tombstonesCount, 0);
  }
});

test('a part is rewritten when deletes and drops together hide a tenth of it', async () => {
  const store = await AgedStore.filled({ limits: oneLane });
  const ids = await store.partIds();
  await store.drop([0, 1]);
  await store.delete('2', { fromMs: firstMs, toMs: firstMs + 10 * dayMs });
  await store.rest();
  assert.deepEqual(await store.partIds(), ids);
  await store.delete('2|3|4', { fromMs: firstMs + hourMs, toMs: firstMs + 15 * dayMs });
  await store.rest();
  assert.deepEqual(
    (await store.partIds()).filter((id) => ids.includes(id)),
    ids.slice(1),
  );
  await store.drop([5, 6, 7, 8, 9]);
  await store.rest();
  assert.equal(statusOf(store).partSamplesCount, (await readAll(store.world)).size, 'the disk is free of them');
  assert.equal(statusOf(store).dropsCount, 0);
});

test('one late sample rewrites no large part, and many are merged with each other', async () => {
  const store = await AgedStore.filled();
  const ids = await store.partIds();
  for (let count = 1; count <= 10; count++) {
    await store.write([{ series: count, timestampMs: firstMs + count, bits: 1n }]);
    await store.flush();
    await store.rest(count === 1 ? 2 * hourMs : undefined);
    const now = await store.partIds();
    assert.ok(ids.every((id) => now.includes(id)));
    assert.ok(now.length <= ids.length + 3);
  }
});

test('a sample that is written after a delete stays while the deleted one is still on disk, and after the merge', async () => {
  const store = await AgedStore.filled();
  await store.delete(3, at(firstMs));
  await store.write([{ series: 3, timestampMs: firstMs, bits: 1n }]);
  await store.flush();
  await store.delete('nothing');
  for (const step of [
    () => store.rest(),
    () => store.restart(),
    () => store.run(store.world.storage.compactor.compactNow()),
  ]) {
    await step();
    assert.equal((await readAll(store.world, firstMs, firstMs)).get(`3 ${firstMs}`), 1n);
  }
});

test('a merge keeps samples that came after a drop, although deletes were noted and further drops came since', async () => {
  const store = await AgedStore.filled();
  await store.drop([1]);
  const again = Array.from({ length: 30 }, (_, i) => ({ series: i + 1, timestampMs: startMs - hourMs, bits: 1n }));
  await store.write(again);
  await store.flush();
  await store.drop([35]);
  await store.delete('nothing');
  await store.rest();
  await store.delete(2, at(startMs - hourMs));
  await store.run(store.world.storage.compactor.cleanDeleted());
  assert.equal((await readAll(store.world, startMs - hourMs, startMs)).size, again.length - 1);
  const old = await readAll(store.world, firstMs, firstMs);
  assert.equal(old.size, seriesCount - 2, 'what was dropped stays hidden');
});

test('deletes that hide nothing are forgotten, and those that hide little do not pile up', async () => {
  const store = await AgedStore.filled({ limits: oneLane });
  const ids = await store.partIds();
  await store.delete('nothing');
  await store.rest();
  assert.equal(statusOf(store).tombstonesCount, 0);
  for (let count = 0; count < pendingDeletesMax; count++) await store.delete(1, at(firstMs + count * hourMs));
  await store.rest();
  assert.deepEqual(await store.partIds(), ids);
  await store.delete(2, at(firstMs));
  await store.rest();
  assert.equal(statusOf(store).tombstonesCount, 0);
  assert.equal(statusOf(store).compactionsTotal, 1);
});

test('names and values of labels leave out deleted series that are still on disk', async () => {
  const store = await AgedStore.filled({ limits: oneLane });
  const valuesOf = async (name: string, fromMs: number, toMs: number, limit?: number): Promise<string[]> => {
    const session = store.world.storage.reader.openSession();
    const request = { selectors: [], startMs: fromMs, endMs: toMs, limit };
    const asked = name === '' ? session.labelNames(request, control) : session.labelValues(name, request, control);
    return store.run(asked).finally(() => session.close());
  };
  await store.delete(0);
  await store.delete(1, { fromMs: firstMs, toMs: firstMs + hourMs });
  await store.delete(1, { fromMs: firstMs + 2 * hourMs, toMs: firstMs + dayMs });
  await store.delete('.+', at(thirdMs));
  await store.rest();
  assert.equal(statusOf(store).compactionsTotal, 0);
  assert.deepEqual(await valuesOf('series', 0, startMs, 2), ['1', '10']);
  assert.deepEqual(await valuesOf('series', firstMs, firstMs + dayMs, 2), ['10', '11']);
  assert.deepEqual(await valuesOf('__name__', 0, startMs), ['m0', 'm1', 'm2']);
  assert.deepEqual(await valuesOf('', 0, startMs), ['__name__', 'series']);
  assert.deepEqual(await valuesOf('', thirdMs, thirdMs), []);
});

test('a flush of samples that lie years apart visits only the windows and series that have some', async (context) => {
  const store = await AgedStore.empty({ retentionMs: 4000 * dayMs, limits: oneLane });
  const recent = Array.from({ length: seriesCount }, (_, series) => ({ series, timestampMs: startMs, bits: 1n }));
  await store.write([{ series: 0, timestampMs: startMs - 3650 * dayMs, bits: 1n }, ...recent]);
  const reads = context.mock.method(HeadReader.prototype, 'readSeries');
  await store.flush();
  assert.ok(reads.mock.callCount() <= 2 * seriesCount + 1, `${reads.mock.callCount()} reads`);
  assert.equal((await store.parts()).length, 2);
  assert.equal((await readAll(store.world)).size, seriesCount + 1);
});

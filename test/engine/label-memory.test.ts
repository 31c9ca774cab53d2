// The labels that a query reads count against its memory limit at once, however long they are and however many parts they are in. Then only
// the query fails at its limit, not the worker with all its other queries.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { mib } from '../../src/base/index.ts';
import { columnOf, Labels, Matcher, valueIn } from '../../src/model/index.ts';
import type { ReadSession } from '../../src/storage/index.ts';
import { selectedBytes } from '../../src/storage/label-memory.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { openWorld, startMs, type World } from '../crash/world.ts';

const wire = { bodyBytesMax: 16 * mib, decompressedBytesMax: 16 * mib, cacheBytesMax: mib };
const seriesPerPart = 200;
const partsCount = 5;
const seriesCount = seriesPerPart * partsCount;
const idOf = (series: number): string => `${series}`.padStart(6, '0');

/** Series that differ only at the end of a label, a few hundred in each part. */
async function openParts(labelBytes: number): Promise<World> {
  const world = await openWorld(new SimDisk(), { limits: { headBytesMax: 64 * mib, wire } });
  for (let first = 0; first < seriesCount; first += seriesPerPart) {
    const series = Array.from({ length: seriesPerPart }, (_, i) => ({
      labels: Labels.of({ __name__: 'flood', id: idOf(first + i).padStart(labelBytes, 'x') }).pairs,
      timestampsMs: Float64Array.of(startMs),
      values: Float64Array.of(1),
    }));
    await world.clock.runUntil(world.storage.ingester.write(wrapSnappy(encodeWriteRequest(series))));
    await world.clock.runUntil(world.storage.ingester.flushNow());
  }
  assert.ok(world.storage.compactor.status().partsCount >= partsCount);
  return world;
}

type Control = Parameters<ReadSession['select']>[1];

/** The bytes that `work` has added to the query's memory and not released. */
async function chargedBytes<Result>(
  { storage, clock }: World,
  work: (session: ReadSession, control: Control) => Promise<Result>,
): Promise<{ readonly result: Result; readonly bytes: number }> {
  const session = storage.reader.openSession();
  let bytes = 0;
  const control = {
    check: () => undefined,
    addBytes: (count: number) => {
      bytes += count;
    },
  };
  const result = await clock.runUntil(work(session, control));
  session.close();
  return { result, bytes };
}

const flood = [new Matcher('__name__', '=', 'flood')];
const everything = { selectors: [flood], startMs: 0, endMs: 4e12 };

suite('the memory that a query is charged for labels', () => {
  test('includes long labels', async () => {
    const world = await openParts(5000);
    const textBytes = 5000 * seriesCount;
    for (const isWhole of [false, true]) {
      const selected = await chargedBytes(world, async (session, control) => {
        const series = (await session.select([{ matchers: flood, startMs: 0, endMs: 4e12 }], control))[0]?.series ?? [];
        return isWhole ? series.map(({ labels }) => labels) : series.map((_, i) => valueIn(columnOf(series, 'id'), i));
      });
      assert.equal(selected.result.length, seriesCount);
      assert.ok(selected.bytes >= textBytes, `${selected.bytes} bytes for samples`);
    }
    const listed = await chargedBytes(world, (session, control) => session.series(everything, control));
    assert.equal(listed.result.length, seriesCount);
    assert.ok(listed.bytes >= textBytes, `${listed.bytes} bytes for series`);
    const values = await chargedBytes(world, (session, control) => session.labelValues('id', everything, control));
    assert.equal(values.result.length, seriesCount);
    assert.ok(values.bytes >= textBytes, `${values.bytes} bytes for values`);
  });

  test('includes the series of all parts, not only of the largest', async () => {
    const world = await openParts(6);
    const { bytes } = await chargedBytes(world, (session, control) =>
      session.select([{ matchers: flood, startMs: 0, endMs: 4e12 }], control),
    );
    assert.ok(bytes >= selectedBytes * seriesCount, `${bytes} bytes for ${seriesCount} series`);
  });

  test('is small if only a few of many results are wanted', async () => {
    const world = await openParts(6);
    const request = { ...everything, limit: 3 };
    const values = await chargedBytes(world, (session, control) => session.labelValues('id', request, control));
    assert.deepEqual(values.result.slice(0, 3), [0, 1, 2].map(idOf));
    assert.ok(values.bytes < 200 * 3 * partsCount, `${values.bytes} bytes for values`);
    const series = await chargedBytes(world, (session, control) => session.series(request, control));
    assert.deepEqual(
      series.result.slice(0, 3).map((labels) => labels.get('id')),
      [0, 1, 2].map(idOf),
    );
    assert.ok(series.bytes < 1000 * 3 * partsCount, `${series.bytes} bytes for series`);
  });
});

test('a list with a limit takes nothing from parts whose series all come after it', async () => {
  const { storage, clock } = await openParts(10);
  const session = storage.reader.openSession();
  let addedCount = 0;
  const control = { check: () => undefined, addBytes: (count: number) => void (addedCount += Number(count > 0)) };
  const found = await clock.runUntil(session.series({ ...everything, limit: 100 }, control));
  session.close();
  assert.deepEqual(
    found.slice(0, 100).map((labels) => labels.get('id').slice(-6)),
    Array.from({ length: 100 }, (_, series) => idOf(series)),
  );
  assert.ok(addedCount <= 201, `${addedCount} label sets were kept`);
});

// Start timestamps in the whole storage: those of a 2.0 request are returned to queries that ask for them. Other queries never see them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../src/base/index.ts';
import { Matcher, SampleBuffer } from '../../src/model/index.ts';
import { KindsQueryable, LimitedQueryControl } from '../../src/promql/index.ts';
import { encodeSelectors } from '../../src/storage/index.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { deleteSeries, labelsOf, openWorld, startMs, type World } from '../crash/world.ts';

const intervalMs = 15_000;
const timeOf = (scrape: number): number => startMs - (100 - scrape) * intervalMs;
/** The counter starts again at every tenth scrape. Its first start is unknown. */
const startOf = (scrape: number): number => (scrape < 10 ? 0 : timeOf(scrape - (scrape % 10)) - 1000);

/** Series 1 has start timestamps, series 2 has none. */
function scrapes(first: number, end: number): Uint8Array {
  const timestampsMs = Array.from({ length: end - first }, (_, i) => timeOf(first + i));
  const values = Float64Array.from(timestampsMs, (_, i) => first + i);
  const starts = new Map(timestampsMs.map((timestampMs, i) => [timestampMs, startOf(first + i)]));
  return wrapSnappy(
    encodeSymbolizedRequest([
      { labels: labelsOf(1).pairs, timestampsMs, values, starts },
      { labels: labelsOf(2).pairs, timestampsMs, values },
    ]),
  );
}

/** For each series, the number of samples, and the start timestamps by scrape; undefined if the query got none. */
async function readStarts(world: World, withStarts: boolean): Promise<Map<string, [number, object | undefined]>> {
  const { storage, clock } = world;
  if (storage.ingester.status().replaying) await clock.runUntil(storage.ingester.replayed);
  const session = storage.reader.openSession();
  const request = { matchers: [new Matcher('series', '!=', '')], startMs: 0, endMs: 4e12, withStarts };
  const [selection] = await clock.runUntil(new KindsQueryable(session).select([request], new LimitedQueryControl()));
  const found = (selection?.series ?? []).map((series): [string, [number, object | undefined]] => {
    const samples = new SampleBuffer();
    const known = new SampleBuffer();
    const { labels, starts } = series;
    series.read(samples);
    starts?.read(known);
    const byScrape = Array.from({ length: known.count }, (_, i) => [
      ((known.timestampsMs[i] as number) - timeOf(0)) / intervalMs,
      known.values[i],
    ]);
    return [labels.get('series'), [samples.count, starts && Object.fromEntries(byScrape)]];
  });
  session.close();
  return new Map(found.sort());
}

const expected = (first: number, end: number): object =>
  Object.fromEntries(Array.from({ length: end - first }, (_, i) => [first + i, startOf(first + i)]));

test('start timestamps are read back from memory, the WAL and parts, but only by queries that ask for them', async () => {
  let world = await openWorld(new SimDisk());
  const write = (body: Uint8Array) => world.clock.runUntil(world.storage.ingester.write(body, 2));
  await write(scrapes(0, 10));
  const { written, rejections } = await write(scrapes(0, 50));
  assert.deepEqual([written, rejections], [{ samples: 100, histograms: 0, exemplars: 0 }, []]);
  const assertHolds = async (end: number): Promise<void> => {
    const first = [end, expected(10, end)] as [number, object];
    assert.deepEqual(
      [...(await readStarts(world, true))],
      [
        ['1', first],
        ['2', [end, undefined]],
      ],
    );
    assert.deepEqual(
      [...(await readStarts(world, false))],
      [
        ['1', [end, undefined]],
        ['2', [end, undefined]],
      ],
    );
  };
  await assertHolds(50);
  world = await openWorld(world.disk.afterCrash(new SeededRandom(1)), { seed: 2 });
  await assertHolds(50);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await write(scrapes(40, 90));
  await assertHolds(90);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await world.clock.runUntil(world.storage.compactor.compactNow());
  await assertHolds(90);
});

test('a delete removes start timestamps too, and they can be written again', async () => {
  const world = await openWorld(new SimDisk());
  const write = (body: Uint8Array) => world.clock.runUntil(world.storage.ingester.write(body, 2));
  await write(scrapes(10, 30));
  await world.clock.runUntil(deleteSeries(world, 1, timeOf(10), timeOf(14)));
  assert.deepEqual([...(await readStarts(world, true))][0], ['1', [15, expected(15, 30)]]);
  const { written, rejections } = await write(scrapes(10, 30));
  assert.deepEqual([written, rejections], [{ samples: 40, histograms: 0, exemplars: 0 }, []]);
  assert.deepEqual([...(await readStarts(world, true))][0], ['1', [20, expected(10, 30)]]);
});

test('a cluster that does not settle deletes skips start timestamps in their ranges, and does not count them', async () => {
  const world = await openWorld(new SimDisk(), { replication: { onLogCut: async () => new Uint8Array(0) } });
  const { ingester, compactor } = world.storage;
  await world.clock.runUntil(ingester.write(scrapes(10, 30), 2));
  const selectors = encodeSelectors([[new Matcher('series', '=', '1')]]);
  await world.clock.runUntil(compactor.applyDeletes([{ id: 'a', selectors, startMs: timeOf(10), endMs: timeOf(14) }]));
  const { written, rejections } = ingester.replication.decode(scrapes(10, 30), { version: 2 });
  assert.deepEqual(written, { samples: 35, histograms: 0, exemplars: 0 });
  assert.deepEqual(
    rejections.map(({ reason, samplesCount }) => [reason, samplesCount]),
    [['DELETED', 5]],
  );
});

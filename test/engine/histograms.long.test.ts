// Native histograms in the whole storage: read from memory, from the WAL, from parts, after a crash, after a merge, and on another node.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { hourMs, kib, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { encodeHistogram, type Labels, Matcher, SampleBuffer } from '../../src/model/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { KindsQueryable, LimitedQueryControl } from '../../src/promql/index.ts';
import { CellReader } from '../../src/storage/partitions/cell-reader.ts';
import { bytesField } from '../fixtures/wasm/wire-requests.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import {
  appendKept,
  body,
  deleteSeries,
  histogramSample,
  labelsOf,
  openWorld,
  startMs,
  type World,
} from '../crash/world.ts';

const scrapesCount = 240;
const intervalMs = minuteMs / 2;
const seriesCount = 4;

const sent = Array.from({ length: seriesCount }, (_, series) =>
  countingHistograms(new SeededRandom(series), scrapesCount, 9),
);
const timeOf = (scrape: number): number => startMs - (scrapesCount - scrape) * intervalMs;

/** One scrape of all series. */
function scrapeBody(scrape: number): Uint8Array {
  const series = sent.map((histograms, number) => {
    const [histogram] = histograms.slice(scrape) as [(typeof histograms)[number]];
    const labels = encodeLabelFields(labelsOf(number).entries());
    return bytesField(1, Buffer.concat([labels, bytesField(4, encodeHistogramMessage(histogram, timeOf(scrape)))]));
  });
  return wrapSnappy(Buffer.concat(series));
}

const write = (world: World, one: Uint8Array) => world.clock.runUntil(world.storage.ingester.write(one));
const flush = (world: World) => world.clock.runUntil(world.storage.ingester.flushNow());

interface Read {
  readonly labels: Labels;
  readonly floatsCount: number;
  readonly histograms: ReadonlyMap<number, string>;
}

/** All histograms that a query finds. */
async function readAll(world: World): Promise<Read[]> {
  const { storage, clock } = world;
  if (storage.ingester.status().replaying) await clock.runUntil(storage.ingester.replayed);
  const session = storage.reader.openSession();
  try {
    const request = { matchers: [new Matcher('series', '!=', '')], startMs: 0, endMs: 4e12 };
    const [selection] = await clock.runUntil(new KindsQueryable(session).select([request], new LimitedQueryControl()));
    return (selection?.series ?? []).map((series) => {
      const into = new SampleBuffer();
      series.read(into);
      const { timestampsMs = [], encoded = [] } = into.histograms ?? {};
      const hex = encoded.map((each) => Buffer.from(each).toString('hex'));
      return {
        labels: series.labels,
        floatsCount: into.count,
        histograms: new Map(timestampsMs.map((timestampMs, i) => [timestampMs, hex[i] ?? ''])),
      };
    });
  } finally {
    session.close();
  }
}

/** Expects the scrapes from `first` to `end − 1`. */
async function assertHolds(world: World, first = 0, end = scrapesCount): Promise<void> {
  const found = await readAll(world);
  assert.deepEqual(
    found.map(({ labels }) => labels.toString()),
    sent.map((_, series) => labelsOf(series).toString()).sort(),
  );
  for (const { labels, histograms } of found) {
    const expected = (sent[Number(labels.get('series'))] ?? []).slice(first, end);
    const encoded = expected.map((each, i) => [timeOf(first + i), Buffer.from(encodeHistogram(each)).toString('hex')]);
    assert.deepEqual([...histograms], encoded, labels.toString());
  }
}

suite('histograms in the storage', () => {
  test('are read back bit for bit from memory, from the WAL, from parts and after a merge', async () => {
    let world = await openWorld(new SimDisk());
    for (let scrape = 0; scrape < scrapesCount / 2; scrape++) await write(world, scrapeBody(scrape));
    await assertHolds(world, 0, scrapesCount / 2);
    world = await openWorld(world.disk.afterCrash(new SeededRandom(1)), { seed: 2 });
    await assertHolds(world, 0, scrapesCount / 2);
    await flush(world);
    await assertHolds(world, 0, scrapesCount / 2);
    // Late and repeated histograms, and more in another part.
    for (let scrape = scrapesCount - 1; scrape >= scrapesCount / 3; scrape--) await write(world, scrapeBody(scrape));
    await assertHolds(world);
    await flush(world);
    await world.clock.runUntil(world.storage.compactor.compactNow());
    await assertHolds(world);
    world = await openWorld(world.disk.afterCrash(new SeededRandom(2)), { seed: 3 });
    await assertHolds(world);
    assert.deepEqual(world.fatal, []);
  });

  test('a series has floats and histograms', async () => {
    const world = await openWorld(new SimDisk());
    for (let scrape = 0; scrape < 10; scrape++) await write(world, scrapeBody(scrape));
    await write(world, body([{ series: 1, timestampMs: startMs, bits: 7n }]));
    for (let i = 0; i < 2; i++) {
      const found = await readAll(world);
      assert.deepEqual(
        found.map(({ labels, floatsCount, histograms }) => [labels.get('series'), floatsCount, histograms.size]),
        [
          ['0', 0, 10],
          ['3', 0, 10],
          ['1', 1, 10],
          ['2', 0, 10],
        ],
      );
      await flush(world);
    }
  });

  test('a delete removes them', async () => {
    const world = await openWorld(new SimDisk());
    await write(world, body([{ series: 1, timestampMs: startMs, bits: 7n }]));
    for (let scrape = 0; scrape < 20; scrape++) await write(world, scrapeBody(scrape));
    await world.clock.runUntil(deleteSeries(world, '.+', timeOf(0), timeOf(9)));
    await assertHolds(world, 10, 20);
    await flush(world);
    await world.clock.runUntil(world.storage.compactor.compactNow());
    await assertHolds(world, 10, 20);
  });

  test('reach another node with their samples, both as a write of a client and as a repair', async () => {
    const [coordinator, peer, third] = [1, 2, 3].map((seed) => openWorld(new SimDisk(), { seed }));
    const from = (await coordinator) as World;
    const to = (await peer) as World;
    const repaired = (await third) as World;
    const replicationOf = ({ storage }: World) => storage.ingester.replication;
    const retried = async <Result>(world: World, work: () => Promise<Result> | Result): Promise<Result> => {
      try {
        return await world.clock.runUntil(Promise.resolve().then(work));
      } catch (error) {
        // The first histogram of a store must wait until MANIFEST allows it.
        assert.match(String(error), /LANE_BUSY/);
        await world.clock.advance(1000);
        return world.clock.runUntil(Promise.resolve().then(work));
      }
    };
    type Payload = ReturnType<ReturnType<typeof replicationOf>['payloadOf']>;
    const deliver = async (
      source: World,
      target: World,
      payload: Payload,
      origin: 'written' | 'copied',
    ): Promise<void> => {
      const definitions = replicationOf(source).definitionsOf(payload.dictionary, payload.seriesRefs);
      const { dictionary, senderRefs, ownRefs } = replicationOf(target).register(definitions);
      const refs = new Uint32Array(Math.max(...senderRefs) + 1).fill(0xffffffff);
      for (const [i, ref] of senderRefs.entries()) refs[ref] = ownRefs[i] as number;
      const { samplesCount, fingerprintSum, bytes } = payload;
      await retried(target, () =>
        replicationOf(target).appendReceived(
          { dictionary, samplesCount, fingerprintSum, bytes, ownRefs: refs },
          origin,
        ),
      );
    };
    for (let scrape = 0; scrape < 30; scrape++) {
      const decoded = await retried(from, () => replicationOf(from).decode(scrapeBody(scrape)));
      const payload = replicationOf(from).payloadOf(decoded.writeId, decoded.groups);
      await retried(from, () => appendKept(from, decoded));
      replicationOf(from).release(decoded.writeId);
      await deliver(from, to, payload, 'written');
    }
    await assertHolds(from, 0, 30);
    await assertHolds(to, 0, 30);
    await flush(to);
    const partitions = Uint32Array.from({ length: 65_536 }, (_, i) => i);
    const scan = new CellReader(to.storage.reader).scan({
      partitions,
      startMs: Math.floor(timeOf(0) / (2 * hourMs)) * 2 * hourMs,
      endMs: Number.POSITIVE_INFINITY,
      range: { first: 0, last: 0xffff_ffff },
    });
    for (;;) {
      const next = await to.clock.runUntil(scan.next());
      if (next.done) break;
      await deliver(to, repaired, next.value, 'copied');
    }
    await assertHolds(repaired, 0, 30);
  });

  test('large ones are repaired in payloads that fit into a message between nodes', async () => {
    const world = await openWorld(new SimDisk());
    const indexes = Array.from({ length: 4000 }, (_, i) => i);
    const [some] = countingHistograms(new SeededRandom(1), 1, 9);
    assert.ok(some);
    for (let i = 0; i < 20; i++) {
      const counts = indexes.map((index) => index + 0.1 + i);
      const large = { ...some, hasFloatCounts: true, positive: { indexes, counts } };
      await write(world, body([histogramSample(1, startMs - i, large)]));
    }
    const partitions = Uint32Array.from({ length: 65_536 }, (_, i) => i);
    const range = { first: 0, last: 0xffff_ffff };
    const extent = { partitions, startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY, range };
    const scan = new CellReader(world.storage.reader).scan(extent);
    let samplesCount = 0;
    for (;;) {
      const { done, value } = await world.clock.runUntil(scan.next());
      if (done) break;
      samplesCount += value.samplesCount;
      assert.ok(value.bytes.length < 128 * kib, `${value.bytes.length} bytes`);
    }
    assert.equal(samplesCount, 20);
  });
});

// A storage that receives much more than its head can hold: thousands of new series, and long labels.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { mib } from '../../src/base/index.ts';
import { Labels, Matcher, SampleBuffer } from '../../src/model/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { control, openWorld, startMs, type World } from '../crash/world.ts';
import { oneLane } from '../support/lanes.ts';

const wire = { bodyBytesMax: 16 * mib, decompressedBytesMax: 16 * mib, cacheBytesMax: mib };

interface Flood {
  readonly seriesCount: number;
  readonly seriesPerWrite: number;
  /** Length of a label of each series. */
  readonly paddingBytes: number;
}

/** A write with new series, numbered from `first` on. */
function floodBody(first: number, { seriesPerWrite, paddingBytes }: Flood): Uint8Array {
  const series = Array.from({ length: seriesPerWrite }, (_, i) => ({
    labels: Labels.of({ __name__: 'flood', id: `${first + i}`.padEnd(paddingBytes, 'x') }).pairs,
    timestampsMs: Float64Array.of(startMs),
    values: Float64Array.of(first + i),
  }));
  return wrapSnappy(encodeWriteRequest(series));
}

/** Sends a flood, and repeats refused writes. Returns the number of refusals and the largest memory of the heads. */
async function sendFlood(world: World, flood: Flood): Promise<{ refusalsCount: number; headBytes: number }> {
  let refusalsCount = 0;
  let headBytes = 0;
  for (let first = 0; first < flood.seriesCount;) {
    const body = floodBody(first, flood);
    try {
      await world.clock.runUntil(world.storage.ingester.write(body));
      first += flood.seriesPerWrite;
    } catch (error) {
      assert.match(String(error), /LANE_BUSY/);
      assert.ok(refusalsCount++ < 1000, 'a flush makes room in the end');
      await world.clock.advance(1000);
    }
    headBytes = Math.max(headBytes, world.storage.ingester.status().headBytes);
  }
  return { refusalsCount, headBytes };
}

/** Counts the series of the flood that have their one sample with the right value. */
async function countSeries({ storage, clock }: World): Promise<number> {
  const session = storage.reader.openSession();
  const request = { matchers: [new Matcher('__name__', '=', 'flood')], startMs: 0, endMs: 4e12 };
  const [selection] = await clock.runUntil(session.select([request], control));
  const samples = new SampleBuffer();
  let count = 0;
  for (const series of selection?.series ?? []) {
    series.read(samples);
    const id = Number.parseInt(series.labels.get('id'), 10);
    if (samples.count === 1 && samples.values[0] === id) count++;
  }
  session.close();
  return count;
}

suite('a head that is smaller than the data it receives', () => {
  test('accepts any number of new series with limited memory', async () => {
    const world = await openWorld(new SimDisk(), { limits: { ...oneLane, headBytesMax: 4 * mib, wire } });
    const flood = { seriesCount: 15_000, seriesPerWrite: 500, paddingBytes: 0 };
    const { headBytes } = await sendFlood(world, flood);
    assert.ok(headBytes <= 8 * mib, `${headBytes} bytes in two heads`);
    assert.equal(await countSeries(world), flood.seriesCount);
    assert.deepEqual(world.fatal, []);
  });

  test('counts the bytes of labels, not only series', async () => {
    const world = await openWorld(new SimDisk(), { limits: { ...oneLane, headBytesMax: 8 * mib, wire } });
    const flood = { seriesCount: 1000, seriesPerWrite: 100, paddingBytes: 20_000 };
    const { headBytes } = await sendFlood(world, flood);
    assert.ok(headBytes <= 16 * mib, `${headBytes} bytes in two heads`);
    assert.equal(await countSeries(world), flood.seriesCount);
  });

  test('replays a WAL that is larger than it, while ordinary series are still written', async () => {
    const before = await openWorld(new SimDisk(), { limits: { headBytesMax: 256 * mib, wire } });
    const flood = { seriesCount: 15_000, seriesPerWrite: 500, paddingBytes: 0 };
    // The first series are sent again at the end, when no head of the replay has them any more.
    await sendFlood(before, flood);
    await sendFlood(before, { ...flood, seriesCount: flood.seriesPerWrite });
    assert.equal(before.storage.compactor.status().flushesTotal, 0, 'all of it is in the log');
    const after = await openWorld(before.disk.afterCrash(undefined), {
      limits: { ...oneLane, headBytesMax: 4 * mib, wire },
    });
    const report = await after.clock.runUntil(after.storage.ingester.replayed);
    assert.deepEqual([report.seriesCount, report.samplesCount], [15_000, 15_500]);
    assert.ok(after.storage.compactor.status().flushesTotal > 1, 'it was flushed as it was read');
    assert.equal(await countSeries(after), flood.seriesCount);
    assert.deepEqual(after.fatal, []);
  });

  test('replays a request that does not fit into it', async () => {
    const before = await openWorld(new SimDisk(), { limits: { headBytesMax: 256 * mib, wire } });
    const flood = { seriesCount: 500, seriesPerWrite: 500, paddingBytes: 18_000 };
    await sendFlood(before, flood);
    const after = await openWorld(before.disk.afterCrash(undefined), {
      limits: { ...oneLane, headBytesMax: 8 * mib, wire },
    });
    await after.clock.runUntil(after.storage.ingester.replayed);
    assert.equal(await countSeries(after), flood.seriesCount);
    // If it is sent again, it is refused for good.
    await assert.rejects(after.clock.runUntil(after.storage.ingester.write(floodBody(1e6, flood))), {
      code: 'WIRE_TOO_LARGE',
    });
  });

  test('writes several parts if an index needs more than the allowed memory, and merging them comes to an end', async () => {
    const world = await openWorld(new SimDisk(), {
      limits: { wire },
      memory: { partIndexBytesMax: mib, mergeCacheBytesMax: 8 * mib },
    });
    const flood = { seriesCount: 10_000, seriesPerWrite: 500, paddingBytes: 100 };
    await sendFlood(world, flood);
    await world.clock.runUntil(world.storage.ingester.flushNow());
    const { partsCount } = world.storage.compactor.status();
    assert.ok(partsCount > 2, `${partsCount} parts`);
    await world.clock.runUntil(world.storage.compactor.compactNow());
    assert.equal(await countSeries(world), flood.seriesCount);
  });

  test('writes one index at a time, whatever is flushed and merged at once', async () => {
    const disk = new SimDisk();
    const world = await openWorld(disk, {
      limits: { ...oneLane, headBytesMax: 4 * mib, wire },
      memory: { partIndexBytesMax: mib, mergeCacheBytesMax: 8 * mib },
    });
    const { ingester, compactor } = world.storage;
    disk.trace = [];
    const flood = { seriesCount: 15_000, seriesPerWrite: 500, paddingBytes: 0 };
    // Meanwhile, full heads are flushed.
    const compacted = compactor.compactNow();
    await sendFlood(world, flood);
    await world.clock.runUntil(
      Promise.all([compacted, ingester.flushNow(), compactor.compactNow(), ingester.flushNow()]),
    );
    const writing = new Set<string>();
    let partsCount = 0;
    for (const operation of disk.trace) {
      const [, kind, part] = /^(make|sync|remove)-directory (parts\/\d+\.tmp)$/.exec(operation) ?? [];
      if (!kind || !part) continue;
      if (kind === 'make') {
        writing.add(part);
        partsCount++;
      } else writing.delete(part);
      assert.ok(writing.size <= 1, `${[...writing].join(' and ')} are written at the same time`);
    }
    assert.ok(partsCount > 4, `${partsCount} parts`);
    const { flushesTotal, compactionsTotal } = compactor.status();
    assert.ok(flushesTotal > 2 && compactionsTotal > 0, `${flushesTotal} flushes, ${compactionsTotal} merges`);
    assert.equal(await countSeries(world), flood.seriesCount);
  });
});

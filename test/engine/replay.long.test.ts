// A member replays a WAL of many frames in batches: what it finds, how often its lanes work, and what it logs meanwhile.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib, present, secondMs, windowMs } from '../../src/base/index.ts';
import { batchBytesMax } from '../../src/storage/log/frame-batches.ts';
import { frameHeaderBytes, frameTypes } from '../../src/storage/log/frame.ts';
import { GenerationReader, listSegments } from '../../src/storage/log/log-reader.ts';
import { Lanes } from '../../src/wasm/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import {
  appendKept,
  body,
  openWorld,
  quietLog,
  readAll,
  type Sample,
  startMs,
  type World,
  type WorldOptions,
} from '../crash/world.ts';
import { asMember } from './aged-store.ts';

const seriesPerTarget = 250;
const targetsCount = 20;
const scrapesCount = 24;
/** A target has all its scrapes before the next begins, so series are defined all over the WAL. */
const requests = Array.from({ length: scrapesCount * targetsCount }, (_, request) => {
  const target = Math.floor(request / scrapesCount);
  const timestampMs = startMs - 7 * windowMs + ((request % scrapesCount) * windowMs) / 4;
  const samples: Sample[] = [];
  for (let series = target * seriesPerTarget; samples.length < seriesPerTarget; series++) {
    samples.push({ series, timestampMs, bits: BigInt(series + request) });
  }
  return { target, samples, cells: [] as number[] };
});

const writer = await openWorld(new SimDisk(), { ...asMember, limits: { lanesCount: 1 } });
for (const request of requests) {
  const { replication } = writer.storage.ingester;
  const { writeId, groups } = replication.decode(body(request.samples));
  request.cells.push(...(await writer.clock.runUntil(appendKept(writer, { writeId, groups }))).cells);
}

const restart = (options: WorldOptions, disk = writer.disk.afterCrash(undefined)): Promise<World> =>
  openWorld(disk, { ...asMember, ...options });

async function assertHolds(world: World, expected: typeof requests): Promise<void> {
  const { ingester } = world.storage;
  const { cells } = await world.clock.runUntil(ingester.replayedCells());
  assert.deepEqual(cells.sort(), Float64Array.from(new Set(expected.flatMap((each) => each.cells))).sort());
  const samples = expected.flatMap((each) => each.samples);
  assert.equal((await ingester.replayed).samplesCount, samples.length);
  const found = await readAll(world);
  assert.equal(found.size, samples.length);
  for (const { series, timestampMs, bits } of samples) assert.equal(found.get(`${series} ${timestampMs}`), bits);
}

for (const lanesCount of [1, 4]) {
  test(`${lanesCount} lanes get many frames at once, and have every sample and cell`, async ({ mock }) => {
    const append = mock.method(Lanes.prototype, 'append');
    const world = await restart({ limits: { lanesCount, seriesForLanes: 0 } });
    await assertHolds(world, requests);
    const { sizeBytes } = await world.storage.ingester.replayed;
    assert.ok(append.mock.callCount() <= 2 + sizeBytes / batchBytesMax, `${append.mock.callCount()} appends`);
  });
}

test('a head that is too small for a batch takes its frames one by one, and does not grow', async ({ mock }) => {
  const append = mock.method(Lanes.prototype, 'append');
  await assertHolds(await restart({ limits: { lanesCount: 1, headBytesMax: 4 * mib } }), requests);
  assert.ok(append.mock.calls.some(({ error }) => error));
  for (const call of append.mock.calls) assert.equal((call.this as Lanes).stats().bytesMax, 4 * mib);
});

test('damaged frames cost only their own samples and series, not their batch', async () => {
  const disk = writer.disk.afterCrash(undefined);
  const reader = new GenerationReader(disk, 0, 1, listSegments(disk, 0));
  const frames = [];
  for (let frame = reader.next(); frame; frame = reader.next()) frames.push(frame);
  reader.close();
  const byType = Map.groupBy(frames, ({ type }) => type);
  const lostRequest = 7;
  const lostTarget = 3;
  for (const frame of [byType.get(frameTypes.samples)?.[lostRequest], byType.get(frameTypes.series)?.[lostTarget]]) {
    const { path, offset } = present(frame, 'frame').place;
    const file = disk.open(path, 'write');
    file.write(new Uint8Array(8).fill(0xff), offset + frameHeaderBytes);
    file.close();
  }
  const world = await restart({ limits: { lanesCount: 4, seriesForLanes: 0 } }, disk);
  const kept = requests.filter(({ target }, request) => request !== lostRequest && target !== lostTarget);
  await assertHolds(world, kept);
  const { damage } = await world.storage.ingester.replayed;
  assert.match(damage.map(({ text }) => text).join('\n'), /^.*lost 1 frames.*\n.*lost 1 frames.*\n6000 rows .*$/);
});

test('a replay logs its progress every five seconds', async ({ mock }) => {
  const append = mock.method(Lanes.prototype, 'append');
  const clock = new SimClock(startMs);
  mock.method(clock, 'monotonicMs', () => 3 * secondMs * append.mock.callCount());
  const info = mock.fn(quietLog.info);
  const log = { ...quietLog, info, child: () => log };
  const world = await restart({ clock, log });
  const report = await clock.runUntil(world.storage.ingester.replayed);
  const lines = info.mock.calls.flatMap(({ arguments: [event, fields] }) =>
    event === 'log-replaying' ? [fields] : [],
  );
  assert.deepEqual([append.mock.callCount(), lines.length], [6, 3]);
  for (const { percent, sizeBytes, samplesCount } of lines as Record<string, unknown>[]) {
    assert.equal(sizeBytes, report.sizeBytes);
    assert.ok(Math.abs(Number(percent) - (100 * Number(samplesCount)) / report.samplesCount) < 5, `${percent} %`);
  }
});

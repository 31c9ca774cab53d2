// If a part is damaged, queries leave it out and say so, replicas refuse to read it, and everything else continues.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { Matcher, SampleBuffer } from '../../src/model/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { identifyStore, CellReader } from '../../src/storage/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { SimRandom } from '../../sim/random.ts';
import { body, control, openWorld, type Sample, startMs, type World } from '../crash/world.ts';
import { oneLane } from '../support/lanes.ts';

const sample = (series: number, timestampMs: number): Sample => ({ series, timestampMs, bits: BigInt(timestampMs) });

async function read(world: World, fromMs: number, toMs: number): Promise<number> {
  const session = world.storage.reader.openSession();
  try {
    const request = { matchers: [new Matcher('series', '!=', '')], startMs: fromMs, endMs: toMs };
    const [selection] = await world.clock.runUntil(session.select([request], control));
    const buffer = new SampleBuffer();
    let count = 0;
    for (const series of selection?.series ?? []) {
      series.read(buffer);
      count += buffer.count;
    }
    return count;
  } finally {
    session.close();
  }
}

test('a damaged part is an error for replicas that copy or compare it, and other parts are still merged', async () => {
  const clock = new SimClock(startMs);
  const world = await openWorld(new SimDisk(), { clock });
  const damagedMs = startMs - 90 * dayMs;
  const soundMs = startMs - 3 * dayMs;
  for (let i = 0; i < 4; i++) {
    const samples = [0, 1, 2].flatMap((series) => [sample(series, damagedMs + i), sample(series, soundMs + i)]);
    await clock.runUntil(world.storage.ingester.write(body(samples)));
    await clock.runUntil(world.storage.ingester.flushNow());
  }
  await clock.runUntil(world.storage.close());
  const disk = world.disk.afterCrash(undefined);
  const [first] = disk.list('parts').map(({ name }) => name);
  for (const { name } of disk.list(`parts/${first}`)) {
    const file = disk.open(`parts/${first}/${name}`, 'write');
    const middle = Math.floor(file.sizeBytes() / 3);
    file.write(Uint8Array.of(0xde, 0xad, 0xbe, 0xef), middle);
    file.sync();
  }
  const after = await openWorld(disk, { clock });
  await assert.rejects(read(after, damagedMs - hourMs, damagedMs + hourMs), /PART_CORRUPT.*parts\/1/);
  assert.equal(await read(after, soundMs - hourMs, soundMs + hourMs), 12);
  const before = after.storage.compactor.status().partsCount;
  // A merge that an operator asks for does not fail either.
  await clock.runUntil(after.storage.compactor.compactNow());
  await clock.advance(20 * minuteMs);
  assert.ok(after.storage.compactor.status().partsCount < before, 'the sound window was merged');
  assert.equal(await read(after, soundMs - hourMs, soundMs + hourMs), 12);
  await assert.rejects(read(after, damagedMs - hourMs, damagedMs + hourMs), /PART_CORRUPT/);
});

/** Reads everything as PromQL does, with the warnings about missing samples. */
async function query({ clock, storage }: World): Promise<{ count: number; labels: number; warnings: string }> {
  const session = storage.reader.openQuerySession();
  try {
    const request = { matchers: [new Matcher('series', '!=', '')], startMs: 0, endMs: startMs };
    const labelRequest = { selectors: [], startMs: 0, endMs: startMs };
    const values = await clock.runUntil(session.labelValues('series', labelRequest, control));
    await clock.runUntil(session.series(labelRequest, control));
    const [selection] = await clock.runUntil(session.select([request], control));
    const buffer = new SampleBuffer();
    let count = 0;
    for (const series of selection?.series ?? []) {
      series.read(buffer);
      count += buffer.count;
    }
    return { count, labels: values.length, warnings: session.warnings().join() };
  } finally {
    session.close();
  }
}

test('a query returns what is not damaged, and names the damaged part each time', async () => {
  const clock = new SimClock(startMs);
  const disk = await withParts(clock);
  const harms: Readonly<Record<string, (rotten: SimDisk) => void>> = {
    pages: (rotten) => damage(rotten, 'parts/1/pages'),
    index: (rotten) => damage(rotten, 'parts/1/index'),
    'meta.json': (rotten) => damage(rotten, 'parts/1/meta.json'),
    'a missing file': (rotten) => rotten.removeFile('parts/1/pages'),
    'a missing directory': (rotten) => rotten.removeTree('parts/1'),
  };
  for (const [what, harm] of Object.entries(harms)) {
    const rotten = disk.afterCrash(undefined);
    harm(rotten);
    const world = await openWorld(rotten, { clock });
    for (let asked = 0; asked < 2; asked++) {
      const { count, labels, warnings } = await query(world);
      assert.ok(count >= 3 && count < 6, `${what}: ${count} samples`);
      assert.equal(labels, 3, what);
      assert.match(warnings, /^data file 1 is damaged; samples from 2026-03-05T.* may be missing \(.*parts\/1/, what);
    }
    await clock.runUntil(world.storage.close());
  }
});

test('an operator can give up a part by its name, and the warnings then stop', async () => {
  const clock = new SimClock(startMs);
  const disk = await withParts(clock);
  damage(disk, 'parts/1/pages');
  disk.rename('parts/1', 'parts/1.damaged');
  const world = await openWorld(disk, { clock });
  assert.deepEqual(await query(world), { count: 3, labels: 3, warnings: '' });
  assert.ok(disk.exists('parts/1.damaged/pages'));
});

const replication = { onLogCut: async (): Promise<Uint8Array> => new Uint8Array() };

/** A directory with parts in two windows. */
async function withParts(clock: SimClock): Promise<SimDisk> {
  const world = await openWorld(new SimDisk(), { clock, replication, limits: oneLane });
  for (const timeMs of [startMs - 90 * dayMs, startMs - 3 * dayMs]) {
    await clock.runUntil(world.storage.ingester.write(body([0, 1, 2].map((series) => sample(series, timeMs)))));
    await clock.runUntil(world.storage.ingester.flushNow());
  }
  identifyStore(world.storage.ingester.state, new SimRandom(1), world.disk.identity(), []);
  await clock.runUntil(world.storage.close());
  return world.disk.afterCrash(undefined);
}

function damage(disk: SimDisk, file: string): void {
  const opened = disk.open(file, 'write');
  // More than the padding between two blocks.
  const bytes = new Uint8Array(16);
  const middle = Math.floor(opened.sizeBytes() / 3);
  opened.read(bytes, middle);
  opened.write(
    bytes.map((byte) => byte ^ 16),
    middle,
  );
  opened.sync();
  opened.close();
}

const storeOf = (world: World): string =>
  identifyStore(world.storage.ingester.state, new SimRandom(2), world.disk.identity(), []).id;

test('every part is checked now and then, and damage that no query has met is found and counted', async () => {
  const clock = new SimClock(startMs);
  const disk = await withParts(clock);
  const sound = await openWorld(disk, { clock });
  await clock.advance(10 * minuteMs);
  const { partsCheckedTotal, partsDamagedTotal } = sound.storage.compactor.status();
  assert.deepEqual([partsCheckedTotal, partsDamagedTotal], [2, 0]);
  await clock.runUntil(sound.storage.close());
  for (const file of ['pages', 'index', 'meta.json']) {
    const rotten = disk.afterCrash(undefined);
    damage(rotten, `parts/${rotten.list('parts').at(-1)?.name}/${file}`);
    const world = await openWorld(rotten, { clock });
    await clock.advance(10 * minuteMs);
    assert.equal(world.storage.compactor.status().partsDamagedTotal, 1, file);
    assert.deepEqual(world.fatal, [], 'a node by itself keeps what can still be read');
    await clock.runUntil(world.storage.close());
  }
});

test('in a cluster, a damaged part makes the directory a new store without it, also after a crash at any operation', async () => {
  const clock = new SimClock(startMs);
  const source = await withParts(clock);
  damage(source, 'parts/1/pages');
  const id = storeOf(await openWorld(source.afterCrash(undefined), { clock, replication }));
  const soundMs = startMs - 3 * dayMs;
  let operations = 1;
  for (let atOperation = 0; atOperation <= operations; atOperation++) {
    const disk = source.afterCrash(undefined);
    const world = await openWorld(disk, { clock, replication });
    world.storage.compactor.attach({ reach: () => undefined, mayAbandon: () => true });
    const before = disk.operationsCount;
    if (atOperation > 0) disk.fault = { atOperation: before + atOperation, kind: 'crash' };
    await assert.rejects(read(world, startMs - 91 * dayMs, startMs - 89 * dayMs), { code: 'PART_CORRUPT' });
    await clock.advance(1000);
    if (atOperation === 0) {
      operations = disk.operationsCount - before;
      assert.match(String(world.fatal), /STORE_DAMAGED.*parts\/1\/pages/);
    }
    const after = disk.afterCrash(new SeededRandom(atOperation + 1));
    // If the part is still there, the process finds the damage again.
    const again = await openWorld(after, { clock, replication });
    const isThere = again.storage.compactor.status().partsCount === 2;
    if (!isThere) {
      assert.notEqual(
        storeOf(again),
        id,
        `operation ${atOperation}: acknowledged samples are gone from the same store`,
      );
      assert.ok(after.exists('parts/1.damaged'), 'it is kept for whoever wants to look');
    }
    assert.equal(await read(again, soundMs - hourMs, soundMs + hourMs), 3);
    assert.ok(atOperation > 0 || !isThere);
  }
  assert.ok(operations > 5);
});

test('a damaged part is kept as long as no other member has its samples', async () => {
  const clock = new SimClock(startMs);
  const disk = await withParts(clock);
  damage(disk, 'parts/1/meta.json');
  const world = await openWorld(disk, { clock, replication });
  const cells = new CellReader(world.storage.reader);
  assert.equal((await clock.runUntil(cells.heldPartitions())).length, 65_536, 'whatever may be in it is held');
  await clock.advance(minuteMs);
  assert.equal(world.storage.compactor.status().partsDamagedTotal, 1);
  let isAlone = true;
  world.storage.compactor.attach({ reach: () => undefined, mayAbandon: () => !isAlone });
  await clock.advance(hourMs);
  assert.deepEqual(world.fatal, []);
  isAlone = false;
  await clock.advance(minuteMs);
  assert.match(String(world.fatal), /STORE_DAMAGED/);
});

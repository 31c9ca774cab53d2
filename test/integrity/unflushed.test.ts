// A series that no flush can write: its samples wait in unflushed/, and all else goes on.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, SeededRandom } from '../../src/base/index.ts';
import { Matcher } from '../../src/model/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, control, deleteSeries, labelsOf, openWorld, readAll, startMs, type World } from '../crash/world.ts';
import { oneLane } from '../support/lanes.ts';
import { logInto, modelOf, oldDayMs } from './support.ts';
import { failingFlushes, keptSamples, otherSamples, restarted, withKeptSeries } from './unflushed.ts';

async function warningsOf({ storage, clock }: World, series: number, fromMs = 0): Promise<readonly string[]> {
  const session = storage.reader.openQuerySession();
  const matchers = [new Matcher('series', '=', String(series))];
  await clock.runUntil(session.select([{ matchers, startMs: fromMs, endMs: 4e12 }], control));
  session.close();
  return session.warnings();
}

const keptCountOf = ({ storage }: World): number => storage.compactor.status().unflushedSamplesCount;

test('only queries for its samples warn, later flushes go on, and a start without the bug writes them', async () => {
  let world: World;
  {
    using _fault = failingFlushes();
    world = await withKeptSeries();
    assert.match(String(await warningsOf(world, 1)), /could not be written/);
    assert.deepEqual([await warningsOf(world, 2), await warningsOf(world, 1, oldDayMs + dayMs)], [[], []]);
    assert.equal(world.storage.compactor.status().partSamplesCount, otherSamples.length);
    world = await restarted(world);
    assert.equal(world.storage.ingester.status().headSamplesCount, 0, 'the WAL has gone');
    assert.equal(keptCountOf(world), keptSamples.length);
  }
  world = await restarted(world);
  assert.deepEqual(await readAll(world), modelOf([...keptSamples, ...otherSamples]));
  assert.deepEqual(world.disk.list('unflushed'), []);
});

test('deletes, drops, retention and giving up remove such samples for good', async () => {
  const [first, ...later] = keptSamples;
  const removals: [(world: World) => Promise<unknown>, typeof keptSamples][] = [
    [(world) => deleteSeries(world, 1, 0, first?.timestampMs ?? 0), later],
    [({ storage }) => storage.ingester.dropPartitions(Uint16Array.of(storage.reader.partitionOf(labelsOf(1)))), []],
    [({ storage }) => storage.compactor.giveUpUnreadable([800_000_000_001]), []],
  ];
  for (const [remove, left] of removals) {
    let world: World;
    {
      using _fault = failingFlushes();
      world = await withKeptSeries();
      await world.clock.runUntil(remove(world));
      await world.clock.runUntil(world.storage.compactor.compactNow());
      assert.equal(keptCountOf(world), left.length);
    }
    assert.deepEqual(await readAll(await restarted(world)), modelOf([...left, ...otherSamples]));
  }
  using _fault = failingFlushes();
  const { disk } = await withKeptSeries();
  const expiring = await openWorld(disk.afterCrash(undefined), { retentionMs: dayMs, clock: new SimClock(startMs) });
  await expiring.clock.runUntil(expiring.storage.ingester.write(body([{ series: 0, timestampMs: startMs, bits: 1n }])));
  await expiring.clock.advance(26 * hourMs);
  assert.deepEqual(expiring.disk.list('unflushed'), []);
});

test('a crash at any point of such a flush loses nothing', async (t) => {
  const disks: World['disk'][] = [];
  {
    using _fault = failingFlushes();
    const random = new SeededRandom(1);
    await withKeptSeries(({ disk }) => {
      for (const name of ['rename', 'removeFile', 'syncDirectory'] as const) {
        const sound = disk[name].bind(disk);
        t.mock.method(disk, name, (from: string, to: string) => {
          sound(from, to);
          if (!from.endsWith('.tmp') || from.startsWith('unflushed')) disks.push(disk.afterCrash(random));
        });
      }
    });
  }
  assert.ok(disks.length > 5);
  for (const disk of disks) {
    const world = await openWorld(disk);
    await world.clock.advance(1000);
    assert.deepEqual(await readAll(world), modelOf([...keptSamples, ...otherSamples]));
  }
});

test('if most series fail, the flush commits nothing, and the WAL keeps all', async () => {
  const lines: string[] = [];
  const samples = Array.from({ length: 40 }, (_, series) => ({ series, timestampMs: startMs, bits: 1n << 62n }));
  const world = await openWorld(new SimDisk(), { log: logInto(lines), limits: oneLane });
  await world.clock.runUntil(world.storage.ingester.write(body(samples)));
  let flushed: Promise<void>;
  {
    using _fault = failingFlushes(() => true);
    flushed = world.storage.ingester.flushNow();
    await world.clock.advance(5000);
    assert.match(lines.join('\n'), /^flush-failed .*most series/m);
    assert.deepEqual([world.storage.compactor.status().partsCount, keptCountOf(world)], [0, 0]);
    assert.deepEqual(await readAll(world), modelOf(samples));
  }
  await world.clock.runUntil(flushed);
  assert.equal(world.storage.compactor.status().partSamplesCount, samples.length);
});

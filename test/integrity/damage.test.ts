// A part whose blocks are whole, but whose samples or rollups are wrong, as a writer without checks would have left it.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { dayMs, hourMs, minuteMs, runWithoutPause } from '../../src/base/index.ts';
import { Matcher, SampleBuffer } from '../../src/model/index.ts';
import { CellReader } from '../../src/storage/index.ts';
import { openPart, PartCaches } from '../../src/storage/part/index.ts';
import { RollupWriter } from '../../src/storage/part/rollup-writer.ts';
import { kernel, bitsOf, sourceOf, testOptions } from '../fixtures/storage/parts.ts';
import { PartWriter } from '../../src/storage/part/part-writer.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, control, labelsOf, openWorld, readAll, type World } from '../crash/world.ts';
import { oneLane } from '../support/lanes.ts';
import { logInto, modelOf, oldDayMs } from './support.ts';
import { failingFlushes } from './unflushed.ts';

const timesMs = Array.from({ length: 24 * 30 }, (_, i) => oldDayMs + 2 * i * minuteMs);
const samples = [0, 1, 2].flatMap((series) =>
  timesMs.map((timestampMs, i) => ({ series, timestampMs, bits: bitsOf(i + series) })),
);

/** Its only part is written again, while `plant` is in force. */
async function withPart(plant: () => Disposable, lines: string[]): Promise<World> {
  const { storage, clock, disk: before } = await openWorld(new SimDisk(), { limits: oneLane });
  await clock.runUntil(storage.ingester.write(body(samples)));
  await clock.runUntil(storage.ingester.flushNow());
  const disk = before.afterCrash(undefined);
  const directory = `parts/${disk.list('parts')[0]?.name}`;
  disk.removeTree(directory);
  {
    using _planted = plant();
    const writer = new PartWriter(
      disk,
      directory,
      { ...testOptions, level: 1, startMs: oldDayMs, endMs: oldDayMs + dayMs },
      kernel,
    );
    const plain = [0, 1, 2].map((series) => ({
      labels: labelsOf(series),
      samples: timesMs.map((timeMs, i) => [timeMs, bitsOf(i + series)] as const),
    }));
    runWithoutPause(writer.writeAll(sourceOf(plain)));
  }
  return openWorld(disk, { log: logInto(lines) });
}

async function warningsOf({ storage, clock }: World, series: number): Promise<readonly string[]> {
  const session = storage.reader.openQuerySession();
  const matchers = [new Matcher('series', '=', String(series))];
  const [selection] = await clock.runUntil(session.select([{ matchers, startMs: 0, endMs: 4e12 }], control));
  for (const each of selection?.series ?? []) each.read(new SampleBuffer());
  session.close();
  return session.warnings();
}

test('repair sends no wrong sample, and only queries for that series warn', async () => {
  const lines: string[] = [];
  const world = await withPart(failingFlushes, lines);
  const { reader } = world.storage;
  const send = (series: number): Promise<unknown[]> => {
    const partitions = Uint32Array.of(reader.partitionOf(labelsOf(series)));
    const extent = { partitions, startMs: oldDayMs, endMs: oldDayMs + 2 * hourMs, range: { first: 0, last: 2 ** 32 } };
    return world.clock.runUntil(Array.fromAsync(new CellReader(reader).scan(extent)));
  };
  await assert.rejects(send(1), { code: 'PART_CORRUPT' });
  assert.equal((await send(2)).length, 1);
  await world.clock.advance(minuteMs);
  assert.match(lines.join('\n'), /^part-damaged /m);
  assert.match(String(await warningsOf(world, 1)), /is damaged/);
  assert.deepEqual(await warningsOf(world, 2), []);
});

function wrongRollups(t: TestContext): Disposable {
  const { add } = RollupWriter.prototype;
  const { mock } = t.mock.method(
    RollupWriter.prototype,
    'add',
    function (this: RollupWriter, ...given: Parameters<typeof add>) {
      const { values } = given[2].samples;
      const right = values[5] as number;
      values[5] = 1e9;
      add.apply(this, given);
      values[5] = right;
    },
  );
  return { [Symbol.dispose]: () => mock.restore() };
}

test('a part with wrong rollups is written again from its samples', async (t) => {
  const lines: string[] = [];
  const world = await withPart(() => wrongRollups(t), lines);
  await world.clock.advance(dayMs);
  assert.deepEqual(
    lines.map((line) => line.split(' ')[0]),
    ['derived-data-wrong'],
  );
  using part = openPart(world.disk, `parts/${world.disk.list('parts')[0]?.name}`, kernel, new PartCaches());
  assert.deepEqual(part.verify(), { derived: undefined, lacking: undefined });
  assert.deepEqual(await readAll(world), modelOf(samples));
});

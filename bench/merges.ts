// N6 and N7: what the merges of a large node cost. Nothing here depends on the speed of the machine. The planner runs alone over the
// catalog of 30 million series, and a storage in this process gets the load of S1 with a limit of ranges that is scaled down.
import { mock } from 'node:test';
import { dayMs, gib } from '../src/base/index.ts';
import { LargeNode } from '../test/fixtures/storage/large-node.ts';
import { sizeOf } from '../src/storage/compact/plan.ts';
import { CellReader, type CompactorMemory } from '../src/storage/index.ts';
import { SimClock } from '../sim/clock.ts';
import { AgedStore, asMember, watchReads } from '../test/engine/aged-store.ts';
import type { LoadBody } from './load/generator.ts';
import { progress, type Row } from './report.ts';
import type { BenchOptions } from './run.ts';
import { loadForStorage } from './storage.ts';

const seriesCount = 30_000_000;
/** One window of the largest size, and the time until it is merged. */
const daysCount = 33;
const rangesCount = 8;
const generationsCount = 3;

const row = (what: string, unit: string, value: number): Row => ({
  what,
  unit,
  figures: new Map([['timbala', value]]),
});

/** A member of a cluster that has flushed the load in several generations, and has merged them. */
async function mergedStore(bodies: readonly LoadBody[], memory: Partial<CompactorMemory>): Promise<AgedStore> {
  const clock = new SimClock(Date.now());
  const store = await AgedStore.empty({
    ...asMember,
    clock,
    memory,
    retentionMs: 36_500 * dayMs,
    limits: { wire: {} },
  });
  for (const [index, { body }] of bodies.entries()) {
    await store.run(store.world.storage.ingester.write(body));
    if ((index + 1) % Math.ceil(bodies.length / generationsCount) === 0) await store.flush();
  }
  await store.flush();
  await store.run(store.world.storage.compactor.compactNow());
  return store;
}

export async function benchMerges(options: BenchOptions): Promise<Row[]> {
  progress('N6');
  const node = new LargeNode(seriesCount).run(daysCount);
  const { name, bodies } = loadForStorage(options);
  const whole = await (await mergedStore(bodies, {})).parts();
  // Ranges are filled to between 83 and 95 per cent.
  const rangeSeriesMax = (1.12 * Math.max(...whole.map((part) => part.seriesCount))) / rangesCount;
  const store = await mergedStore(bodies, { rangeSeriesMax });
  const ranges = await store.parts();
  progress('N7');
  const reads = watchReads({ mock });
  const partitions = Uint32Array.from({ length: 65_536 }, (_, partition) => partition);
  const digests = await store.run(
    new CellReader(store.world.storage.reader).digestsOf(partitions, -Infinity, Infinity),
  );
  mock.restoreAll();
  const comparedCount = digests.reduce((sum, { samplesCount }) => sum + samplesCount, 0);
  return [
    row('N6 30 million series at 15 s: a series is written', 'times a day', node.writesPerDay),
    row('N6 30 million series at 15 s: the largest merge', 'GiB', node.mergeBytesMost / gib),
    row(
      `N6 ${name}: disk in ${ranges.length} ranges, against ${whole.length} part`,
      '×',
      sizeOf(ranges) / sizeOf(whole),
    ),
    row('N7 samples compared in these ranges', 'samples', comparedCount),
    row('N7 samples read to compare a merged window', 'samples', reads.samplesCount),
  ];
}

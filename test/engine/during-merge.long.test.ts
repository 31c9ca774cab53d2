// No other work waits for a long merge. Nothing is lost by that, whichever disk operation fails.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, present, secondMs, SeededRandom } from '../../src/base/index.ts';
import { setV8Flags } from '../../src/node/index.ts';
import { Matcher } from '../../src/model/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import type { Timer } from '../../src/ports/index.ts';
import { encodeSelectors } from '../../src/storage/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import {
  body,
  deleteSeries,
  histogramSample,
  labelsOf,
  openWorld,
  readAll,
  type Sample,
  startMs,
  type World,
  type WorldOptions,
} from '../crash/world.ts';

setV8Flags(true);

/** Time also passes during synchronous work, and in each pause, so that the ingester's timers fire. */
class SlowClock extends SimClock {
  workedMs = 0;

  override monotonicMs(): number {
    return super.monotonicMs() + this.workedMs;
  }

  override setTimer(delayMs: number, callback: () => void): Timer {
    return super.setTimer(Math.max(1, delayMs), callback);
  }
}

class ProcessEnded extends Error {}

const seriesCount = 60;
const scrapesCount = 20;
/** The merge has written the first of them before the drop, and reaches the second after it. */
const droppedSeries = [0, 8];
/** The same for the delete. */
const deletedSeries = [1, 9];
const key = ({ series, timestampMs }: Sample): string => `${series} ${timestampMs}`;

/** Noisy series that resemble each other, so that their pages are encoded against the pages of other series. */
function scrapes(count: number, fromMs: number): Sample[] {
  const random = new SeededRandom(fromMs % 1_000_003);
  return Array.from({ length: scrapesCount }, () => random.below(1e9)).flatMap((noise, scrape) => {
    const values = Float64Array.from({ length: count }, (_, series) => noise + series);
    const timestampMs = fromMs + scrape * secondMs;
    return Array.from(new BigUint64Array(values.buffer), (bits, series) => ({ series, timestampMs, bits }));
  });
}

/** A store with two parts that can be merged, and a record of what it has promised. */
class History {
  readonly world: World;
  /** Samples that may be found. */
  readonly sent = new Map<string, bigint>();
  /** Samples that must be found. */
  readonly acknowledged = new Set<string>();

  static async begin(options: WorldOptions = {}): Promise<History> {
    const clock = new SlowClock(startMs);
    // The compactor asks this before each series that it writes.
    const isInterrupted = (): boolean => {
      clock.workedMs += secondMs;
      return false;
    };
    const history = new History(await openWorld(new SimDisk(), { ...options, clock, isInterrupted }));
    await history.store(scrapes(seriesCount, startMs - 5 * hourMs));
    await history.store(scrapes(seriesCount, startMs - 3 * hourMs));
    return history;
  }

  private constructor(world: World) {
    this.world = world;
  }

  async until(work: Promise<unknown>): Promise<void> {
    const { clock, disk, fatal } = this.world;
    const state = { isSettled: false };
    void Promise.allSettled([work]).then(() => (state.isSettled = true));
    for (let turn = 0; !state.isSettled; turn++) {
      // After an error, a flush is only repeated seconds later.
      await clock.advance(turn < 100 ? 1 : secondMs);
      if (disk.crashed || fatal.length > 0) throw new ProcessEnded();
    }
    await work;
  }

  async store(samples: readonly Sample[]): Promise<void> {
    const { ingester } = this.world.storage;
    for (const sample of samples) this.sent.set(key(sample), sample.bits);
    await this.until(ingester.write(body(samples)));
    for (const sample of samples) this.acknowledged.add(key(sample));
    await this.until(ingester.flushNow());
  }

  /** The samples of these series may be missing while `removal` runs, and must be missing afterwards. */
  async #remove(series: readonly number[], removal: Promise<void>): Promise<void> {
    const keys = [...this.sent.keys()].filter((each) => series.includes(Number.parseInt(each, 10)));
    for (const each of keys) this.acknowledged.delete(each);
    await this.until(removal);
    for (const each of keys) this.sent.delete(each);
  }

  async drop(): Promise<void> {
    const { ingester, reader } = this.world.storage;
    const partitions = Uint16Array.from(droppedSeries, (series) => reader.partitionOf(labelsOf(series)));
    await this.#remove(droppedSeries, ingester.dropPartitions(partitions.sort()));
  }

  async delete(): Promise<void> {
    await this.#remove(deletedSeries, deleteSeries(this.world, deletedSeries.join('|'), 0, startMs));
  }

  /** Calls `beforeEnd` when everything but the merge is done. */
  async mergeWhileWriting(beforeEnd?: () => void): Promise<void> {
    const merged = this.world.storage.compactor.compactNow();
    merged.catch(() => undefined); // awaited below
    await this.store(scrapes(3, startMs - hourMs));
    await this.drop();
    await this.delete();
    const histogram = present(countingHistograms(new SeededRandom(1), 1, 9)[0], 'a histogram');
    await this.store([...scrapes(3, startMs - 4 * hourMs), histogramSample(seriesCount, startMs, histogram)]);
    beforeEnd?.();
    await this.until(merged);
  }

  async check(world: World, what: string): Promise<void> {
    const found = await readAll(world);
    const lost = [...this.acknowledged].filter((each) => !found.has(each));
    const wrong = [...found].filter(([each, bits]) => this.sent.get(each) !== bits);
    assert.deepEqual({ what, lost, wrong }, { what, lost: [], wrong: [] });
  }
}

test('flushes, a drop, a delete and the first histogram are done while a merge is still running', async () => {
  const history = await History.begin();
  const { compactor } = history.world.storage;
  await history.mergeWhileWriting(() => {
    const { status, work } = compactor.report();
    assert.deepEqual([status.flushesTotal, status.compactionsTotal, work?.kind], [4, 0, 'merge']);
    assert.ok(work && work.samplesDoneCount > 0 && work.samplesDoneCount < work.samplesCount);
  });
  await history.check(history.world, 'after the merge');
  const { status, work } = compactor.report();
  assert.deepEqual([status.partsCount, status.partSamplesCount, work], [1, history.sent.size, undefined]);
});

test('a delete that comes while a writer flushes applies to the result', async () => {
  const history = await History.begin({ writersCount: 1 });
  const { storage, clock } = history.world;
  const stored = history.store(scrapes(seriesCount, startMs - hourMs));
  const isUnderWay = (): boolean => (storage.compactor.report().work?.samplesDoneCount ?? 0) > 2 * scrapesCount;
  await new Promise<void>((resolve) => storage.compactor.watchWork(() => isUnderWay() && resolve()));
  const selectors = encodeSelectors([[new Matcher('series', '=', '0')]]);
  await storage.compactor.applyDeletes([{ id: 'during the flush', selectors, startMs: 0, endMs: startMs }]);
  assert.equal(storage.compactor.status().flushesTotal, 2);
  await stored;
  const found = await readAll({ storage, clock });
  assert.equal(found.size, 3 * (seriesCount - 1) * scrapesCount);
});

test('a snapshot is complete while a merge is still running', async () => {
  const history = await History.begin();
  const { disk, storage } = history.world;
  const merged = storage.compactor.compactNow();
  await history.store(scrapes(3, startMs - hourMs));
  const name = storage.compactor.snapshot();
  await history.until(name);
  assert.equal(storage.compactor.status().compactionsTotal, 0);
  await history.until(merged);
  await history.check(await openWorld(disk.below(`snapshots/${await name}`)), 'the snapshot');
});

test("the cluster's retention applies during a merge, but leaves the inputs of the merge alone", async () => {
  const history = await History.begin({ replication: { onLogCut: async () => new Uint8Array(0) } });
  const { clock, storage } = history.world;
  const { compactor } = storage;
  await history.store(scrapes(3, startMs - 1000 * hourMs));
  // Parts of the last hour are never removed.
  (clock as SlowClock).workedMs += 2 * hourMs;
  const merged = compactor.compactNow();
  await history.store(scrapes(3, startMs - hourMs));
  const bySizeMs = startMs - 4 * hourMs;
  await history.until(compactor.dropBefore({ byTimeMs: 0, bySizeMs }, []));
  const { compactionsTotal, horizonMs, minMs } = compactor.status();
  assert.deepEqual([compactionsTotal, horizonMs, minMs], [0, bySizeMs, startMs - 5 * hourMs]);
  await history.until(merged);
  assert.equal((await readAll(history.world, bySizeMs)).size, (seriesCount + 3) * scrapesCount);
});

// With writers, the jobs of a flush and of two ranges take turns at the disk. That makes many operations, so only some are tried.
const withWriters = { writersCount: 3, memory: { rangeSeriesMax: 40 } };

for (const [kind, options] of [
  ['crash', {}],
  ['full', {}],
  ['crash', withWriters],
  ['full', withWriters],
] as const) {
  const [what, step] = options === withWriters ? [`${kind}, with writers`, 11] : [kind, 1];
  test(`a fault (${what}) at any disk operation meanwhile loses nothing, and brings back nothing that was removed`, async () => {
    const faultless = await History.begin(options);
    const first = faultless.world.disk.operationsCount + 1;
    await faultless.mergeWhileWriting();
    for (let atOperation = first; atOperation <= faultless.world.disk.operationsCount; atOperation += step) {
      const history = await History.begin(options);
      const { disk } = history.world;
      disk.fault = { atOperation, kind };
      await history.mergeWhileWriting().catch((error: unknown) => {
        if (!(error instanceof ProcessEnded)) assert.match(String(error), /DISK_FULL/);
      });
      disk.crash();
      const restarted = await openWorld(disk.afterCrash(new SeededRandom(atOperation)));
      await history.check(restarted, `operation ${atOperation}`);
    }
  });
}

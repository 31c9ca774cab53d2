// A storage with old samples and a simulated bucket, beside a plain model of what it must hold.
import assert from 'node:assert/strict';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { Matcher, SampleBuffer } from '../../src/model/index.ts';
import type { MovesStatus, ReadRequest } from '../../src/storage/index.ts';
import { readMeta } from '../../src/storage/part/index.ts';
import { SimBucket } from '../../sim/bucket.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import {
  body,
  control,
  deleteSeries,
  histogramSample,
  openWorld,
  readAll,
  type Sample,
  startMs,
  type World,
  type WorldOptions,
} from '../crash/world.ts';
import { oldWindowsMs } from '../engine/aged-store.ts';
import { histograms } from '../long-range/history.ts';

export const usualAfterMs = 64 * dayMs;
export const [olderMs, oldMs] = oldWindowsMs as [number, number];
export const allSeries = [new Matcher('series', '!=', '')];
const histogramSeries = 9999;

export interface Filling extends WorldOptions {
  readonly seriesCount?: number;
  /** Samples of each series in each window, ten minutes apart. */
  readonly samplesCount?: number;
  readonly windowsMs?: readonly number[];
}

interface Opening {
  readonly disk: SimDisk;
  readonly nowMs: number;
  readonly model: Map<string, bigint>;
  readonly stored?: SimBucket['stored'];
  readonly options: WorldOptions;
}

interface Copying {
  readonly identity?: string;
  readonly random?: SeededRandom;
  /** It gets a copy of the bucket too. */
  readonly isAlone?: boolean;
  readonly options?: WorldOptions;
}

let runsCount = 0;

export class BucketStore {
  readonly world: World;
  readonly bucket: SimBucket;
  readonly model: Map<string, bigint>;
  readonly #options: WorldOptions;

  private constructor(world: World, bucket: SimBucket, { model, options }: Opening) {
    this.world = world;
    this.bucket = bucket;
    this.model = model;
    this.#options = options;
  }

  static async #open(opening: Opening): Promise<BucketStore> {
    const clock = new SimClock(opening.nowMs);
    const bucket = new SimBucket(clock, opening.stored);
    const world = await openWorld(opening.disk, { ...opening.options, clock, bucket, seed: ++runsCount });
    await clock.runUntil(world.storage.ingester.replayed);
    return new BucketStore(world, bucket, opening);
  }

  /** Each old window has a part with floats and histograms, and one recent sample is in another. No bucket is configured yet. */
  static async filled({
    seriesCount = 6,
    samplesCount = 50,
    windowsMs = [olderMs, oldMs],
    ...options
  }: Filling = {}): Promise<BucketStore> {
    const store = await BucketStore.#open({ disk: new SimDisk(), nowMs: startMs, model: new Map(), options });
    const random = new SeededRandom(1);
    const nextHistogram = histograms(random, hourMs);
    for (const fromMs of windowsMs) {
      for (let series = 0; series < seriesCount; series++) {
        const bits = new BigUint64Array(Float64Array.from({ length: samplesCount }, () => random.float()).buffer);
        await store.write(
          Array.from(bits, (own, i) => ({ series, timestampMs: fromMs + 1 + i * 10 * minuteMs, bits: own })),
        );
      }
      await store.write(
        [1, 2, 3].map((hour) => histogramSample(histogramSeries, fromMs + hour * hourMs, nextHistogram())),
      );
    }
    await store.write([{ series: 0, timestampMs: startMs, bits: 7n }]);
    await store.flush();
    await store.run(store.compactor.compactNow());
    return store;
  }

  get compactor(): World['storage']['compactor'] {
    return this.world.storage.compactor;
  }

  get moves(): MovesStatus {
    return this.compactor.moves.status();
  }

  run<Result>(work: Promise<Result>): Promise<Result> {
    return this.world.clock.runUntil(work);
  }

  pass(durationMs: number): Promise<void> {
    return this.world.clock.advance(durationMs);
  }

  async write(samples: readonly Sample[]): Promise<void> {
    await this.run(this.world.storage.ingester.write(body(samples)));
    for (const { series, timestampMs, bits } of samples) this.model.set(`${series} ${timestampMs}`, bits);
  }

  flush(): Promise<void> {
    return this.run(this.world.storage.ingester.flushNow());
  }

  async delete(series: number, fromMs = 0, toMs = startMs): Promise<void> {
    await this.run(deleteSeries(this.world, series, fromMs, toMs));
    for (const key of this.model.keys()) {
      const [own, timestampMs] = key.split(' ').map(Number) as [number, number];
      if (own === series && fromMs <= timestampMs && timestampMs <= toMs) this.model.delete(key);
    }
  }

  /** Gives the store its bucket, and lets it work for a minute. */
  async configure(afterMs = usualAfterMs): Promise<this> {
    this.compactor.moves.configure({ afterMs, node: 'node' });
    await this.pass(minuteMs);
    return this;
  }

  /** Another storage from what is on the disk now. `random` decides which unsynced changes it has. This one goes on. */
  copy({ identity, random, isAlone, options }: Copying = {}): Promise<BucketStore> {
    const disk = this.world.disk.afterCrash(random);
    disk.identityText = identity ?? disk.identityText;
    return this.startFrom(disk, isAlone ? new Map(this.bucket.stored) : this.bucket.stored, options);
  }

  startFrom(disk: SimDisk, stored = this.bucket.stored, options = this.#options): Promise<BucketStore> {
    const nowMs = this.world.clock.nowMs();
    const model = new Map(this.model);
    return BucketStore.#open({ disk, nowMs, model, stored, options });
  }

  /** Starts again without the cache, so that every value must come from the bucket. */
  async coldCopy(): Promise<BucketStore> {
    const cold = await this.copy();
    if (cold.world.disk.exists('cache')) cold.world.disk.removeTree('cache');
    return cold;
  }

  async assertWhole(text?: string): Promise<void> {
    assert.deepEqual(await readAll((await this.coldCopy()).world), this.model, text);
  }

  /** Reads as a query does. Fails if a value is wrong, or if one is missing without a warning. */
  async query(some?: ReadRequest): Promise<{ count: number; warnings: readonly string[] }> {
    const session = this.world.storage.reader.openQuerySession();
    const [selection] = await this.run(
      session.select([some ?? { matchers: allSeries, startMs: 0, endMs: 4e12 }], control),
    );
    const samples = new SampleBuffer();
    let count = 0;
    for (const series of selection?.series ?? []) {
      series.read(samples);
      const bits = new BigUint64Array(samples.values.buffer);
      for (let i = 0; i < samples.count; i++, count++) {
        const key = `${series.labels.get('series')} ${samples.timestampsMs[i]}`;
        assert.equal(bits[i], this.model.get(key), key);
      }
    }
    session.close();
    const warnings = session.warnings();
    if (!some && warnings.length === 0) assert.equal(count, this.model.size);
    return { count, warnings };
  }

  /** The names of the objects of the parts in this directory. */
  named(): string[] {
    const { disk } = this.world;
    return disk
      .list('parts')
      .flatMap(({ name }) => readMeta(disk, `parts/${name}`).meta.moved?.objects ?? [])
      .sort();
  }

  /** The same of what the bucket has. */
  inBucket(): string[] {
    const keys = [...this.bucket.stored.keys()].filter((key) => key.startsWith('parts/'));
    return [...new Set(keys.map((key) => key.split('/').slice(1, 3).join('/')))].sort();
  }
}

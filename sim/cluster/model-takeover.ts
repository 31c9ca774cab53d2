// The takeover of the model of storage. The bucket has, for each store, the samples that it had when it last moved them. A window that is
// taken over is copied to the disk. It keeps the contract of `TakeoverStore`.
import type { DigestOfPartition, LeftWindow, TakeoverStore } from '../../src/model/index.ts';
import { digestOf, type Sample } from './data.ts';
import { type PieceHost, pieceWindowMs } from './model-pieces.ts';

/** By the id of a store. */
export type ModelBucket = Map<string, readonly Sample[]>;

export interface BucketHost {
  readonly bucket: ModelBucket;
  /** The wall clock. */
  readonly nowMs: () => number;
}

const startOf = (timeMs: number): number => timeMs - (timeMs % pieceWindowMs);

export class ModelTakeover implements TakeoverStore {
  readonly #host: PieceHost;
  readonly #bucket: BucketHost | undefined;
  readonly #isDeleted: (sample: Sample) => boolean;
  #claimed = new Map<number, Sample[]>();
  #fetched: readonly Sample[] = [];
  /** The deletes that hide nothing in it. */
  #appliedIds: ReadonlySet<string> = new Set();

  /** `isDeleted`: whether any delete that the store has heard of matches the sample. */
  constructor(host: PieceHost, bucket: BucketHost | undefined, isDeleted: (sample: Sample) => boolean) {
    this.#host = host;
    this.#bucket = bucket;
    this.#isDeleted = isDeleted;
  }

  #slowly<Result>(result: () => Result): Promise<Result> {
    return this.#host.within(this.#host.disk.pieceMsMax / 4, result);
  }

  async movedUntilMs(): Promise<number> {
    return this.#bucket ? startOf(this.#bucket.nowMs()) : Number.NEGATIVE_INFINITY;
  }

  async claim(lostStores: readonly string[]): Promise<LeftWindow[]> {
    const bucket = this.#bucket?.bucket;
    const untilMs = await this.movedUntilMs();
    return this.#slowly(() => {
      const left = lostStores.map((store) => bucket?.get(store)).findLast((moved) => moved !== undefined) ?? [];
      this.#claimed = Map.groupBy(left, ({ timestampMs }) => startOf(timestampMs));
      const own = Map.groupBy(this.#host.samples(true), ({ timestampMs }) => startOf(timestampMs));
      return [...this.#claimed]
        .filter(([startMs, { length }]) => startMs < untilMs && 2 * (own.get(startMs)?.length ?? 0) < length)
        .sort(([a], [b]) => b - a)
        .map(([startMs, within]) => ({
          startMs,
          endMs: startMs + pieceWindowMs,
          sizeBytes: within.length,
          minTimeMs: Math.min(...within.map(({ timestampMs }) => timestampMs)),
        }));
    });
  }

  fetch({ startMs, deleteIds }: Parameters<TakeoverStore['fetch']>[0]): Promise<DigestOfPartition[]> {
    this.#fetched = this.#claimed.get(startMs) ?? [];
    this.#appliedIds = new Set(deleteIds);
    return this.#slowly(() => this.#digestsOf(this.#fetched));
  }

  hideDeleted(): Promise<DigestOfPartition[]> {
    this.#appliedIds = new Set();
    return this.#slowly(() => this.#digestsOf(this.#undeleted));
  }

  get #undeleted(): Sample[] {
    return this.#fetched.filter((sample) => !this.#isDeleted(sample));
  }

  #digestsOf(shown: readonly Sample[]): DigestOfPartition[] {
    const partitions = [...new Set(this.#fetched.map(({ series }) => this.#host.disk.partitionOf(series)))].sort(
      (a, b) => a - b,
    );
    return partitions.map((partition) => ({
      partition,
      ...digestOf(shown.filter(({ series }) => this.#host.disk.partitionOf(series) === partition)),
    }));
  }

  addsSamples(partitions: Uint32Array): Promise<boolean> {
    return this.#slowly(() => {
      const own = this.#host.samples(false);
      const isKnown = ({ series, timestampMs, value }: Sample): boolean =>
        own.some((other) => other.series === series && other.timestampMs === timestampMs && other.value >= value);
      return this.#undeleted.some(
        (sample) => partitions.includes(this.#host.disk.partitionOf(sample.series)) && !isKnown(sample),
      );
    });
  }

  /** The node may crash before the samples are stored, or between that and the answer. */
  async commit(): Promise<void> {
    await this.#slowly(() => this.#host.add(this.#fetched, this.#appliedIds));
    await this.#slowly(() => {});
  }

  async release(): Promise<void> {
    this.#claimed = new Map();
    this.#fetched = [];
  }
}

// The content of a simulated machine's disk. It survives crashes, but not wipes.
import { cellKey, type StateName, windowStartOf } from '../../src/cluster/index.ts';
import type { SampleOrigin } from '../../src/model/index.ts';
import { keyOf, partitionOf, partitionsCount, type Sample } from './data.ts';

export interface DiskBugs {
  readonly prefersLastArrived?: boolean;
  /** Digests are the XOR of all appended samples, including those that were appended again. */
  readonly digestsByXor?: boolean;
}

export interface Append {
  samples: readonly Sample[];
  readonly origin: SampleOrigin;
}

/** Samples by their keys. With thousands of partitions, those of one must be found without looking at all. */
class IndexedSamples extends Map<string, Sample> {
  readonly #partitionOf: (series: number) => number;
  /** May also have keys that were deleted. */
  readonly #keys: Set<string>[] = [];

  constructor(partitionOfSeries: (series: number) => number) {
    super();
    this.#partitionOf = partitionOfSeries;
  }

  override set(key: string, sample: Sample): this {
    (this.#keys[this.#partitionOf(sample.series)] ??= new Set()).add(key);
    return super.set(key, sample);
  }

  of(partition: number): Sample[] {
    return Array.from(this.#keys[partition] ?? [], (key) => this.get(key)).filter((sample) => sample !== undefined);
  }
}

export class ModelDisk {
  storeId: string;
  /** How many appends have ever been synced. */
  position = 0;
  /** The position at the last flush, and the keys of the samples that were appended since. */
  flushedPosition = 0;
  readonly head = new Set<string>();
  readonly samples = new IndexedSamples((series) => this.partitionOf(series));
  /** Cells of samples from clients in WAL files that still exist. */
  readonly logCells = new Set<number>();
  readonly states = new Map<StateName, Uint8Array>();
  /** Settled deletes: they hide only samples that were appended before them. */
  readonly settledDeletes = new Set<string>();
  /** How often each sample was appended. Only for the planted bug `digestsByXor`. */
  readonly appends = new Map<string, { readonly sample: Sample; count: number }>();
  /** What a DocumentSet has saved. */
  documents: Uint8Array | undefined;
  isFull = false;
  /** Expired samples stay after their rest, as they do in a part that also has newer ones. */
  keepsExpired = false;
  /** Start of the oldest window for which the limit in bytes has room. */
  sizeFloorMs = Number.NEGATIVE_INFINITY;
  syncMsMax = 10;
  /** Longest time that it takes to make a piece, or to check one. */
  pieceMsMax = 200;
  /** The pieces that it sends have a wrong bit. */
  damagesPieces = false;
  /** How long it takes to load each durable state. */
  loadMs = 0;
  readonly partitionsCount: number;

  constructor(storeId: string, count = partitionsCount) {
    this.storeId = storeId;
    this.partitionsCount = count;
  }

  partitionOf(series: number): number {
    return partitionOf(series, this.partitionsCount);
  }

  /** A record of the WAL has become durable. */
  append({ samples, origin }: Append, bugs: DiskBugs): void {
    this.position++;
    this.add(samples, bugs);
    for (const sample of samples) this.head.add(keyOf(sample));
    if (origin !== 'written') return;
    for (const { series, timestampMs } of samples)
      this.logCells.add(cellKey(this.partitionOf(series), windowStartOf(timestampMs)));
  }

  /** Stores samples without the WAL. */
  add(samples: readonly Sample[], bugs: DiskBugs): void {
    for (const sample of samples) {
      const key = keyOf(sample);
      const other = this.samples.get(key);
      if (!other || bugs.prefersLastArrived || sample.value > other.value) this.samples.set(key, sample);
      if (!bugs.digestsByXor) continue;
      const id = `${key}=${sample.value}`;
      this.appends.set(id, { sample, count: (this.appends.get(id)?.count ?? 0) + 1 });
    }
  }

  /** Writes the head to parts, and deletes the WAL. */
  flush(): void {
    this.flushedPosition = this.position;
    this.head.clear();
    this.logCells.clear();
  }

  /** A copy like a snapshot of the file system. */
  copy(): ModelDisk {
    const copy = new ModelDisk(this.storeId, this.partitionsCount);
    copy.position = this.position;
    copy.flushedPosition = this.flushedPosition;
    for (const key of this.head) copy.head.add(key);
    copy.documents = this.documents;
    for (const [key, sample] of this.samples) copy.samples.set(key, sample);
    for (const cell of this.logCells) copy.logCells.add(cell);
    for (const [name, bytes] of this.states) copy.states.set(name, bytes);
    for (const id of this.settledDeletes) copy.settledDeletes.add(id);
    return copy;
  }
}

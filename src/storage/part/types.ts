// The types of the part module: the series that a writer accepts, the description of a part, and its digests. The files are described in
// docs/formats/part.md.
import type { Labels, SampleBuffer } from '../../model/index.ts';
import type { LabelRange, StoredRange } from './label-range.ts';

/** One series on its way into a part. The source owns all its buffers, and they are valid until the next call of `next`. */
export interface PartSeries {
  /** Canonical label bytes (docs/formats/labels.md). */
  readonly labelBytes: Uint8Array;
  /** 16 bytes: the series' fingerprint (docs/formats/labels.md). */
  readonly fingerprint: Uint8Array;
  /** At least one sample, in time order, at most one for each timestamp, all within the part's window. */
  readonly samples: SampleBuffer;
}

/** Returns series one after another in label order (`Labels.compare`), each label set once. */
export interface SeriesSource {
  next(): PartSeries | undefined;
}

/** The facts that the caller sets for a new part. */
export interface PartOptions {
  /** The window in ms, half-open and aligned to UTC (storage/windows.ts). */
  readonly startMs: number;
  readonly endMs: number;
  /** Compaction level: 0 for flushed parts, higher after each merge. Only stored. */
  readonly level: number;
  /** Number of the last tombstone that was applied to the samples. Only stored. */
  readonly tombstoneSeq: number;
  /** The generation that was flushed into the part; absent for merged parts. */
  readonly generation?: number;
  /** The numbers of the parts that were merged into it; absent for flushed parts. Only stored. */
  readonly replaces?: readonly number[];
  /** Only stored. If it is given and the index fills up, the stored range ends with the last series. */
  readonly labelRange?: LabelRange;
  /**
   * Key of the hash that finds pages with equal values: 16 random bytes, which are never stored. Pages with equal hashes are taken to be
   * equal, so nobody who sends samples may know this key.
   */
  readonly contentHashKey: Uint8Array;
  /** zstd's level for pages and index: 1 is fast, 3 is the default, and 6 to 9 are for large parts that are seldom rewritten. */
  readonly compressionLevel?: number;
  /** Limit for the memory of the index, which is kept until the part is complete. The part ends with the series that reaches it. */
  readonly indexMemoryBytesMax?: number;
  /**
   * Chooses series that are written *plainly*, because the usual way has failed: with timestamps of their own, values and histograms as
   * they are, and no rollups. Every release reads that.
   */
  readonly isPlain?: ((partition: number) => boolean) | undefined;
}

/** The description of a part (meta.json). */
export interface PartMeta extends StoredRange {
  /** Version of the directory's format. */
  readonly format: number;
  readonly startMs: number;
  readonly endMs: number;
  readonly level: number;
  readonly tombstoneSeq: number;
  readonly generation?: number;
  /** Also absent for merged parts of earlier releases. */
  readonly replaces?: readonly number[];
  readonly seriesCount: number;
  readonly samplesCount: number;
  /** Time range of the samples, inclusive. */
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  /** Sizes of the files, and of what they contain. */
  readonly pagesBytes: number;
  readonly indexBytes: number;
  /** The bytes of `pagesBytes` that hold timestamps. */
  readonly timestampsBytes: number;
  /** Every column of timestamps counts from the start of each slot that uses it. Absent up to release 0.3.0 (borrowed-columns.ts). */
  readonly columnsBySlot?: true;
  /** The bytes of `indexBytes` that hold rollups. Absent if the window is too short for them, or an earlier release wrote the part. */
  readonly rollupBytes?: number;
  /** Only in format 2: `pages` lies in a bucket. */
  readonly moved?: Moved;
}

/** See docs/formats/bucket.md. */
export interface Moved {
  /** STORE/NAME: where its objects are. */
  readonly objects: string;
  /** The size of the file `kept`, and the offset of its last block. */
  readonly keptBytes: number;
  readonly rootOffset: number;
}

/** The result of writing a part. The directory is complete and synced, but still has its temporary name. */
export interface PartSummary {
  readonly meta: PartMeta;
  /** Size of all files together. */
  readonly sizeBytes: number;
  /** True if the index was full before the source ended. */
  readonly isCut: boolean;
}

/** Number of samples in one partition and the 128-bit sum of their hashes, modulo 2¹²⁸ (docs/formats/digests.md). */
export interface PartitionDigest {
  readonly partition: number;
  readonly count: number;
  readonly sum: bigint;
}

/** An interval of time, inclusive on both sides, ms. */
export interface TimeInterval {
  readonly startMs: number;
  readonly endMs: number;
}

/** What a merge should leave out. */
export interface MergeOptions {
  /** Samples outside this range are left out. */
  readonly range?: TimeInterval;
  /** So are series outside this one. */
  readonly labelRange?: LabelRange;
  /** Deleted intervals of a series, in any order, in one input. */
  readonly deletedIntervals?: (
    fingerprint: Uint8Array,
    labels: () => Labels,
    input: PartMeta,
  ) => readonly TimeInterval[];
  /** Whether a drop hides a series completely, for an input that has applied tombstones up to `tombstoneSeq`. */
  readonly isDropped?: (fingerprint: Uint8Array, tombstoneSeq: number, labels: () => Labels) => boolean;
}

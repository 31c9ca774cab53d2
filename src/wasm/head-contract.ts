// Types of the head kernel's bindings. head.ts is the only writer of a head, and head-reader.ts a reader. The kernel's
// memory is shared: the Head lives in the ingester's thread, and any thread that gets its `memory` may attach a
// HeadReader.
// A series is identified by `ref`, a consecutive number that is valid as long as the head. Label pairs have a `pairId`
// of the same kind. Generations are identified by their `slot`, 0 to 3.

import type { GroupedBatch } from './sample-batch.ts';

/**
 * Special values in `refs`. `unknownRef`: a series that is not in the raw-hash cache; it is among the new series of the
 * wire batch. `rejectedRef`: a rejected series, whose samples are still in the columns. Rows with these values are not
 * appended, encoded or counted.
 */
export const unknownRef = 0xffffffff;
export const rejectedRef = 0xfffffffe;

/**
 * The columns of the staged batch in kernel memory. The caller fills them after `stage`, or `decodeSamples` does. Row r
 * has the samples from samplesEnd[r - 1] (0 for r = 0) until before samplesEnd[r]. Valid until the next `stage` or
 * `decodeSamples` of the same head.
 */
export interface StagedBatch extends GroupedBatch {
  readonly rowsCount: number;
  readonly samplesCount: number;
  /** The group of each row with samples. Valid after `groupRows`. */
  readonly groups: Uint16Array;
}

/** The body of a sample: the canonical bytes of the native histogram or of the exemplars that it stands for. */
export interface SeriesBody {
  /** Reference of the series in the ingester's head. */
  readonly ref: number;
  readonly timestampMs: number;
  readonly encoded: Uint8Array;
}

export interface AppendOutcome {
  /**
   * Number of stored samples. A sample with another value at an existing timestamp is stored, too; the reader chooses
   * one.
   */
  readonly appended: number;
  /** Number of samples that equal a stored one. Only duplicates that are cheap to find are counted. */
  readonly duplicates: number;
  /**
   * Series that have their first sample of this generation in this batch. Their definitions are
   * not in its WAL yet. A copy.
   */
  readonly firstUsed: Uint32Array;
  /**
   * The rows with a stored sample that is not later than all others of its series. Only these can have brought a second
   * value for a timestamp. A view that is valid as long as the staged batch.
   */
  readonly lateRows: Uint32Array;
}

export interface GenerationStats {
  readonly state: 'free' | 'active' | 'frozen';
  /** Kernel memory of this generation. */
  readonly bytes: number;
  readonly seriesCount: number;
  /** Number of stored samples, with duplicates that reading will drop. */
  readonly samplesCount: number;
  /** Oldest and newest timestamp of all samples. NaN if there are none. */
  readonly minMs: number;
  readonly maxMs: number;
}

/** The *group* of a partition is its remainder by this number. */
export const sumGroupsCount = 4096;

/** Of the hashes of all samples that a generation holds (docs/formats/digests.md), as they were when it took them. */
export interface GenerationSums {
  readonly sum: bigint;
  /** For each group of partitions, the lowest 32 bits of its sum. */
  readonly ofGroups: Uint32Array;
}

/** Gets the sum of the hashes of values that a read has dropped, because another one at their timestamp wins. */
export type OnLosers = (sum: bigint) => void;

export interface HeadStats {
  /** Number of registered series, with those that are no longer in use. */
  readonly seriesCount: number;
  readonly pairsCount: number;
  readonly symbolsCount: number;
  /** Kernel memory of the registry and of live generations. */
  readonly bytes: number;
  /** The limit for `bytes`. */
  readonly bytesMax: number;
  /** Scratch memory of the writer and of all readers, in addition to `bytes`. */
  readonly scratchBytes: number;
  /** Memory of the registry (symbols, pairs, series, postings, tables). Only a new head frees it. */
  readonly registryBytes: number;
}

/** The body of a sample that was read. */
export type FoundBody = Omit<SeriesBody, 'ref'>;

/** Receives samples, such as SampleBuffer of src/model. `readInto` appends after `count`, in time order. */
export interface SampleSink {
  count: number;
  timestampsMs: Float64Array<ArrayBuffer>;
  values: Float64Array<ArrayBuffer>;
  mayHoldStale: boolean;
  timestampsKey: object | undefined;
  reserve(additional: number): void;
}

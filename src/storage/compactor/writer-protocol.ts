// The jobs that write parts: the flush of a frozen generation or of its records, and one range of a merge. A job is plain data with
// all that it needs to know of MANIFEST, so any thread can run it. The compactor makes the same calls to the pool of writers as
// the pool to each writer.
import { TimbalaError } from '../../base/index.ts';
import type { PartitionDrop, Tombstone } from '../manifest/manifest-edit.ts';
import type { LabelRange, MismatchFacts, RewriteTerms } from '../part/index.ts';
import type { HeadHandle } from '../protocol.ts';
import type { Window } from '../windows.ts';

interface Deleted {
  readonly tombstones: readonly Tombstone[];
  /** Number of the last delete or drop when the job was made. Later ones apply to its result. */
  readonly tombstoneSeq: number;
}

export interface FlushJob extends Deleted {
  readonly kind: 'flush';
  readonly head: HeadHandle;
  readonly slot: number;
  readonly generation: number;
}

/** Writes series that a flush has left out (unflushed/records.ts). */
export interface RecordsJob {
  readonly kind: 'flush';
  readonly records: Uint8Array;
}

export interface MergeJob extends Deleted {
  readonly kind: 'merge';
  readonly window: Window;
  /** All inputs of the merge, also those that have nothing in this range. */
  readonly inputIds: readonly number[];
  readonly drops: readonly PartitionDrop[];
  /** The series to write. The ranges of a merge's jobs cover all labels, so no series is lost if an input is wrong about its own. */
  readonly range: LabelRange;
  /** The range of all inputs together, which bounds the result where `range` is open. */
  readonly hull: LabelRange;
}

export type PartJob = FlushJob | RecordsJob | MergeJob;

export interface JobOrder {
  readonly jobId: number;
  readonly job: PartJob;
  readonly terms: RewriteTerms;
}

export interface Written {
  /** Of the job's parts; none if there are no samples. */
  readonly directories: readonly string[];
  /** Of a merge: by partition, the sum of the hashes of the samples that were deleted, or have lost against others. */
  readonly leftOut: ReadonlyMap<number, bigint>;
}

export type JobResult = Written | { readonly mismatch: MismatchFacts };

export type WriterHandlers = {
  /** When it has resolved or rejected, nothing writes to the job's directories any more. */
  readonly write: (order: JobOrder) => Promise<JobResult>;
};

export type WriterEvents = {
  /** `samplesCount`: written since the last time. */
  readonly progress: (argument: { readonly jobId: number; readonly samplesCount: number }) => void;
};

export function stopping(): TimbalaError {
  return new TimbalaError('STORAGE_CLOSED', 'the node is stopping; the data file is written later');
}

// The jobs that write parts: the flush of a frozen generation, and one range of a merge. A job is plain data with all that it needs to know
// of MANIFEST, so any thread can run it. The compactor makes the same calls to the pool of writers as the pool to each writer.
import { TimbalaError } from '../../base/index.ts';
import type { PartitionDrop, Tombstone } from '../manifest/manifest-edit.ts';
import type { LabelRange } from '../part/index.ts';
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

export type PartJob = FlushJob | MergeJob;

export type WriterHandlers = {
  /** Resolves to the directories of the job's parts. When it has resolved or rejected, nothing writes to them any more. */
  readonly write: (argument: { readonly jobId: number; readonly job: PartJob }) => Promise<string[]>;
};

export type WriterEvents = {
  /** `samplesCount`: written since the last time. */
  readonly progress: (argument: { readonly jobId: number; readonly samplesCount: number }) => void;
};

export function stopping(): TimbalaError {
  return new TimbalaError('STORAGE_CLOSED', 'the node is stopping; the data file is written later');
}

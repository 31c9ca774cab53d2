// The long work on one part of a piece, as jobs. A job and its result are plain data, so the piece worker or any of its helpers can run it.
// The piece worker keeps the part on disk meanwhile, and removes what a failed job has written.
import { checked, type Steps, uncounted } from '../../base/index.ts';
import { checkSeries, type Flaws, openPart, PartCaches, type SeriesFindings } from '../part/index.ts';
import { Deletions } from '../reader/deletions.ts';
import { copyIntoPiece, type PiecePartsOptions, type PieceTarget, writeCheckOf } from './piece-parts.ts';

/** Checks the series at the positions [from, to). */
export interface SeriesCheckJob {
  readonly kind: 'series';
  readonly directory: string;
  readonly from: number;
  readonly to: number;
}

/** Checks a whole part. It does not read again the samples of which it has `findings`. */
export interface PartCheckJob {
  readonly kind: 'part';
  readonly directory: string;
  readonly findings: readonly SeriesFindings[];
}

export interface PartCopyJob extends Omit<PieceTarget, 'check'> {
  readonly kind: 'copy';
  readonly directory: string;
  /** Ascending. */
  readonly partitions: Uint32Array;
  /** What they hide is left out. */
  readonly deletes: Deletions['catalog'];
  readonly compressionLevel: number;
  readonly indexBytesMax: number;
}

export type PieceJob = SeriesCheckJob | PartCheckJob | PartCopyJob;

export interface PieceJobResults {
  readonly series: SeriesFindings;
  readonly part: Flaws;
  /** The new directories. */
  readonly copy: string[];
}

export type PieceJobResult = PieceJobResults[PieceJob['kind']];

/** Throws the reason of `signal`, PART_CORRUPT, PART_VERSION, REWRITE_MISMATCH and the disk's errors. */
export function runPieceJob(options: PiecePartsOptions, job: PieceJob, signal: AbortSignal): Steps<PieceJobResult> {
  return job.kind === 'copy' ? copy(options, job, signal) : checked(check(options, job), () => signal.throwIfAborted());
}

function* check(
  { disk, kernel, cacheBytesMax }: PiecePartsOptions,
  job: SeriesCheckJob | PartCheckJob,
): Steps<SeriesFindings | Flaws> {
  using part = openPart(disk, job.directory, kernel, new PartCaches({ bytesMax: cacheBytesMax }));
  if (job.kind === 'part') return yield* uncounted(part.verifying(job.findings));
  return yield* uncounted(checkSeries(part, job.from, job.to));
}

function copy(options: PiecePartsOptions, job: PartCopyJob, signal: AbortSignal): Steps<string[]> {
  const deletions = new Deletions(job.deletes);
  return copyIntoPiece(
    { ...options, indexMemoryBytesMax: job.indexBytesMax },
    { ...job, check: writeCheckOf(options, signal) },
    job.directory,
    {
      partitions: job.partitions,
      deletedIntervals: (fingerprint, labels, input) => deletions.ofPart(input)?.(fingerprint, labels) ?? [],
    },
    job.compressionLevel,
  );
}

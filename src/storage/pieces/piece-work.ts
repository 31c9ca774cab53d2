// The work on one piece: it divides checks and copies into jobs (piece-jobs.ts), and runs them in the threads that are free. When one of
// its methods has ended, no thread works for that call any more. So the caller may remove the piece's files.
import { mib, reportIfBug, settleAll, type Steps, TimbalaError } from '../../base/index.ts';
import type { Flaws, PartMeta } from '../part/index.ts';
import {
  type PartCopyJob,
  type PieceJob,
  type PieceJobResult,
  type PieceJobResults,
  runPieceJob,
} from './piece-jobs.ts';
import { type PiecePartsOptions, type PieceRewrite, rewriteIntoPiece, writeCheckOf } from './piece-parts.ts';
import type { PieceTurns } from './piece-turns.ts';

/** Further threads, numbered from 1. */
export interface PieceHelpers {
  readonly count: number;
  /** Ends only when the helper has stopped working on the job, also after `signal`. */
  run(helper: number, job: PieceJob, signal: AbortSignal): Promise<PieceJobResult>;
}

export interface PieceWorkOptions extends PiecePartsOptions {
  readonly turns: PieceTurns;
  readonly helpers?: PieceHelpers | undefined;
  /** Runs steps in this thread, with pauses. */
  readonly runSteps: <Result>(steps: Steps<Result>) => Promise<Result>;
}

export interface PartToCheck {
  readonly directory: string;
  readonly meta: Pick<PartMeta, 'seriesCount' | 'samplesCount'>;
}

export interface PartToCopy extends PartToCheck, Pick<PartCopyJob, 'partitions'> {
  /** The share of its samples that lie in these partitions. */
  readonly share: number;
}

/** Checking fewer samples takes less time than starting a thread. */
const helpedSamplesMin = 4_000_000;
/** Four times what is usual. If the index of a copy needs even more, the copy gets a second part. */
const indexBytesPerSeries = 256;
const indexBytesMin = 4 * mib;
/** Each job that writes names its parts from a range of its own, above those of the parts that have arrived. */
const partsPerJobMax = 1_000_000;

export class PieceWork {
  readonly options: PieceWorkOptions;
  readonly #pieceId: number;
  readonly #rank: number;
  readonly #abort = new AbortController();
  #writesCount = 0;

  /** `rank`: see TurnNeeds. */
  constructor(options: PieceWorkOptions, pieceId: number, rank: number) {
    this.options = options;
    this.#pieceId = pieceId;
    this.#rank = rank;
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Running and later jobs fail with PIECE_RELEASED. */
  giveUp(): void {
    this.#abort.abort(pieceReleased());
  }

  /** If there are fewer parts than threads, the series of each are divided among several. Throws what `Part.verifying` throws. */
  check(parts: readonly PartToCheck[]): Promise<Flaws[]> {
    const threadsPerPart = Math.ceil(this.options.turns.threadsCount / parts.length);
    const checkPart = async ({ directory, meta: { seriesCount, samplesCount } }: PartToCheck): Promise<Flaws> => {
      const count = Math.min(threadsPerPart, seriesCount, Math.floor(samplesCount / helpedSamplesMin));
      const bound = (index: number): number => Math.floor((index * seriesCount) / count);
      const slices = Array.from({ length: count > 1 ? count : 0 }, (_, index) =>
        this.#run({ kind: 'series', directory, from: bound(index), to: bound(index + 1) }, samplesCount),
      );
      return this.#run({ kind: 'part', directory, findings: await this.#all(slices) }, samplesCount);
    };
    return this.#all(parts.map(checkPart));
  }

  /** Returns the new directories. Throws what `copyIntoPiece` throws. */
  async copy(
    parts: readonly PartToCopy[],
    terms: Pick<PartCopyJob, 'deletes' | 'compressionLevel' | 'tombstoneSeq'>,
  ): Promise<string[]> {
    const { indexMemoryBytesMax, turns } = this.options;
    const copies = parts.map(({ directory, partitions, meta, share }) => {
      const neededBytes = indexBytesMin + indexBytesPerSeries * share * meta.seriesCount;
      const evenBytes = indexMemoryBytesMax / turns.threadsCount;
      const indexBytesMax = Math.floor(Math.min(indexMemoryBytesMax, Math.max(evenBytes, neededBytes)));
      const job = { kind: 'copy', ...terms, ...this.#nextNames(), directory, partitions, indexBytesMax } as const;
      return this.#run(job, share * meta.samplesCount, indexBytesMax);
    });
    return (await this.#all(copies)).flat();
  }

  /** A merge is no plain data, so it runs in this thread. Returns and throws what `rewriteIntoPiece` does. */
  async rewrite(rewrite: PieceRewrite, tombstoneSeq: number): Promise<string[]> {
    const { options, signal } = this;
    const needs = { rank: this.#rank, indexBytes: options.indexMemoryBytesMax, mayUseHelper: false };
    using _turn = await options.turns.take(needs, signal);
    const target = { ...this.#nextNames(), tombstoneSeq, check: writeCheckOf(options, signal) };
    return await options.runSteps(rewriteIntoPiece(options, target, rewrite));
  }

  #nextNames(): Pick<PartCopyJob, 'pieceId' | 'firstIndex'> {
    return { pieceId: this.#pieceId, firstIndex: ++this.#writesCount * partsPerJobMax };
  }

  async #run<Job extends PieceJob>(
    job: Job,
    samplesCount: number,
    indexBytes = 0,
  ): Promise<PieceJobResults[Job['kind']]> {
    const { options, signal } = this;
    const needs = { rank: this.#rank, indexBytes, mayUseHelper: samplesCount >= helpedSamplesMin };
    using turn = await options.turns.take(needs, signal);
    const result = await (turn.thread > 0 && options.helpers
      ? options.helpers.run(turn.thread, job, signal)
      : options.runSteps(runPieceJob(options, job, signal)));
    return result as PieceJobResults[Job['kind']];
  }

  /** The first failure ends all jobs of the piece. It is thrown when they have ended. */
  async #all<Result>(jobs: readonly Promise<Result>[]): Promise<Result[]> {
    try {
      return await Promise.all(jobs);
    } catch (error) {
      reportIfBug(error);
      this.#abort.abort(error);
      await settleAll(jobs);
      throw error;
    }
  }
}

export const pieceReleased = (): TimbalaError =>
  new TimbalaError('PIECE_RELEASED', 'this copy of data files has been given up; ask for another');

// Has the jobs of a flush or a merge written, and commits their parts with one edit of MANIFEST: all or none. After a mismatch, all jobs
// run again (part/mismatch.ts). Jobs go to the pool of
// writers (writer-pool.ts). On a small machine they run in the compactor's own thread, where a merge pauses for all other work.
import { errorMessage, reportIfBug, RpcPeer, runWithoutPause } from '../../base/index.ts';
import type { Channel, Clock, Disk, Log } from '../../ports/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { Attempts, Mismatch, removeUnfinishedParts, type RewriteTerms } from '../part/index.ts';
import { JobTurns } from './job-turns.ts';
import { runWithPauses } from './merge-pauses.ts';
import type { PartFiles } from './part-files.ts';
import type { OnProgress, PartJobs } from './part-jobs.ts';
import type { JobOrder, JobResult, PartJob, WriterEvents, WriterHandlers, Written } from './writer-protocol.ts';

export interface PoolConnection {
  readonly channel: Channel;
  /** Number of its writers. */
  readonly count: number;
}

export interface WritersOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly files: PartFiles;
  /** Runs jobs in the compactor's own thread. */
  readonly own: PartJobs;
  readonly pool?: PoolConnection | undefined;
}

export interface Rewrite {
  readonly jobs: readonly PartJob[];
  /** Of the inputs. */
  readonly samplesCount: number;
  /** Series that can't be written may be left out, because the caller keeps their samples. */
  readonly mayLeaveOut?: boolean;
  readonly onProgress?: OnProgress;
  /** For a balance that covers all jobs. Throws Mismatch. */
  readonly prove?: (written: readonly Written[]) => Promise<void>;
  /** Makes the edit that adds the parts. `leftOut`: the partitions of the series that they lack. */
  readonly commit: (add: readonly PartEntry[], leftOut: readonly number[]) => void;
}

/** Far from the numbers of pieces, whose directories have the same form. */
const firstJobId = 900_000_000_000;

export class Writers {
  readonly #options: WritersOptions;
  readonly #turns: JobTurns;
  readonly #pool: RpcPeer<WriterHandlers> | undefined;
  /** Of the jobs that the pool is running. */
  readonly #onProgress = new Map<number, OnProgress>();
  #nextJobId = firstJobId;

  constructor(options: WritersOptions) {
    const { pool } = options;
    const events: WriterEvents = { progress: ({ jobId, samplesCount }) => this.#onProgress.get(jobId)?.(samplesCount) };
    this.#options = options;
    this.#turns = new JobTurns(pool?.count ?? 0);
    this.#pool = pool && new RpcPeer<WriterHandlers>(pool.channel, events);
  }

  /** Number of merges that can be written at the same time. */
  get mergesMax(): number {
    return this.#turns.countsMax.merge;
  }

  /** Throws REWRITE_MISMATCH, or the first other error of a job when all have ended. Nothing of it then stays on disk. */
  async write(rewrite: Rewrite): Promise<PartEntry[]> {
    const attempts = new Attempts({ ...this.#options, ...rewrite, work: rewrite.jobs[0]?.kind ?? 'flush' });
    for (;;) {
      try {
        const parts = await this.#attempt(rewrite, attempts.terms);
        attempts.passed();
        return parts;
      } catch (error) {
        reportIfBug(error);
        attempts.failed(error);
      }
    }
  }

  async #attempt(
    { jobs, onProgress = () => undefined, prove, commit }: Rewrite,
    terms: RewriteTerms,
  ): Promise<PartEntry[]> {
    const orders = jobs.map((job) => ({ jobId: this.#nextJobId++, job, terms }));
    const errors: unknown[] = [];
    const runInTurn = async (order: JobOrder): Promise<Written[]> => {
      using _turn = await this.#turns.take(order.job.kind);
      try {
        if (errors.length > 0) return [];
        const result = await this.#run(order, onProgress);
        if (!('mismatch' in result)) return [result];
        errors.push(new Mismatch(result.mismatch.side, result.mismatch.reason, result.mismatch.partitions));
      } catch (error) {
        reportIfBug(error);
        errors.push(error);
      }
      return [];
    };
    try {
      const written = (await Promise.all(orders.map(runInTurn))).flat();
      if (errors.length > 0) throw errors[0];
      await prove?.(written);
      return this.#options.files.commit(
        written.flatMap(({ directories }) => directories),
        (add) => commit(add, terms.leftOut),
      );
    } catch (error) {
      for (const { jobId } of orders) this.#remove(jobId);
      throw error;
    }
  }

  async #run(order: JobOrder, onProgress: OnProgress): Promise<JobResult> {
    const { jobId, job } = order;
    if (!this.#pool || !this.#turns.hasWriter(job.kind)) {
      const steps = this.#options.own.run(order, onProgress);
      return job.kind === 'flush' ? runWithoutPause(steps) : runWithPauses(this.#options.clock, steps);
    }
    this.#onProgress.set(jobId, onProgress);
    try {
      return await this.#pool.call('write', order);
    } finally {
      this.#onProgress.delete(jobId);
    }
  }

  /** If that fails, the next start removes the parts. */
  #remove(jobId: number): void {
    try {
      removeUnfinishedParts(this.#options.disk, jobId);
    } catch (error) {
      reportIfBug(error);
      this.#options.log.warn('part-not-removed', { reason: errorMessage(error) });
    }
  }
}

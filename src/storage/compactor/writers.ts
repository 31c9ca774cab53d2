// Has the jobs of a flush or a merge written, and commits their parts with one edit of MANIFEST: all or none. Jobs go to the pool of
// writers (writer-pool.ts). On a small machine they run in the compactor's own thread, where a merge pauses for all other work.
import { reportIfBug, RpcPeer, runWithoutPause } from '../../base/index.ts';
import type { Channel, Clock, Disk, Log } from '../../ports/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { removeUnfinishedParts } from '../part/index.ts';
import { JobTurns } from './job-turns.ts';
import { runWithPauses } from './merge-pauses.ts';
import type { PartFiles } from './part-files.ts';
import type { OnProgress, PartJobs } from './part-jobs.ts';
import type { PartJob, WriterEvents, WriterHandlers } from './writer-protocol.ts';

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

  /** `commit` makes the edit that adds the parts. Throws the first error of a job when all have ended, and leaves nothing on disk. */
  async write(
    jobs: readonly PartJob[],
    onProgress: OnProgress,
    commit: (add: readonly PartEntry[]) => void,
  ): Promise<PartEntry[]> {
    const numbered = jobs.map((job) => ({ jobId: this.#nextJobId++, job }));
    const errors: unknown[] = [];
    const runInTurn = async ({ jobId, job }: (typeof numbered)[number]): Promise<string[]> => {
      using _turn = await this.#turns.take(job.kind);
      try {
        if (errors.length === 0) return await this.#run(jobId, job, onProgress);
      } catch (error) {
        reportIfBug(error);
        errors.push(error);
      }
      return [];
    };
    try {
      const directories = await Promise.all(numbered.map(runInTurn));
      if (errors.length > 0) throw errors[0];
      return this.#options.files.commit(directories.flat(), commit);
    } catch (error) {
      for (const { jobId } of numbered) this.#remove(jobId);
      throw error;
    }
  }

  async #run(jobId: number, job: PartJob, onProgress: OnProgress): Promise<string[]> {
    if (!this.#pool || !this.#turns.hasWriter(job.kind)) {
      const steps = this.#options.own.run(jobId, job, onProgress);
      return job.kind === 'flush' ? runWithoutPause(steps) : runWithPauses(this.#options.clock, steps);
    }
    this.#onProgress.set(jobId, onProgress);
    try {
      return await this.#pool.call('write', { jobId, job });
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
      this.#options.log.warn('part-not-removed', { reason: String(error) });
    }
  }
}

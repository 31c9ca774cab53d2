// Has the jobs of a flush or a merge written, and commits their parts with one edit of MANIFEST: all or none.
import { runWithoutPause } from '../../base/index.ts';
import type { Clock, Disk, Log } from '../../ports/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { removeUnfinishedParts } from '../part/index.ts';
import { runWithPauses } from './merge-pauses.ts';
import type { PartFiles } from './part-files.ts';
import type { OnProgress, PartJob, PartJobs } from './part-jobs.ts';

export interface WritersOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly files: PartFiles;
  /** Runs jobs in the compactor's own thread. */
  readonly own: PartJobs;
}

/** Far from the numbers of pieces, whose directories have the same form. */
const firstJobId = 900_000_000_000;

export class Writers {
  readonly #options: WritersOptions;
  #nextJobId = firstJobId;

  constructor(options: WritersOptions) {
    this.#options = options;
  }

  /** `commit` makes the edit that adds the parts. Throws the first error of a job, and then leaves nothing on disk. */
  async write(
    jobs: readonly PartJob[],
    onProgress: OnProgress,
    commit: (add: readonly PartEntry[]) => void,
  ): Promise<PartEntry[]> {
    const { clock, own, files } = this.#options;
    const numbered = jobs.map((job) => ({ jobId: this.#nextJobId++, job }));
    try {
      const directories: string[] = [];
      for (const { jobId, job } of numbered) {
        const steps = own.run(jobId, job, onProgress);
        directories.push(...(job.kind === 'flush' ? runWithoutPause(steps) : await runWithPauses(clock, steps)));
      }
      return files.commit(directories, commit);
    } catch (error) {
      for (const { jobId } of numbered) this.#remove(jobId);
      throw error;
    }
  }

  /** If that fails, the next start removes the parts. */
  #remove(jobId: number): void {
    try {
      removeUnfinishedParts(this.#options.disk, jobId);
    } catch (error) {
      this.#options.log.warn('part-not-removed', { reason: String(error) });
    }
  }
}

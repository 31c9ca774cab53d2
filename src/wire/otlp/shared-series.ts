// Finds the jobs whose senders write the same cumulative series, because their resources are equal. Each step down from one sender's
// total to another's counts as a reset, so their rates are far too high.
//
// The start time of one sender never moves back. So a newer point with an older start proves a second sender.
import { LRUCache } from 'lru-cache';

/** A cumulative data point that stands for its resource. */
export interface WatchedPoint {
  readonly job: string;
  /** A hash of its metric and labels. */
  readonly series: string;
  readonly startMs: number;
  readonly timeMs: number;
}

/** A few megabytes. With more resources than this, a job may be missed. */
const seriesCountMax = 20_000;

export class SharedSeries {
  readonly #last = new LRUCache<string, Pick<WatchedPoint, 'startMs' | 'timeMs'>>({ max: seriesCountMax });

  /** Returns the jobs that these points show to have such senders. */
  jobsOf(tenant: string, points: readonly WatchedPoint[]): string[] {
    const jobs = new Set<string>();
    for (const { job, series, startMs, timeMs } of points) {
      const key = series + tenant;
      const last = this.#last.get(key);
      // A retry is an older point, with the same start or an older one.
      if (last && startMs !== last.startMs && (startMs - last.startMs) * (timeMs - last.timeMs) <= 0) jobs.add(job);
      this.#last.set(key, { startMs, timeMs });
    }
    return [...jobs];
  }
}

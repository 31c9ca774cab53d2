// The figures of a query, as the parameter `stats` and the query log show them.
import type { QueryResult } from '../promql/index.ts';

export type ReadStats = Pick<QueryResult['stats'], 'samplesLoadedCount' | 'seriesLoadedCount' | 'samplesPeakCount'>;

/** The fields of Prometheus. The phases of an evaluation are not timed separately, so their fields are 0. */
export function statsOf(stats: ReadStats, queuedMs: number, evaluationMs: number): object {
  return {
    timings: {
      evalTotalTime: evaluationMs / 1000,
      resultSortTime: 0,
      queryPreparationTime: 0,
      innerEvalTime: evaluationMs / 1000,
      execQueueTime: queuedMs / 1000,
      execTotalTime: (queuedMs + evaluationMs) / 1000,
    },
    samples: {
      totalQueryableSamples: stats.samplesLoadedCount,
      samplesRead: stats.samplesLoadedCount,
      seriesTouched: stats.seriesLoadedCount,
      peakSamples: stats.samplesPeakCount,
    },
  };
}

// The state that all operators of one query share.
import { Annotations } from '../annotations.ts';
import { Explanation } from '../explanation.ts';
import type { GrowthKernel } from '../histograms/index.ts';
import type { QueryControl } from '../queryable.ts';
import type { QueryStats } from '../result.ts';
import { LoadedSeries } from './loaded-series.ts';
import type { RowKernel } from './row-kernel.ts';

/** Kernels make some functions faster, with the same results. */
export interface EngineKernels {
  readonly growth: GrowthKernel;
  readonly rows: RowKernel;
}

export interface Evaluation {
  readonly lookbackDeltaMs: number;
  readonly delayedNameRemoval: boolean;
  /** True: start timestamps of samples show when a counter was reset. */
  readonly usesStartTimestamps: boolean;
  /** True for the expression of a recording rule. */
  readonly isRecorded: boolean;
  readonly kernels?: EngineKernels | undefined;
  readonly control: QueryControl;
  readonly annotations: Annotations;
  readonly stats: QueryStats;
  readonly loaded: LoadedSeries;
  /** True if series may have histograms. An operator that adds annotations about histograms then has effects. */
  readonly mayHaveHistograms: boolean;
  /** Undefined: the query needs none. */
  readonly explanation: Explanation | undefined;
}

/** `explain`: the text of the query and a monotonic clock, if the result must have an explanation. */
export function newEvaluation(
  of: Pick<Evaluation, 'lookbackDeltaMs' | 'delayedNameRemoval' | 'control' | 'kernels'> &
    Partial<Pick<Evaluation, 'usesStartTimestamps' | 'isRecorded'>>,
  explain?: { readonly text: string; readonly nowMs: () => number },
): Evaluation {
  const stats = {
    samplesLoadedCount: 0,
    samplesRolledUpCount: 0,
    seriesLoadedCount: 0,
    samplesReturnedCount: 0,
    samplesPeakCount: 0,
  };
  const explanation = explain && new Explanation(explain.text, stats, explain.nowMs);
  const loaded = new LoadedSeries(of.control, stats);
  const known = { usesStartTimestamps: false, isRecorded: false, mayHaveHistograms: false, ...of };
  return { ...known, annotations: new Annotations(), stats, loaded, explanation };
}

// Evaluates some consecutive steps of a fragment. It changes nothing outside its result, so it can be repeated with fewer steps.
import { present } from '../../base/index.ts';
import type { PlacedAnnotation } from '../annotations.ts';
import type { JoinedStretch } from '../joined-stretches.ts';
import { FoldAccumulator } from '../operators/accumulators.ts';
import { Folding } from '../operators/aggregation.ts';
import type { BuildContext } from '../operators/build-context.ts';
import { evaluateScalar } from '../operators/build-scalar.ts';
import { buildVector } from '../operators/build.ts';
import { type Evaluation, newEvaluation } from '../operators/evaluation.ts';
import { folds } from '../operators/folds.ts';
import { expectAll, type SourcedSeries, type VectorOperator } from '../operators/operator.ts';
import { KSelection } from '../operators/select-k.ts';
import type { Grid } from '../plan/grid.ts';
import { collectSelectors } from '../plan/selectors.ts';
import type { QueryControl, SelectedSeries, SelectRequest } from '../queryable.ts';
import type { EvaluationRequest } from './fragment-request.ts';
import { type HistogramColumns, toColumns } from './histogram-columns.ts';
import { type HistogramGroup, HistogramSums } from './histogram-sums.ts';
import { type PartialSeries, stateBytes } from './partials.ts';
import type { Pushable } from './pushable.ts';
import { RowTaker } from './rows.ts';
import type { Pause } from './share-series.ts';
import { isFolding, namesTakenFrom, sourcedInput } from './sourced-input.ts';

/** Gives the series of a fragment, as the engine reads them. */
export type SeriesSelector = (request: SelectRequest, control: QueryControl) => Promise<readonly SelectedSeries[]>;

export interface StretchTerms extends Pick<Evaluation, 'kernels'> {
  readonly request: EvaluationRequest;
  readonly pushable: Pushable;
  readonly select: SeriesSelector;
  readonly pause: Pause;
}

export interface EvaluatedStretch {
  readonly stepsCount: number;
  /** By the steps of the stretch. */
  readonly floats: readonly PartialSeries[];
  /** By the steps of the fragment. */
  readonly histograms: readonly HistogramColumns[];
  /** Undefined if the stretch has no series. */
  readonly namesTaken: string | undefined;
  readonly annotations: readonly PlacedAnnotation[];
  readonly samplesLoadedCount: number;
  readonly seriesLoadedCount: number;
}

/** `firstStep`: the number of its first step in the fragment. Throws PARTIAL_INEXACT, and the errors of queries. */
export async function evaluateStretch(
  { steps, control, onSelected }: JoinedStretch,
  firstStep: number,
  { request: { query, lookbackDeltaMs }, pushable, select, pause, kernels }: StretchTerms,
): Promise<EvaluatedStretch> {
  const { requests } = collectSelectors(pushable.node, steps, lookbackDeltaMs);
  const series = await select(present(requests[0], 'the selector of the expression'), control);
  onSelected(series.length);
  const evaluation = {
    ...newEvaluation({ lookbackDeltaMs, delayedNameRemoval: false, control, kernels }),
    mayHaveHistograms: series.some((each) => each.mayHaveHistograms),
  };
  const context = { text: query.text, evaluation, selectionOf: () => ({ series }), pushed: new Map(), buildVector };
  const input = sourcedInput(pushable, steps, context);
  const namesTaken = series.length > 0 ? namesTakenFrom(series, input) : undefined;
  const addAll: AddAll = async (to) => {
    expectAll(input);
    for (const index of input.series.keys()) {
      to.add(index);
      const paused = pause();
      if (paused) await paused.then(() => control.check());
    }
  };
  const { floats, histograms } = await statesOf(pushable, { input, steps, firstStep, context, addAll });
  return {
    stepsCount: steps.stepsCount,
    floats,
    histograms: histograms.flatMap((group) => toColumns(group, control)),
    namesTaken,
    annotations: evaluation.annotations.placed(),
    samplesLoadedCount: evaluation.stats.samplesLoadedCount,
    seriesLoadedCount: series.length,
  };
}

type AddAll = (to: { add(index: number): void }) => Promise<void>;

interface Reading {
  readonly input: VectorOperator<SourcedSeries>;
  readonly steps: Grid;
  readonly firstStep: number;
  readonly context: BuildContext;
  /** Passes on each series of the input. */
  readonly addAll: AddAll;
}

async function statesOf(
  { aggregation }: Pushable,
  { input: all, steps, firstStep, context, addAll }: Reading,
): Promise<{ readonly floats: readonly PartialSeries[]; readonly histograms: readonly HistogramGroup[] }> {
  const { operator } = aggregation;
  const { stepsCount } = steps;
  const { evaluation } = context;
  const { control } = evaluation;
  if (operator === 'rows') {
    const rows = new RowTaker(all, firstStep, stepsCount, control);
    await addAll(rows);
    return rows;
  }
  const sums = new HistogramSums(control);
  const input = evaluation.mayHaveHistograms ? sums.takeFrom(all, aggregation, firstStep) : all;
  if (isFolding(operator)) {
    const make = (groupsCount: number) => new FoldAccumulator(folds[operator], groupsCount, stepsCount, control);
    using folding = new Folding({ ...aggregation, operator }, input, make, stepsCount, evaluation);
    await addAll(folding);
    const { groups, accumulator } = folding.finish();
    // Each state is counted before the next one is copied.
    const floats = groups.map(({ labels, group, firstSeries: { first } }) => {
      const state = accumulator.partial(group);
      control.addBytes(stateBytes(state));
      return { labels, first, ...state };
    });
    return { floats, histograms: sums.groups() };
  }
  // One more than k, so that the other node can see whether the last value is equal to the next one.
  const limits = evaluateScalar(present(aggregation.parameter, 'parameter'), steps, context).map((limit) => limit + 1);
  const selection = new KSelection({ ...aggregation, operator }, input, limits, evaluation);
  await addAll(selection);
  const candidates = selection.finish();
  const inputIndexOf = new Map(input.series.map((each, index) => [each, index]));
  const floats = candidates.rows.map(({ runs, values }, index) => {
    const candidate = candidates.series[index] as SourcedSeries;
    const { first } = selection.firstInGroup(inputIndexOf.get(candidate) as number) ?? candidate;
    return { labels: candidate.labels, first, runs, columns: [values] };
  });
  return { floats, histograms: [] };
}

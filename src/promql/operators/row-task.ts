// A selector, or a range function of a selector, as plain data. With it, another thread computes the same rows of the same stored series
// (../sharing/). Such series have only floats, so their rows come with no annotation.
import { present } from '../../base/index.ts';
import { rangeFunctions } from '../functions/index.ts';
import { Grid, type Reference } from '../plan/grid.ts';
import type { SelectedSeries } from '../queryable.ts';
import type { Evaluation } from './evaluation.ts';
import { InstantSelectorOperator } from './instant-selector.ts';
import type { VectorOperator } from './operator.ts';
import { RangeFunctionOperator } from './range-function.ts';
import { SelectorSource } from './range-source.ts';
import { rowFunction } from './row-functions.ts';

export interface RowTask extends Reference {
  /** Undefined: an instant selector, whose range is the lookback. */
  readonly function: string | undefined;
  readonly rangeMs: number;
  /** The scalar arguments of the function, which are the same at all steps. */
  readonly parameters: readonly number[];
  readonly startMs: number;
  readonly stepMs: number;
  readonly stepsCount: number;
}

export interface RowSharing {
  /** `own` computes the rows of `task` for `stored` in this thread. The result gives the same rows. */
  share(task: RowTask, stored: readonly SelectedSeries[], own: VectorOperator, evaluation: Evaluation): VectorOperator;
}

/** Undefined if a parameter changes between steps, or would change in JSON. */
export function rowTask(
  name: string | undefined,
  { atMs, offsetMs, rangeMs }: Reference & { readonly rangeMs: number },
  byStep: readonly Float64Array[],
  { startMs, stepMs, stepsCount }: Grid,
): RowTask | undefined {
  const isPlain = (values: Float64Array): boolean =>
    values.every((value) => value === values[0] && Number.isFinite(value) && !Object.is(value, -0));
  if (!byStep.every(isPlain)) return undefined;
  const parameters = byStep.map((values) => values[0] as number);
  return { function: name, atMs, offsetMs, rangeMs, parameters, startMs, stepMs, stepsCount };
}

/** The lookback of `evaluation` must be the range of the task. */
export function operatorOfTask(
  task: RowTask,
  series: readonly SelectedSeries[],
  evaluation: Evaluation,
): VectorOperator {
  const { function: name, rangeMs, startMs, stepMs, stepsCount } = task;
  const grid = new Grid(startMs, startMs + (stepsCount - 1) * stepMs, stepMs);
  if (name === undefined) return new InstantSelectorOperator(task, { series }, grid, evaluation);
  return new RangeFunctionOperator({
    source: new SelectorSource({}, { series }, evaluation),
    series,
    reference: task,
    rangeMs,
    grid,
    evaluation,
    kernelName: name,
    compute: present(rangeFunctions.get(name), 'the function of the task'),
    computeMixed: undefined,
    site: evaluation.annotations.siteAt(0),
    makeRowFunction: (ofSteps) => rowFunction(name, ofSteps, evaluation),
    parameters: task.parameters.map((value) => grid.map(() => value)),
  });
}

// The input of an aggregation that several nodes may evaluate. Each of its series has the labels of the stored series that it is made of,
// because their order is that of the results.
import { TimbalaError } from '../../base/index.ts';
import type { PartialOperator } from '../operators/aggregation.ts';
import type { BuildContext } from '../operators/build-context.ts';
import { metadataLabels } from '../operators/label-subset.ts';
import type { SourcedSeries, VectorOperator } from '../operators/operator.ts';
import { renamed } from '../operators/series-naming.ts';
import type { Grid } from '../plan/grid.ts';
import type { SelectedSeries } from '../queryable.ts';
import type { Pushable, PushableOperator } from './pushable.ts';

export function sourcedInput(
  { aggregation, selector }: Pushable,
  grid: Grid,
  context: BuildContext,
): VectorOperator<SourcedSeries> {
  const input = context.buildVector(aggregation.expression, grid, context);
  const stored = context.selectionOf(selector).series;
  // If series were merged because their names were removed, there are fewer. They then keep their own order.
  const isOneToOne = input.series.length === stored.length;
  const series = input.series.map((each, index) => ({
    ...each,
    labels: each.labels,
    first: (isOneToOne ? stored[index]?.labels : undefined) ?? each.labels,
  }));
  return renamed(input, series);
}

export function isFolding(operator: PushableOperator): operator is PartialOperator {
  return operator !== 'topk' && operator !== 'bottomk';
}

/**
 * Returns the name, type and unit that the input has removed from the series. Without them, two series may be equal, which is an error if
 * both have a value at the same step. Only if all series have the same name, type and unit, this cannot happen.
 */
export function namesTakenFrom(stored: readonly SelectedSeries[], input: VectorOperator<SourcedSeries>): string {
  const isPlain = input.series.every(({ labels, first }) => labels.size === first.size);
  if (isPlain && input.series.length === stored.length) return '';
  const taken = metadataLabels.map((name) => stored[0]?.labels.get(name));
  const isCommon = stored.every(({ labels }) => metadataLabels.every((name, i) => labels.get(name) === taken[i]));
  if (isCommon) return JSON.stringify(taken);
  throw severalMetrics();
}

export function severalMetrics(): TimbalaError {
  return new TimbalaError('PARTIAL_INEXACT', 'series of several metrics may be equal without their names');
}

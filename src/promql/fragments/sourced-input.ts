// The input of an aggregation that several nodes may evaluate. Each of its series has the labels of the stored series that it is made of,
// because their order is that of the results.
import type { PartialOperator } from '../operators/aggregation.ts';
import type { BuildContext } from '../operators/build-context.ts';
import type { SourcedSeries, VectorOperator } from '../operators/operator.ts';
import { renamed } from '../operators/series-naming.ts';
import type { Grid } from '../plan/grid.ts';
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

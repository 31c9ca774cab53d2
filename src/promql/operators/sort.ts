// The sort functions. They sort the series of an instant query. The result of a range query is always sorted by labels, so there they only
// add a warning.
import { Labels } from '../../model/index.ts';
import { naturalCompare } from '../functions/index.ts';
import { expectAll, type OutputSeries, Row, type VectorOperator } from './operator.ts';
import type { QueryControl } from '../queryable.ts';
import { checking } from './work-meter.ts';

/** Sorts by value. NaN is last in both directions, and equal values keep their order. For a grid of one step. */
export function sortByValue(input: VectorOperator, descending: boolean, control: QueryControl): VectorOperator {
  const values = new Float64Array(input.series.length);
  const order: number[] = [];
  const row = new Row(1);
  expectAll(input);
  for (const index of input.series.keys()) {
    input.read(index, row);
    values[index] = row.values[0] as number;
    if (row.presentCount > 0) order.push(index);
  }
  order.sort(checking(control, (a, b) => compareValues(values[a] as number, values[b] as number, descending)));
  return {
    series: order.map((index) => input.series[index] as OutputSeries),
    hasEffects: false,
    read: (index, into) => into.fill(values[order[index] as number] as number),
  };
}

function compareValues(a: number, b: number, descending: boolean): number {
  if (Number.isNaN(a) || Number.isNaN(b)) return Number(Number.isNaN(a)) - Number(Number.isNaN(b));
  if (a === b) return 0;
  return a < b === descending ? 1 : -1;
}

/** Sorts by these labels in natural order (digits as numbers), then by all labels. */
export function sortByLabels(
  input: VectorOperator,
  names: readonly string[],
  descending: boolean,
  control: QueryControl,
): VectorOperator {
  const sign = descending ? -1 : 1;
  const order = [...input.series.keys()];
  const labels = (index: number): Labels => (input.series[index] as OutputSeries).labels;
  order.sort(checking(control, (a, b) => sign * compareByLabels(labels(a), labels(b), names)));
  return {
    series: order.map((index) => input.series[index] as OutputSeries),
    hasEffects: input.hasEffects,
    read: (index, row) => input.read(order[index] as number, row),
  };
}

function compareByLabels(a: Labels, b: Labels, names: readonly string[]): number {
  for (const name of names) {
    const left = a.get(name);
    const right = b.get(name);
    if (left !== right) return naturalCompare(left, right);
  }
  return Labels.compare(a, b);
}

// `count_values`: the number of series with each value, at every step. The value becomes a label, so all input must be read before the
// output series are known.
import type { Labels } from '../../model/index.ts';
import { histogramLabel } from '../histograms/index.ts';
import { formatFloat } from '../numbers/index.ts';
import type { AggregationNode } from '../plan/plan-node.ts';
import { groupLabels } from './grouping.ts';
import { expectAll, type OutputSeries, Row, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { FoldAccumulator } from './accumulators.ts';
import { folds } from './folds.ts';
import { WorkMeter } from './work-meter.ts';

/** The approximate memory of the labels of a value. There may be as many values as samples. */
const labelsBytes = 512;

export function countValues(
  node: AggregationNode,
  input: VectorOperator,
  labelName: string,
  stepsCount: number,
  { control }: Evaluation,
): VectorOperator {
  const grouping = groupLabels(node.without ? node.grouping : [...node.grouping, labelName], node.without);
  const counts = new FoldAccumulator(folds.count, input.series.length * stepsCount, stepsCount, control);
  const series: OutputSeries[] = [];
  const groupByKey = new Map<string, number>();
  const work = new WorkMeter(control);
  const groupOf = (inputLabels: Labels, value: string): number => {
    work.addSeries();
    const labels = grouping.of(inputLabels.with(labelName, value));
    let group = groupByKey.get(labels.key());
    if (group === undefined) {
      control.addBytes(labelsBytes);
      group = series.push({ labels, dropsName: false }) - 1;
      groupByKey.set(labels.key(), group);
    }
    return group;
  };
  const row = new Row(stepsCount);
  const { values, presence } = row;
  expectAll(input);
  for (const [index, { labels }] of input.series.entries()) {
    input.read(index, row);
    for (const [step, histogram] of row.histograms?.entries() ?? []) {
      if (histogram) counts.count(groupOf(labels, histogramLabel(histogram)), step);
    }
    // Most series repeat a few values. So the group of each value is looked up only once per series.
    const groupByValue = new Map<number | '-0', number>();
    for (let step = 0; step < stepsCount; step++) {
      if (presence[step] === 0) continue;
      const value = values[step] as number;
      // A Map cannot distinguish 0 and -0.
      const key = Object.is(value, -0) ? '-0' : value;
      let group = groupByValue.get(key);
      if (group === undefined) groupByValue.set(key, (group = groupOf(labels, formatFloat(value))));
      counts.count(group, step);
    }
  }
  return { series, hasEffects: false, read: (group, into) => counts.read(group, into) };
}

// `count_values`: the number of series with each value, at every step. The value becomes a label, so all input must be read before the
// output series are known.
import type { Labels } from '../../model/index.ts';
import { histogramLabel } from '../histograms/index.ts';
import { formatFloat } from '../numbers/index.ts';
import type { AggregationNode } from '../plan/plan-node.ts';
import { groupLabels } from './grouping.ts';
import { type OutputSeries, Row, RowsOperator, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';

export function countValues(
  node: AggregationNode,
  input: VectorOperator,
  labelName: string,
  stepsCount: number,
  evaluation: Evaluation,
): VectorOperator {
  const grouping = groupLabels(node.without ? node.grouping : [...node.grouping, labelName], node.without);
  const counts = new CountsByLabels(stepsCount, evaluation);
  const row = new Row(stepsCount);
  for (const [index, { labels }] of input.series.entries()) {
    input.read(index, row);
    // Most series repeat a few values. So the row of each value is looked up only once per series.
    const rowByValue = new Map<number, Row>();
    for (const [step, histogram] of row.histograms?.entries() ?? []) {
      if (histogram) countAt(step, counts.rowOf(grouping.of(labels.with(labelName, histogramLabel(histogram)))));
    }
    for (let step = 0; step < stepsCount; step++) {
      if (row.presence[step] === 0) continue;
      const value = row.values[step] as number;
      let counted = value === 0 ? undefined : rowByValue.get(value); // a Map cannot distinguish 0 and -0
      if (!counted) {
        counted = counts.rowOf(grouping.of(labels.with(labelName, formatFloat(value))));
        rowByValue.set(value, counted);
      }
      countAt(step, counted);
    }
  }
  return new RowsOperator(counts.series, counts.rows);
}

function countAt(step: number, row: Row): void {
  row.presentCount += 1 - (row.presence[step] as number);
  row.values[step] = row.presence[step] === 1 ? (row.values[step] as number) + 1 : 1;
  row.presence[step] = 1;
}

/** The approximate memory of the labels of a value. There may be as many values as samples. */
const labelsBytes = 512;

class CountsByLabels {
  readonly series: OutputSeries[] = [];
  readonly rows: Row[] = [];
  readonly #byKey = new Map<string, Row>();
  readonly #stepsCount: number;
  readonly #evaluation: Evaluation;

  constructor(stepsCount: number, evaluation: Evaluation) {
    this.#stepsCount = stepsCount;
    this.#evaluation = evaluation;
  }

  rowOf(labels: Labels): Row {
    const known = this.#byKey.get(labels.key());
    if (known) return known;
    this.#evaluation.control.addBytes(Row.bytes(this.#stepsCount) + labelsBytes);
    const row = new Row(this.#stepsCount);
    this.#byKey.set(labels.key(), row);
    this.series.push({ labels, dropsName: false });
    this.rows.push(row);
    return row;
  }
}

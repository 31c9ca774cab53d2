// Functions that return a number for each native histogram, such as `histogram_count`, and operators that leave out histograms or all
// values.
import type { FloatHistogram } from '../histograms/index.ts';
import { toFloats } from './histogram-steps.ts';
import type { OutputSeries, Row, VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { dropNames } from './series-naming.ts';

export class HistogramFunctionOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly #input: VectorOperator;
  readonly #compute: (histogram: FloatHistogram) => number;

  constructor(input: VectorOperator, compute: (histogram: FloatHistogram) => number, evaluation: Evaluation) {
    this.series = dropNames(input.series, evaluation);
    this.hasEffects = input.hasEffects;
    this.#input = input;
    this.#compute = compute;
  }

  read(index: number, row: Row): void {
    this.#input.read(index, row);
    const { histograms } = row;
    row.clear();
    row.histograms = histograms;
    toFloats(row, this.#compute);
  }
}

/** The operator without histograms. */
export function withoutHistograms(input: VectorOperator): VectorOperator {
  return {
    series: input.series,
    hasEffects: input.hasEffects,
    expect: input.expect,
    read: (index, row) => {
      input.read(index, row);
      row.histograms = undefined;
    },
  };
}

/** The operator without any values. Reading it still adds its annotations. */
export function withoutValues(input: VectorOperator): VectorOperator {
  return {
    series: input.series,
    hasEffects: input.hasEffects,
    read: (index, row) => {
      input.read(index, row);
      row.clear();
    },
  };
}

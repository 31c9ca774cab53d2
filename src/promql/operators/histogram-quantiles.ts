// `histogram_quantiles`: several quantiles of each histogram, each with its φ as a label. The buckets of a histogram are read only once if
// its quantiles are read one after the other.
import type { AnnotationSite } from '../annotations.ts';
import { bucketQuantiles, MonotonicityReport } from '../functions/index.ts';
import { type FloatHistogram, histogramQuantile, messages } from '../histograms/index.ts';
import { formatGeneral } from '../numbers/index.ts';
import type { Grid } from '../plan/grid.ts';
import type { CallNode, PlanNode } from '../plan/plan-node.ts';
import type { BuildContext } from './build-context.ts';
import { evaluateScalar } from './build-scalar.ts';
import { keepWhere } from './binary-combine.ts';
import { HistogramOperator, type OfEitherKind } from './histogram-operator.ts';
import { type OutputSeries, Row, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { WorkMeter } from './work-meter.ts';

export function buildHistogramQuantiles(node: CallNode, grid: Grid, context: BuildContext): VectorOperator {
  const [vector, label, ...scalars] = node.arguments as [PlanNode, PlanNode, ...PlanNode[]];
  const { annotations } = context.evaluation;
  const input = context.buildVector(vector, grid, context);
  const quantiles = scalars.map((scalar) => evaluateScalar(scalar, grid, context));
  for (const [index, scalar] of scalars.entries()) {
    const site = annotations.siteAt(scalar.position.start);
    const invalid = new Set(quantiles[index]?.filter((quantile) => !(quantile >= 0 && quantile <= 1)));
    for (const quantile of invalid) site.invalidQuantile(quantile);
  }
  const labelName = label.kind === 'string' ? label.value : '';
  const site = annotations.siteAt(vector.position.start);
  return new HistogramQuantilesOperator(input, { quantiles, labelName, site, grid }, context.evaluation);
}

/** The quantile of a native histogram. Adds an annotation if NaN observations change the result. */
export function nativeQuantile(
  quantile: number,
  histogram: FloatHistogram,
  site: AnnotationSite,
  metricName: string,
): number {
  const { value, nanEffect } = histogramQuantile(quantile, histogram);
  if (nanEffect === 'result-is-nan') site.tell(messages.nanQuantile(metricName));
  else if (nanEffect) site.tell(messages.skewedQuantile(metricName));
  return value;
}

interface QuantilesOptions {
  /** φ at each step, by argument. */
  readonly quantiles: readonly Float64Array[];
  readonly labelName: string;
  /** The site of the vector argument. */
  readonly site: AnnotationSite;
  readonly grid: Grid;
}

interface Result extends OutputSeries {
  readonly histogram: number;
  readonly argument: number;
  /** Returns 1 at steps where the argument has the φ of the label. Undefined: all steps. */
  readonly mask: (() => Uint8Array) | undefined;
}

class HistogramQuantilesOperator implements VectorOperator {
  readonly series: readonly Result[];
  readonly hasEffects = true;
  readonly #histograms: VectorOperator;
  /** The values of the histogram that was read last, by argument. Only the first row has a valid `presence`, which is the same for all. */
  readonly #rows: readonly Row[];
  #histogramRead = -1;

  constructor(input: VectorOperator, options: QuantilesOptions, evaluation: Evaluation) {
    const { quantiles, site, grid } = options;
    evaluation.control.addBytes(quantiles.length * Row.bytes(grid.stepsCount));
    this.#rows = quantiles.map(() => new Row(grid.stepsCount));
    const report = new MonotonicityReport();
    const ofStep = new Float64Array(quantiles.length);
    const values = new Float64Array(quantiles.length);
    const keepValues = (step: number): number => {
      for (const [argument, row] of this.#rows.entries()) row.values[step] = values[argument] as number;
      return values[0] as number;
    };
    const compute: OfEitherKind = {
      classic: ({ upperBounds, counts, count, step, metricName }) => {
        for (const [argument, each] of quantiles.entries()) ofStep[argument] = each[step] as number;
        bucketQuantiles(ofStep, upperBounds, counts, count, report, values);
        if (report.forced) site.mendedBuckets(metricName, report, grid.timeMs(step));
        return keepValues(step);
      },
      native: (histogram, step, metricName) => {
        for (const [argument, each] of quantiles.entries()) {
          values[argument] = nativeQuantile(each[step] as number, histogram, site, metricName);
        }
        return keepValues(step);
      },
    };
    this.#histograms = new HistogramOperator(input, compute, { stepsCount: grid.stepsCount, site }, evaluation);
    this.series = resultsOf(this.#histograms.series, options, new WorkMeter(evaluation.control));
  }

  read(index: number, row: Row): void {
    const { histogram, argument, mask } = this.series[index] as Result;
    const [first] = this.#rows as [Row, ...Row[]];
    if (histogram !== this.#histogramRead) {
      this.#histograms.read(histogram, first);
      this.#histogramRead = histogram;
    }
    row.copyFrom(first);
    row.values.set((this.#rows[argument] as Row).values);
    if (mask) keepWhere(mask(), row);
  }
}

/** Each φ of an argument becomes a series. Usually φ is a constant, so there is one series for each argument. */
function resultsOf(
  histograms: readonly OutputSeries[],
  { quantiles, labelName }: QuantilesOptions,
  work: WorkMeter,
): Result[] {
  const kinds = quantiles.flatMap((ofSteps, argument) => {
    const different = [...new Set(ofSteps)];
    return different.map((quantile) => ({
      argument,
      value: openMetricsText(quantile),
      mask: different.length > 1 ? () => Uint8Array.from(ofSteps, (each) => Number(isSame(each, quantile))) : undefined,
    }));
  });
  return histograms.flatMap(({ labels, dropsName }, histogram) =>
    kinds.map(({ argument, value, mask }) => {
      work.addSeries();
      return { labels: labels.with(labelName, value), dropsName, histogram, argument, mask };
    }),
  );
}

/** Equality as in a Set: NaN is equal to itself. */
const isSame = (a: number, b: number): boolean => a === b || (Number.isNaN(a) && Number.isNaN(b));

/** The text of a number in OpenMetrics, where whole numbers end in `.0`. */
function openMetricsText(value: number): string {
  const text = formatGeneral(value);
  return Number.isFinite(value) && !/[.e]/.test(text) ? `${value === 0 ? 0 : text}.0` : text;
}

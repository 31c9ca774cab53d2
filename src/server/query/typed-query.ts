// Queries from inside the node, without HTTP and JSON for samples. One call evaluates several, because a message between threads costs
// more than a small query.
import { Labels } from '../../model/index.ts';
import type { FloatHistogram, QueryValue } from '../../promql/index.ts';
import type { RuleQuery, RuleSample } from '../../rules/index.ts';

export type TypedQuery = RuleQuery;

/** Samples in a form that crosses threads quickly. */
export interface PackedSamples {
  readonly kind: QueryValue['kind'];
  /** The pairs of each series. */
  readonly labelPairsJson: string;
  /** For each sample: the index of its series, its time and its value. */
  readonly rows: Float64Array;
  /** By the index of the sample. */
  readonly histograms: ReadonlyMap<number, FloatHistogram>;
  /** True if samples may be missing. */
  readonly isDoubtful: boolean;
  /** As in RuleResult. */
  readonly lack?: string | undefined;
}

/** An `error` is one of the query itself, and would be the same on every node. */
export type TypedResult = PackedSamples | { readonly error: string };

export function packSamples(value: QueryValue, isDoubtful: boolean): PackedSamples {
  const rows: number[] = [];
  const histograms = new Map<number, FloatHistogram>();
  const add = (series: number, timeMs: number, number: number | undefined, histogram?: FloatHistogram): void => {
    if (histogram) histograms.set(rows.length / 3, histogram);
    rows.push(series, timeMs, histogram ? 0 : (number ?? 0));
  };
  let labels: readonly Labels[] = [Labels.empty];
  if (value.kind === 'scalar') add(0, value.timeMs, value.value);
  else if (value.kind === 'vector') {
    ({ labels } = value);
    for (const i of labels.keys()) add(i, value.timeMs, value.values[i], value.histograms?.[i]);
  } else if (value.kind === 'matrix') {
    labels = value.series.map((series) => series.labels);
    for (const [i, series] of value.series.entries()) {
      for (const [at, timeMs] of series.timestampsMs.entries()) add(i, timeMs, series.values[at]);
      for (const { timeMs, histogram } of series.histograms ?? []) add(i, timeMs, 0, histogram);
    }
  }
  const labelPairsJson = JSON.stringify(labels.map(({ pairs }) => pairs));
  return { kind: value.kind, labelPairsJson, rows: Float64Array.from(rows), histograms, isDoubtful };
}

export function unpackSamples({ labelPairsJson, rows, histograms }: PackedSamples): RuleSample[] {
  const labels = (JSON.parse(labelPairsJson) as string[][]).map((pairs) => new Labels(pairs));
  return Array.from({ length: rows.length / 3 }, (_, i) => ({
    labels: labels[rows[3 * i] as number] as Labels,
    timeMs: rows[3 * i + 1] as number,
    value: rows[3 * i + 2] as number,
    histogram: histograms.get(i),
  }));
}

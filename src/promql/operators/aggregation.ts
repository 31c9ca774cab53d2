// Aggregations with one output series for each group. Only the groups are kept in memory, and not the input.
import { present } from '../../base/index.ts';
import type { Labels } from '../../model/index.ts';
import type { AggregationOperator as Operator } from '../parse/ast.ts';
import type { AggregationNode } from '../plan/plan-node.ts';
import { type Accumulator, FoldAccumulator } from './accumulators.ts';
import { folds } from './folds.ts';
import type { AnnotationSite } from '../annotations.ts';
import { messages } from '../histograms/index.ts';
import { type Grouping, groupSeries } from './grouping.ts';
import { HistogramGroups } from './histogram-groups.ts';
import { toFloats } from './histogram-steps.ts';
import { type OutputSeries, Row, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { QuantileAccumulator } from './quantile.ts';

/** The other operators select or count series (select-k.ts, limit-ratio.ts, count-values.ts). */
export type FoldingOperator = Exclude<Operator, 'topk' | 'bottomk' | 'limitk' | 'limit_ratio' | 'count_values'>;

/** Operators that several nodes can evaluate, each over some of the series, because their states can be added up. */
export type PartialOperator = 'sum' | 'avg' | 'count' | 'group' | 'min' | 'max';

/** A group that has a value at some step. */
export interface FoldedGroup<S extends OutputSeries> {
  readonly labels: Labels;
  readonly dropsName: boolean;
  /** The number of the group in the accumulator. */
  readonly group: number;
  /** The first input series of the group that has a value. */
  readonly firstSeries: S;
}

export interface Folded<A extends Accumulator, S extends OutputSeries> {
  /** In the order of their first series, as in Prometheus. */
  readonly groups: readonly FoldedGroup<S>[];
  /** The accumulator of the floats. */
  readonly accumulator: A;
  /** Replaces the contents of `into` by the result of a group. `index`: in `groups`. */
  readonly read: (index: number, into: Row) => void;
}

/** Aggregates the series of an input, which must be added one after another. */
export class Folding<A extends Accumulator, S extends OutputSeries> {
  readonly #input: VectorOperator<S>;
  readonly #groups: Grouping;
  readonly #accumulator: A;
  readonly #dropsName: Uint8Array;
  readonly #firstOf = new Map<number, S>();
  readonly #row: Row;
  readonly #operator: Operator;
  readonly #site: AnnotationSite;
  readonly #histograms: HistogramGroups;

  constructor(
    node: AggregationNode,
    input: VectorOperator<S>,
    makeAccumulator: (groupsCount: number) => A,
    stepsCount: number,
    evaluation: Evaluation,
  ) {
    this.#input = input;
    this.#groups = groupSeries(input.series, node.grouping, node.without, evaluation.control);
    const { length } = this.#groups.groups;
    this.#accumulator = makeAccumulator(length);
    this.#dropsName = new Uint8Array(length);
    this.#row = new Row(stepsCount);
    this.#operator = node.operator;
    this.#site = evaluation.annotations.siteAt(node.expression.position.start);
    this.#histograms = new HistogramGroups(node.operator === 'avg', this.#site, evaluation.control);
  }

  /** To be called once for each series of the input, in their order. */
  add(index: number): void {
    const row = this.#row;
    this.#input.read(index, row);
    if (row.isEmpty) return;
    const group = this.#groups.groupOf[index] as number;
    const series = this.#input.series[index] as S;
    if (row.histograms || this.#histograms.has(group)) this.#addHistograms(group, row, series);
    if (row.isEmpty) return;
    if (row.presentCount > 0) this.#accumulator.add(group, row);
    if (!this.#firstOf.has(group)) this.#firstOf.set(group, series);
    if (series.dropsName) this.#dropsName[group] = 1;
  }

  /** Handles the histograms of a row. The row then has only floats, and for `count` and `group` a 1 for each histogram. */
  #addHistograms(group: number, row: Row, { labels }: S): void {
    switch (this.#operator) {
      case 'sum':
      case 'avg': {
        let before: Row | undefined;
        if (!this.#histograms.has(group)) this.#accumulator.read(group, (before = new Row(row.stepsCount)));
        this.#histograms.add(group, row, labels.metricName, before);
        return;
      }
      case 'count':
      case 'group':
        toFloats(row, () => 1);
        return;
      default:
        if (row.histograms) this.#site.tell(messages.ignoredInAggregation(this.#operator));
        row.histograms = undefined;
    }
  }

  finish(): Folded<A, S> {
    this.#histograms.finish();
    const groups = Array.from(this.#firstOf, ([group, firstSeries]) => ({
      labels: this.#groups.groups[group] as Labels,
      dropsName: this.#dropsName[group] === 1,
      group,
      firstSeries,
    }));
    const read = (index: number, into: Row): void => {
      const { group } = present(groups[index], 'group');
      this.#accumulator.read(group, into);
      this.#histograms.read(group, into);
    };
    return { groups, accumulator: this.#accumulator, read };
  }
}

export function fold<A extends Accumulator, S extends OutputSeries>(
  node: AggregationNode,
  input: VectorOperator<S>,
  makeAccumulator: (groupsCount: number) => A,
  stepsCount: number,
  evaluation: Evaluation,
): Folded<A, S> {
  const folding = new Folding(node, input, makeAccumulator, stepsCount, evaluation);
  // V8 would compile a loop here while it runs, with all that it calls, and discard that code at the loop's end.
  input.series.forEach((_, index) => folding.add(index));
  return folding.finish();
}

/** `quantiles`: φ at each step, for `quantile` only. */
export function aggregate(
  node: AggregationNode & { operator: FoldingOperator },
  input: VectorOperator,
  quantiles: Float64Array | undefined,
  stepsCount: number,
  evaluation: Evaluation,
): VectorOperator {
  const { operator } = node;
  const make = (groupsCount: number): Accumulator =>
    operator === 'quantile'
      ? new QuantileAccumulator(groupsCount, present(quantiles, 'quantiles'), evaluation.control)
      : new FoldAccumulator(folds[operator], groupsCount, stepsCount, evaluation.control);
  const { groups, read } = fold(node, input, make, stepsCount, evaluation);
  return { series: groups, hasEffects: false, read };
}

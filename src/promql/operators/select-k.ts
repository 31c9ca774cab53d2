// `topk`, `bottomk` and `limitk`: selects k series of each group at every step. It keeps a heap for each group and step, so memory grows
// with k and not with the input.
import type { AggregationNode } from '../plan/plan-node.ts';
import type { AnnotationSite } from '../annotations.ts';
import { type FloatHistogram, messages } from '../histograms/index.ts';
import { executionError } from './errors.ts';
import { formatGeneral } from '../numbers/index.ts';
import { groupSeries } from './grouping.ts';
import { orNone, stepsBytes, toFloats } from './histogram-steps.ts';
import { type HistogramSteps, type OutputSeries, Row, RowsOperator, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { highestFirst, lowestFirst, ValueHeaps } from './value-heap.ts';

type SelectingNode = AggregationNode & { operator: 'topk' | 'bottomk' | 'limitk' };

/** 2⁶³. Prometheus's limit for k is the next lower float. */
const int64Limit = 2 ** 63;
const int64Max = int64Limit - 1024;

/** Selects from the series of an input, which must be added one after another. */
export class KSelection<S extends OutputSeries> {
  readonly #node: SelectingNode;
  readonly #input: VectorOperator<S>;
  readonly #limits: Float64Array;
  readonly #evaluation: Evaluation;
  /** True if k is below 1 at all steps. The input is then read only if this may add annotations. */
  readonly #isEmpty: boolean;
  readonly #groupOf: Int32Array;
  readonly #groupSizes: Int32Array;
  readonly #heaps: readonly ValueHeaps[];
  /** The groups with a value, in the order of their first series with a value. Prometheus ignores series without values. */
  readonly #filled = new Set<ValueHeaps>();
  /** The first series with a value, by group. */
  readonly #firstOf = new Map<number, S>();
  readonly #row: Row;
  readonly #site: AnnotationSite;
  /** The histograms of series that `limitk` may select, by index of the series. */
  readonly #histograms = new Map<number, HistogramSteps>();

  /** `limits`: k at each step, not yet rounded. */
  constructor(node: SelectingNode, input: VectorOperator<S>, limits: Float64Array, evaluation: Evaluation) {
    const limitMax = validateLimits(limits);
    this.#isEmpty = limitMax < 1;
    const { groups, groupOf } = groupSeries(this.#isEmpty ? [] : input.series, node.grouping, node.without);
    this.#node = node;
    this.#input = input;
    this.#limits = limits;
    this.#evaluation = evaluation;
    this.#groupOf = groupOf;
    this.#groupSizes = new Int32Array(groups.length);
    for (const group of groupOf) this.#groupSizes[group] = (this.#groupSizes[group] as number) + 1;
    this.#heaps = Array.from(this.#groupSizes, (size) => {
      const capacity = Math.min(Math.trunc(limitMax), size);
      evaluation.control.addBytes(ValueHeaps.bytes(limits.length, capacity));
      return new ValueHeaps(limits.length, capacity, node.operator === 'bottomk' ? highestFirst : lowestFirst);
    });
    this.#row = new Row(limits.length);
    this.#site = evaluation.annotations.siteAt(node.position.start);
  }

  /** To be called once for each series of the input, in their order. */
  add(index: number): void {
    const row = this.#row;
    if (!this.#isEmpty || this.#input.hasEffects) this.#input.read(index, row);
    if (this.#isEmpty) return;
    const isFirstCome = this.#node.operator === 'limitk';
    if (row.histograms && !isFirstCome) {
      this.#site.tell(messages.ignoredInAggregation(this.#node.operator));
      row.histograms = undefined;
    }
    if (row.isEmpty) return;
    if (row.histograms) {
      this.#evaluation.control.addBytes(stepsBytes(row.histograms));
      this.#histograms.set(index, row.histograms);
      // A zero represents the histogram in the heap.
      toFloats(row, () => 0);
    }
    const group = this.#groupOf[index] as number;
    const heap = this.#heaps[group] as ValueHeaps;
    this.#filled.add(heap);
    if (!this.#firstOf.has(group)) this.#firstOf.set(group, this.#input.series[index] as S);
    const size = this.#groupSizes[group] as number;
    const limits = this.#limits;
    for (let step = 0; step < limits.length; step++) {
      const limit = Math.min(Math.trunc(limits[step] as number), size);
      if (row.presence[step] === 0 || limit < 1) continue;
      if (isFirstCome) heap.offerIfRoom(step, limit, row.values[step] as number, index);
      else heap.offer(step, limit, row.values[step] as number, index);
    }
  }

  /** The first series with a value in the group of series `index`, selected or not. These series give the order of the groups. */
  firstInGroup(index: number): S | undefined {
    return this.#firstOf.get(this.#groupOf[index] as number);
  }

  finish(): VectorOperator<S> {
    return selectedRows(
      this.#node,
      this.#input.series,
      this.#filled,
      this.#histograms,
      this.#limits.length,
      this.#evaluation,
    );
  }
}

/** `limits`: k at each step, not yet rounded. */
export function selectK<S extends OutputSeries>(
  node: SelectingNode,
  input: VectorOperator<S>,
  limits: Float64Array,
  evaluation: Evaluation,
): VectorOperator<S> {
  const selection = new KSelection(node, input, limits, evaluation);
  for (const index of input.series.keys()) selection.add(index);
  return selection.finish();
}

function selectedRows<S extends OutputSeries>(
  node: SelectingNode,
  inputSeries: readonly S[],
  heaps: Iterable<ValueHeaps>,
  histograms: ReadonlyMap<number, HistogramSteps>,
  stepsCount: number,
  evaluation: Evaluation,
): VectorOperator<S> {
  const rows = new Map<number, Row>();
  const order: number[] = [];
  for (const heap of heaps) {
    // The result of an instant query is in the order of its values. With several steps, there is no such order.
    if (stepsCount === 1 && node.operator !== 'limitk') order.push(...heap.sortedMembers(0));
    for (let step = 0; step < stepsCount; step++) {
      heap.forEach(step, (value, member) => {
        let row = rows.get(member);
        if (!row) {
          evaluation.control.addBytes(Row.bytes(stepsCount));
          row = new Row(stepsCount);
          rows.set(member, row);
        }
        row.values[step] = value;
        row.presence[step] = 1;
        row.presentCount++;
      });
    }
  }
  for (const [member, row] of rows) if (histograms.has(member)) putBack(row, histograms.get(member) as HistogramSteps);
  const members = order.length > 0 ? order : [...rows.keys()];
  if (stepsCount > 1) members.sort((a, b) => a - b);
  return new RowsOperator(
    members.map((member) => inputSeries[member] as S),
    members.map((member) => rows.get(member) as Row),
  );
}

/** Puts the histograms back in place of the zeros that represent them. */
function putBack(row: Row, histograms: HistogramSteps): void {
  const chosen = histograms.map((histogram, step): FloatHistogram | undefined => {
    if (!histogram || row.presence[step] === 0) return undefined;
    row.presence[step] = 0;
    row.presentCount--;
    return histogram;
  });
  row.histograms = orNone(chosen);
}

/** The largest k. Throws Prometheus's errors. If k is below 1 at all steps, it checks nothing else. */
function validateLimits(limits: Float64Array): number {
  let limitMax = -Infinity;
  let limitMin = Infinity;
  let hasNaN = false;
  for (const limit of limits) {
    hasNaN ||= Number.isNaN(limit);
    limitMax = Math.max(limitMax, limit);
    limitMin = Math.min(limitMin, limit);
  }
  if (limitMax < 1) return limitMax;
  if (hasNaN) throw executionError('Parameter value is NaN');
  if (limitMin <= -int64Limit) throw executionError(`Scalar value ${formatGeneral(limitMin)} underflows int64`);
  if (limitMax >= int64Max) throw executionError(`Scalar value ${formatGeneral(limitMax)} overflows int64`);
  return limitMax;
}

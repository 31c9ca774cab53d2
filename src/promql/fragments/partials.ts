// Joins states of an aggregation, each over some of the series. The result equals that of one aggregation over all series: in every bit for
// count, group, min and max, and within the precision of compensated sums for sum and avg (docs/promql.md). If the result could depend on
// the order of the series, PARTIAL_INEXACT is thrown, and the engine reads the samples instead.
import { TimbalaError, unreachable } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import type { PartialState } from '../operators/accumulators.ts';
import type { PartialOperator } from '../operators/aggregation.ts';
import type { Row, SourcedSeries, VectorOperator } from '../operators/operator.ts';
import type { QueryControl } from '../queryable.ts';

/** A group over the steps of a fragment. For topk and bottomk, a series that may be selected. */
export interface PartialSeries extends PartialState {
  readonly labels: Labels;
  /** The stored labels of the first input series with a value. They give the order of the groups. */
  readonly first: Labels;
}

/** The number of columns of a state. */
export function columnsCount(operator: PartialOperator | 'topk' | 'bottomk'): number {
  switch (operator) {
    case 'avg':
      return 3;
    case 'sum':
      return 2;
    case 'group':
      return 0;
    default:
      return 1;
  }
}

/** Merges groups with equal labels, and sorts all by their first series. Changes the states. */
export function mergePartials(
  operator: PartialOperator,
  fragments: Iterable<readonly PartialSeries[]>,
): PartialSeries[] {
  const byKey = new Map<string, PartialSeries>();
  for (const fragment of fragments) {
    for (const addition of fragment) {
      demandFinite(operator, addition);
      const key = addition.labels.key();
      const held = byKey.get(key);
      if (!held) {
        byKey.set(key, addition);
        continue;
      }
      addState(operator, held, addition);
      demandFinite(operator, held);
      byKey.set(key, { ...held, first: firstOf(held, addition) });
    }
  }
  return sortByFirst([...byKey.values()]);
}

/** Joins states over consecutive stretches of steps to states over all steps of a fragment. */
export class JoinedPartials {
  readonly #stepsCount: number;
  readonly #control: QueryControl;
  readonly #byKey = new Map<string, PartialSeries>();

  constructor(stepsCount: number, control: QueryControl) {
    this.#stepsCount = stepsCount;
    this.#control = control;
  }

  /** Copies the states of a stretch that begins at `firstStep`. */
  add(firstStep: number, stretch: readonly PartialSeries[]): void {
    for (const addition of stretch) {
      const key = addition.labels.key();
      const held = this.#byKey.get(key) ?? this.#empty(addition);
      held.presence.set(addition.presence, firstStep);
      for (const [i, column] of addition.columns.entries()) held.columns[i]?.set(column, firstStep);
      this.#byKey.set(key, { ...held, first: firstOf(held, addition) });
    }
  }

  #empty({ labels, first, columns }: PartialSeries): PartialSeries {
    const stepsCount = this.#stepsCount;
    this.#control.addBytes((1 + 8 * columns.length) * stepsCount);
    return {
      labels,
      first,
      presence: new Uint8Array(stepsCount),
      columns: columns.map(() => new Float64Array(stepsCount)),
    };
  }

  series(): PartialSeries[] {
    return sortByFirst([...this.#byKey.values()]);
  }
}

export function firstOf(a: { readonly first: Labels }, b: { readonly first: Labels }): Labels {
  return Labels.compare(a.first, b.first) <= 0 ? a.first : b.first;
}

export function sortByFirst<T extends { readonly first: Labels }>(series: T[]): T[] {
  return series.sort((a, b) => Labels.compare(a.first, b.first));
}

/** Refuses infinite sums, because the order of the terms may decide whether a sum overflows. */
function demandFinite(operator: PartialOperator, { presence, columns: [sums] }: PartialState): void {
  if (operator !== 'sum' && operator !== 'avg') return;
  for (let step = 0; step < presence.length; step++) {
    if (presence[step] === 1 && Math.abs(sums?.[step] as number) === Infinity) {
      throw new TimbalaError('PARTIAL_INEXACT', 'a sum has left the range of finite numbers');
    }
  }
}

function addState(operator: PartialOperator, held: PartialState, addition: PartialState): void {
  const { presence, columns } = addition;
  for (let step = 0; step < presence.length; step++) {
    if (presence[step] === 0) continue;
    if (held.presence[step] === 1) addAtStep(operator, held.columns, columns, step);
    else for (const [i, column] of columns.entries()) (held.columns[i] as Float64Array)[step] = column[step] as number;
    held.presence[step] = 1;
  }
}

type Columns = readonly Float64Array[];

function addAtStep(operator: PartialOperator, held: Columns, addition: Columns, step: number): void {
  switch (operator) {
    case 'group':
      return;
    case 'count':
      return replaceAt(held, addition, step, 0, (a, b) => a + b);
    case 'max':
    case 'min':
      return replaceAt(held, addition, step, 0, (a, b) => extreme(a, b, operator === 'max'));
    case 'sum':
      return addSums(held, addition, step);
    case 'avg':
      addSums(held, addition, step);
      return replaceAt(held, addition, step, 2, (a, b) => a + b);
    default:
      unreachable(operator);
  }
}

function replaceAt(
  held: Columns,
  addition: Columns,
  step: number,
  column: number,
  combine: (a: number, b: number) => number,
): void {
  const values = held[column] as Float64Array;
  values[step] = combine(values[step] as number, addition[column]?.[step] as number);
}

/** Adds the other sum with Neumaier's method. The rounding errors of both are added up, too. */
function addSums(held: Columns, addition: Columns, step: number): void {
  const sums = held[0] as Float64Array;
  const compensations = held[1] as Float64Array;
  const value = addition[0]?.[step] as number;
  const compensation = addition[1]?.[step] as number;
  const sum = sums[step] as number;
  const total = sum + value;
  const error = Math.abs(sum) >= Math.abs(value) ? sum - total + value : value - total + sum;
  sums[step] = total;
  compensations[step] = (compensations[step] as number) + compensation + error;
}

function extreme(a: number, b: number, isMax: boolean): number {
  if (a === b && !Object.is(a, b)) {
    throw new TimbalaError('PARTIAL_INEXACT', 'of 0 and -0 the one of the first series counts');
  }
  if (Number.isNaN(a)) return b;
  return (isMax ? b > a : b < a) ? b : a;
}

/** The results of merged states. */
export class PartialsOperator implements VectorOperator<SourcedSeries> {
  readonly series: readonly SourcedSeries[];
  readonly hasEffects = false;
  readonly #operator: PartialOperator;
  readonly #states: readonly PartialSeries[];

  constructor(operator: PartialOperator, states: readonly PartialSeries[]) {
    this.series = states.map(({ labels, first }) => ({ labels, first, dropsName: false }));
    this.#operator = operator;
    this.#states = states;
  }

  read(index: number, row: Row): void {
    const { presence, columns } = this.#states[index] as PartialSeries;
    row.clear();
    for (let step = 0; step < presence.length; step++) {
      if (presence[step] === 0) continue;
      row.values[step] = resultOf(this.#operator, columns, step);
      row.presence[step] = 1;
      row.presentCount++;
    }
  }
}

function resultOf(operator: PartialOperator, [values, compensations, counts]: Columns, step: number): number {
  const value = values?.[step] as number;
  switch (operator) {
    case 'group':
      return 1;
    case 'sum':
      return value + (compensations?.[step] as number);
    case 'avg': {
      const count = counts?.[step] as number;
      return value / count + (compensations?.[step] as number) / count;
    }
    default:
      return value;
  }
}

// *Facts* are what queries work out from the labels of a list of series: its groups, its order, its pairs. Storage keeps them with the
// list, so that the next evaluation of a rule or a panel reads no label.
//
// A fact depends only on its key and on the label sets of its list, in their order. It never depends on samples, deletes or time, and
// refers to no series, because these belong to one query. Nobody changes a fact, or a list that has facts.
//
// A list from the storage also has *columns*: they read one label of its series, and decode none of the others. Unlike facts, they belong
// to one query. They throw if that query must stop.
import { type Check, present, sortChecked } from '../base/index.ts';
import { Labels } from './labels.ts';

/** Memory of a fact besides its contents. */
const factBytes = 128;

export class ListFacts {
  readonly #known = new Map<string, unknown>();
  readonly #onGrowth: (bytes: number) => void;

  /** `onGrowth` is told the memory of each new fact, also of derived lists. */
  constructor(onGrowth: (bytes: number) => void) {
    this.#onGrowth = onGrowth;
  }

  get<Fact>(key: string, make: () => Fact, bytesOf?: (fact: Fact) => number): Fact {
    if (this.#known.has(key)) return this.#known.get(key) as Fact;
    const fact = make();
    this.#known.set(key, fact);
    this.#onGrowth(factBytes + key.length + (bytesOf?.(fact) ?? 0));
    return fact;
  }

  /** The facts of the list that `step` makes of this one. */
  after(step: string): ListFacts {
    return this.get(`after ${step}`, () => new ListFacts(this.#onGrowth));
  }
}

/** Gives the value of one label by the index of a series, fastest for ascending indexes. Empty: the series lacks the label. */
export type LabelColumn = (index: number) => string;

export interface ListColumns {
  /** Undefined only if no series has the label. */
  column(name: string): LabelColumn | undefined;
  /** Four words for each series. Left out if the labels are not those that are stored. */
  fingerprints?(): Int32Array;
}

const factsKey = Symbol('facts');
const columnsKey = Symbol('columns');

interface Labelled {
  readonly labels: Labels;
}

/** Properties, because a WeakMap would keep each list beyond the next minor collection. */
type Listed = readonly Labelled[] & { [factsKey]?: ListFacts; [columnsKey]?: ListColumns };

export function withFacts<List extends Listed>(list: List, facts: ListFacts | undefined, columns?: ListColumns): List {
  if (facts) list[factsKey] = facts;
  if (columns) list[columnsKey] = columns;
  return list;
}

/** Calls `make` unless the fact is known. `bytesOf` is needed if its memory grows with the list. */
export function factOf<Fact>(list: Listed, key: string, make: () => Fact, bytesOf?: (fact: Fact) => number): Fact {
  const facts = list[factsKey];
  return facts ? facts.get(key, make, bytesOf) : make();
}

/** Works out a fact ahead of its use, for a caller that has a cheaper way. Does nothing if the list keeps no facts. */
export function noteFact(list: Listed, key: string, make: () => boolean): void {
  list[factsKey]?.get(key, make);
}

/** Returns `list`, which has the label sets of `from`, or those that `step` always makes of them. */
export function derivedList<List extends Listed>(from: Listed, list: List, step?: string): List {
  if (step === undefined) return withFacts(list, from[factsKey], from[columnsKey]);
  return withFacts(list, from[factsKey]?.after(step));
}

/** Returns `list`, which has the label sets of `from` in the same order, each without these labels. */
export function listWithout<List extends Listed>(from: Listed, list: List, names: readonly string[]): List {
  const columns = from[columnsKey];
  return withFacts(
    list,
    from[factsKey]?.after(`dropping ${names.join()}`),
    columns && { column: (name) => (names.includes(name) ? undefined : columns.column(name)) },
  );
}

/** Some of the series, or all in another order. `pick` gives their indexes, which are kept as the fact `step`. */
export function pickedList<Series extends Labelled>(
  from: readonly Series[],
  step: string,
  pick: () => number[],
): Series[] {
  const indexes = factOf(from, step, pick, (picked) => bytesOfIndexes([picked]));
  return derivedList(
    from,
    indexes.map((index) => from[index] as Series),
    step,
  );
}

/** The series in the order of their labels. */
export function sortedList<Series extends Labelled>(from: readonly Series[], check: Check): Series[] {
  return pickedList(from, 'sorted', () => {
    const all = from.map(({ labels }) => labels);
    return sortChecked([...all.keys()], (a, b) => Labels.compare(all[a] as Labels, all[b] as Labels), check);
  });
}

const emptyColumn: LabelColumn = () => '';

export function columnOf(list: Listed, name: string): LabelColumn {
  const columns = list[columnsKey];
  return columns ? (columns.column(name) ?? emptyColumn) : (index) => (list[index] as Labelled).labels.get(name);
}

/** Whether any series has one of these labels. */
export function someHave(list: Listed, names: readonly string[]): boolean {
  return names.some((name) => {
    const column = columnOf(list, name);
    return column !== emptyColumn && list.some((_, index) => column(index) !== '');
  });
}

/** Four words for each series. The list must have stored series, at least one. */
export function fingerprintsOf(list: Listed): Int32Array {
  const read = (): Int32Array => present(list[columnsKey]?.fingerprints?.(), 'fingerprints of stored series');
  return factOf(list, 'fingerprints', read, ({ byteLength }) => byteLength);
}

/** The memory of label sets in a fact. */
export function bytesOfLabels(all: readonly Labels[]): number {
  return all.reduce((sum, { pairs }) => pairs.reduce((bytes, text) => bytes + 8 + text.length, sum + 64), 0);
}

/** The memory of groups of indexes in a fact. */
export function bytesOfIndexes(groups: readonly (readonly number[])[]): number {
  return groups.reduce((sum, { length }) => sum + 56 + 8 * length, 0);
}

// *Facts* are what queries work out from the labels of a list of series: its groups, its order, its pairs. Storage keeps them with the
// list, so that the next evaluation of a rule or a panel reads no label.
//
// A fact depends only on its key and on the label sets of its list, in their order. It never depends on samples, deletes or time, and
// refers to no series, because these belong to one query. Nobody changes a fact, or a list that has facts.
import type { Labels } from './labels.ts';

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

const factsKey = Symbol('facts');
/** A property, because a WeakMap would keep each list beyond the next minor collection. */
type Listed = readonly { readonly labels: Labels }[] & { [factsKey]?: ListFacts | undefined };

export function withFacts<List extends Listed>(list: List, facts: ListFacts | undefined): List {
  if (facts) list[factsKey] = facts;
  return list;
}

/** Calls `make` unless the fact is known. `bytesOf` is needed if its memory grows with the list. */
export function factOf<Fact>(list: Listed, key: string, make: () => Fact, bytesOf?: (fact: Fact) => number): Fact {
  const facts = list[factsKey];
  return facts ? facts.get(key, make, bytesOf) : make();
}

/** Returns `list`, which has the label sets of `from`, or those that `step` always makes of them. */
export function derivedList<List extends Listed>(from: Listed, list: List, step?: string): List {
  return withFacts(list, step === undefined ? from[factsKey] : from[factsKey]?.after(step));
}

/** The memory of label sets in a fact. */
export function bytesOfLabels(all: readonly Labels[]): number {
  return all.reduce((sum, { pairs }) => pairs.reduce((bytes, text) => bytes + 8 + text.length, sum + 64), 0);
}

/** The memory of groups of indexes in a fact. */
export function bytesOfIndexes(groups: readonly (readonly number[])[]): number {
  return groups.reduce((sum, { length }) => sum + 56 + 8 * length, 0);
}

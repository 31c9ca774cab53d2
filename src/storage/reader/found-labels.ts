// Collects the results of a label lookup from parts and head, in order and without duplicates. With a limit, it keeps only the first ones.
// The memory that it keeps counts against the query's limit.
import { sortChecked, throttled, TimbalaError } from '../../base/index.ts';
import { compareUtf8, Labels, LabelsSet } from '../../model/index.ts';
import { labelsBytesUsual, listedBytes, longTextBytes } from '../label-memory.ts';
import type { ReadControl } from './view.ts';

interface Kind<Item> {
  newSet(): { has(item: Item): boolean; add(item: Item): unknown };
  bytesOf(item: Item): number;
  compare(a: Item, b: Item): number;
}

/** Names or values of labels. */
export const texts: Kind<string> = { newSet: () => new Set(), bytesOf: listedBytes, compare: compareUtf8 };

/** Memory of a label set and its places in the lists here, and of a label besides the characters of its value. */
const [labelSetBytes, labelBytes] = [200, 40];

export const labelSets: Kind<Labels> = {
  newSet: () => new LabelsSet(),
  bytesOf(labels) {
    const { pairs } = labels;
    let bytesMax = labelSetBytes;
    for (let at = 1; at < pairs.length; at += 2) bytesMax += labelBytes + (pairs[at] as string).length;
    // `bytesMax` holds if a series shares no value with another. That is rare, and the margin of the worker's heap covers it.
    return Math.max(labelsBytesUsual + longTextBytes(labels), Math.ceil(bytesMax / 2));
  },
  compare: (a, b) => Labels.compare(a, b),
};

/** A Set holds few more, whatever memory the query has. */
const itemsCountMax = 16_000_000;

export class Found<Item> {
  readonly #kind: Kind<Item>;
  readonly #limit: number;
  readonly #control: ReadControl;
  readonly #tick = throttled(() => this.#control.check());
  readonly #kept: Item[] = [];
  #known: ReturnType<Kind<Item>['newSet']>;
  /** The items up to this one fill the limit. */
  #last: Item | undefined;

  constructor(kind: Kind<Item>, limit: number | undefined, control: ReadControl) {
    this.#kind = kind;
    this.#limit = limit ?? Infinity;
    this.#control = control;
    this.#known = kind.newSet();
  }

  /** Returns false if the limit leaves no room for the item, and so for any later one. Throws if the query must stop, or lacks memory. */
  add(item: Item): boolean {
    this.#tick();
    if (this.#last !== undefined && this.#kind.compare(item, this.#last) > 0) return false;
    if (this.#known.has(item)) return true;
    if (this.#kept.length === itemsCountMax)
      throw new TimbalaError(
        'QUERY_TOO_MUCH_MEMORY',
        `a list can have ${itemsCountMax} entries; narrow its selectors, or set a limit`,
      );
    this.#control.addBytes(this.#kind.bytesOf(item));
    this.#known.add(item);
    if (this.#kept.push(item) > 2 * this.#limit) this.#keepFirst();
    return true;
  }

  #keepFirst(): void {
    for (const item of this.sorted().splice(this.#limit)) this.#control.addBytes(-this.#kind.bytesOf(item));
    this.#last = this.#kept.at(-1);
    this.#known = this.#kind.newSet();
    for (const item of this.#kept) this.#known.add(item);
  }

  /** The list itself, and not a copy. */
  sorted(): Item[] {
    return sortChecked(
      this.#kept,
      (a, b) => this.#kind.compare(a, b),
      () => this.#control.check(),
    );
  }
}

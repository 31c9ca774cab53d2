// Collects the results of a label lookup from parts and head, in order and without duplicates. With a limit, it keeps only the first ones.
// The memory that it keeps counts against the query's limit.
import { sortChecked, throttled } from '../../base/index.ts';
import { compareUtf8, Labels, LabelsSet } from '../../model/index.ts';
import { labelsBytesUsual, listedBytes } from '../label-memory.ts';
import type { ReadControl } from './view.ts';

interface Kind<Item> {
  newSet(): { has(item: Item): boolean; add(item: Item): unknown };
  bytesOf(item: Item, previous: Item | undefined): number;
  compare(a: Item, b: Item): number;
}

/** Names or values of labels. */
export const texts: Kind<string> = { newSet: () => new Set(), bytesOf: listedBytes, compare: compareUtf8 };

/** Memory of a label set and its places in the lists here, of a reference to a string, and of a string besides its characters. */
const [labelSetBytes, pointerBytes, stringBytes] = [200, 8, 24];

export const labelSets: Kind<Labels> = {
  newSet: () => new LabelsSet(),
  bytesOf({ pairs }, previous) {
    let bytes = labelSetBytes + pointerBytes * pairs.length;
    // Parts and heads give neighbours the same string for the same value.
    for (let at = 1; at < pairs.length; at += 2)
      if (pairs[at] !== previous?.pairs[at]) bytes += stringBytes + (pairs[at] as string).length;
    return Math.max(labelsBytesUsual, bytes);
  },
  compare: (a, b) => Labels.compare(a, b),
};

interface Counted<Item> {
  readonly item: Item;
  readonly bytes: number;
}

export class Found<Item> {
  readonly #kind: Kind<Item>;
  readonly #limit: number;
  readonly #control: ReadControl;
  readonly #tick = throttled(() => this.#control.check());
  readonly #kept: Counted<Item>[] = [];
  #known: ReturnType<Kind<Item>['newSet']>;

  constructor(kind: Kind<Item>, limit: number | undefined, control: ReadControl) {
    this.#kind = kind;
    this.#limit = limit ?? Infinity;
    this.#control = control;
    this.#known = kind.newSet();
  }

  /** Throws if the query would use too much memory, or must stop. */
  add(item: Item): void {
    this.#tick();
    if (this.#known.has(item)) return;
    const bytes = this.#kind.bytesOf(item, this.#kept.at(-1)?.item);
    this.#control.addBytes(bytes);
    this.#known.add(item);
    this.#kept.push({ item, bytes });
    if (this.#kept.length > 2 * this.#limit) this.#keepFirst();
  }

  #keepFirst(): void {
    this.#sort();
    for (const { bytes } of this.#kept.splice(this.#limit)) this.#control.addBytes(-bytes);
    this.#known = this.#kind.newSet();
    for (const { item } of this.#kept) this.#known.add(item);
  }

  #sort(): void {
    sortChecked(
      this.#kept,
      (a, b) => this.#kind.compare(a.item, b.item),
      () => this.#control.check(),
    );
  }

  sorted(): Item[] {
    this.#sort();
    return this.#kept.map(({ item }) => item);
  }
}

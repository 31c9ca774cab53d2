// Collects the results of a label lookup from parts and head, in order and without duplicates. With a limit, it keeps only the first ones.
// The memory that it keeps counts against the query's limit.
import { sortChecked, throttled } from '../../base/index.ts';
import { compareUtf8, Labels } from '../../model/index.ts';
import { labelsBytesUsual, listedBytes, longTextBytes } from '../label-memory.ts';
import type { ReadControl } from './view.ts';

interface Kind<Item> {
  /** Equal items must have equal keys. */
  keyOf(item: Item): string;
  bytesOf(item: Item): number;
  compare(a: Item, b: Item): number;
}

/** Names or values of labels. */
export const texts: Kind<string> = { keyOf: (text) => text, bytesOf: listedBytes, compare: compareUtf8 };

export const labelSets: Kind<Labels> = {
  keyOf: (labels) => labels.key(),
  // Twice, because the key is a copy of the strings.
  bytesOf: (labels) => labelsBytesUsual + 2 * longTextBytes(labels),
  compare: (a, b) => Labels.compare(a, b),
};

export class Found<Item> {
  readonly #kind: Kind<Item>;
  readonly #limit: number;
  readonly #control: ReadControl;
  readonly #items = new Map<string, Item>();
  readonly #tick = throttled(() => this.#control.check());

  constructor(kind: Kind<Item>, limit: number | undefined, control: ReadControl) {
    this.#kind = kind;
    this.#limit = limit ?? Infinity;
    this.#control = control;
  }

  /** Throws if the query would use too much memory, or must stop. */
  add(item: Item): void {
    this.#tick();
    const key = this.#kind.keyOf(item);
    if (this.#items.has(key)) return;
    this.#control.addBytes(this.#kind.bytesOf(item));
    this.#items.set(key, item);
    if (this.#items.size > 2 * this.#limit) this.#keepFirst();
  }

  #keepFirst(): void {
    for (const item of this.sorted().slice(this.#limit)) {
      this.#items.delete(this.#kind.keyOf(item));
      this.#control.addBytes(-this.#kind.bytesOf(item));
    }
  }

  sorted(): Item[] {
    return sortChecked(
      [...this.#items.values()],
      (a, b) => this.#kind.compare(a, b),
      () => this.#control.check(),
    );
  }
}

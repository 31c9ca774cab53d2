// Collects names or values of labels from parts and head, in order and without duplicates. With a limit, it keeps only the first ones.
// The memory that it keeps counts against the query's limit.
import { sortChecked, throttled, TimbalaError } from '../../base/index.ts';
import { compareUtf8 } from '../../model/index.ts';
import { listedBytes } from '../label-memory.ts';
import type { ReadControl } from './view.ts';

/** A Set holds few more, whatever memory the query has. */
const entriesCountMax = 16_000_000;

const uncheckedCountMax = 100_000;
const surrogate = /[\ud800-\udfff]/;

/** Throws QUERY_TOO_MUCH_MEMORY if no list can be so long. */
export function checkEntriesCount(count: number): void {
  if (count <= entriesCountMax) return;
  throw new TimbalaError(
    'QUERY_TOO_MUCH_MEMORY',
    `a list can have ${entriesCountMax} entries; narrow its selectors, or set a limit`,
  );
}

export class FoundTexts {
  readonly #limit: number;
  readonly #control: ReadControl;
  readonly #tick = throttled(() => this.#control.check());
  readonly #kept: string[] = [];
  #known = new Set<string>();
  /** The texts up to this one fill the limit. */
  #last: string | undefined;

  constructor(limit: number | undefined, control: ReadControl) {
    this.#limit = limit ?? Infinity;
    this.#control = control;
  }

  /** Throws if the query must stop, or lacks memory. */
  add(text: string): void {
    this.#tick();
    if (this.#last !== undefined && compareUtf8(text, this.#last) > 0) return;
    if (this.#known.has(text)) return;
    checkEntriesCount(this.#kept.length + 1);
    this.#control.addBytes(listedBytes(text));
    this.#known.add(text);
    if (this.#kept.push(text) > 2 * this.#limit) this.#keepFirst();
  }

  #keepFirst(): void {
    for (const text of this.sorted().splice(this.#limit)) this.#control.addBytes(-listedBytes(text));
    this.#last = this.#kept.at(-1);
    this.#known = new Set(this.#kept);
  }

  /** The list itself, and not a copy. */
  sorted(): string[] {
    // Without surrogates, UTF-16 has the order of UTF-8. V8's own comparison is faster, but cannot be cancelled.
    if (this.#kept.length <= uncheckedCountMax && !this.#kept.some((text) => surrogate.test(text)))
      return this.#kept.sort();
    return sortChecked(this.#kept, compareUtf8, () => this.#control.check());
  }
}

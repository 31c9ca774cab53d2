// What earlier queries of a thread have found out about their selectors. It saves later queries a selection or a request, and never
// changes an answer.
import { mib } from '../base/index.ts';
import type { CensusTask } from './fragments/fragment-request.ts';

/** Room for about 10,000 usual selectors. */
const charactersMax = mib;
const entryCharacters = 32;

/** A map that forgets everything when it is full. */
export class BoundedMap<Value> {
  readonly #values = new Map<string, Value>();
  #characters = 0;

  get(key: string): Value | undefined {
    return this.#values.get(key);
  }

  /** Undefined: forgets the key. */
  set(key: string, value: Value | undefined): void {
    if (value === undefined || key.length > charactersMax) return void this.#values.delete(key);
    if (!this.#values.has(key) && (this.#characters += entryCharacters + key.length) > charactersMax) {
      this.#values.clear();
      this.#characters = key.length;
    }
    // A substring would keep its whole query in memory.
    this.#values.set(this.#values.has(key) ? key : structuredClone(key), value);
  }
}

/** The kind of pairs that a selector has found. Recorded ones need the wider range. */
export type PairKind = 'scraped' | 'recorded';

export class KnownSelectors {
  /** By matchers: they have found pairs, so the next query reads the wider range at once. */
  readonly withPairs = new BoundedMap<PairKind>();
  /** By the text of an aggregation: the census that it has needed, with which the next query begins. */
  readonly censuses = new BoundedMap<CensusTask>();
}

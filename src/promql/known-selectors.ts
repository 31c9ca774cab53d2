// What earlier queries of a thread have found out about their selectors. It saves later queries a selection or a request, and never
// changes an answer.
import type { CensusTask } from './fragments/fragment-request.ts';

const entriesMax = 1000;

/** A map that forgets everything when it is full. */
export class Hints<Value> {
  readonly #values = new Map<string, Value>();

  get(key: string): Value | undefined {
    return this.#values.get(key);
  }

  /** Undefined: forgets the key. */
  set(key: string, value: Value | undefined): void {
    if (this.#values.size >= entriesMax) this.#values.clear();
    if (value === undefined) this.#values.delete(key);
    else this.#values.set(key, value);
  }
}

export class KnownSelectors {
  /** By matchers: they have found pairs, so the next query reads the wider range at once. */
  readonly withPairs = new Hints<true>();
  /** By the text of an aggregation: the census that it has needed, with which the next query begins. */
  readonly censuses = new Hints<CensusTask>();
}

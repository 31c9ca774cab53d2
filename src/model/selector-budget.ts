// Limits what the selectors and regular expressions of one request or document may cost. Each is counted before it is parsed or compiled,
// so a refusal is quick. Stored selectors are decoded without a budget, because they were accepted once.
import { mib, TimbalaError } from '../base/index.ts';

export const selectorLimits = {
  selectorsCount: 50_000,
  matchersCount: 200_000,
  characters: 4 * mib,
  /** Only one thread keeps the expressions of a query, and only until it ends. */
  queryRegexSize: 1_100_000,
  /** Every thread of every member keeps those of a delete or a document, and the main thread compiles them. */
  keptRegexSize: 250_000,
} as const;

/** What a compiled expression keeps for each unit of its size. */
export const regexUnitBytes = 80;

export function inputTooLarge(what: string, limit: number, remedy: string): TimbalaError {
  return new TimbalaError('INPUT_TOO_LARGE', `${what} exceeds the limit of ${limit.toLocaleString('en')}; ${remedy}`);
}

/** Each method throws INPUT_TOO_LARGE. */
export class SelectorBudget {
  readonly #regexSizeMax: number;
  #selectorsCount = 0;
  #matchersCount = 0;
  #characters = 0;
  #regexSize = 0;

  /** `stored`: for a text that an earlier release may have accepted without a limit. */
  constructor(use: 'query' | 'kept' | 'stored') {
    this.#regexSizeMax = use === 'stored' ? Infinity : selectorLimits[`${use}RegexSize`];
  }

  countSelector(characters: number): void {
    const { selectorsCount: countMax, characters: charactersMax } = selectorLimits;
    if (++this.#selectorsCount > countMax) throw inputTooLarge('the number of selectors', countMax, inOneList);
    this.#characters += characters;
    if (this.#characters > charactersMax)
      throw inputTooLarge('the length of all selectors', charactersMax, 'use fewer');
  }

  countMatcher(): void {
    const { matchersCount: countMax } = selectorLimits;
    if (++this.#matchersCount > countMax) throw inputTooLarge('the number of matchers', countMax, inOneList);
  }

  countRegex(size: number): void {
    this.#regexSize += size;
    if (this.#regexSize <= this.#regexSizeMax) return;
    const remedy = 'use fewer repetitions such as {1000}, or write a list of values as (a|b|c), which does not count';
    throw inputTooLarge('the compiled size of the regular expressions', this.#regexSizeMax, remedy);
  }
}

const inOneList = 'list the values of a label in one matcher, as in {pod=~"a|b|c"}';

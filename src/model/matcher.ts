// Label matchers. As in Prometheus, regular expressions are those of RE2 (linear time), fully anchored, and `.` matches
// newlines: ^(?s:…)$. A missing label counts as an empty value.
import { kib } from '../base/index.ts';
import { type Labels, metricNameLabel } from './labels.ts';
import { compileCounted, regexSizeOf } from './regex.ts';
import type { SelectorBudget } from './selector-budget.ts';

export type MatchOperator = '=' | '!=' | '=~' | '!~';

/** The arguments of a Matcher for each matcher. It is plain data, so that it can be sent to other threads. */
export type PlainSelector = readonly (readonly [name: string, operator: MatchOperator, value: string])[];

export class Matcher {
  readonly name: string;
  readonly operator: MatchOperator;
  /** The literal value, or the text of the regular expression. */
  readonly value: string;
  /**
   * The strings that `=~` or `!~` matches, if they are a small set such as "a|b|c", so that an index can look up each
   * of them. Undefined for other expressions, and for `=` and `!=`.
   */
  readonly alternatives: readonly string[] | undefined;
  /** A literal prefix of every matching value, or empty. An index can use it to narrow a scan. */
  readonly prefix: string;
  readonly #test: (value: string) => boolean;
  #regexSize = 0;
  #text: string | undefined;

  /** Throws REGEX_INVALID. A matcher from a request needs its `budget`, and may then throw INPUT_TOO_LARGE. */
  constructor(name: string, operator: MatchOperator, value: string, budget?: SelectorBudget) {
    budget?.countMatcher();
    this.name = name;
    this.operator = operator;
    this.value = value;
    const isRegex = operator === '=~' || operator === '!~';
    this.alternatives = isRegex ? finiteAlternatives(value) : undefined;
    this.prefix = isRegex && this.alternatives === undefined ? literalPrefix(value) : '';
    this.#test = isRegex ? this.#compileRegex(budget) : (other) => other === value;
  }

  /** The size of what it has compiled (`regexSizeOf`). Lists of values and plain prefixes have none. */
  get regexSize(): number {
    return this.#regexSize;
  }

  #compileRegex(budget: SelectorBudget | undefined): (value: string) => boolean {
    const { alternatives, prefix, value } = this;
    if (alternatives !== undefined) {
      const set = new Set(alternatives);
      return (other) => set.has(other);
    }
    if (value === '.*') return () => true;
    if (value === '.+') return (other) => other !== '';
    if (/^\.[*+]$/.test(value.slice(prefix.length))) {
      const lengthMin = prefix.length + (value.endsWith('+') ? 1 : 0);
      return (other) => other.length >= lengthMin && other.startsWith(prefix);
    }
    const list = longListOf(value);
    if (list) return this.#compileList(list, budget);
    this.#regexSize = regexSizeOf(value);
    budget?.countRegex(this.#regexSize);
    const compiled = compileCounted(value, this.#regexSize);
    return (other) => other.startsWith(prefix) && compiled.testExact(other);
  }

  #compileList({ before, values, after }: LongList, budget: SelectorBudget | undefined): (value: string) => boolean {
    const rest = new Matcher(this.name, '=~', after, budget);
    this.#regexSize = rest.regexSize;
    const set = new Set(values);
    const ends = [...new Set(values.map(({ length }) => before.length + length))];
    return (other) =>
      other.startsWith(before) &&
      ends.some(
        (end) => end <= other.length && set.has(other.slice(before.length, end)) && rest.matches(other.slice(end)),
      );
  }

  /** Whether a label with this value satisfies the matcher. Empty: the label is missing. */
  matches(value: string): boolean {
    const positive = this.operator === '=' || this.operator === '=~';
    return this.#test(value) === positive;
  }

  matchesLabels(labels: Labels): boolean {
    return this.matches(labels.get(this.name));
  }

  /** Whether series without this label match, too. */
  get matchesEmpty(): boolean {
    return this.matches('');
  }

  toString(): string {
    if (this.#text !== undefined) return this.#text;
    const name = /^[a-zA-Z_][a-zA-Z0-9_]*$/.test(this.name) ? this.name : JSON.stringify(this.name);
    return (this.#text = `${name}${this.operator}${JSON.stringify(this.value)}`);
  }
}

const specialCharacters = /[\\.+*?()|[\]{}^$]/;
const escapedCharacters = new RegExp(`\\\\(${specialCharacters.source})`, 'g');

function finiteAlternatives(pattern: string): string[] | undefined {
  const inner = /^\((?:\?:)?([^()]*)\)$/.exec(pattern)?.[1] ?? pattern;
  const branches = inner.split('|');
  if (branches.some((branch) => specialCharacters.test(branch.replace(escapedCharacters, '')))) return undefined;
  return branches.map((branch) => branch.replace(escapedCharacters, '$1'));
}

interface LongList {
  readonly before: string;
  readonly values: readonly string[];
  /** A regular expression. */
  readonly after: string;
}

/** A shorter pattern is cheap to compile as a whole. */
const longPatternLength = kib;

/** Recognises `text(a|b|c)rest`, which dashboards make of a variable. With 40,000 values, it would compile to 70 MB. */
function longListOf(pattern: string): LongList | undefined {
  if (pattern.length <= longPatternLength) return undefined;
  const [, start = '', list, after = ''] = /^\^?([^()|]*)(\([^()]*\))([^|]*)$/.exec(pattern) ?? [];
  // The rest must not repeat the list, and must not look at what comes before it.
  const isSeparate =
    after.length <= longPatternLength && !/^[*+?{]|\\[AbBQ]|(?<!\[)\^|\\\[\^|\(\?/.test(after.replaceAll('(?:', '('));
  if (list === undefined || !isSeparate) return undefined;
  const [[before] = [], values] = [finiteAlternatives(start), finiteAlternatives(list)];
  return before === undefined || !values ? undefined : { before, values, after };
}

function literalPrefix(pattern: string): string {
  // An alternation could match without the prefix, and a quantifier makes the character before it optional.
  if (pattern.includes('|')) return '';
  const end = pattern.search(specialCharacters);
  if (end <= 0) return '';
  const optional = /[*?{]/.test(pattern[end] ?? '');
  return optional ? Array.from(pattern.slice(0, end)).slice(0, -1).join('') : pattern.slice(0, end);
}

export const matchersOf = (selector: PlainSelector): Matcher[] => selector.map((each) => new Matcher(...each));

export const regexSizeIn = (selectors: readonly (readonly Matcher[])[]): number =>
  selectors.flat().reduce((sum, { regexSize }) => sum + regexSize, 0);

/** The matcher for a metric name. */
export function nameMatcher(name: string): Matcher {
  return new Matcher(metricNameLabel, '=', name);
}

const everySpecialCharacter = new RegExp(specialCharacters, 'g');
const patternLengthMax = 64 * kib;

/** The regular expression that matches exactly these values. */
export function patternOf(values: Iterable<string>): string {
  return Array.from(values, (value) => value.replace(everySpecialCharacter, '\\$&')).join('|');
}

/** Matchers that hold for all these series, and for few others. */
export function matchersFor(series: readonly Labels[]): Matcher[] {
  return (series[0]?.entries() ?? []).flatMap(([name, value]) => {
    const values = new Set(series.map((labels) => labels.get(name)));
    if (values.size === 1) return new Matcher(name, '=', value);
    const pattern = patternOf(values);
    return pattern.length > patternLengthMax ? [] : new Matcher(name, '=~', pattern);
  });
}

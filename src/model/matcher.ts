// Label matchers. As in Prometheus, regular expressions are those of RE2 (linear time), fully anchored, and `.` matches
// newlines: ^(?s:…)$. A missing label counts as an empty value.
import { RE2JS } from 're2js';
import { kib, TimbalaError } from '../base/index.ts';
import { type Labels, metricNameLabel } from './labels.ts';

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
  #text: string | undefined;

  /** Throws REGEX_INVALID. */
  constructor(name: string, operator: MatchOperator, value: string) {
    this.name = name;
    this.operator = operator;
    this.value = value;
    const isRegex = operator === '=~' || operator === '!~';
    this.alternatives = isRegex ? finiteAlternatives(value) : undefined;
    this.prefix = isRegex && this.alternatives === undefined ? literalPrefix(value) : '';
    this.#test = isRegex ? this.#compileRegex() : (other) => other === value;
  }

  #compileRegex(): (value: string) => boolean {
    const { alternatives, prefix, value } = this;
    if (alternatives !== undefined) {
      const set = new Set(alternatives);
      return (other) => set.has(other);
    }
    if (value === '.*') return () => true;
    if (value === '.+') return (other) => other !== '';
    const compiled = compileRegex(value);
    if (/^\.[*+]$/.test(value.slice(prefix.length))) {
      const lengthMin = prefix.length + (value.endsWith('+') ? 1 : 0);
      return (other) => other.length >= lengthMin && other.startsWith(prefix);
    }
    return (other) => other.startsWith(prefix) && compiled.testExact(other);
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

/** Compiles an RE2 expression. It is not anchored; callers use `matches`. Throws REGEX_INVALID with RE2's reason. */
export function compileRegex(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern, RE2JS.DOTALL);
  } catch (cause) {
    // The library adds its flag to the pattern in the message.
    const reason = (cause instanceof Error ? cause.message : String(cause)).replace('`(?s)', '`');
    throw new TimbalaError('REGEX_INVALID', reason, { cause });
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

function literalPrefix(pattern: string): string {
  // An alternation could match without the prefix, and a quantifier makes the character before it optional.
  if (pattern.includes('|')) return '';
  const end = pattern.search(specialCharacters);
  if (end <= 0) return '';
  const optional = /[*?{]/.test(pattern[end] ?? '');
  return optional ? Array.from(pattern.slice(0, end)).slice(0, -1).join('') : pattern.slice(0, end);
}

export const matchersOf = (selector: PlainSelector): Matcher[] => selector.map((each) => new Matcher(...each));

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

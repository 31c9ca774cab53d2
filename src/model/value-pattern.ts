// The pattern of a matcher, which tests whole values. Each form gets the cheapest test that gives RE2's result in linear time.
import { kib } from '../base/index.ts';
import { type Compiled, compiledOnce } from './pattern-cache.ts';
import { automatonBytes, compileCounted, nativeRegExpOf, regexSizeOf } from './regex.ts';
import type { SelectorBudget } from './selector-budget.ts';

export interface ValuePattern extends Compiled {
  /** The strings that it matches, if they are a set such as "a|b|c". */
  readonly alternatives: readonly string[] | undefined;
  /** A literal prefix of every matching value, or empty. */
  readonly prefix: string;
  /** By `regexSizeOf`. Lists of values and plain prefixes have none. */
  readonly regexSize: number;
  readonly test: (value: string) => boolean;
}

/** Throws REGEX_INVALID and INPUT_TOO_LARGE. */
export function valuePatternOf(text: string, budget?: SelectorBudget): ValuePattern {
  let isCounted = false;
  const pattern = compiledOnce('matching', text, (own) => {
    isCounted = true;
    return compile(own, budget);
  });
  // Whether a request is refused must not depend on earlier ones.
  if (!isCounted) budget?.countRegex(pattern.regexSize);
  return pattern;
}

/** The memory of a string in a list and a set, without its characters. */
const entryBytes = 80;
/** About the machine code of a short expression. */
const nativeBytes = 16 * kib;

function compile(text: string, budget: SelectorBudget | undefined): ValuePattern {
  const alternatives = finiteAlternatives(text);
  const prefix = alternatives ? '' : literalPrefix(text);
  const patternWith = (test: ValuePattern['test'], sizeBytes = 0, regexSize = 0): ValuePattern => ({
    alternatives,
    prefix,
    regexSize,
    sizeBytes,
    test,
  });
  if (alternatives) {
    const set = new Set(alternatives);
    return patternWith((value) => set.has(value), entryBytes * alternatives.length + 2 * text.length);
  }
  if (/^\.[*+]$/.test(text.slice(prefix.length))) {
    const lengthMin = prefix.length + (text.endsWith('+') ? 1 : 0);
    return patternWith((value) => value.length >= lengthMin && value.startsWith(prefix));
  }
  const list = longListOf(text);
  if (list) {
    const rest = compile(list.after, budget);
    return patternWith(
      listTest(list, rest),
      entryBytes * list.values.length + 2 * text.length + rest.sizeBytes,
      rest.regexSize,
    );
  }
  const size = regexSizeOf(text);
  budget?.countRegex(size);
  const native = nativeRegExpOf(text);
  if (native) return patternWith((value) => native.test(value), nativeBytes, size);
  const compiled = compileCounted(text, size);
  return patternWith((value) => value.startsWith(prefix) && compiled.testExact(value), automatonBytes(size), size);
}

function listTest({ before, values }: LongList, rest: ValuePattern): ValuePattern['test'] {
  const set = new Set(values);
  const ends = [...new Set(values.map(({ length }) => before.length + length))];
  return (value) =>
    value.startsWith(before) &&
    ends.some((end) => end <= value.length && set.has(value.slice(before.length, end)) && rest.test(value.slice(end)));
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
  const [before] = finiteAlternatives(start) ?? [];
  const values = finiteAlternatives(list);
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

const everySpecialCharacter = new RegExp(specialCharacters, 'g');

/** The regular expression that matches exactly these values. */
export function patternOf(values: Iterable<string>): string {
  return Array.from(values, (value) => value.replace(everySpecialCharacter, '\\$&')).join('|');
}

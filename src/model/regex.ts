// Compiles regular expressions of RE2, and estimates beforehand what that will cost.
import { RE2JS } from 're2js';
import { kib, mib, TimbalaError } from '../base/index.ts';
import { compiledOnce } from './pattern-cache.ts';
import { regexUnitBytes, SelectorBudget } from './selector-budget.ts';

/** The sizes are measured, in multiples of what a literal character takes. */
const sizes = { expression: 60, operator: 4, unicodeClass: 100, foldedWideClass: 3000 };

/** No token needs its end, so nothing is scanned twice. */
const tokens = new RegExp(
  [
    /(\(\?[a-zA-Z-]{0,9}\)|\\Q\\E|[*+?])/, // A later repetition still applies to what comes before these.
    /([^\\.+*?()[{^$]+|\\Q.*?(?:\\E|$))/, // Literal text.
    /\\[pPx]\{[^}]*\}?|\\./, // An escape.
    /\[\^?\]?(?:[^\\[\]]+|\[:\^?[a-z]{1,9}:\]|\\.|\[)*\]?/, // A class.
    /\{(?:\d{1,4},(?=\d))?(\d{1,4}),?\}/, // A counted repetition, with its greatest count.
    /./,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gs',
);

/** About the number of instructions that the pattern compiles to. It need not be valid. */
export function regexSizeOf(pattern: string): number {
  const isFolded = /\(\?[msU]{0,3}i/.test(pattern);
  /** The sizes at which the open groups began. */
  const groups: number[] = [];
  let size = sizes.expression;
  let lastSize = 0;
  for (const [token, modifier, literal, count] of pattern.matchAll(tokens)) {
    if (token === '(') groups.push(size);
    if (count !== undefined) {
      const added = Math.max(lastSize, sizes.operator) * Number(count);
      // The limit keeps nested repetitions from reaching Infinity.
      size = Math.min(size + added, Number.MAX_SAFE_INTEGER);
      lastSize = added;
      continue;
    }
    const unicodeClassesCount = literal ? 0 : (token.match(/\\p/gi)?.length ?? 0);
    // The library looks up the other case of each character of a range.
    const wideRangesCount = isFolded && token.startsWith('[') ? (token.match(/-(?:\\x\{|[^ -~])/g)?.length ?? 0) : 0;
    size += Math.max(token.length, literal ? 0 : sizes.operator);
    // The library searches the rest of the pattern for the end of each name of a class.
    if (token.startsWith('[')) size += (token.match(/\[:(?!\^?[a-z]+:\])/g)?.length ?? 0) * sizes.unicodeClass;
    size += sizes.unicodeClass * unicodeClassesCount + sizes.foldedWideClass * wideRangesCount;
    if (modifier) lastSize += sizes.operator;
    else lastSize = token === ')' ? size - (groups.pop() ?? 0) : 0;
  }
  return size;
}

/** For a pattern whose groups are read. Each of the library's threads, of which every instruction may have one, then keeps all groups. */
export function capturingSizeOf(pattern: string): number {
  const groupsCount = pattern.match(/\((?!\?:)/g)?.length ?? 0;
  return Math.ceil(regexSizeOf(pattern) * (1 + groupsCount / 20));
}

/** The expression is not anchored. Throws INPUT_TOO_LARGE, and REGEX_INVALID with RE2's reason. */
export function compileRegex(pattern: string, budget = new SelectorBudget('kept')): RE2JS {
  const size = capturingSizeOf(pattern);
  budget.countRegex(size);
  return compileCounted(pattern, size);
}

/** The library would let each expression cache 8 MiB of states, and a request may have thousands of expressions. */
const statesBytes = (size: number): number => Math.min(8 * mib, kib * size);

/** The most that an expression of this size keeps. */
export const automatonBytes = (size: number): number => regexUnitBytes * size + statesBytes(size);

/** For a pattern that a budget has counted, now or before it was stored. Throws REGEX_INVALID. */
export function compileCounted(pattern: string, size: number): RE2JS {
  let compiled: RE2JS;
  try {
    compiled = RE2JS.compile(pattern, RE2JS.DOTALL);
  } catch (cause) {
    // The library adds its flag to the pattern in the message.
    const reason = (cause instanceof Error ? cause.message : String(cause)).replace('`(?s)', '`');
    throw new TimbalaError('REGEX_INVALID', reason, { cause });
  }
  const { dfa } = compiled.re2();
  dfa.memBudget = dfa.stateBudget = statesBytes(size);
  return compiled;
}

/** The anchored pattern of `label_replace`, which the parser has counted. Throws REGEX_INVALID. */
export const replacingRegexOf = (pattern: string): RE2JS =>
  compiledOnce('replacing', pattern, (text) => ({
    regex: compileCounted(`^(?s:${text})$`, regexSizeOf(text)),
    sizeBytes: automatonBytes(capturingSizeOf(text)),
  })).regex;

/** Plain characters, dots and alternatives, in at most three groups that are not nested. */
const withoutRepetition = /^[\w;:/=,.|-]*(?:\([\w;:/=,.|-]*\)[\w;:/=,.|-]*){0,3}$/;
/** With more, backtracking would try too many alternatives at each character. */
const simpleLengthMax = 120;
const simpleAlternativesMax = 8;

/**
 * Most patterns are so simple that JavaScript's own engine gives RE2's result in linear time, and many times faster than the library. They
 * repeat at most once, apart from a `.*` or `.+` at the end, which takes all that is left. The result is anchored.
 */
export function nativeRegExpOf(pattern: string): RegExp | undefined {
  if (pattern.length > simpleLengthMax || pattern.split('|').length > simpleAlternativesMax) return undefined;
  const rest = pattern
    .replaceAll('\\.', 'x')
    .replace(/\.[*+]$/, 'x')
    .replace(/\.[*+]/, 'x');
  return withoutRepetition.test(rest) ? new RegExp(`^(?:${pattern})$`, 'su') : undefined;
}

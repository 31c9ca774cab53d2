// The regular expressions of steps. They match whole texts, by the rules of RE2. Most are so simple that JavaScript's own engine gives the
// same result in linear time, and that is many times faster than the library. Jobs repeat each other's expressions, and share them.
import { LRUCache } from 'lru-cache';
import { remembering } from '../base/index.ts';
import { compileRegex, groupsOfMatch, type MatchedGroups, regexSizeOf, selectorLimits } from '../model/index.ts';

export interface StepPattern {
  readonly names: Readonly<Record<string, number>>;
  test(text: string): boolean;
  exec(text: string): MatchedGroups | null;
}

/** Plain characters, dots and alternatives, in at most three groups that are not nested. */
const withoutRepetition = /^[\w;:/=,.|-]*(?:\([\w;:/=,.|-]*\)[\w;:/=,.|-]*){0,3}$/;
/** With more, backtracking would try too many alternatives at each character. */
const simpleLengthMax = 120;
const simpleAlternativesMax = 8;

function compile(source: string): StepPattern {
  const isShort = source.length <= simpleLengthMax && source.split('|').length <= simpleAlternativesMax;
  if (isShort && withoutRepetition.test(source.replace(/\.[*+]/, '.'))) {
    const own = new RegExp(`^(?:${source})$`, 'su');
    const exec = source === '(.*)' ? (text: string) => [text, text] : (text: string) => own.exec(text);
    return { names: {}, test: (text) => own.test(text), exec };
  }
  const pattern = compileRegex(source);
  return {
    names: pattern.namedGroups(),
    test: remembering((text) => pattern.testExact(text)),
    exec: remembering((text) => {
      const match = pattern.matcher(text);
      return match.matches() ? groupsOfMatch(match) : null;
    }),
  };
}

const recent = new LRUCache<string, StepPattern>({
  max: 64,
  maxSize: selectorLimits.keptRegexSize,
  sizeCalculation: (_, source) => regexSizeOf(source),
  memoMethod: compile,
});

/** Throws REGEX_INVALID and INPUT_TOO_LARGE. */
export const patternOf = (source: string): StepPattern => recent.memo(source);

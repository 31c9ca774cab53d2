// The regular expressions of steps. They match whole texts, by the rules of RE2. Jobs repeat each other's expressions,
// and share them.
import { LRUCache } from 'lru-cache';
import { remembering } from '../base/index.ts';
import {
  compileRegex,
  groupsOfMatch,
  type MatchedGroups,
  nativeRegExpOf,
  regexSizeOf,
  selectorLimits,
} from '../model/index.ts';

export interface StepPattern {
  readonly names: Readonly<Record<string, number>>;
  test(text: string): boolean;
  exec(text: string): MatchedGroups | null;
}

function compile(source: string): StepPattern {
  const own = nativeRegExpOf(source);
  if (own) {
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

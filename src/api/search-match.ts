// Scores how well a name or a value matches a typed text, from 0 to 1. Rules and numbers are those of Prometheus 3.16,
// so that results have the same order. Texts are compared by code points.

/** Undefined: the text does not match. */
export type TextMatch = (text: string) => number | undefined;

export interface SearchTerms {
  readonly terms: readonly string[];
  readonly algorithm: 'subsequence' | 'jarowinkler';
  /** From 0 to 1. Texts with a lower score do not match. */
  readonly scoreMin: number;
  readonly isCaseSensitive: boolean;
}

/** A text matches if it matches at least one of the terms; the best score counts. Without terms, every text matches. */
export function textMatch({ terms, algorithm, scoreMin, isCaseSensitive }: SearchTerms): TextMatch {
  const asCompared = (text: string): string => (isCaseSensitive ? text : text.toLowerCase());
  const matches = terms
    .filter((term) => term !== '')
    .map((term) =>
      algorithm === 'subsequence'
        ? subsequenceMatch(asCompared(term), scoreMin)
        : similarityMatch(asCompared(term), scoreMin),
    );
  if (matches.length === 0) return () => 1;
  return (text) => {
    const compared = asCompared(text);
    let best: number | undefined;
    for (const match of matches) {
      const score = match(compared);
      if (score !== undefined && (best === undefined || score > best)) best = score;
      if (best === 1) break;
    }
    return best;
  };
}

/** In code points. */
const lengthOf = (text: string): number => [...text].length;

/** Matches if the text contains the characters of the term in order, possibly with others between them. */
function subsequenceMatch(term: string, scoreMin: number): TextMatch {
  const characters = [...term];
  return (text) => {
    if (text.startsWith(term)) return 1;
    const score = subsequenceScore(characters, [...text]);
    return score > 0 && score >= scoreMin ? score : undefined;
  };
}

/** Matches if the text contains the term or, with `scoreMin`, if both are similar. */
function similarityMatch(term: string, scoreMin: number): TextMatch {
  const characters = [...term];
  return (text) => {
    const at = text.indexOf(term);
    if (at === 0) return 1;
    if (at > 0) {
      return 1 - (0.9 * lengthOf(text.slice(0, at))) / (lengthOf(text) - characters.length);
    }
    if (scoreMin === 0) return undefined;
    const score = jaroWinkler(characters, [...text]);
    return score >= scoreMin ? score : undefined;
  };
}

/** Only an exact match scores 1. */
const inexactFraction = 0.999;

/** The best score over all places where the term may begin. */
function subsequenceScore(term: readonly string[], text: readonly string[]): number {
  let best = -1;
  for (let start = 0; start <= text.length - term.length; start++) {
    if (text[start] !== term[0]) continue;
    const score = scoreFrom(start, term, text);
    // If the term can't be completed from here, it can't be from any later place.
    if (score === undefined) break;
    best = Math.max(best, score);
  }
  return best < 0 ? 0 : (best / (term.length * term.length)) * inexactFraction;
}

/**
 * Runs of matching characters count with the square of their length. Gaps subtract their share of the text; the gap at
 * the end counts half.
 */
function scoreFrom(start: number, term: readonly string[], text: readonly string[]): number | undefined {
  const share = 1 / text.length;
  let score = 0;
  let matched = 0;
  let end = 0;
  for (let at = start; matched < term.length; end = at) {
    while (at < text.length && text[at] !== term[matched]) at++;
    if (at === text.length) return undefined;
    const from = at;
    while (matched < term.length && at < text.length && text[at] === term[matched]) {
      at++;
      matched++;
    }
    score -= (from - end) * share;
    score += (at - from) ** 2;
  }
  return score - (text.length - end) * share * 0.5;
}

/** The Jaro-Winkler similarity: counts common characters at similar places, with a bonus for a common beginning. */
function jaroWinkler(a: readonly string[], b: readonly string[]): number {
  if (a.length > b.length) return jaroWinkler(b, a);
  if (a.length === 0) return b.length === 0 ? 1 : 0;
  const reach = Math.max(Math.floor(b.length / 2) - 1, 0);
  const isTaken = Array<boolean>(b.length).fill(false);
  const common = a.filter((character, i) => {
    for (let j = Math.max(i - reach, 0); j < Math.min(i + reach + 1, b.length); j++) {
      if (isTaken[j] || b[j] !== character) continue;
      isTaken[j] = true;
      return true;
    }
    return false;
  });
  if (common.length === 0) return 0;
  const inOrderOfB = b.filter((_, j) => isTaken[j]);
  const misplacedCount = common.filter((character, i) => character !== inOrderOfB[i]).length;
  const { length } = common;
  // This order of the terms gives the same result as Prometheus, to the last digit.
  const similarity = (length * (1 / a.length) + length * (1 / b.length) + (length - misplacedCount * 0.5) / length) / 3;
  let prefixLength = 0;
  while (prefixLength < Math.min(4, a.length) && a[prefixLength] === b[prefixLength]) prefixLength++;
  return similarity + prefixLength * 0.1 * (1 - similarity);
}

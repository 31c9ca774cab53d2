// Searches in lists: every word must occur, in any case. Quotes, braces and commas do not count, so labels can be pasted as pages show
// them. The node searches targets in the same way (src/scrape/answers.ts).
import type { Labels } from './series.ts';

const searchable = (text: string): string => text.toLowerCase().replaceAll('"', '');

export const wordsOf = (search: string): string[] => searchable(search).match(/[^\s{},]+/g) ?? [];

export const pairsOf = (labels: Labels): string[] => Object.entries(labels).map((pair) => pair.join('='));

export function hasWords(texts: readonly string[], words: readonly string[]): boolean {
  if (words.length === 0) return true;
  const text = searchable(texts.join('\n'));
  return words.every((word) => text.includes(word));
}

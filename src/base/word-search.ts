// Searches in lists: every word must occur, in any case. Quotes, braces and commas do not count, so labels can be pasted as pages show
// them. The web interface uses this file too, so it must run in browsers.

const searchable = (text: string): string => text.toLowerCase().replaceAll('"', '');

export const wordsOf = (search: string): string[] => [...new Set(searchable(search).match(/[^\s{},]+/g))];

/** A label with its value must occur whole: `severity=critical` does not find `severity=critical-ish`. */
function hasWord(text: string, word: string): boolean {
  if (!/^[^=]*\w=[^=~]/.test(word)) return text.includes(word);
  for (let at = text.indexOf(word); at >= 0; at = text.indexOf(word, at + 1)) {
    if (!/\w/.test(text.charAt(at - 1)) && !/[^\s{},&]/.test(text.charAt(at + word.length))) return true;
  }
  return false;
}

export function hasWords(texts: readonly string[], words: readonly string[]): boolean {
  if (words.length === 0) return true;
  const text = searchable(texts.join('\n'));
  return words.every((word) => hasWord(text, word));
}

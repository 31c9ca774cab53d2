// The search in the manual. It has a few hundred sections, so all are read for each search.

export interface Section {
  /** Relative to /docs/. */
  readonly link: string;
  readonly page: string;
  readonly heading: string;
  readonly text: string;
}

const excerptLength = 160;

function excerptOf(text: string, word: string): string {
  const at = text.toLowerCase().indexOf(word);
  const start = text.lastIndexOf(' ', at - excerptLength / 4) + 1;
  const end = text.indexOf(' ', start + excerptLength);
  return (start > 0 ? '… ' : '') + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);
}

/** The sections that have all words, each with an excerpt as its text. Words in titles count most. */
export function findSections(sections: readonly Section[], search: string): Section[] {
  const words = search.toLowerCase().trim().split(/\s+/);
  const scored = sections.flatMap((section) => {
    const scores = words.map((word) => {
      const countIn = (text: string): number => text.toLowerCase().split(word).length - 1;
      return Math.log1p(30 * countIn(section.heading) + 10 * countIn(section.page) + countIn(section.text));
    });
    return scores.includes(0) ? [] : { section, score: scores.reduce((a, b) => a + b) };
  });
  return scored
    .sort((a, b) => b.score - a.score)
    .map(({ section }) => ({ ...section, text: excerptOf(section.text, words[0] ?? '') }));
}

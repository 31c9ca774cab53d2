// The search in the manual. It has a few hundred sections, so all are read for each search.

export interface Section {
  /** Relative to /docs/. */
  readonly link: string;
  readonly page: string;
  readonly heading: string;
  readonly text: string;
}

const excerptLength = 160;
const titleScore = 1.5;

/** People ask in sentences, and these words would decide which section matches. */
const fillers = new Set(
  (
    'a an and are be can could do does for from how i if in is it me my of on or should that the this to we what when where ' +
    'which why will with you'
  ).split(' '),
);

/** The beginning that the forms of a word share: "restor" of "restore" and "restoring". Names of options and metrics stay whole. */
function stemOf(word: string): string {
  const [, stem] =
    /^([a-z]{2,}([gmnpt]))\2(?:ing|ed)$/.exec(word) ?? /^([a-z]{4,}?)(?:ing|ie[ds]|e[ds]?|(?<!s)s|y)$/.exec(word) ?? [];
  return stem ?? word;
}

function stemsOf(search: string): string[] {
  const words = search
    .toLowerCase()
    .split(/\s+/)
    .map((word) => word.replace(/^["'(]+|["'),.?!]+$/g, ''))
    .filter(Boolean);
  const telling = words.filter((word) => !fillers.has(word));
  return (telling.length > 0 ? telling : words).map(stemOf);
}

function excerptOf(text: string, word: string): string {
  const at = text.toLowerCase().indexOf(word);
  const start = text.lastIndexOf(' ', at - excerptLength / 4) + 1;
  const end = text.indexOf(' ', start + excerptLength);
  return (start > 0 ? '… ' : '') + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);
}

/** The sections that have all words in some form, each with an excerpt as its text. Words in titles count most. */
export function findSections(sections: readonly Section[], search: string): Section[] {
  const words = stemsOf(search);
  const scored = sections.flatMap((section) => {
    const scores = words.map((word) => {
      const countIn = (text: string): number => text.toLowerCase().split(word).length - 1;
      return Math.log1p(30 * countIn(section.heading) + 10 * countIn(section.page) + countIn(section.text));
    });
    // A heading that says nothing else is about the search.
    const titles = section.heading.toLowerCase().split(' ');
    const isTitle = titles.every((title) => words.some((word) => title.startsWith(word)));
    return scores.includes(0) ? [] : { section, score: scores.reduce((a, b) => a + b, isTitle ? titleScore : 0) };
  });
  return scored
    .sort((a, b) => b.score - a.score)
    .map(({ section }) => ({ ...section, text: excerptOf(section.text, words[0] ?? '') }));
}

// Fills the tables of docs/benchmarks.md from what benchmarks print. The page itself says what it wants: the line above a table has the
// command, the header has the peers, and each row names its measurement in a comment.
import { markdownTable } from './report.ts';

export interface FiguresTable {
  /** The heading above it. */
  readonly section: string;
  /** The words after `npm run bench --`. */
  readonly words: readonly string[];
  /** With the line of its command. */
  readonly text: string;
}

export function tablesOf(page: string): FiguresTable[] {
  return [...page.matchAll(/^`npm run bench -- ([^`]+)` \(.*\)\n(?:\n\|.*)+/gm)].map(
    ({ 0: text, 1: command, index }) => ({
      section:
        page
          .slice(0, index)
          .match(/(?<=^#+ ).*/gm)
          ?.at(-1) ?? '',
      words: command?.match(/(?:[^ ']|'[^']*')+/g)?.map((word) => word.replaceAll("'", '')) ?? [],
      text,
    }),
  );
}

const cellsOf = (text: string): string[][] =>
  (text.match(/^\|.*/gm) ?? []).map((line) => line.split(/\s*(?<!\\)\|\s*/).slice(1, -1));

const printedColumnOf = (title: string): string => `timbala / ${title.slice(2).toLowerCase()}`;

/** The new text of a table. A peer that did not run gets a dash. Throws if `printed` lacks a row. */
export function filledTable({ text, section }: FiguresTable, printed: string, version: string): string {
  const [header = [], , ...rows] = cellsOf(text);
  const [columns = [], ...measured] = cellsOf(printed);
  const lines = rows.map(([title = '']) => {
    const name = /<!-- (.*) -->/.exec(title)?.[1];
    const found = measured.find(([what]) => what === name);
    if (!found) throw new Error(`${section}: the benchmark has printed nothing for "${title}"; correct its comment`);
    const cell = (column: string): string => found[columns.indexOf(column)] ?? '–';
    return [title, `${cell('timbala')} ${cell('unit')}`, ...header.slice(2).map(printedColumnOf).map(cell)];
  });
  const processors = /, seed \d+; ([^,@]*)/
    .exec(printed)?.[1]
    ?.replaceAll(/\(\w+\)| Processor/g, '')
    .trim();
  return `${text.slice(0, text.indexOf('` ('))}\` (${version}, on ${processors})\n\n${markdownTable(header, lines)}`;
}

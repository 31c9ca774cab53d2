// Fills the tables of docs/benchmarks.md from what benchmarks print. The page itself says what it wants: the line above a table has the
// command, the header has the peers, and each row names its measurement in a comment. The table of README.md follows from that page.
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

const commentOf = (cell: string): string | undefined => /<!-- (.*) -->/.exec(cell)?.[1];

/** The new text of a table. Throws if `printed` lacks a row or a peer, so that no figure is of an earlier run. */
export function filledTable({ text, section }: FiguresTable, printed: string, version: string): string {
  const [header = [], , ...rows] = cellsOf(text);
  const [columns = [], ...measured] = cellsOf(printed);
  const lines = rows.map(([title = '']) => {
    const name = commentOf(title);
    const found = measured.find(([what]) => what === name);
    if (!found) throw new Error(`${section}: the benchmark has printed nothing for "${title}"; correct its comment`);
    const cell = (column: string): string => {
      if (!columns.includes(column)) throw new Error(`${section}: the benchmark has printed no column "${column}"`);
      return found[columns.indexOf(column)] ?? '–';
    };
    return [title, `${cell('timbala')} ${cell('unit')}`, ...header.slice(2).map(printedColumnOf).map(cell)];
  });
  const processors = /, seed \d+; ([^,@]*)/
    .exec(printed)?.[1]
    ?.replaceAll(/\(\w+\)| Processor/g, '')
    .trim();
  return `${text.slice(0, text.indexOf('` ('))}\` (${version}, on ${processors})\n\n${markdownTable(header, lines)}`;
}

/** Timbala's result in the row `name`, divided by that of `peer`, such that less is better. */
function costOf(page: string, name: string, peer: string): string {
  for (const { text } of tablesOf(page)) {
    const [header = [], ...rows] = cellsOf(text);
    const row = rows.find(([title = '']) => commentOf(title) === name);
    if (!row) continue;
    const ratio = Number.parseFloat(row[header.indexOf(peer)] ?? '');
    if (Number.isNaN(ratio)) return '–';
    return String(Number((name.endsWith('CPU-second') ? 1 / ratio : ratio).toPrecision(2)));
  }
  throw new Error(`README.md: docs/benchmarks.md has no measurement "${name}"; correct its comment`);
}

/** README.md with the figures of `page`. Each row of its table names a measurement in a comment. */
export function filledReadme(readme: string, page: string): string {
  const peers = cellsOf(readme).flatMap((cells) => cells.filter((cell) => cell.startsWith('÷')));
  return readme.replace(/^\|.*<!--.*/gm, (line) => {
    const [title = ''] = cellsOf(line)[0] ?? [];
    return `| ${[title, ...peers.map((peer) => costOf(page, commentOf(title) ?? '', peer))].join(' | ')} |`;
  });
}

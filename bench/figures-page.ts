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

const versionOf = (text: string): string => /` \(([^,]*),/.exec(text)?.[1] ?? '';

const commentOf = (cell: string): string | undefined => /<!-- (.*) -->/.exec(cell)?.[1];

/** The new text of a table. A peer that did not run keeps its figure, with our version of that run. Throws if `printed` lacks a row. */
export function filledTable({ text, section }: FiguresTable, printed: string, version: string): string {
  const [header = [], , ...rows] = cellsOf(text);
  const [columns = [], ...measured] = cellsOf(printed);
  const lines = rows.map(([title = '', , ...earlier]) => {
    const name = commentOf(title);
    const found = measured.find(([what]) => what === name);
    if (!found) throw new Error(`${section}: the benchmark has printed nothing for "${title}"; correct its comment`);
    const cell = (column: string): string => found[columns.indexOf(column)] ?? '–';
    const ratios = header.slice(2).map(printedColumnOf);
    const kept = (index: number): string => (earlier[index] || '–').replace(/×$/, `× (${versionOf(text)})`);
    return [
      title,
      `${cell('timbala')} ${cell('unit')}`,
      ...ratios.map((each, index) => (columns.includes(each) ? cell(each) : kept(index))),
    ];
  });
  const processors = /, seed \d+; ([^,@]*)/
    .exec(printed)?.[1]
    ?.replaceAll(/\(\w+\)| Processor/g, '')
    .trim();
  return `${text.slice(0, text.indexOf('` ('))}\` (${version}, on ${processors})\n\n${markdownTable(header, lines)}`;
}

interface Ratio {
  readonly name: string;
  /** The title of its column. */
  readonly peer: string;
  readonly digits: string;
  readonly version: string;
}

const ratiosOf = (page: string): Ratio[] =>
  tablesOf(page).flatMap(({ text }) => {
    const [header = [], , ...rows] = cellsOf(text);
    return rows.flatMap((cells) =>
      cells.flatMap((cell, index) => {
        const [, digits, version = versionOf(text)] = /^([\d.]+) ×(?: \((.*)\))?$/.exec(cell) ?? [];
        return digits ? [{ name: commentOf(cells[0] ?? '') ?? '', peer: header[index] ?? '', digits, version }] : [];
      }),
    );
  });

/**
 * README.md with the figures of `page`. The comment of each row is a pattern for the names of measurements, and the row gets the range of
 * them all, so it can hide no loss. Throws if a pattern matches none.
 */
export function filledReadme(readme: string, page: string): string {
  const ratios = ratiosOf(page);
  const newest = ratios
    .map(({ version }) => version)
    .sort(new Intl.Collator('en', { numeric: true }).compare)
    .at(-1);
  const peers =
    cellsOf(readme)
      .find((cells) => cells.includes('better is'))
      ?.slice(2) ?? [];
  return readme.replace(/^\|.*<!--.*/gm, (line) => {
    const [title = '', better] = cellsOf(line)[0] ?? [];
    const own = ratios
      .filter(({ name }) => new RegExp(commentOf(title) ?? '').test(name))
      .sort((a, b) => Number(a.digits) - Number(b.digits));
    if (own.length === 0) throw new Error(`README.md: no measurement matches "${title}"; correct its comment`);
    const rangeOf = (peer: string): string => {
      const all = own.filter((each) => each.peer === peer);
      const ends = new Set([all[0]?.digits, all.at(-1)?.digits]);
      const earlier = [...new Set(all.map(({ version }) => version).filter((version) => version !== newest))];
      return all.length === 0
        ? '–'
        : `${[...ends].join(' to ')} ×${earlier.length > 0 ? ` (${earlier.join(', ')})` : ''}`;
    };
    return `| ${[title, better, ...peers.map(rangeOf)].join(' | ')} |`;
  });
}

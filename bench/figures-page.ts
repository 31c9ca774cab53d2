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

/** A result of Timbala divided by that of a peer, such that less is better. */
interface Cost {
  readonly name: string;
  /** The title of its column. */
  readonly peer: string;
  readonly ratio: number;
  readonly version: string;
}

const costsOf = (page: string): Cost[] =>
  tablesOf(page).flatMap(({ text }) => {
    const [header = [], , ...rows] = cellsOf(text);
    return rows.flatMap((cells) =>
      cells.flatMap((cell, index) => {
        const [, digits, version = versionOf(text)] = /^([\d.]+) ×(?: \((.*)\))?$/.exec(cell) ?? [];
        const name = commentOf(cells[0] ?? '') ?? '';
        const ratio = name.endsWith('CPU-second') ? 1 / Number(digits) : Number(digits);
        return digits ? [{ name, peer: header[index] ?? '', ratio, version }] : [];
      }),
    );
  });

const minorOf = ({ version }: Cost): number => Number(version.split('.')[1]);

const twoDigits = ({ ratio }: Cost): string =>
  ratio < 10 ? ratio.toPrecision(2) : String(Number(ratio.toPrecision(2)));

function matching(costs: readonly Cost[], cell: string): Cost[] {
  const found = costs.filter(({ name }) => new RegExp(commentOf(cell)?.replaceAll('\\|', '|') ?? '^$').test(name));
  if (found.length === 0) throw new Error(`README.md: no measurement matches "${cell}"; correct its comment`);
  return found;
}

/**
 * README.md with the figures of `page`. The first three cells of a row have patterns for the names of measurements: all of its kind, the
 * typical one, and the worst. The worst figure is that of the whole kind, so it can hide no loss. Throws if the row names another load.
 */
export function filledReadme(readme: string, page: string): string {
  const costs = costsOf(page);
  const lastRelease = Math.max(...costs.map(minorOf)) - 1;
  const peers =
    cellsOf(readme)
      .find((cells) => cells.includes('worst load'))
      ?.slice(3) ?? [];
  return readme.replace(/^\|.*<!--.*/gm, (line) => {
    const [title = '', typicalLoad = '', worstLoad = ''] = cellsOf(line)[0] ?? [];
    const kind = matching(costs, title).sort((a, b) => a.ratio - b.ratio);
    const figuresOf = (peer: string): string => {
      const typical = matching(kind, typicalLoad).findLast((each) => each.peer === peer);
      const worst = kind.findLast((each) => each.peer === peer);
      if (!worst) return '–';
      if (worst !== typical && !matching(kind, worstLoad).includes(worst))
        throw new Error(`README.md: the worst of "${title}" ${peer} is now "${worst.name}"; name that load`);
      const earlier = [typical, worst].find((each) => each && minorOf(each) < lastRelease);
      const figures = [typical ? `**${twoDigits(typical)}**` : '–', ...(worst === typical ? [] : [twoDigits(worst)])];
      return `${figures.join(' / ')}${earlier ? ` (${earlier.version})` : ''}`;
    };
    return `| ${[title, typicalLoad, worstLoad, ...peers.map(figuresOf)].join(' | ')} |`;
  });
}

// Finds the header of a CSV file, which may follow a title, and recognises its columns. In a long file, each row is a
// sample. In a wide file, each column is a series.
import { kib } from '../../base/index.ts';
import { csvColumns, isSeriesCell, labelOfColumn, unguardFormula } from '../../wire/index.ts';
import { inQuotes, shortened, TextProblem, type TextSource, type TimeReading } from '../../wire/text/index.ts';
import { RowSplitter } from './csv-rows.ts';
import type { DecimalSign } from './decimals.ts';

/** Options for what the file itself does not say. */
export interface CsvReading extends TimeReading {
  readonly decimal?: DecimalSign | undefined;
  /** How to treat capital letters in names of labels. */
  readonly letterCase?: 'keep' | 'lower' | undefined;
  readonly timeColumn?: string | undefined;
  readonly valueColumn?: string | undefined;
  readonly metricColumn?: string | undefined;
  /** The label whose values are the names of the series: the headers of a wide file, or the column `metric`. */
  readonly columnLabel?: string | undefined;
}

export interface CsvHeader {
  readonly separator: string;
  /** Names as in the file. Empty for a column without a name. */
  readonly names: readonly string[];
  readonly timeAt: number;
  /** The time of day, if the column at `timeAt` has only the date. */
  readonly clockAt: number | undefined;
  /** Undefined in a wide file, where each other column is a series. */
  readonly valueAt: number | undefined;
  /** Only in long files. */
  readonly metricAt: number | undefined;
}

/** The first rows after the header. */
export type ExampleRows = readonly (readonly string[])[];

/** How much text is examined before the first row is read. */
const exampleCharacters = 64 * kib;
const separators = [',', ';', '\t', '|'];
/** Maximum number of lines before the header. */
const titleLinesMax = 100;

/** Reads the header and consumes its line. Throws TextProblem. */
export async function readHeader(source: TextSource, reading: CsvReading): Promise<[CsvHeader, ExampleRows]> {
  let splitters = separators.map((separator) => ({ separator, rows: new RowSplitter(separator) }));
  while (source.line <= titleLinesMax) {
    const line = source.lineAtHand();
    if (line === undefined) {
      if (await source.more()) continue;
      break;
    }
    // A line that tells Excel the separator.
    const [, told] = /^"?sep=(.)"?\s*$/i.exec(line) ?? [];
    if (told !== undefined) splitters = [{ separator: told, rows: new RowSplitter(told) }];
    for (const splitter of splitters) {
      const { separator } = splitter;
      let names: readonly string[] | undefined;
      try {
        names = splitter.rows.split(line);
      } catch {
        // The quotes are at other places, so the separator is probably another one.
        splitter.rows = new RowSplitter(separator);
      }
      if (!names || !isHeader(names, reading)) continue;
      source.noteMissingLineEnd();
      const examples = await exampleRows(source, separator);
      return [describeHeader(names, separator, examples, reading), examples];
    }
    source.line++;
  }
  source.line = 1;
  const wanted =
    reading.timeColumn === undefined ? 'a column "time"' : `the column ${JSON.stringify(reading.timeColumn)}`;
  throw new TextProblem(
    `no line is a header with ${wanted}, such as time,value,metric,instance; if the times have another name, add --time-column=NAME`,
  );
}

const normalized = (name: string): string => name.trim().toLowerCase();

async function exampleRows(source: TextSource, separator: string): Promise<ExampleRows> {
  while (source.text.length - source.at < exampleCharacters && (await source.more()));
  const text = source.text.slice(source.at, source.at + exampleCharacters);
  const splitter = new RowSplitter(separator);
  const rows: (readonly string[])[] = [];
  try {
    for (const line of text.split('\n').slice(0, -1)) {
      const cells = splitter.split(line);
      if (cells?.some((cell) => cell !== '')) rows.push(cells);
    }
  } catch {
    // The mistake is reported when its line is read.
  }
  return rows;
}

export function isTimeName(name: string, { timeColumn }: CsvReading): boolean {
  const timeNames: readonly string[] = timeColumn === undefined ? csvColumns.time : [normalized(timeColumn)];
  return timeNames.includes(normalized(name));
}

export function isHeader(names: readonly string[], reading: CsvReading): boolean {
  const others = names.filter((name) => !isTimeName(name, reading));
  // A title may have a cell "Date" with the date beside it.
  return (
    others.length < names.length && others.some((name) => /\D/.test(name) && !/^[-+]?\d[-+\d.,:/\sTZ]*$/.test(name))
  );
}

/** Grafana's name for the values of a query, and of one of several: `Value #A`. */
export const grafanaValue = /^Value(?: #\w+)?$/;

/** Throws TextProblem. */
export function describeHeader(
  cells: readonly string[],
  separator: string,
  examples: ExampleRows,
  reading: CsvReading,
): CsvHeader {
  const names = cells.map(unguardFormula);
  const placesOf = (isWanted: (name: string) => boolean): number[] =>
    names.flatMap((name, at) => (isWanted(name) ? [at] : []));
  const named = (wanted: readonly string[]): number[] => placesOf((name) => wanted.includes(normalized(name)));
  const times = named(csvColumns.time);
  const clockAt = times.find((at) => /^\d\d?:\d\d/.test(examples[0]?.[at] ?? ''));
  const find = (role: keyof typeof csvColumns, given: string | undefined, usual: number[]): number | undefined => {
    const [first, second] = (given === undefined ? usual : named([normalized(given)])).filter((at) => at !== clockAt);
    if (first === undefined && given !== undefined)
      throw new TextProblem(`there is no column ${inQuotes(given)} for the ${role}`);
    if (first === undefined || second === undefined) return first;
    const one = names[first] ?? '';
    const other = names[second] ?? '';
    if (normalized(one) === normalized(other)) throw twoColumns(one);
    throw new TextProblem(
      `the columns ${one} and ${other} can both be the ${role}`,
      `choose one: --${role}-column=NAME`,
    );
  };
  const timeAt = find('time', reading.timeColumn, times);
  if (timeAt === undefined) throw new TextProblem('the rows have a time of day, but no column "date"');
  const values = named(csvColumns.value);
  const hasMetric = reading.metricColumn !== undefined || named(csvColumns.metric).length > 0;
  // A column `Value` may be one of several series.
  const isWide =
    !hasMetric && reading.valueColumn === undefined && (reading.columnLabel !== undefined || names.some(isSeriesCell));
  const valueAt = isWide
    ? undefined
    : find('value', reading.valueColumn, values.length > 0 ? values : placesOf((name) => grafanaValue.test(name)));
  const metricAt = valueAt === undefined ? undefined : find('metric', reading.metricColumn, named(csvColumns.metric));
  const header = { separator, names, timeAt, clockAt, valueAt, metricAt };
  if (!hasMetric && reading.valueColumn === undefined) refuseNumbersAsLabels(header, examples);
  const isLower = lowersNames(header, reading);
  return isLower ? { ...header, names: names.map((name) => (isSeries(name) ? name : name.toLowerCase())) } : header;
}

export const twoColumns = (name: string): TextProblem =>
  new TextProblem(
    `two columns stand for ${inQuotes(name)}, so their cells would be mixed. Give each a name of its own`,
  );

/** Beside the column of values, a column of numbers may be a label, such as a status code, or another series. */
function refuseNumbersAsLabels({ names, timeAt, clockAt, valueAt }: CsvHeader, examples: ExampleRows): void {
  if (valueAt === undefined) return;
  const isOfGrafana = grafanaValue.test(names[valueAt] ?? '');
  const others = new Set<number>([timeAt, clockAt ?? -1, valueAt]);
  const doubted = new Set<number>();
  for (const row of examples) {
    for (const [at, cell] of row.entries()) {
      if (cell === '' || others.has(at)) continue;
      const isNumber = /^-?\d+(?:[.,]\d+)?(?:e[+-]?\d+)?$/i.test(cell);
      if (!isNumber || ['', 'le', 'quantile'].includes(names[at] ?? '')) others.add(at);
      // Grafana's tables have their labels before the value.
      else if (/[.,]/.test(cell) || (isOfGrafana && at > valueAt)) doubted.add(at);
    }
  }
  const at = [...doubted].find((each) => !others.has(each));
  if (at === undefined) return;
  throw new TextProblem(
    `the column ${inQuotes(names[at] ?? '')} has numbers, so it can be a label or a series`,
    `if it is a label, add --value-column=${inQuotes(names[valueAt] ?? '')}; if each column is a series, add --column-label=LABEL`,
  );
}

export const isSeries = (name: string): boolean => name.includes('{');

/** Some programs write names of columns in capitals, which labels hardly ever have. */
function lowersNames(header: CsvHeader, { letterCase, columnLabel }: CsvReading): boolean {
  const { names, timeAt, clockAt, valueAt, metricAt } = header;
  if (letterCase !== undefined) return letterCase === 'lower';
  // The names are values of a label.
  if (valueAt === undefined && columnLabel !== undefined) return false;
  const others = names.filter(
    (name, at) =>
      name !== '' && ![timeAt, clockAt, valueAt, metricAt].includes(at) && !isSeries(name) && !grafanaValue.test(name),
  );
  const areCapital = [names[timeAt] ?? '', ...others].every((name) => /^\p{Lu}/u.test(name));
  if (!areCapital || others.length === 0) return false;
  const example = shortened(labelOfColumn(others[0] ?? ''));
  throw new TextProblem(
    `all columns have capitals, so ${example} may mean ${example.toLowerCase()}`,
    'choose: --letter-case=keep or lower',
  );
}

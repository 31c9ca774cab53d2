// Common rules for writing and reading Timbala's CSV files: names of columns, cells, and protection of texts that a
// spreadsheet would treat as formulas. The web interface uses this file too, so it must run in browsers.
import { quoteText } from './series-text.ts';

/** Accepted names of the columns that are not labels, in lower case. The first name is used for writing. */
export const csvColumns = {
  time: ['time', 'timestamp', 'datetime', 'date', 'ts', '_time'],
  value: ['value', '_value'],
  metric: ['metric', '__name__', 'metric_name'],
} as const;

/** `label:time` is the label `time`, as opposed to the column with timestamps. */
const labelPrefix = 'label:';
const otherColumns: ReadonlySet<string> = new Set(Object.values(csvColumns).flat());

/** Name of the column for a label. */
function labelColumn(label: string): string {
  return otherColumns.has(label.trim().toLowerCase()) || label.startsWith(labelPrefix)
    ? `${labelPrefix}${label}`
    : label;
}

export const labelOfColumn = (column: string): string =>
  column.startsWith(labelPrefix) ? column.slice(labelPrefix.length) : column;

// Spreadsheets evaluate a cell that begins with one of these signs, but not after an apostrophe. In countries with a
// decimal comma, they also begin a new cell after a semicolon, a tab or a line end, even within quotes.
const atFormula = /(?<=^|[;\t\r\n])(?='*[=+\-@])/g;
const atGuard = /(?<=^|[;\t\r\n])'(?='*[=+\-@])/g;

/** Returns a text that no spreadsheet evaluates. `unguardFormula` restores the original. */
export const guardFormula = (text: string): string => text.replace(atFormula, "'");

export const unguardFormula = (text: string): string => text.replace(atGuard, '');

/** True if a cell in the column `metric` is a whole series, such as up{job="a"}, and not only a name. */
export const isSeriesCell = (text: string): boolean => text.includes('{') && /["=]/.test(text);

/** Also quotes texts with spaces at their ends, because readers trim cells without quotes. */
export function textCell(text: string): string {
  const guarded = guardFormula(text);
  return /[",;\r\n]|^\s|\s$/.test(guarded) ? `"${guarded.replaceAll('"', '""')}"` : guarded;
}

/** With `Infinity`, `-Infinity` and `NaN`, which pandas, DuckDB, Go and JavaScript all read as numbers. */
export const numberCell = (value: number): string => (Object.is(value, -0) ? '-0' : String(value));

const nameLabel = '__name__';

/** The columns of a file with one sample per row: time, value, metric, and one for each other label. */
export class CsvLayout {
  readonly #names: ReadonlySet<string>;

  /** `labelNames`: those of all series, in the order of their columns. */
  constructor(labelNames: readonly string[]) {
    this.#names = new Set(labelNames.filter((name) => name !== nameLabel));
  }

  get headerLine(): string {
    const fixed = [csvColumns.time[0], csvColumns.value[0], csvColumns.metric[0]];
    return `${[...fixed, ...Array.from(this.#names, (name) => textCell(labelColumn(name)))].join()}\n`;
  }

  /** What follows the value in each row of a series. Undefined if one of its labels has no column. */
  rowEnd(labels: readonly (readonly [name: string, value: string])[]): string | undefined {
    if (labels.some(([name]) => name !== nameLabel && !this.#names.has(name))) return undefined;
    const byName = new Map(labels);
    const name = byName.get(nameLabel) ?? '';
    const metric = isSeriesCell(name) ? `{${quoteText(name)}}` : name;
    return `,${[metric, ...Array.from(this.#names, (each) => byName.get(each) ?? '')].map(textCell).join()}\n`;
  }
}

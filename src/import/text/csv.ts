// Reads CSV files, long or wide (csv-header.ts). A file may have several tables, each with its header, as Grafana writes
// them for series that are not joined.
import { unguardFormula } from '../../wire/index.ts';
import {
  addSample,
  cutOff,
  inQuotes,
  numberOf,
  type SampleSender,
  TextProblem,
  type TextSource,
  TimeReader,
} from '../../wire/text/index.ts';
import {
  type CsvHeader,
  type CsvReading,
  describeHeader,
  type ExampleRows,
  isHeader,
  isTimeName,
  readHeader,
} from './csv-header.ts';
import { RowSplitter } from './csv-rows.ts';
import { type CellReading, tableOf } from './csv-tables.ts';
import { DecimalReader } from './decimals.ts';

/** Throws TextProblem. `source` is then at the line in question. */
export async function readCsv(source: TextSource, samples: SampleSender, reading: CsvReading): Promise<void> {
  const [firstHeader, examples] = await readHeader(source, reading);
  const { separator } = firstHeader;
  const numbers = new DecimalReader(reading.decimal, separator === ',', valuesOf(examples, firstHeader));
  const times = new TimeReader(reading, 'text');
  const cellReading: CellReading = {
    samples,
    times,
    columnLabel: reading.columnLabel,
    columns: new Map(),
    add: (series, timeMs, text) => {
      const value = numbers.hasPoint ? numberOf(text) : Number.NaN;
      if (!Number.isNaN(value)) samples.add(series, timeMs, value);
      else addSample(samples, series, timeMs, numbers.plain(text.startsWith("'") ? unguardFormula(text) : text));
    },
  };
  let header = firstHeader;
  let table = tableOf(header, cellReading);
  source.line++;
  const rows = new RowSplitter(separator);
  for (let linesCount = 1; ; linesCount++) {
    const line = source.lineAtHand();
    if (line === undefined) {
      linesCount--;
      if (await source.more()) continue;
      if (rows.isOpen) throw new TextProblem('a cell begins with a quote, but no quote ends it');
      return;
    }
    if (rows.isOpen || source.lacksLineEnd || !table.readKnown(line)) {
      const cells = rows.split(line);
      if (!cells) continue;
      const time = cells[header.timeAt] ?? '';
      if (!(time.charCodeAt(0) <= codeOfNine) && isTimeName(time, reading) && isHeader(cells, reading)) {
        header = describeHeader(cells, separator, header.clockAt === undefined ? [] : examples, reading);
        table = tableOf(header, cellReading);
        source.noteMissingLineEnd();
      } else if (cells.some((cell) => cell !== '')) {
        refuseUnnamed(cells, header);
        if (source.lacksLineEnd) refuseCutRow(cells, header, times);
        table.read(cells, linesCount === 1 ? line : undefined);
        source.noteMissingLineEnd();
      }
    }
    if (samples.isFull) await samples.flush();
    source.line += linesCount;
    linesCount = 0;
  }
}

/** Times begin with a digit, and names of columns hardly ever do. */
const codeOfNine = 57;

function refuseUnnamed(cells: readonly string[], { names }: CsvHeader): void {
  const at = cells.findIndex((cell, index) => cell !== '' && !names[index]);
  if (at < 0) return;
  throw new TextProblem(`${inQuotes(cells[at] ?? '')} is in column ${at + 1}, which has no name in the header`);
}

/** For the last row of a file without a last line end. */
function refuseCutRow(cells: readonly string[], { names, timeAt, clockAt }: CsvHeader, times: TimeReader): void {
  const count = names.findLastIndex((name) => name !== '') + 1;
  if (cells.length < count) throw cutOff(`the last row has ${cells.length} of ${count} cells`);
  if (cells.length - 1 === (clockAt ?? timeAt)) {
    times.readLast(clockAt === undefined ? (cells[timeAt] ?? '') : `${cells[timeAt]} ${cells[clockAt]}`);
  }
}

const valuesOf = (rows: ExampleRows, { names, timeAt, valueAt }: CsvHeader): string[] =>
  rows.flatMap((cells) =>
    valueAt === undefined ? cells.filter((_, at) => at !== timeAt && names[at]) : [cells[valueAt] ?? ''],
  );

// Splits lines of CSV into cells (RFC 4180). Cells in quotes may contain separators, quotes and line ends, and keep
// their spaces. Other cells are trimmed.
import { CsvError, parse } from 'csv-parse/sync';
import { lineCharactersMax, TextProblem } from '../../wire/text/index.ts';

export class RowSplitter {
  readonly #delimiter: string;
  /** The lines so far of a row that continues, because a quoted cell contains a line end. */
  #before = '';

  constructor(separator: string) {
    this.#delimiter = separator;
  }

  /** True if the row continues in the next line. */
  get isOpen(): boolean {
    return this.#before !== '';
  }

  /** The cells of the row that ends with this line. Undefined if it continues. Throws TextProblem. */
  split(line: string): readonly string[] | undefined {
    // Each line is first parsed alone, so that the time stays linear in the length of a row.
    const cells = !this.isOpen ? this.#cellsOf(line) : line.includes('"') && this.#cellsOf(`"${line}`);
    const row = this.#before + line;
    this.#before = cells ? '' : `${row}\n`;
    if (cells) return row === line ? cells : this.#cellsOf(row);
    if (row.length > lineCharactersMax) throw new TextProblem('a cell begins with a quote, but no quote ends it');
    return undefined;
  }

  /** Undefined if the text ends within quotes. */
  #cellsOf(text: string): string[] | undefined {
    // The library takes 13 µs for a call, and most rows have no quotes.
    if (!text.includes('"')) return text.split(this.#delimiter).map((cell) => cell.trim());
    try {
      return parse(text, { delimiter: this.#delimiter, record_delimiter: '\n', trim: true, relax_quotes: true })[0];
    } catch (error) {
      if (!(error instanceof CsvError)) throw error;
      if (error.code === 'CSV_QUOTE_NOT_CLOSED') return undefined;
      throw new TextProblem('there is text behind the quote that ends a cell; double quotes within a cell');
    }
  }
}

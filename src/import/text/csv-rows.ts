// Splits lines of CSV into cells (RFC 4180). Cells in quotes may contain separators, quotes and line ends, and keep
// their spaces. Other cells are trimmed.
import { inQuotes, lineCharactersMax, TextProblem } from '../../wire/text/index.ts';

const quote = '"';

export class RowSplitter {
  readonly #separator: string;
  /**
   * For a row that continues in the next line, because a quoted cell contains a line end: the complete cells, and the
   * text so far.
   */
  #before: string[] = [];
  #open: string | undefined;

  constructor(separator: string) {
    this.#separator = separator;
  }

  /** True if the row continues in the next line. */
  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  /** The cells of the row that ends with this line. Undefined if it continues. Throws TextProblem. */
  split(line: string): readonly string[] | undefined {
    if (this.#open === undefined && !line.includes(quote)) {
      const cells = line.split(this.#separator);
      const mayHaveSpaces = line.includes(' ') || line.includes('\t') || line.endsWith('\r');
      return mayHaveSpaces ? cells.map((cell) => cell.trim()) : cells;
    }
    const cells = this.#before;
    for (let at = 0; at <= line.length;) {
      if (this.#open === undefined) {
        let start = at;
        while (line[start] === ' ') start++;
        if (line[start] !== quote) {
          const end = this.#endOf(line, at);
          cells.push(line.slice(at, end).trim());
          at = end + 1;
          continue;
        }
        this.#open = '';
        at = start + 1;
      }
      const end = closingQuote(line, at);
      this.#open += line.slice(at, end < 0 ? undefined : end).replaceAll('""', quote);
      if (end < 0) return this.#goOn();
      cells.push(this.#open);
      this.#open = undefined;
      at = this.#endOf(line, end + 1);
      if (line.slice(end + 1, at).trim() !== '') {
        throw new TextProblem(
          `there is text behind the quote that ends ${inQuotes(cells.at(-1) ?? '')}; double quotes within a cell`,
        );
      }
      at++;
    }
    this.#before = [];
    return cells;
  }

  #goOn(): undefined {
    this.#open += '\n';
    if ((this.#open?.length ?? 0) > lineCharactersMax)
      throw new TextProblem('a cell begins with a quote, but no quote ends it');
  }

  /** Position of the next separator after a cell without quotes. */
  #endOf(line: string, from: number): number {
    const end = line.indexOf(this.#separator, from);
    return end < 0 ? line.length : end;
  }
}

/** Position of the closing quote. Two quotes in a row are a quote in the text. */
function closingQuote(line: string, from: number): number {
  let at = line.indexOf(quote, from);
  while (at >= 0 && line[at + 1] === quote) at = line.indexOf(quote, at + 2);
  return at;
}

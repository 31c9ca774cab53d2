// Takes JSON apart while it is read, so that a file of any size needs little memory. JSON.parse would need all of it.
import { mib } from '../../base/index.ts';
import { inQuotes, shortened, TextProblem, type TextSource } from '../../wire/text/index.ts';

/** Limit for a value that is read as a whole, such as labels. */
const partCharactersMax = mib;

const comma = 44;
const closingBracket = 93;

export class JsonScanner {
  /** False for JSON lines, in which a line end inside an object shows that the line is damaged. */
  allowsLineEnds = true;
  readonly #source: TextSource;

  constructor(source: TextSource) {
    this.#source = source;
  }

  /** Consumes the next character that is not a space, and returns it. Returns an empty text at the end of the file. */
  async next(): Promise<string> {
    const source = this.#source;
    for (;;) {
      const { text } = source;
      while (source.at < text.length) {
        const character = text[source.at++] as string;
        if (character === '\n') this.#endLine();
        else if (character !== ' ' && character !== '\t' && character !== '\r') return character;
      }
      if (!(await source.more())) return '';
    }
  }

  #endLine(): void {
    if (!this.allowsLineEnds) {
      throw new TextProblem(
        'the line ends before its object does. Each object needs a line of its own: jq -c . FILE | timbala import -',
      );
    }
    this.#source.line++;
  }

  /** `text` has been consumed. */
  #endLinesOf(text: string): void {
    for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) this.#endLine();
  }

  /** The error for an unexpected result of `next`. */
  problemAt(sign: string, expected: string): TextProblem {
    if (sign !== '') return new TextProblem(`${inQuotes(sign)} is where ${expected} should be`);
    this.#source.line--;
    return new TextProblem('the file is cut off: it ends before its JSON does');
  }

  /**
   * Calls `read` for each item of an array or an object, with its first character. That character and the opening
   * bracket have been consumed. `first`: the result of `next` after the bracket.
   */
  async items(first: string, closing: ']' | '}', read: (sign: string) => Promise<unknown>): Promise<void> {
    let sign = first;
    while (sign !== closing) {
      if (sign === '') throw this.problemAt(sign, closing);
      await read(sign);
      sign = await this.next();
      if (sign === ',') sign = await this.next();
      else if (sign !== closing) throw this.problemAt(sign, `a comma or ${closing}`);
    }
  }

  /** Like `items`, for an object. `read` gets the key, and the first character of the value. */
  members(first: string, read: (key: string, sign: string) => Promise<unknown>): Promise<void> {
    return this.items(first, '}', async (quote) => {
      if (quote !== '"') throw this.problemAt(quote, 'a name in quotes');
      const key = String(parsedJson(await this.part()));
      const colon = await this.next();
      if (colon !== ':') throw this.problemAt(colon, 'a colon');
      const sign = await this.next();
      if (sign === '') throw this.problemAt(sign, 'a value');
      await read(key, sign);
    });
  }

  /** Reads a whole value whose first character has been consumed: a string, an object, or anything else. */
  async part(): Promise<string> {
    const source = this.#source;
    source.at--;
    for (;;) {
      const end = valueEnd(source.text, source.at);
      if (end >= 0) {
        const part = source.text.slice(source.at, end);
        source.at = end;
        this.#endLinesOf(part);
        return part;
      }
      await this.#more();
    }
  }

  /** Passes the rest of an array of numbers or short strings to `add`. The first character of one has been consumed. */
  async scalars(add: (text: string) => void): Promise<void> {
    const source = this.#source;
    source.at--;
    for (;;) {
      const { text } = source;
      let hasSpaces = false;
      for (let end = source.at; end < text.length; end++) {
        const code = text.charCodeAt(end);
        if (code <= 32) hasSpaces = true;
        if (code !== comma && code !== closingBracket) continue;
        const element = text.slice(source.at, end);
        source.at = end + 1;
        if (hasSpaces) this.#endLinesOf(element);
        add(hasSpaces ? element.trim() : element);
        if (code === closingBracket) return;
        hasSpaces = false;
      }
      await this.#more();
    }
  }

  /** Reads more of the file, because a value is not complete. */
  async #more(): Promise<void> {
    const source = this.#source;
    const isTooLong = source.text.length - source.at > partCharactersMax;
    if (!isTooLong && (await source.more())) return;
    if (!isTooLong || !this.allowsLineEnds) this.#endLinesOf(source.text.slice(source.at));
    if (!isTooLong) throw this.problemAt('', 'more');
    throw new TextProblem(`a value that is not a list of samples has more than ${partCharactersMax} characters`);
  }
}

/** Position after the JSON value at `from`. -1 if the text ends before. */
function valueEnd(text: string, from: number): number {
  let depth = 0;
  let isQuoted = false;
  for (let at = from; at < text.length; at++) {
    const character = text[at];
    if (isQuoted) {
      if (character === '\\') at++;
      else if (character === '"') isQuoted = false;
      if (!isQuoted && depth === 0) return at + 1;
    } else if (character === '"') isQuoted = true;
    else if (character === '{' || character === '[') depth++;
    else if (character === '}' || character === ']') {
      // The caller handles what follows a number or a word.
      if (depth === 0) return at;
      if (--depth === 0) return at + 1;
    } else if ((character === ',' || character === '\n') && depth === 0) return at;
  }
  return -1;
}

/** Throws TextProblem. */
export function parsedJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    throw new TextProblem(`${shortened(json)} is not JSON`);
  }
}

// Reads a text of any size piece by piece. It decodes UTF-8, UTF-16 or the encoding in `encoding`, and ends all lines
// with a line feed; a carriage return before it stays. It does not guess encodings: a text that is not UTF-8 and has no
// byte-order mark needs the option.
import { TextDecoder } from 'node:util';
import { mib } from '../../base/index.ts';
import { TextProblem } from './problem.ts';

/** What a reader has noticed without stopping. */
export type TextFinding = 'no line end' | 'no EOF' | 'dumped NaN' | 'partial answer' | 'histogram' | 'conflict';

/** Longest line, and longest quoted cell of CSV. This is far more than 10,000 columns with long headers need. */
export const lineCharactersMax = 16 * mib;

export class TextSource {
  /** The text that has been read. The part from `at` has not been consumed yet. */
  text = '';
  at = 0;
  /** Number of the line at `at`, from 1. Readers increase it when they consume lines. */
  line = 1;
  readonly findings = new Map<TextFinding, { count: number; readonly firstLine: number }>();
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #encoding: string | undefined;
  #decoder: TextDecoder | undefined;
  #hasOnlyCarriageReturns = false;
  #isDone = false;
  #lastCharacter = '\n';
  #hasAddedLineEnd = false;
  readonly #mayBeCut: boolean;

  /**
   * The first chunk must have three bytes, which show the encoding. `encoding`: for files that are not UTF-8 and have no
   * byte-order mark. Any name that TextDecoder knows. `mayBeCut`: false if the transport shows that the text is
   * complete. Throws TextProblem.
   */
  constructor(
    chunks: AsyncIterable<Uint8Array>,
    { encoding, mayBeCut }: { encoding?: string | undefined; mayBeCut: boolean },
  ) {
    this.#mayBeCut = mayBeCut;
    this.#chunks = chunks[Symbol.asyncIterator]();
    this.#encoding = encoding;
    if (encoding !== undefined) decoderOf(encoding);
  }

  /** Removes the consumed text, and appends the next piece. `at` is then 0. Returns false at the end of the file. */
  async more(): Promise<boolean> {
    this.text = this.text.slice(this.at);
    this.at = 0;
    const restLength = this.text.length;
    // Readers search the rest again. If it doubles each time, the time stays linear in the length of a long line.
    while (!this.#isDone && this.text.length <= 2 * restLength) {
      const { done, value } = await this.#chunks.next();
      const piece = done ? this.#last() : this.#decode(value);
      this.#lastCharacter = piece.at(-1) ?? this.#lastCharacter;
      this.text += piece;
    }
    return this.text.length > restLength;
  }

  /** True if the line that was consumed last is the last one, and the text has no line end after it. */
  get lacksLineEnd(): boolean {
    return this.#hasAddedLineEnd && this.at === this.text.length;
  }

  note(finding: TextFinding): void {
    const known = this.findings.get(finding);
    if (known) known.count++;
    else this.findings.set(finding, { count: 1, firstLine: this.line });
  }

  /** Call it after a line that seems complete, but would seem so if its last characters were missing. */
  noteMissingLineEnd(): void {
    if (this.lacksLineEnd) this.note('no line end');
  }

  /**
   * The next line without its end. Undefined if it is not complete; then call `more`. The last line always has an end.
   */
  lineAtHand(): string | undefined {
    const end = this.text.indexOf('\n', this.at);
    if ((end < 0 ? this.text.length : end) - this.at > lineCharactersMax) {
      throw new TextProblem(`the line has more than ${lineCharactersMax} characters, so it has no supported format`);
    }
    if (end < 0) return undefined;
    const line = this.text.slice(this.at, end);
    this.at = end + 1;
    return line;
  }

  #last(): string {
    this.#isDone = true;
    const piece = this.#decoder ? this.#decodeWith(this.#decoder, new Uint8Array(), false) : '';
    const last = piece.at(-1) ?? this.#lastCharacter;
    if (last === '\n') return piece;
    this.#hasAddedLineEnd = this.#mayBeCut && last !== '\r';
    return `${piece}\n`;
  }

  #decode(chunk: Uint8Array): string {
    const isFirst = this.#decoder === undefined;
    this.#decoder ??= decoderOf(encodingOf(chunk) ?? this.#encoding ?? 'utf-8');
    const piece = this.#decodeWith(this.#decoder, chunk, true);
    // Line ends of old Macs, which some programs still write.
    if (isFirst) this.#hasOnlyCarriageReturns = /\r./.test(piece) && !piece.includes('\n');
    return this.#hasOnlyCarriageReturns ? piece.replaceAll('\r', '\n') : piece;
  }

  #decodeWith(decoder: TextDecoder, chunk: Uint8Array, stream: boolean): string {
    try {
      return decoder.decode(chunk, { stream });
    } catch {
      this.line += countLines(this.text.slice(this.at));
      throw this.#badBytes(decoder.encoding, chunk);
    }
  }

  /** Moves `line` to the first line of the chunk that can't be decoded. */
  #badBytes(encoding: string, chunk: Uint8Array): TextProblem {
    if (chunk.length === 0) return new TextProblem('the text is cut off in the middle of a character');
    if (encoding !== 'utf-8') return new TextProblem(`the text is not ${encoding}`, 'name its encoding by --encoding');
    // The chunk may begin with the rest of a character that began in the previous chunk.
    const text = new TextDecoder().decode(chunk).replace(/^\ufffd{1,3}/, '');
    this.line += countLines(text.slice(0, Math.max(0, text.indexOf('\ufffd'))));
    return new TextProblem(
      'the text is not UTF-8',
      'name its encoding, such as --encoding=windows-1252 for Windows in Western Europe',
    );
  }
}

const countLines = (text: string): number => text.split('\n').length - 1;

function decoderOf(encoding: string): TextDecoder {
  try {
    return new TextDecoder(encoding, { fatal: true });
  } catch {
    throw new TextProblem(
      `the encoding ${JSON.stringify(encoding)} is unknown; try windows-1252, iso-8859-2 or utf-16le`,
    );
  }
}

/**
 * Recognises the byte-order mark. Without one, UTF-16 text usually begins with an ASCII character, which has a zero
 * byte.
 */
function encodingOf([first, second, third]: Uint8Array): string | undefined {
  if (first === 0xef && second === 0xbb && third === 0xbf) return 'utf-8';
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return undefined;
}

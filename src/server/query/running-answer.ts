// An answer that a query worker is sending. It prepares one chunk ahead, so that the last chunk can be marked as such.
import { type ExportChunk, reuseChunk } from '../../api/index.ts';
import { discardIfLarge } from '../../base/index.ts';
import type { TextKernel } from '../../wasm/index.ts';
import { AnswerEncoder } from './answer-encoder.ts';
import type { AnswerChunk, FirstChunk, QueryCall } from './protocol.ts';

const textBytesMax = 4096;
const decoder = new TextDecoder();

export class RunningAnswer {
  readonly #first: AnswerChunk;
  readonly encoder: AnswerEncoder;
  readonly #chunks: Iterator<Uint8Array<ArrayBuffer>>;
  readonly #release: () => void;
  #next: IteratorResult<Uint8Array<ArrayBuffer>>;
  /** When the client last took a chunk. */
  pulledMs = 0;
  /** When this worker first saw, after that, that a query waits for memory. */
  awaitedMs: number | undefined;
  /** From then on, it gives way to a query that waits, even if its client reads. */
  overdueMs = Infinity;

  /** `release` is called once, when the answer has been sent or discarded. */
  constructor(
    chunks: Iterable<Uint8Array<ArrayBuffer>>,
    { encoding, endpoint, encodedBefore }: QueryCall,
    kernel: TextKernel,
    release: () => void,
  ) {
    this.#chunks = chunks[Symbol.iterator]();
    this.#release = release;
    const first = this.#chunks.next();
    this.#next = this.#chunks.next();
    const firstChunk = first.done ? new Uint8Array() : first.value;
    this.encoder = new AnswerEncoder(
      encoding,
      firstChunk.length,
      Boolean(this.#next.done) && endpoint !== 'export',
      endpoint === 'query_range' ? kernel : undefined,
    );
    this.encoder.goOnFrom(encodedBefore);
    this.#first = this.#encode(firstChunk);
  }

  #encode(chunk: Uint8Array<ArrayBuffer> & Partial<Pick<ExportChunk, 'note'>>): AnswerChunk {
    const { note } = chunk;
    const isLast = Boolean(this.#next.done);
    if (isLast) this.#release();
    // The text of an export goes on after the last chunk of a slice.
    const encoded = this.encoder.encode(chunk, note ? note.cursor === undefined : isLast);
    // The text of a large answer has hundreds of megabytes, which the garbage collector would let pile up.
    if (encoded !== chunk) discardIfLarge(chunk);
    return note ? { chunk: encoded, isLast, note, encoded: this.encoder.state } : { chunk: encoded, isLast };
  }

  /** A short, whole answer in JSON becomes a string, which costs less to copy to the main thread than a buffer does to move. */
  beginning(isJson: boolean): FirstChunk {
    const { chunk, isLast } = this.#first;
    if (!isJson || !isLast || chunk.length > textBytesMax || this.encoder.encoding !== 'identity') return this.#first;
    const text = decoder.decode(chunk);
    reuseChunk(chunk);
    return { chunk: text, isLast };
  }

  pull(): AnswerChunk {
    const chunk = this.#next.done ? new Uint8Array() : this.#next.value;
    this.#next = this.#chunks.next();
    return this.#encode(chunk);
  }

  drop(): void {
    this.#release();
  }
}

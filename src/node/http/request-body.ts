// The body of a request, which stays in its socket until a handler reads it. What the handler leaves is discarded before the response
// is sent. A connection that closed during the upload would be reset, and nginx would count that as a failure of the whole node.
import type { Readable } from 'node:stream';
import { discard, kib, mib, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import type { BodyReservation } from '../../ports/index.ts';

// Prometheus waits for the same time for the answer to a write.
const stallTimeoutMs = 30 * secondMs;
/** No route accepts a longer body. */
const discardedBytesMax = 32 * mib;
/** Shorter chunks are joined. Each takes some hundred bytes beside its own, which the room for bodies does not count. */
const joinedBytesMax = kib;

/** A request of HTTP/1.1, or a stream of HTTP/2. */
type Message = Readable & { readonly aborted: boolean };

export class RequestBody {
  /** Undefined for a chunked body. */
  readonly lengthBytes: number | undefined;
  readonly #message: Message;
  readonly #announcedBytes: ((start: Uint8Array) => number | undefined) | undefined;
  #hasStalled = false;

  /** `announcedBytes`: the length that the first chunk gives for the body. So one that is too long is refused before it has arrived. */
  constructor(
    message: Message,
    lengthBytes: number | undefined,
    announcedBytes?: (start: Uint8Array) => number | undefined,
  ) {
    this.lengthBytes = lengthBytes;
    this.#message = message;
    this.#announcedBytes = announcedBytes;
  }

  /** As `readBody` of HttpRequest. */
  async read<Buffer extends Uint8Array>(
    bytesMax: number,
    allocate: (bytes: number) => Buffer,
    reservation?: BodyReservation,
  ): Promise<Buffer> {
    const chunks: Uint8Array[] = [];
    const keep = (chunk: Uint8Array): void => {
      reservation?.take(chunk.length);
      const last = chunks.at(-1);
      if (last && last.length + chunk.length <= joinedBytesMax) chunks[chunks.length - 1] = joined(last, chunk);
      // A short chunk would keep all that was read from the socket with it, such as other streams of HTTP/2.
      else chunks.push(2 * chunk.length < chunk.buffer.byteLength ? new Uint8Array(chunk) : chunk);
    };
    try {
      // Allocated after the body has arrived, so that a content-length alone uses no memory.
      const target = allocate(await this.#receive(bytesMax, keep, reservation));
      let atBytes = 0;
      for (const chunk of chunks) {
        target.set(chunk, atBytes);
        atBytes += chunk.length;
      }
      return target;
    } finally {
      // Also those of an aborted upload, whose room another body gets at once. Some chunks share their buffer with others.
      for (const chunk of chunks) if (chunk.length === chunk.buffer.byteLength) discard(chunk);
    }
  }

  /** Resolves when the rest has arrived, or when it is too long or too slow to wait for. */
  async discardRest(): Promise<void> {
    if (!this.#hasStalled) await this.#receive(discardedBytesMax, () => {}).catch(reportIfBug);
  }

  /** Resolves with the length. It uses events, which are faster than an iterator: this is the write path. */
  #receive(bytesMax: number, onChunk: (chunk: Uint8Array) => void, reservation?: BodyReservation): Promise<number> {
    const message = this.#message;
    if ((this.lengthBytes ?? 0) > bytesMax) return Promise.reject(bodyTooLarge(this.lengthBytes, bytesMax));
    if (message.destroyed || message.aborted) return Promise.reject(disconnected());
    let lengthBytes = 0;
    return new Promise((resolve, reject) => {
      const end = (error?: unknown): void => {
        clearTimeout(stalled);
        reservation?.onAbandon(undefined);
        // The stream keeps flowing, and so drops whatever still arrives.
        message.off('data', take).off('end', finish).off('close', leave);
        if (error) reject(error);
        else resolve(lengthBytes);
      };
      const take = (chunk: Uint8Array): void => {
        stalled.refresh();
        const announcedBytes = lengthBytes === 0 ? this.#announcedBytes?.(chunk) : undefined;
        lengthBytes += chunk.length;
        try {
          if ((announcedBytes ?? 0) > bytesMax) throw bodyTooLarge(announcedBytes, bytesMax);
          if (lengthBytes > bytesMax) throw bodyTooLarge(undefined, bytesMax);
          onChunk(chunk);
        } catch (error) {
          end(error);
        }
      };
      // 'close' comes before 'end' if the client has disconnected, or its body was shorter than its content-length.
      const leave = (): void => end(disconnected());
      // A stream of HTTP/2 also ends if it is cancelled.
      const finish = (): void => (message.aborted ? leave() : end());
      const stalled = setTimeout(() => {
        this.#hasStalled = true;
        end(bodyStalled(lengthBytes));
      }, stallTimeoutMs);
      reservation?.onAbandon(end);
      message.on('data', take).on('end', finish).on('close', leave);
    });
  }
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}

function bodyTooLarge(lengthBytes: number | undefined, bytesMax: number): TimbalaError {
  const size = lengthBytes === undefined ? '' : ` of ${lengthBytes} bytes`;
  return new TimbalaError('HTTP_BODY_TOO_LARGE', `request body${size} exceeds the limit of ${bytesMax} bytes`);
}

function bodyStalled(lengthBytes: number): TimbalaError {
  const what = `nothing more of the request body came for ${stallTimeoutMs / secondMs} s, after ${lengthBytes} bytes`;
  return new TimbalaError('HTTP_BODY_STALLED', `${what}; send the request again`);
}

function disconnected(): TimbalaError {
  return new TimbalaError('HTTP_DISCONNECTED', 'the client disconnected before its request was complete');
}

// One request to a target. The target is not trusted: its answer is bounded in time, and in size both before and after decompression.
import { createGunzip, gunzipSync } from 'node:zlib';
import { discardUnlessPooled, errorText, kib, mib, reportIfBug, secondMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import { protocolTypes } from '../settings/index.ts';
import { limitRemedy, type ScrapeTarget } from '../target.ts';
import type { SharedRoom } from './room.ts';

const bodyBytesUsual = 64 * mib;
/** Up to this size, decompressing takes less time than handing it to another thread. */
const smallBytes = 2 * mib;
/** What a buffer costs beside its bytes. A target could send them one by one. */
const pieceBytes = 256;

export class ScrapeRequest {
  /** The target was reached. Another node would then fare no better. */
  isSent = false;
  isTimedOut = false;
  isTooLarge = false;
  /** Empty if a whole answer has come. */
  failure = '';
  contentType = '';
  /** The header Date; NaN without one. */
  dateMs = Number.NaN;
  durationMs = 0;
  readonly target: ScrapeTarget;
  readonly #room: SharedRoom;
  readonly #controller = new AbortController();
  #pieces: Uint8Array[] = [];
  #sizeBytes = 0;
  #isCompressed = false;

  /** Must be released. */
  constructor(target: ScrapeTarget, room: SharedRoom) {
    this.target = target;
    this.#room = room;
  }

  /** Aborted if other targets need its memory. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Throws if the scrape may not take so much more memory. A negative number gives some back. */
  readonly demand = (bytes: number): void => {
    this.signal.throwIfAborted();
    this.#room.take(this.#controller, bytes);
  };

  release(): void {
    this.#pieces = [];
    this.#room.release(this.#controller);
  }

  /** `timeoutMs` is less than the job's if the next scrape is due before that. The target is told. Never rejects. */
  async send(clock: Clock, timeoutMs: number, onSent: () => void): Promise<void> {
    const { job, url, times } = this.target;
    const startMs = clock.monotonicMs();
    const expire = (): void => {
      this.isTimedOut = true;
      const limit = `the scrape_timeout of ${times.scrapeTimeout}`;
      const time =
        timeoutMs < this.target.timeoutMs
          ? `${timeoutMs / secondMs}s, because the next scrape is due before ${limit} ends`
          : limit;
      this.#controller.abort(new Error(`no ${this.isSent ? 'complete response' : 'connection'} within ${time}`));
    };
    // Timers run before sockets are read, so an answer may be waiting.
    let timer = clock.setTimer(timeoutMs, () => (timer = clock.setTimer(0, expire)));
    try {
      await job.client.get(url, headersOf(this.target, timeoutMs), this.signal, {
        onSent: () => {
          this.isSent = true;
          onSent();
        },
        onHead: (_, header) => {
          this.contentType = header('content-type');
          this.dateMs = Date.parse(header('date'));
          this.#isCompressed = header('content-encoding') === 'gzip';
          return true;
        },
        onData: (piece) => this.#add(piece),
      });
    } catch (error) {
      reportIfBug(error);
      this.failure = errorText(error) || 'the request has failed';
      this.release();
    }
    timer.cancel();
    this.durationMs = clock.monotonicMs() - startMs;
  }

  #add(piece: Uint8Array): void {
    // A short text grows a little when it is compressed.
    this.#checkSize((this.#sizeBytes += piece.length) - (this.#isCompressed ? kib : 0));
    this.demand(piece.length + pieceBytes);
    this.#pieces.push(piece);
  }

  #checkSize(sizeBytes: number): void {
    const bytesMax = this.target.job.settings.body_size_limit || bodyBytesUsual;
    this.isTooLarge = sizeBytes >= bytesMax;
    if (this.isTooLarge)
      throw new Error(
        `the response is over the body_size_limit of ${bytesMax} bytes; ${limitRemedy(this.target, 'body_size_limit')}`,
      );
  }

  #takePieces(): Buffer {
    const whole = Buffer.concat(this.#pieces.splice(0));
    this.#sizeBytes = 0;
    return whole;
  }

  /** Decompressed. Can be called once; the buffer is the caller's. */
  async body(): Promise<Buffer> {
    if (this.failure) throw new Error(this.failure);
    const sent = this.#takePieces();
    if (!this.#isCompressed) return sent;
    this.#isCompressed = false;
    const small = unpackedIfSmall(sent);
    if (small) {
      this.#checkSize(small.length);
      this.demand(small.length);
      return small;
    }
    try {
      for await (const piece of createGunzip({ chunkSize: 256 * kib }).end(sent)) this.#add(piece as Buffer);
    } catch (cause) {
      throw cause instanceof Error && 'errno' in cause
        ? new Error(`the response is not gzip: ${cause.message}`)
        : cause;
    }
    discardUnlessPooled(sent);
    return this.#takePieces();
  }
}

/** Gzip ends with the size of its content. Undefined if that is large, or wrong. */
function unpackedIfSmall(packed: Buffer): Buffer | undefined {
  const sizeBytes = packed.length < 4 ? Infinity : packed.readUInt32LE(packed.length - 4);
  try {
    return sizeBytes > smallBytes
      ? undefined
      : gunzipSync(packed, { maxOutputLength: sizeBytes + 1, chunkSize: sizeBytes + 64 });
  } catch (error) {
    return reportIfBug(error);
  }
}

function headersOf({ job: { settings } }: ScrapeTarget, timeoutMs: number): Record<string, string> {
  const types = [...new Set(settings.scrape_protocols)].map(
    (name) => protocolTypes[name] + (name.endsWith('1.0.0') ? `;escaping=${settings.metric_name_escaping_scheme}` : ''),
  );
  return {
    // The weights fall from 0.8, as in Prometheus 3.17.
    accept: [...types, '*/*'].map((type, index) => `${type};q=0.${8 - index}`).join(),
    'accept-encoding': settings.enable_compression ? 'gzip' : 'identity',
    'x-prometheus-scrape-timeout-seconds': String(timeoutMs / secondMs),
  };
}

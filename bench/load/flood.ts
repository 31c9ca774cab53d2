// A flood of new series, as when a request id becomes a label: each series has one sample and a label that no other has. Made
// while it is sent, so that millions need little memory and time: of a body, only the ids are written anew.
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'undici';
import { encodeLabelFields, snappyLiteralTag, uvarint } from './write-request.ts';
import { sendBody } from './sender.ts';

export const floodMetric = 'http_requests_total';
/** The label that no two series share: hexadecimal digits. */
export const idLabel = 'request_id';
const seriesPerBodyMax = 1000;
/** Of ids; longer ones come in fewer series a body. */
const idBytesPerBodyMax = 1_000_000;
const connectionsCount = 4;
/** How long one body may be refused: until what is in memory has been written to disk. */
const refusedMsMax = 300_000;
const retryMs = 100;

export interface FloodReport {
  readonly elapsedMs: number;
  /** Answers by 503, after which the same body was sent again. */
  readonly refusalsCount: number;
}

/** New series of one size. */
export class Flood {
  /** At least as many as were asked for: bodies are full. */
  readonly seriesCount: number;
  readonly seriesPerBody: number;
  /** Of the label that no other series has: a multiple of 8. */
  readonly idDigits: number;

  constructor(seriesCountMin: number, idDigits = 32) {
    this.idDigits = idDigits;
    this.seriesPerBody = Math.min(seriesPerBodyMax, Math.ceil(idBytesPerBodyMax / idDigits));
    this.seriesCount = Math.ceil(seriesCountMin / this.seriesPerBody) * this.seriesPerBody;
  }
}

/** A body of series, uncompressed in snappy's format, whose ids are still to be written. */
class FloodBody {
  readonly bytes: Uint8Array;
  readonly #idDigits: number;
  readonly #idAddresses: number[] = [];

  constructor({ idDigits, seriesPerBody }: Flood, timestampMs: number) {
    this.#idDigits = idDigits;
    const labels = encodeLabelFields([
      ['__name__', floodMetric],
      ['cluster', 'eu-west-1-prod'],
      ['environment', 'production'],
      ['handler', '/api/v1/orders'],
      ['instance', '10.0.0.1:8080'],
      ['job', 'shop'],
      ['pod', 'shop-7d9f8b6c5d-x0001'],
      [idLabel, '0'.repeat(idDigits)],
    ]);
    const value = new Uint8Array(new Float64Array([1]).buffer);
    const sample = [0x09, ...value, 0x10, ...uvarint(timestampMs)];
    const fields = [...labels, 0x12, sample.length, ...sample];
    const series = Uint8Array.from([0x0a, ...uvarint(fields.length), ...fields]);
    const idOffset = series.length - sample.length - 2 - idDigits;
    // A literal for each series keeps the ids whole.
    const literal = snappyLiteralTag(series.length);
    const header = uvarint(series.length * seriesPerBody);
    const stride = literal.length + series.length;
    this.bytes = new Uint8Array(header.length + stride * seriesPerBody);
    this.bytes.set(header);
    for (let i = 0; i < seriesPerBody; i++) {
      const at = header.length + i * stride;
      this.bytes.set(literal, at);
      this.bytes.set(series, at + literal.length);
      this.#idAddresses.push(at + literal.length + idOffset);
    }
  }

  /** The body with the series `first` and those after it. */
  withIds(first: number): Uint8Array {
    for (const [i, address] of this.#idAddresses.entries()) {
      writeId(this.bytes.subarray(address, address + this.#idDigits), first + i);
    }
    return this.bytes;
  }
}

/** Digits that look random, as those of ids do, and differ for different numbers. */
function writeId(bytes: Uint8Array, number: number): void {
  let at = 0;
  let state = number;
  while (at < bytes.length) {
    // The finish of MurmurHash3, a bijection of 32 bits: the first word alone tells numbers apart.
    state = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
    state = Math.imul(state ^ (state >>> 13), 0xc2b2ae35);
    state ^= state >>> 16;
    for (let digit = 0; digit < 8; digit++) {
      const nibble = (state >>> (4 * digit)) & 15;
      bytes[at++] = nibble + (nibble < 10 ? 48 : 87);
    }
  }
}

export interface FloodSender {
  /** The number of the first series. */
  readonly first?: number;
  readonly localAddress?: string;
}

/** Sends new series, with one sample each, and repeats what is refused for now. Throws where a body is refused for too long. */
export async function sendFlood(
  url: string,
  flood: Flood,
  timestampMs: number,
  { first = 0, ...socket }: FloodSender = {},
): Promise<FloodReport> {
  const startedMs = performance.now();
  let next = 0;
  let refusalsCount = 0;
  const connection = async (): Promise<void> => {
    const client = new Client(url, { pipelining: 1, headersTimeout: 0, bodyTimeout: 0, ...socket });
    const body = new FloodBody(flood, timestampMs);
    try {
      while (next < flood.seriesCount) {
        const bytes = body.withIds(first + next);
        next += flood.seriesPerBody;
        refusalsCount += await sendUntilTaken(client, bytes);
      }
    } finally {
      await client.destroy();
    }
  };
  await Promise.all(Array.from({ length: connectionsCount }, connection));
  return { elapsedMs: performance.now() - startedMs, refusalsCount };
}

async function sendUntilTaken(client: Client, body: Uint8Array): Promise<number> {
  const endMs = performance.now() + refusedMsMax;
  for (let refusals = 0; ; refusals++) {
    try {
      return refusals + (await sendBody(client, body));
    } catch (error) {
      if (performance.now() > endMs) throw error;
      await sleep(retryMs);
    }
  }
}

// Scrapes of any number of targets with the same series. There is one compressed body, into which each scrape's target, time and values
// are written. So the sender needs no memory for series, and little of the machine that it shares with the node.
import { openClient } from './client.ts';
import { sendBody } from './sender.ts';
import { encodeLabelFields, snappyLiteralTag, uvarint } from './write-request.ts';

/** A request has one scrape of one target. */
export const seriesPerScrape = 2000;
/** The series of a scrape have these metrics in turn. */
export const metricsCount = 40;
const idDigits = 7;
const idPlaceholder = '#'.repeat(idDigits);
const methods = ['GET_', 'HEAD', 'POST', 'PUT_', 'PING'];
const valueBytes = 8;
/** As a varint, from 1971 to 2109. */
const timeBytes = 6;
/** A sample is the tag of its value, the value, the tag of its time, and the time. */
const sampleBytes = 1 + valueBytes + 1 + timeBytes;
/** The longest copy of snappy. */
const copyBytesMax = 64;

const idOf = (target: number): string => String(target).padStart(idDigits, '0');

/** Selects all series of these targets. They differ also without their names. */
export const selectorOf = (targets: readonly number[]): string =>
  `{pod=~"${targets.map((target) => `shop-${idOf(target)}`).join('|')}"}`;

const twoDigits = (number: number): string => String(number).padStart(2, '0');
export const metricOf = (metric: number): string => `shop_operation_${twoDigits(metric)}_total`;
export const handlerOf = (handler: number): string => `/api/v1/resource/${twoDigits(handler)}`;

/** Selectors that together select each series of a metric once, each at most so many of a target. They select neighbours in label order. */
export function* selectorsOfMetric(metric: number, seriesMax: number): Generator<string> {
  const handlers = Array.from({ length: seriesPerScrape / metricsCount }, (_, handler) => handlerOf(handler));
  for (let first = 0; first < handlers.length; first += seriesMax)
    yield `${metricOf(metric)}{handler=~"${handlers.slice(first, first + seriesMax).join('|')}"}`;
}

/** The same for all metrics. */
export function* selectorsOfAll(seriesMax: number): Generator<string> {
  for (let metric = 0; metric < metricsCount; metric++) yield* selectorsOfMetric(metric, seriesMax);
}

/** The field of a write request for one series. All have the same length, and end with their sample. */
function seriesField(index: number): Buffer {
  const metric = index % metricsCount;
  const labels = encodeLabelFields([
    ['__name__', metricOf(metric)],
    ['cluster', 'eu-west-1-prod'],
    ['container', 'server'],
    ['environment', 'production'],
    ['handler', handlerOf(Math.floor(index / metricsCount))],
    ['instance', `host-${idPlaceholder}.internal:9100`],
    ['job', 'shop'],
    ['method', methods[metric % methods.length] ?? ''],
    ['namespace', 'storefront'],
    ['pod', `shop-${idPlaceholder}`],
    ['status', String(200 + Math.floor(metric / methods.length))],
  ]);
  const sample = [0x09, ...new Uint8Array(valueBytes), 0x10, ...new Uint8Array(timeBytes)];
  const fields = [...labels, 0x12, sampleBytes, ...sample];
  return Buffer.from([0x0a, ...uvarint(fields.length), ...fields]);
}

/**
 * The first series is a literal of snappy. Each other one has its value, and the bytes in which it differs from the one before, as
 * literals, and copies the rest. So target and time stand only in the first.
 */
export class ScrapeBody {
  readonly #bytes: Buffer;
  readonly #idAddresses: number[];
  readonly #timeAddress: number;
  readonly #valueAddresses: number[];

  constructor() {
    const first = seriesField(0);
    const { length } = first;
    const valueOffset = length - sampleBytes + 1;
    const out = [...uvarint(length * seriesPerScrape), ...snappyLiteralTag(length)];
    const firstAddress = out.length;
    out.push(...first);
    this.#idAddresses = [first.indexOf(idPlaceholder), first.lastIndexOf(idPlaceholder)].map((at) => firstAddress + at);
    this.#timeAddress = firstAddress + length - timeBytes;
    this.#valueAddresses = [firstAddress + valueOffset];
    for (let index = 1, before = first; index < seriesPerScrape; index++) {
      const field = seriesField(index);
      out.push(...differenceOf(field.subarray(0, valueOffset), before), ...snappyLiteralTag(valueBytes));
      this.#valueAddresses.push(out.length);
      out.push(...new Uint8Array(valueBytes), ...copyOf(1 + timeBytes, before));
      before = field;
    }
    this.#bytes = Buffer.from(out);
  }

  /** Valid until the next call. Each series is a counter with a pace of its own. */
  of(target: number, scrape: number, timeMs: number): Uint8Array {
    return this.with(target, timeMs, (index) => index + scrape * ((index + target) % 97));
  }

  /** The same with other values, by the index of the series. */
  with(target: number, timeMs: number, valueOf: (index: number) => number): Uint8Array {
    const bytes = this.#bytes;
    const addresses = this.#valueAddresses;
    for (const address of this.#idAddresses) bytes.write(idOf(target), address, 'latin1');
    bytes.set(uvarint(timeMs), this.#timeAddress);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let index = 0; index < addresses.length; index++)
      view.setFloat64(addresses[index] as number, valueOf(index), true);
    return bytes;
  }
}

export interface FleetScrape {
  readonly targetsCount: number;
  readonly scrape: number;
  readonly timeMs: number;
  readonly connections: number;
}

/** Sends one scrape of all targets as fast as the node takes it. Returns how often a request was refused, and sent again. */
export async function sendScrape(
  url: string,
  { targetsCount, scrape, timeMs, connections }: FleetScrape,
): Promise<number> {
  let next = 0;
  let refusalsCount = 0;
  const connection = async (): Promise<void> => {
    const client = openClient(url);
    const body = new ScrapeBody();
    while (next < targetsCount) {
      const retriesCount = await sendBody(client, body.of(next++, scrape, timeMs));
      refusalsCount += retriesCount;
    }
    await client.close();
  };
  await Promise.all(Array.from({ length: connections }, connection));
  return refusalsCount;
}

function* differenceOf(bytes: Uint8Array, before: Uint8Array): Generator<number> {
  for (let start = 0, end = 0; start < bytes.length; start = end) {
    const isSame = bytes[start] === before[start];
    const endMax = Math.min(bytes.length, start + copyBytesMax);
    while (end < endMax && (bytes[end] === before[end]) === isSame) end++;
    yield* isSame ? copyOf(end - start, before) : [...snappyLiteralTag(end - start), ...bytes.subarray(start, end)];
  }
}

/** Repeats bytes from the same place in the series before. */
const copyOf = (count: number, { length }: Uint8Array): number[] => [((count - 1) << 2) | 2, length & 255, length >> 8];

// Writes by the hundreds a second, from a sender that leaves the CPU to the members: a body costs it the encoding of one series.
//
// Each request has one sample for each series of a batch, at a time of its own. A request that is refused at the door is not repeated,
// and one whose outcome is in doubt is repeated until it is acknowledged. So the cluster must hold exactly the acknowledged samples, and
// the sum of each batch shows whether it does.
import { setTimeout as sleep } from 'node:timers/promises';
import { snappyLiteralTag, uvarint } from '../../bench/load/write-request.ts';
import { secondMs } from '../../src/base/index.ts';
import { encodeWriteRequest } from '../../src/wire/index.ts';
import { until } from '../fixtures/server/node.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { BareConnection } from './bare-connection.ts';
import type { FleetNode } from './fleet.ts';
import type { Journal } from './journal.ts';

/** As Prometheus's max_samples_per_send. */
export const samplesPerWrite = 2_000;
/** Requests that are due within this time are sent together, which saves waking up for each. */
const tickMs = 50;
/** The labels of a series are so short that snappy can repeat them with one copy, of 64 bytes at most. */
const seriesLabel = (index: number): string => String(index).padStart(4, '0');

/** Each node gets its own batch of `known` series, so that their samples arrive in order. A batch of `new` ones is written once. */
export type SeriesKind = 'known' | 'new';

export interface Offer {
  readonly connectionsCount: number;
  readonly durationMs: number;
  /** A request that is due waits for a free connection. Infinity: each connection sends as soon as it has its answer. */
  readonly writesPerSecond: number;
}

/** Rates count only what happened within the duration of the offer. */
export interface Outcome {
  readonly sentPerSecond: number;
  /** From the first refusal on. Until then the members hold back all connections on purpose, because a burst is no overload. */
  readonly sentWhileRefusingPerSecond: number | undefined;
  readonly storedPerSecond: number;
  readonly refusedCount: number;
  /** The answers of requests that were neither acknowledged nor refused at the door. */
  readonly failures: readonly string[];
}

const repetitionsByLength = new Map<number, Buffer>();

/** In snappy: from the third series on, a copy of what stands between two numbers, and the next number. */
function repetitions(seriesBytes: number): Buffer {
  let bytes = repetitionsByLength.get(seriesBytes);
  if (!bytes) {
    const each = Array.from({ length: samplesPerWrite - 2 }, (_, index) => {
      const label = Buffer.from(seriesLabel(index + 2));
      const copy = [((seriesBytes - label.length - 1) << 2) | 2, seriesBytes, 0];
      return [...copy, ...snappyLiteralTag(label.length), ...label];
    });
    repetitionsByLength.set(seriesBytes, (bytes = Buffer.from(each.flat())));
  }
  return bytes;
}

function bodyOf(metric: string, timestampMs: number, value: number): Buffer {
  const labels = ['__name__', metric, 'series', seriesLabel(0)];
  const first = Buffer.from(
    encodeWriteRequest([{ labels, timestampsMs: [timestampMs], values: Float64Array.of(value) }]),
  );
  const labelAt = first.indexOf(seriesLabel(0), first.indexOf('series'));
  const literal = (bytes: Buffer): Buffer => Buffer.from([...snappyLiteralTag(bytes.length), ...bytes]);
  return Buffer.concat([
    Buffer.from(uvarint(first.length * samplesPerWrite)),
    literal(Buffer.concat([first, first.subarray(0, labelAt), Buffer.from(seriesLabel(1))])),
    repetitions(first.length),
    literal(first.subarray(labelAt + seriesLabel(0).length)),
  ]);
}

export class Surge {
  readonly #kind: SeriesKind;
  readonly #prefix: string;
  readonly #startMs = Date.now();
  /** Requests are numbered from 1. A number is also the value of the samples, and their milliseconds since the start. */
  readonly #acknowledged: { readonly metric: string; readonly number: number }[] = [];
  #sentCount = 0;

  /** The names of its metrics begin with `prefix`. */
  constructor(kind: SeriesKind, prefix: string) {
    this.#prefix = prefix;
    this.#kind = kind;
  }

  /** Resolves to `stored`, `refused`, or what else happened. */
  async #send(connection: BareConnection, metric: string, number: number): Promise<string> {
    const answer = await connection.write(bodyOf(metric, this.#startMs + number, number));
    if (/^HTTP\/1.1 503 .*retry-after: .*WRITE_OVERLOADED/s.test(answer)) return 'refused';
    if (!answer.startsWith('HTTP/1.1 204 ')) return answer;
    this.#acknowledged.push({ metric, number });
    return 'stored';
  }

  /** Deals the connections to the nodes. It does not heed Retry-After, so that refusals do not lower the rate. */
  async offer(nodes: readonly FleetNode[], { connectionsCount, durationMs, writesPerSecond }: Offer): Promise<Outcome> {
    const startedMs = performance.now();
    const elapsedMs = (): number => performance.now() - startedMs;
    const failures: string[] = [];
    let turnsCount = 0;
    let sentCount = 0;
    let storedCount = 0;
    let refusedCount = 0;
    let firstRefusal: { readonly atMs: number; readonly sentCount: number } | undefined;
    const sendInTurn = async ({ url, index }: FleetNode): Promise<void> => {
      const connection = new BareConnection(url);
      for (;;) {
        // A request that waited for a handshake would be overtaken by later ones.
        await connection.open();
        const dueMs = Math.floor((turnsCount++ * secondMs) / writesPerSecond / tickMs) * tickMs;
        const nowMs = elapsedMs();
        if (Math.max(dueMs, nowMs) >= durationMs) return connection.close();
        if (dueMs > nowMs) await sleep(dueMs - nowMs);
        const number = ++this.#sentCount;
        const metric = `${this.#prefix}_${this.#kind === 'new' ? number : index}`;
        sentCount++;
        const answer = await this.#send(connection, metric, number);
        if (answer === 'stored') storedCount += Number(elapsedMs() <= durationMs);
        else if (answer === 'refused') {
          refusedCount++;
          if (elapsedMs() < durationMs) firstRefusal ??= { atMs: elapsedMs(), sentCount };
        } else {
          failures.push(answer);
          await until(
            async () => (await this.#send(connection, metric, number)) === 'stored',
            `a write is stored after ${answer}`,
          );
        }
      }
    };
    await Promise.all(Array.from({ length: connectionsCount / nodes.length }, () => nodes.map(sendInTurn)).flat());
    const seconds = durationMs / secondMs;
    return {
      sentPerSecond: sentCount / seconds,
      sentWhileRefusingPerSecond:
        firstRefusal && ((sentCount - firstRefusal.sentCount) * secondMs) / (durationMs - firstRefusal.atMs),
      storedPerSecond: storedCount / seconds,
      refusedCount,
      failures,
    };
  }

  /** Asks the nodes in turn for the acknowledged samples. Of the millions of new series, it asks for 30 of each write. */
  async verify(nodes: readonly FleetNode[], journal: Journal): Promise<void> {
    const isNew = this.#kind === 'new';
    const seriesCount = isNew ? 30 : samplesPerWrite;
    const range = `[${this.#sentCount + 1}ms]`;
    const queries = Map.groupBy(this.#acknowledged, ({ metric }) =>
      isNew
        ? `last_over_time({__name__=~"${this.#prefix}_.+",series=~"00[0-2]."}${range})`
        : `sum_over_time(${metric}${range})`,
    );
    for (const [index, [values, writes]] of [...queries].entries()) {
      const api = new PrometheusApi(nodes[index % nodes.length]?.url ?? '');
      const query = `scalar(sum(${values}))`;
      const { data, error, warnings } = await api.query({ query, timeMs: this.#startMs + this.#sentCount });
      const expected = seriesCount * writes.reduce((sum, { number }) => sum + number, 0);
      if (Number(data?.result[1]) !== expected)
        journal.violated(`${api.url}: ${query} is not ${expected}: ${JSON.stringify({ data, error, warnings })}`);
    }
    journal.note(`${seriesCount * this.#acknowledged.length} samples of ${this.#kind} series were looked for`);
  }
}

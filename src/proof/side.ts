// One side of a proof, asked through Prometheus's HTTP API. The foreign side is usually in production, so the caller sends one request at a
// time. A result counts only if it is whole: a partial one could lack the very series that Timbala lacks.
import { hourMs, mib, secondMs, sizeText, TimbalaError } from '../base/index.ts';
import { type AskedNode, connectionFailure, errorIn, jsonIn, requestNode } from '../client/index.ts';
import { Labels, type Matcher, metricNameLabel } from '../model/index.ts';
import { parseGoFloat } from '../promql/numbers/index.ts';

/** An interval includes its start and excludes its end, as the windows of Thanos do. */
export interface Interval {
  readonly startMs: number;
  readonly endMs: number;
}

/** A float, or all numbers of a native histogram: its count, its sum, and the bounds and count of each bucket. */
export type PointValue = number | readonly number[];

export interface ResultSeries {
  /** Without the metric's name, which some functions and servers keep. */
  readonly labels: Labels;
  /** By time in milliseconds. */
  readonly points: ReadonlyMap<number, PointValue>;
}

/** By the key of the labels. */
export type ResultTable = ReadonlyMap<string, ResultSeries>;

type Form = Readonly<Record<string, string>>;
type JsonHistogram = { count: string; sum: string; buckets?: (string | number)[][] };
type JsonPoint = readonly [seconds: number, value: string | JsonHistogram];

interface JsonSeries {
  readonly metric: Form;
  readonly value?: JsonPoint;
  readonly histogram?: JsonPoint;
  readonly values?: readonly JsonPoint[];
  readonly histograms?: readonly JsonPoint[];
}

interface Envelope<Data> {
  readonly data?: Data;
  readonly warnings?: readonly string[];
  readonly isPartial?: boolean;
}

/** A request without a whole result. */
export class Unanswered extends TimbalaError {
  /** Undefined: there was no response. */
  readonly status: number | undefined;

  constructor(url: string, status: number | undefined, what: string) {
    super('COMPARE_INCOMPLETE', { place: url, what });
    this.status = status;
  }

  /** True if the server works, and has rejected this query. */
  get isRefusal(): boolean {
    return [400, 413, 422].includes(this.status ?? 0);
  }

  /** Servers name their limits and timeouts in no common way, so any of these may mean that a smaller query would succeed. */
  get mayBeTooLarge(): boolean {
    return this.isRefusal || [500, 503, 504].includes(this.status ?? 0);
  }
}

const timeoutSeconds = 120;
/** This bounds the command's memory, which holds a few results at a time. */
const responseBytesMax = 16 * mib;
/** Each server ignores the parameters of the others. */
const always: Form = {
  timeout: `${timeoutSeconds}s`,
  partial_response: 'false',
  dedup: 'false',
  max_source_resolution: '0s',
  nocache: '1',
};
/** Thanos shows its downsampled blocks only to a query with this parameter. */
export const coarsely: Form = { max_source_resolution: '1h' };

const numberOf = (text: string | number): number => parseGoFloat(`${text}`) ?? NaN;
const secondsOf = (timeMs: number): string => (timeMs / secondMs).toFixed(3);
export const selectorOf = (matchers: readonly Matcher[]): string => `{${matchers.join()}}`;

function pointOf([seconds, value]: JsonPoint): [number, PointValue] {
  const timeMs = Math.round(seconds * secondMs);
  if (typeof value === 'string') return [timeMs, numberOf(value)];
  return [timeMs, [value.count, value.sum, ...(value.buckets ?? []).flat()].map(numberOf)];
}

export class Side {
  readonly #node: AskedNode;
  readonly #signal: AbortSignal;
  readonly #logInRemedy: string;

  constructor(node: AskedNode, signal: AbortSignal, logInRemedy: string) {
    this.#node = node;
    this.#signal = signal;
    this.#logInRemedy = logInRemedy;
  }

  /** Returns `data` of the response. Throws Unanswered, like the other methods. */
  async ask<Data>(path: string, parameters: Form = {}): Promise<Data> {
    const [status, text] = await this.#request(path, `${new URLSearchParams({ ...always, ...parameters })}`);
    const failure = (what: string) => new Unanswered(this.#node.url, status, what);
    if (status === 401 || status === 403) throw failure(`${status} ${errorIn(text)}; ${this.#logInRemedy}`);
    if (status !== 200) throw failure(`${status} ${errorIn(text)}`);
    const { data, warnings = [], isPartial } = jsonIn<Envelope<Data>>(text) ?? {};
    if (data === undefined) throw failure("the response is not one of Prometheus's API");
    // The engine's own remarks are about arithmetic, such as a sum of unlike histograms. The samples then decide.
    const warning = warnings.find((each) => !/^PromQL (?:info|warning):/.test(each));
    if (warning !== undefined || isPartial) throw failure(`the result is partial: ${warning ?? 'isPartial'}`);
    return data;
  }

  /** For a request that only some servers understand. Undefined if this one does not. */
  async askIfKnown<Data>(path: string, parameters?: Form): Promise<Data | undefined> {
    return this.ask<Data>(path, parameters).catch((error: unknown) => {
      if (error instanceof Unanswered && [200, 400, 403, 404, 405, 501].includes(error.status ?? 0)) return undefined;
      throw error;
    });
  }

  async labelValues(name: string, matchers: readonly Matcher[], { startMs, endMs }: Interval): Promise<string[]> {
    const form = { start: secondsOf(startMs), end: secondsOf(endMs - 1) };
    const match = matchers.length > 0 && { 'match[]': selectorOf(matchers) };
    return (await this.ask<string[] | null>(`label/${name}/values`, { ...form, ...match })) ?? [];
  }

  /** An instant query. `timeOf` gives the time under which a point is kept, or undefined to drop it. */
  async query(form: Form, timeOf = (timeMs: number): number | undefined => timeMs): Promise<ResultTable> {
    const { result } = await this.ask<{ result: readonly JsonSeries[] | null }>('query', form);
    const table = new Map<string, ResultSeries>();
    for (const { metric, value, histogram, values = [], histograms = [] } of result ?? []) {
      const points = new Map<number, PointValue>();
      for (const point of [value, histogram, ...values, ...histograms]) {
        if (!point) continue;
        const [timeMs, number] = pointOf(point);
        const keptMs = timeOf(timeMs);
        if (keptMs !== undefined) points.set(keptMs, number);
      }
      const labels = Labels.of(metric).without(metricNameLabel);
      if (points.size > 0) table.set(labels.key(), { labels, points });
    }
    return table;
  }

  /** The result of a function such as `sum_over_time`, by the start of each hour. The interval is whole hours, or lies within one. */
  hourly(name: string, matchers: readonly Matcher[], { startMs, endMs }: Interval, more?: Form): Promise<ResultTable> {
    const selector = selectorOf(matchers);
    const lengthMs = endMs - startMs;
    if (lengthMs <= hourMs) {
      const query = `${name}(${selector}[${lengthMs}ms])`;
      return this.query({ query, time: secondsOf(endMs - 1), ...more }, () => startMs);
    }
    const query = `${name}(${selector}[1h] offset 1ms)[${lengthMs}ms:1h]`;
    // Prometheus 2 and VictoriaMetrics also evaluate a subquery at its start.
    return this.query({ query, time: secondsOf(endMs), ...more }, (timeMs) =>
      timeMs > startMs ? timeMs - hourMs : undefined,
    );
  }

  samples(matchers: readonly Matcher[], { startMs, endMs }: Interval): Promise<ResultTable> {
    // Servers differ in whether a range includes its ends, so this one is wider.
    const query = `${selectorOf(matchers)}[${endMs - startMs + 2}ms]`;
    return this.query({ query, time: secondsOf(endMs) }, (timeMs) =>
      timeMs >= startMs && timeMs < endMs ? timeMs : undefined,
    );
  }

  async #request(path: string, form: string): Promise<[status: number, body: string]> {
    const posted = path === 'query' && {
      method: 'POST',
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: Buffer.from(form),
    };
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout((timeoutSeconds + 5) * secondMs)]);
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    try {
      const response = await requestNode(this.#node, `/api/v1/${path}${posted ? '' : `?${form}`}`, {
        ...posted,
        signal,
      });
      for await (const chunk of response.body) {
        sizeBytes += chunk.length;
        if (sizeBytes > responseBytesMax) return [413, `the result has more than ${sizeText(responseBytesMax)}`];
        chunks.push(chunk);
      }
      return [response.status, Buffer.concat(chunks).toString()];
    } catch (error) {
      const { reason, remedy } = connectionFailure(error);
      throw new Unanswered(this.#node.url, undefined, remedy === undefined ? reason : `${reason}; ${remedy}`);
    }
  }
}

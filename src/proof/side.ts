// One side of a comparison, asked through Prometheus's HTTP API. The foreign side is usually in production, so each request has a time
// limit, and is followed by a pause as long as it took. The caller sends one request at a time.
import { secondMs, TimbalaError } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import { type Clock, sleep } from '../ports/index.ts';
import { parseGoFloat } from '../promql/numbers/index.ts';
import { type AskedNode, errorIn, jsonIn, tryNode } from '../client/index.ts';

/** One series of an instant vector. A native histogram has two values: its count and its sum. */
export interface ResultRow {
  readonly labels: Labels;
  readonly values: readonly number[];
}

export interface Interval {
  readonly startMs: number;
  readonly endMs: number;
}

type Sample = readonly [time: number, value: string];
type Metric = Readonly<Record<string, string>>;
type QueryData =
  | { readonly resultType: 'scalar'; readonly result: Sample }
  | {
      readonly resultType: 'vector';
      readonly result: readonly {
        readonly metric: Metric;
        readonly value?: Sample;
        readonly histogram?: readonly [time: number, { readonly count: string; readonly sum: string }];
      }[];
    };

/** A request without a result. */
export class Unanswered extends TimbalaError {
  readonly side: Side;
  /** Undefined: there was no response. */
  readonly status: number | undefined;

  constructor(side: Side, status: number | undefined, what: string) {
    super('COMPARE_INCOMPLETE', { place: side.url, what });
    this.side = side;
    this.status = status;
  }

  /** True if the server works, and has rejected this query. */
  get isRefusal(): boolean {
    return this.status === 400 || this.status === 422;
  }
}

const timeoutMs = 30 * secondMs;
const failuresMax = 3;
const numberOf = (text: string): number => parseGoFloat(text) ?? NaN;

export class Side {
  readonly #node: AskedNode;
  readonly #clock: Clock;
  readonly #logInRemedy: string;
  #failuresCount = 0;

  constructor(node: AskedNode, clock: Clock, logInRemedy: string) {
    this.#node = node;
    this.#clock = clock;
    this.#logInRemedy = logInRemedy;
  }

  get url(): string {
    return this.#node.url;
  }

  /** True after three failures in a row. Further requests would only add to the server's trouble. */
  get isFailing(): boolean {
    return this.#failuresCount >= failuresMax;
  }

  /** Returns `data` of the response. Throws Unanswered, like the other methods. */
  async ask<Data>(path: string, parameters: Readonly<Record<string, string>> = {}): Promise<Data> {
    const form = `${new URLSearchParams({ ...parameters, timeout: `${timeoutMs / secondMs}s`, partial_response: 'false' })}`;
    const isPosted = path === 'query';
    const posted = {
      method: 'POST',
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: Buffer.from(form),
    };
    const beganMs = this.#clock.monotonicMs();
    const answer = await tryNode(this.#node, `/api/v1/${path}${isPosted ? '' : `?${form}`}`, {
      ...(isPosted && posted),
      patienceMs: timeoutMs + 5 * secondMs,
    });
    await sleep(this.#clock, this.#clock.monotonicMs() - beganMs);
    if ('reason' in answer) throw this.#failure(undefined, [answer.reason, answer.remedy].filter(Boolean).join('; '));
    const text = answer.body.toString();
    if (answer.status === 401 || answer.status === 403)
      throw this.#failure(answer.status, `${answer.status} ${errorIn(text)}; ${this.#logInRemedy}`);
    if (!answer.ok) throw this.#failure(answer.status, `${answer.status} ${errorIn(text)}`);
    const { data } = jsonIn<{ data?: Data }>(text) ?? {};
    if (data === undefined) throw this.#failure(answer.status, "the response is not one of Prometheus's API");
    this.#failuresCount = 0;
    return data;
  }

  /** For a route that only some servers have. Undefined if this one lacks it. */
  async askIfKnown<Data>(path: string): Promise<Data | undefined> {
    return this.ask<Data>(path).catch((error: unknown) => {
      if (!(error instanceof Unanswered) || ![200, 400, 403, 404, 405, 501].includes(error.status ?? 0)) throw error;
      this.#failuresCount = 0;
      return undefined;
    });
  }

  async query(query: string, timeMs: number): Promise<ResultRow[]> {
    const data = await this.ask<QueryData>('query', { query, time: `${timeMs / secondMs}` });
    if (data.resultType === 'scalar') return [{ labels: Labels.empty, values: [numberOf(data.result[1])] }];
    return data.result.map(({ metric, value, histogram }) => ({
      labels: Labels.of(metric),
      values: (histogram ? [histogram[1].count, histogram[1].sum] : [value?.[1] ?? '']).map(numberOf),
    }));
  }

  /** The value of a query with at most one result. 0 if it has none. */
  async number(query: string, timeMs: number): Promise<number> {
    return (await this.query(query, timeMs))[0]?.values[0] ?? 0;
  }

  async series(selector: string, interval: Interval): Promise<Labels[]> {
    return (await this.ask<Metric[]>('series', { 'match[]': selector, ...rangeOf(interval) })).map(Labels.of);
  }

  metricNames(interval: Interval): Promise<string[]> {
    return this.ask('label/__name__/values', rangeOf(interval));
  }

  #failure(status: number | undefined, what: string): Unanswered {
    const failure = new Unanswered(this, status, what);
    this.#failuresCount = failure.isRefusal ? 0 : this.#failuresCount + 1;
    return failure;
  }
}

const rangeOf = ({ startMs, endMs }: Interval) => ({ start: `${startMs / secondMs}`, end: `${endMs / secondMs}` });

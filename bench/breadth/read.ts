// The kinds of requests that read from a server, and how each is sent.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Dispatcher } from 'undici';
import { hourMs, secondMs } from '../../src/base/index.ts';
import { encodeReadRequest, type ReadAnswerType, wrapSnappy } from '../../src/wire/index.ts';
import { repositoryRoot } from '../../test/support/servers.ts';
import { runCommand } from '../command.ts';
import { siteIntervalMs } from '../load/kubernetes-site.ts';
import { extent, queryHeaders, valuesSum } from '../query.ts';
import type { Started } from '../side-by-side.ts';

/** A server while it is asked one kind of request. */
export interface Asked extends Started {
  readonly client: Dispatcher;
  /** The time of its newest samples. */
  readonly endMs: number;
  requestsCount: number;
}

interface Reply {
  /** Only comparisons pay for decompressing or reading it. */
  answer(): Uint8Array;
  readonly commandCpuMs?: number;
}

export interface Read {
  readonly name: string;
  ask(asked: Asked): Promise<Reply>;
  /** What Prometheus must agree on. */
  readonly summaryOf?: (answer: Uint8Array) => string;
  /** The peers that cannot answer it. */
  readonly lackedBy?: readonly string[];
  /** True if two right answers may differ in their bytes. */
  readonly isUnsteady?: boolean;
  /** True if each request starts a process, which no warm-up helps. */
  readonly isCommand?: boolean;
  /** True if it takes seconds, and no target depends on it. */
  readonly hasOneTurn?: boolean;
}

type Parameters = Readonly<Record<string, string>>;

async function request(asked: Asked, options: Dispatcher.RequestOptions): Promise<Reply> {
  asked.requestsCount++;
  const { statusCode, headers, body } = await asked.client.request(options);
  const bytes = Buffer.from(await body.arrayBuffer());
  const answer = (): Buffer => (headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes);
  if (statusCode >= 300)
    throw new Error(`${asked.peer.name} answered ${options.path} with ${statusCode}: ${answer().toString()}`);
  return { answer };
}

const get = (asked: Asked, path: string, parameters: Parameters): Promise<Reply> =>
  request(asked, {
    method: 'GET',
    path: `${path}?${new URLSearchParams(parameters).toString()}`,
    headers: queryHeaders,
  });

const lastHour = ({ endMs }: Asked) => ({ start: String((endMs - hourMs) / secondMs), end: String(endMs / secondMs) });

/** A function gets the number of the request, so that it can ask something new each time. */
type QueryText = string | ((requestNumber: number) => string);

function query(name: string, path: string, text: QueryText, timesOf: (asked: Asked) => Parameters): Read {
  const headers = { ...queryHeaders, 'content-type': 'application/x-www-form-urlencoded' };
  return {
    name,
    ask(asked) {
      const parameters = { query: typeof text === 'string' ? text : text(asked.requestsCount), ...timesOf(asked) };
      return request(asked, { method: 'POST', path, headers, body: new URLSearchParams(parameters).toString() });
    },
    summaryOf: (answer) => `${extent(answer)}, sum ${valuesSum(answer)}`,
  };
}

export const instant = (name: string, text: QueryText): Read =>
  query(name, '/api/v1/query', text, ({ endMs }) => ({ time: String(endMs / secondMs) }));

export const panel = (name: string, text: string): Read =>
  query(name, '/api/v1/query_range', text, (asked) => ({
    ...lastHour(asked),
    step: String(siteIntervalMs / secondMs),
  }));

const dataOf = (answer: Uint8Array): unknown => (JSON.parse(Buffer.from(answer).toString()) as { data: unknown }).data;

/** Lists cover all samples, because servers differ in how exactly they cut them by time. */
export const list = (name: string, path: string, parameters: Parameters = {}): Read => ({
  name,
  ask: (asked) =>
    get(asked, `/api/v1/${path}`, {
      ...parameters,
      ...lastHour(asked),
      start: String((asked.endMs - 2 * hourMs) / secondMs),
    }),
  summaryOf: (answer) => `${(dataOf(answer) as unknown[]).length} entries`,
});

/** `bodyOf` gets a new time for each request. `reset`: each request has a connection of its own. */
export const written = (
  name: string,
  pathOf: (peerName: string) => string,
  headers: Parameters,
  bodyOf: (timeMs: number) => Uint8Array,
  reset = false,
): Read => ({
  name,
  ask: (asked) =>
    request(asked, {
      method: 'POST',
      path: pathOf(asked.peer.name),
      headers,
      body: bodyOf(asked.endMs + asked.requestsCount),
      reset,
    }),
});

export const status = (name: string, path: string): Read => ({
  name,
  ask: (asked) => get(asked, `/api/v1/${path}`, {}),
  isUnsteady: true,
});

export const activeTargetsCount = (answer: Uint8Array): number =>
  (dataOf(answer) as { activeTargets: unknown[] }).activeTargets.length;

export const federation = (name: string, selector: string): Read => ({
  name,
  ask: (asked) => get(asked, '/federate', { 'match[]': selector }),
  summaryOf: (answer) => `${Buffer.from(answer).toString().match(/^[^#]/gm)?.length ?? 0} samples`,
});

export const remoteRead = (name: string, metric: string, answerType: ReadAnswerType): Read => ({
  name,
  lackedBy: ['victoriametrics'],
  ask(asked) {
    const matchers = [{ name: '__name__', operator: '=', value: metric } as const];
    const body = wrapSnappy(
      encodeReadRequest([{ startMs: asked.endMs - hourMs, endMs: asked.endMs, matchers }], answerType),
    );
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
    return request(asked, { method: 'POST', path: '/api/v1/read', headers, body });
  },
});

const exportByHttp = (asked: Asked, selector: string): Promise<Reply> =>
  request(asked, { method: 'GET', path: `/api/v1/export?${new URLSearchParams({ 'match[]': selector }).toString()}` });

/** As `curl` asks for it. 0.10.0 lacks the route. */
export const fetchedExport = (selector: string): Read => ({
  name: 'export by HTTP',
  lackedBy: ['prometheus', 'before'],
  ask: (asked) => exportByHttp(asked, selector),
});

/** Our time is that of the node and of `timbala export`. VictoriaMetrics exports over HTTP, and only JSON lines have the same content. */
export const exported = (format: string, selector: string): Read => ({
  name: `export as ${format}`,
  isCommand: true,
  hasOneTurn: format !== 'jsonl',
  lackedBy: format === 'jsonl' ? ['prometheus'] : ['prometheus', 'victoriametrics'],
  async ask(asked) {
    const { peer, server, directory } = asked;
    if (!peer.isOurs) return exportByHttp(asked, selector);
    const file = join(directory, 'export');
    const flags = [`--format=${format}`, `--output=${file}`, `--http-addr=${new URL(server.url).host}`];
    const { cpuSeconds } = await runCommand(peer.checkout ?? repositoryRoot, ['export', selector, ...flags]);
    const bytes = readFileSync(file);
    rmSync(file);
    return { answer: () => bytes, commandCpuMs: cpuSeconds * secondMs };
  },
});

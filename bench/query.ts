// Q1: ten queries over 3,000 series × 24 h at 15 s, alone and beside 100,000 that have ended. The whole HTTP request counts, in medians
// of interleaved rounds, without a cache of results.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Dispatcher } from 'undici';
import { dayMs, hourMs, secondMs } from '../src/base/index.ts';
import { type LaunchOptions, removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { openClient } from './load/client.ts';
import { send } from './load/sender.ts';
import type { Peer } from './peers.ts';
import { geometricMean, progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, loadOf, type LoadShape, Measurements, queriedStores, rotated } from './run.ts';

const quietTimeoutMs = 120 * secondMs;
/** Each server first answers the queries for this long, unmeasured. A server in use has read its files and compiled its code. */
const warmUpMs = 4 * secondMs;
const requestsMin = 5;
/** A round repeats each query for at least this long for each server, because the times of short queries scatter most. */
const askingMsMin = 300;

export interface BenchQuery {
  readonly text: string;
  /** 0: an instant query at the end. */
  readonly rangeMs: number;
  readonly stepMs: number;
}

const day = { rangeMs: dayMs, stepMs: 60 * secondMs };
const dayCoarse = { rangeMs: dayMs, stepMs: 300 * secondMs };
const sixHours = { rangeMs: 6 * hourMs, stepMs: 60 * secondMs };

export const benchQueries: readonly BenchQuery[] = [
  { text: 'sum by (handler)(rate(http_requests_total[5m]))', ...day },
  { text: 'rate(http_requests_total[5m])', ...day },
  { text: 'sum({job="node-exporter"})', ...day },
  { text: 'histogram_quantile(0.9, sum by (le)(rate(http_request_duration_seconds_bucket[10m])))', ...day },
  { text: 'max_over_time(container_memory_working_set_bytes[1h])', ...dayCoarse },
  { text: 'avg by (instance)(quantile_over_time(0.95, queue_utilization_ratio[1h]))', ...dayCoarse },
  { text: 'topk(5, sum by (instance, handler)(rate(http_requests_total[5m])))', ...sixHours },
  {
    text:
      'sum by (instance)(rate(http_request_errors_total[5m])) ' +
      '/ on (instance) sum by (instance)(rate(http_requests_total[5m]))',
    ...sixHours,
  },
  { text: 'count({handler=~"/api/v1/resource/(1|2|3).*", job="node-exporter"})', ...sixHours },
  { text: 'sum by (pod)(rate(http_requests_total[5m]))', rangeMs: 0, stepMs: 0 },
];

/** What every query costs at least. It is not one of the ten. */
export const emptyQuery: BenchQuery = { text: 'no_such_metric', rangeMs: 0, stepMs: 0 };
const emptyQueryName = 'instant query that finds nothing';

/** As it stands in a table. */
function queryName(benchmark: string, index: number, query: BenchQuery): string {
  return `${benchmark}.${index + 1} \`${query.text.replaceAll('|', '\\|')}\``;
}

export function pathOf(query: BenchQuery, endMs: number): string {
  const end = String(endMs / 1000);
  if (query.rangeMs === 0) return `/api/v1/query?${new URLSearchParams({ query: query.text, time: end }).toString()}`;
  const parameters = {
    query: query.text,
    start: String((endMs - query.rangeMs) / 1000),
    end,
    step: String(query.stepMs / 1000),
  };
  return `/api/v1/query_range?${new URLSearchParams(parameters).toString()}`;
}

interface Timed {
  readonly elapsedMs: number;
  readonly answer: Uint8Array;
}

export async function timedRequest(client: Dispatcher, path: string): Promise<Timed> {
  const startedMs = performance.now();
  const response = await client.request({ path, method: 'GET' });
  const answer = await response.body.bytes();
  const elapsedMs = performance.now() - startedMs;
  if (response.statusCode !== 200) {
    throw new Error(`${path} was answered by ${response.statusCode}: ${new TextDecoder().decode(answer)}`);
  }
  return { elapsedMs, answer };
}

/** How many series and points an answer holds: a server that answers less does not win. */
export function extent(answer: Uint8Array): string {
  const { data } = JSON.parse(new TextDecoder().decode(answer)) as { data: { result: { values?: unknown[] }[] } };
  const points = data.result.reduce((sum, { values }) => sum + (values?.length ?? 1), 0);
  return `${data.result.length} series, ${points} points`;
}

/** Fills a directory, and returns how to start the server on it. */
async function load(options: BenchOptions, peer: Peer, shapes: readonly LoadShape[]): Promise<LaunchOptions> {
  progress(`Q1: loading ${peer.name}`);
  const directory = join(options.workDirectory, peer.name);
  removeDirectory(directory);
  mkdirSync(directory, { recursive: true });
  const launch = { ...(await peer.launch({ directory })), name: peer.name };
  const server = await ServerProcess.start(launch);
  for (const shape of shapes) await send(server.url, loadOf(options, shape).bodies);
  // A day was sent in seconds: what a server would have written out of memory by now, it writes out now.
  await peer.flush?.(server.url);
  await server.quiet(quietTimeoutMs);
  await server.stop();
  return launch;
}

export interface NamedClient {
  readonly name: string;
  readonly client: Dispatcher;
}

/** Asks each server each query a few times, in turns. The first round also compares the answers. */
export async function measureQueries(
  benchmark: string,
  round: number,
  servers: readonly { readonly name: string; readonly url: string }[],
  into: Measurements,
): Promise<void> {
  progress(`${benchmark}: round ${round + 1}`);
  const clients = servers.map(({ name, url }) => ({ name, client: openClient(url) }));
  for (const { client } of rotated(clients, round)) await warmUp(client);
  for (const [index, query] of [...benchQueries, emptyQuery].entries()) {
    const what = query === emptyQuery ? `${benchmark} ${emptyQueryName}` : queryName(benchmark, index, query);
    const path = pathOf(query, loadEndMs);
    if (round === 0) await compareAnswers(what, path, clients);
    const endMs = performance.now() + askingMsMin * clients.length;
    for (let request = 0; request < requestsMin || performance.now() < endMs; request++) {
      for (const { name, client } of rotated(clients, round + request)) {
        const { elapsedMs } = await timedRequest(client, path);
        into.add(what, 'ms', name, elapsedMs);
      }
    }
  }
  await Promise.all(clients.map(({ client }) => client.close()));
}

async function warmUp(client: Dispatcher): Promise<void> {
  const endMs = performance.now() + warmUpMs;
  while (performance.now() < endMs)
    for (const query of benchQueries) await timedRequest(client, pathOf(query, loadEndMs));
}

async function compareAnswers(what: string, path: string, clients: readonly NamedClient[]): Promise<void> {
  const extents = new Map<string, string>();
  for (const { name, client } of clients) extents.set(name, extent((await timedRequest(client, path)).answer));
  if (new Set(extents.values()).size === 1) return;
  progress(`ANSWERS DIFFER: ${what}: ${[...extents].map(([name, size]) => `${name}: ${size}`).join('; ')}`);
}

/** Runs the scenarios whose name matches. */
export async function benchQueryLatency(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const rows: Row[] = [];
  for (const { suffix, shapes } of queriedStores) {
    if (names.test(`Q1${suffix}`)) rows.push(...(await benchStore(options, `Q1${suffix}`, shapes)));
  }
  return rows;
}

async function benchStore(options: BenchOptions, name: string, shapes: readonly LoadShape[]): Promise<Row[]> {
  const launches: LaunchOptions[] = [];
  for (const peer of options.peers) launches.push(await load(options, peer, shapes));
  const measurements = new Measurements();
  // Each round has new processes, because two processes of one program differ more than two requests to one process.
  for (let round = 0; round < options.rounds; round++) {
    const servers = await Promise.all(launches.map((launch) => ServerProcess.start(launch)));
    try {
      await Promise.all(servers.map((server) => server.quiet(quietTimeoutMs)));
      await measureQueries(name, round, servers, measurements);
    } finally {
      await Promise.all(servers.map((server) => server.stop()));
    }
  }
  return withGeometricMean(name, measurements.rows());
}

/** Adds the mean of the ten queries, which are the first rows. */
export function withGeometricMean(benchmark: string, rows: readonly Row[]): Row[] {
  const ten = rows.slice(0, benchQueries.length);
  const servers = [...new Set(rows.flatMap(({ figures }) => [...figures.keys()]))];
  const means = servers.map((server) => {
    const values = ten.map(({ figures }) => figures.get(server) ?? Number.NaN);
    return [server, geometricMean(values)] as const;
  });
  return rows.toSpliced(ten.length, 0, { what: `${benchmark} geometric mean`, unit: 'ms', figures: new Map(means) });
}

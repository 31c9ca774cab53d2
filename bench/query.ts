// Q1: ten queries over 3,000 series × 24 h at 15 s of both loads, from the head and from parts, and beside 100,000 series that have
// ended. The whole HTTP request counts, in medians of interleaved rounds, without a cache of results.
// Q4: the CPU time of the smallest requests.
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Dispatcher } from 'undici';
import { dayMs, hourMs, minuteMs, secondMs } from '../src/base/index.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { benchFirstCount } from './first-count.ts';
import { openClient } from './load/client.ts';
import { sendTo } from './load/sender.ts';
import type { Peer } from './peer.ts';
import { geometricMean, progress, type Row } from './report.ts';
import {
  type BenchOptions,
  dayOfSeries,
  loadEndMs,
  loadOf,
  type LoadShape,
  manySeries,
  Measurements,
  rotated,
  secondLoad,
} from './run.ts';

const quietTimeoutMs = 120 * secondMs;
/** Each server first answers the queries for this long, unmeasured. A server in use has read its files and compiled its code. */
const warmUpMs = 4 * secondMs;
const requestsMin = 5;
/** A round repeats each query for at least this long for each server, because the times of short queries scatter most. */
const askingMsMin = 300;
/** Of each small request, measured and before that. The system counts CPU time in steps of 10 ms. */
const smallRequestsCount = 2000;

/** Grafana asks for gzip, and compressing is a large part of what a large answer costs. */
export const queryHeaders = { 'accept-encoding': 'gzip' };

interface BenchQuery {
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
  /** Decompressed when it is read, off the clock. */
  readonly answer: Uint8Array;
}

export async function timedRequest(client: Dispatcher, path: string): Promise<Timed> {
  const startedMs = performance.now();
  const { statusCode, headers, body } = await client.request({ path, method: 'GET', headers: queryHeaders });
  const bytes = await body.bytes();
  const timed = {
    elapsedMs: performance.now() - startedMs,
    get answer() {
      return headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes;
    },
  };
  if (statusCode !== 200) {
    throw new Error(`${path} was answered by ${statusCode}: ${new TextDecoder().decode(timed.answer)}`);
  }
  return timed;
}

/** How many series and points an answer holds: a server that answers less does not win. */
export function extent(answer: Uint8Array): string {
  const { data } = JSON.parse(new TextDecoder().decode(answer)) as { data: { result: { values?: unknown[] }[] } };
  const points = data.result.reduce((sum, { values }) => sum + (values?.length ?? 1), 0);
  return `${data.result.length} series, ${points} points`;
}

/** The sum of the finite values, without the digits that depend on the order of adding. Labels are left out, since Thanos adds some. */
export function valuesSum(answer: Uint8Array): string {
  type Point = readonly [seconds: number, value: string];
  const { data } = JSON.parse(new TextDecoder().decode(answer)) as {
    data: { result: { values?: Point[]; value?: Point }[] };
  };
  const values = data.result.flatMap((series) => (series.values ?? [series.value]).map((point) => Number(point?.[1])));
  return values
    .filter(Number.isFinite)
    .reduce((sum, value) => sum + value, 0)
    .toPrecision(9);
}

interface Queried {
  readonly name: string;
  readonly url: string;
}

export interface NamedClient {
  readonly name: string;
  readonly client: Dispatcher;
}

/** Asks each server each query a few times, in turns. The first round also compares the answers. */
async function measureQueries(
  benchmark: string,
  round: number,
  servers: readonly Queried[],
  into: Measurements,
  isWarm: boolean,
): Promise<void> {
  progress(`${benchmark}: round ${round + 1}`);
  const clients = servers.map(({ name, url }) => ({ name, client: openClient(url) }));
  if (!isWarm) for (const { client } of rotated(clients, round)) await warmUp(client);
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

export async function compareAnswers(what: string, path: string, clients: readonly NamedClient[]): Promise<void> {
  const extents = new Map<string, string>();
  const sums = new Map<string, string>();
  for (const { name, client } of clients) {
    const { answer } = await timedRequest(client, path);
    extents.set(name, extent(answer));
    // Its rates and windows are not those of PromQL.
    if (name !== 'victoriametrics') sums.set(name, valuesSum(answer));
  }
  for (const found of [extents, sums].filter((each) => new Set(each.values()).size > 1)) {
    progress(`ANSWERS DIFFER: ${what}: ${[...found].map(([name, text]) => `${name}: ${text}`).join('; ')}`);
  }
}

/** All rounds of the ten queries, on servers that go on running. */
export async function queryRows(benchmark: string, rounds: number, servers: readonly Queried[]): Promise<Row[]> {
  const measurements = new Measurements();
  for (let round = 0; round < rounds; round++) await measureQueries(benchmark, round, servers, measurements, round > 0);
  return withGeometricMean(benchmark, measurements.rows());
}

async function measureSmallRequests(servers: readonly ServerProcess[], into: Measurements): Promise<void> {
  const range = `start=${(loadEndMs - hourMs) / secondMs}&end=${loadEndMs / secondMs}`;
  const paths = {
    'a query that finds nothing': pathOf(emptyQuery, loadEndMs),
    'label values': `/api/v1/label/handler/values?${range}`,
  };
  for (const server of servers) {
    const client = openClient(server.url);
    const cpuMsOf = async (path: string): Promise<number> => {
      const before = server.cpuSeconds();
      for (let request = 0; request < smallRequestsCount; request++) await timedRequest(client, path);
      return ((server.cpuSeconds() - before) * secondMs) / smallRequestsCount;
    };
    for (const path of Object.values(paths)) await cpuMsOf(path);
    for (const [what, path] of Object.entries(paths))
      into.add(`Q4 ${what}, CPU time`, 'ms', server.name, await cpuMsOf(path));
    await client.close();
  }
}

/** A store gets the samples of its stages one after another, and is asked after each. So nothing is loaded twice. */
export interface Stage {
  readonly suffix: string;
  readonly shape: LoadShape;
}

/** In the wide store, most series have lived for a quarter of an hour. */
export const queriedStores: readonly (readonly Stage[])[] = [
  [
    { suffix: '', shape: dayOfSeries },
    { suffix: ' wide', shape: { ...manySeries, endedMs: 15 * minuteMs } },
  ],
  [{ suffix: ' second load', shape: secondLoad }],
];

/** The stages that must be loaded for those that are wanted. */
export const stagesFor = (stages: readonly Stage[], isWanted: (stage: Stage) => boolean): Stage[] =>
  stages.slice(0, stages.findLastIndex(isWanted) + 1);

const directoryOf = ({ workDirectory }: BenchOptions, peer: Peer): string => join(workDirectory, peer.name);

const allQuiet = (servers: readonly ServerProcess[]): Promise<unknown> =>
  Promise.all(servers.map((server) => server.quiet(quietTimeoutMs)));

/** New processes of all peers, in their order, on what their directories hold. */
async function withServers(options: BenchOptions, use: (servers: ServerProcess[]) => Promise<void>): Promise<void> {
  const start = async (peer: Peer): Promise<ServerProcess> =>
    ServerProcess.start({ ...(await peer.launch({ directory: directoryOf(options, peer) })), name: peer.name });
  const servers = await Promise.all(options.peers.map(start));
  try {
    await allQuiet(servers);
    await use(servers);
  } finally {
    await Promise.all(servers.map((server) => server.stop(quietTimeoutMs)));
  }
}

/** The scenarios of a stage that are chosen, each by its name. */
function scenariosOf(stage: Stage, names: RegExp) {
  const ifChosen = (name: string): string | undefined => (names.test(name) ? name : undefined);
  return {
    head: stage.shape.endedMs ? undefined : ifChosen(`Q1${stage.suffix} head`),
    parts: ifChosen(`Q1${stage.suffix}`),
    small: stage.shape.isSecond ? ifChosen('Q4') : undefined,
  };
}

async function benchStage(options: BenchOptions, stage: Stage, names: RegExp): Promise<Row[]> {
  const { head, parts, small } = scenariosOf(stage, names);
  const rows: Row[] = [];
  progress(`Q1${stage.suffix}: loading`);
  const { bodies } = loadOf(options, stage.shape);
  await withServers(options, async (servers) => {
    await Promise.all(servers.map((server) => sendTo(server, bodies)));
    if (head) {
      await allQuiet(servers);
      rows.push(...(await queryRows(head, options.rounds, servers)));
      const hasParts = (peer: Peer): boolean => directoryBytes(directoryOf(options, peer), peer.disk.samples) > 0;
      if (options.peers.some((peer) => peer.isOurs && hasParts(peer))) progress(`NOT ONLY THE HEAD: ${head}`);
    }
    // A day was sent in seconds: what a server would have written out of memory by now, it writes out now.
    await Promise.all(servers.map(async ({ url }, index) => options.peers[index]?.flush?.(url)));
    await allQuiet(servers);
  });
  if (!parts && !small) return rows;
  const ofParts = new Measurements();
  const ofSmall = new Measurements();
  // Each round has new processes, because two processes of one program differ more than two requests to one process.
  for (let round = 0; round < options.rounds; round++) {
    await withServers(options, async (servers) => {
      if (parts) await measureQueries(parts, round, servers, ofParts, false);
      if (small) await measureSmallRequests(rotated(servers, round), ofSmall);
    });
  }
  return [...rows, ...(parts ? withGeometricMean(parts, ofParts.rows()) : []), ...ofSmall.rows()];
}

/** Runs the scenarios whose name matches. */
export async function benchQueryLatency(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const rows: Row[] = [];
  for (const stages of queriedStores) {
    for (const peer of options.peers) removeDirectory(directoryOf(options, peer));
    for (const stage of stagesFor(stages, (each) => Object.values(scenariosOf(each, names)).some(Boolean))) {
      rows.push(...(await benchStage(options, stage, names)));
    }
  }
  return names.test('Q6') ? [...rows, ...(await benchFirstCount(options))] : rows;
}

/** Adds the mean of the ten queries, which are the first rows. It leaves out `quantile_over_time`, at which all peers are very slow. */
function withGeometricMean(benchmark: string, rows: readonly Row[]): Row[] {
  const ten = rows.slice(0, benchQueries.length);
  const servers = [...new Set(rows.flatMap(({ figures }) => [...figures.keys()]))];
  const means = servers.map((server) => {
    const values = ten
      .filter(({ what }) => !what.includes('quantile_over_time'))
      .map(({ figures }) => figures.get(server) ?? Number.NaN);
    return [server, geometricMean(values)] as const;
  });
  return rows.toSpliced(ten.length, 0, { what: `${benchmark} geometric mean`, unit: 'ms', figures: new Map(means) });
}

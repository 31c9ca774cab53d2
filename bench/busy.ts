// Q2 and L1: a server that is in use. 100,000 series are written all the time, as their scrapes come; meanwhile people look at
// dashboards, and data on disk is merged. What do panels take, and what do the writes?
import { finished } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'undici';
import { hourMs, secondMs } from '../src/base/index.ts';
import type { ServerProcess } from '../test/support/processes.ts';
import { loadDefaults, type LoadOptions } from './load/generator.ts';
import { quantile, send } from './load/sender.ts';
import { withSteadyLoad } from './load/steady-thread.ts';
import { seriesPerTarget } from './load/target.ts';
import type { Peer } from './peer.ts';
import { benchQueries, pathOf, queryHeaders } from './query.ts';
import { progress } from './report.ts';
import {
  type BenchOptions,
  loadEndMs,
  loadOf,
  Measurements,
  scaled,
  scrapeIntervalMs,
  turns,
  withServer,
} from './run.ts';

const historySeriesCount = 3000;
const historyMs = 6 * hourMs;
const liveSeriesCount = 100_000;
const requestsPerSecond = 50;
const phaseMs = 8 * secondMs;
const quietTimeoutMs = 60 * secondMs;
export const dashboardsCount = 8;
/** As many as browsers open to one server. */
const connectionsPerDashboard = 6;

/** Twelve panels over the last hours: those of Q1 that draw a range, and three that most dashboards have. */
const panels: readonly string[] = [
  ...benchQueries.filter(({ rangeMs }) => rangeMs > 0).map(({ text }) => text),
  'sum by (code)(rate(http_requests_total[5m]))',
  'avg by (instance)(node_hwmon_temp_celsius)',
  '1 - avg by (instance)(rate(node_cpu_seconds_total{mode="idle"}[5m]))',
];

/** False if the server is too busy. */
async function isAnswered(pool: Pool, path: string): Promise<boolean> {
  const { statusCode, body } = await pool.request({ path, method: 'GET', headers: queryHeaders });
  await finished(body.resume());
  if (![200, 429, 503].includes(statusCode)) throw new Error(`${path} was answered by ${statusCode}`);
  return statusCode === 200;
}

/** Each of the dashboards asks for its panels at once, and again when it has all of them. */
export async function lookAtDashboards(
  url: string,
  count: number,
  endMs = loadEndMs,
  durationMs = phaseMs,
): Promise<number[]> {
  const latenciesMs: number[] = [];
  const deadlineMs = performance.now() + durationMs;
  const look = async (): Promise<void> => {
    const pool = new Pool(url, { connections: connectionsPerDashboard, headersTimeout: 0, bodyTimeout: 0 });
    const ask = async (text: string): Promise<void> => {
      const path = pathOf({ text, rangeMs: historyMs, stepMs: 60 * secondMs }, endMs);
      const askedMs = performance.now();
      while (!(await isAnswered(pool, path))) progress('Q2: a panel was refused, and is asked for again');
      latenciesMs.push(performance.now() - askedMs);
    };
    while (performance.now() < deadlineMs) await Promise.all(panels.map(ask));
    await pool.close();
  };
  await Promise.all(Array.from({ length: count }, look));
  return latenciesMs.sort((left, right) => left - right);
}

/** The scrapes of 100,000 series from now on. */
export function liveLoad(options: BenchOptions): { readonly load: LoadOptions; readonly requestsPerSecond: number } {
  const targetsCount = scaled(liveSeriesCount / seriesPerTarget, options.scale);
  const samplesPerSecond = (targetsCount * seriesPerTarget * secondMs) / scrapeIntervalMs;
  const load = {
    ...loadDefaults,
    seed: options.seed,
    labelPadding: options.labelPadding,
    targetsCount,
    shardsCount: 1,
    samplesPerBody: Math.ceil(samplesPerSecond / requestsPerSecond),
    startMs: Date.now(),
    durationMs: hourMs,
  };
  return { load, requestsPerSecond };
}

async function measure(options: BenchOptions, peer: Peer, server: ServerProcess, into: Measurements): Promise<void> {
  const add = (what: string, unit: string, value: number): void => into.add(what, unit, peer.name, value);
  const retriesCount = await withSteadyLoad({ url: server.url, ...liveLoad(options) }, async (look) => {
    // In the first scrape, all series are new. Meanwhile the server warms up for queries.
    await Promise.all([sleep(scrapeIntervalMs), lookAtDashboards(server.url, 1)]);
    await look();
    await sleep(phaseMs);
    const aloneMs = (await look()).p99Ms;
    add('L1 write latency, p99, writes alone', 'ms', aloneMs);
    const addLatency = async (beside: string): Promise<void> => {
      const { p99Ms } = await look();
      add(`L1 write latency, p99, beside ${beside}`, 'ms', p99Ms);
      add(`L1 write latency, p99, beside ${beside}, against writes alone`, '×', p99Ms / aloneMs);
    };
    const startedMs = performance.now();
    const latenciesMs = await lookAtDashboards(server.url, dashboardsCount);
    add('Q2 panels a second', '1/s', latenciesMs.length / ((performance.now() - startedMs) / secondMs));
    add('Q2 panel, median', 'ms', quantile(latenciesMs, 0.5));
    add('Q2 panel, p99', 'ms', quantile(latenciesMs, 0.99));
    await addLatency('the dashboards');
    await Promise.all([peer.compact(server.url), sleep(phaseMs / 2)]);
    await addLatency('a merge');
  });
  if (retriesCount > 0) progress(`${peer.name}: ${retriesCount} writes were sent again`);
}

export async function benchBusyServer(options: BenchOptions): Promise<Measurements> {
  const history = loadOf(options, { seriesCount: historySeriesCount, scrapesCount: historyMs / scrapeIntervalMs });
  const measurements = new Measurements();
  for (const peer of turns('Q2, L1', options.rounds, options.peers)) {
    await withServer(options, peer, async (server) => {
      await send(server.url, history.bodies);
      await peer.flush?.(server.url);
      await server.quiet(quietTimeoutMs);
      await measure(options, peer, server, measurements);
    });
  }
  return measurements;
}

// G1: ten times the work may take ten times as long, and no longer. Each figure is the cost of a unit of the larger work divided by
// that of the smaller: 1 is as good as it gets where nothing is shared.
import { dayMs, secondMs } from '../src/base/index.ts';
import type { ServerProcess } from '../test/support/processes.ts';
import { openClient } from './load/client.ts';
import { send } from './load/sender.ts';
import type { Peer } from './peer.ts';
import { type BenchQuery, pathOf, timedRequest } from './query.ts';
import { median } from './report.ts';
import {
  type BenchOptions,
  dayOfSeries,
  loadEndMs,
  loadOf,
  type LoadShape,
  Measurements,
  turns,
  withServer,
} from './run.ts';

const factor = 10;
const quietTimeoutMs = 60 * secondMs;
const questionsCount = 7;

const small: LoadShape = { seriesCount: 3000, scrapesCount: 200 };
const larger: readonly (LoadShape & { readonly name: string })[] = [
  { name: 'ten times the series', seriesCount: factor * small.seriesCount, scrapesCount: small.scrapesCount },
  { name: 'ten times the samples', seriesCount: small.seriesCount, scrapesCount: factor * small.scrapesCount },
];

const minuteSteps = { stepMs: 60 * secondMs };
/** The metric has thirty series a target. */
const panel = (matchers: string): string => `sum by (handler)(rate(http_requests_total${matchers}[5m]))`;

/** Over all 3,000 series and a day; the smaller ones see a tenth of the series, or of the day. */
const large: BenchQuery = { text: panel(''), rangeMs: dayMs, ...minuteSteps };
const smaller: readonly (BenchQuery & { readonly name: string })[] = [
  { name: 'ten times the series', text: panel('{instance="10.0.0.0:9100"}'), rangeMs: dayMs, ...minuteSteps },
  { name: 'ten times the range', text: panel(''), rangeMs: dayMs / factor, ...minuteSteps },
];

/** CPU time a sample, and resident memory at the end. */
async function ingest(
  options: BenchOptions,
  peer: Peer,
  shape: LoadShape,
): Promise<{ readonly cpu: number; readonly bytes: number }> {
  const { bodies, samplesCount } = loadOf(options, shape);
  return withServer(options, peer, async (server) => {
    const before = server.cpuSeconds();
    await send(server.url, bodies);
    await server.quiet(quietTimeoutMs);
    return { cpu: (server.cpuSeconds() - before) / samplesCount, bytes: server.memory().residentBytes };
  });
}

async function ask(server: ServerProcess, query: BenchQuery): Promise<number> {
  const client = openClient(server.url);
  const path = pathOf(query, loadEndMs);
  const timesMs: number[] = [];
  for (let question = 0; question < questionsCount; question++) {
    timesMs.push((await timedRequest(client, path)).elapsedMs);
  }
  await client.close();
  return median(timesMs);
}

async function measureQueries(options: BenchOptions, peer: Peer, into: Measurements): Promise<void> {
  const { bodies } = loadOf(options, dayOfSeries);
  await withServer(options, peer, async (server) => {
    await send(server.url, bodies);
    await peer.flush?.(server.url);
    await server.quiet(quietTimeoutMs);
    await ask(server, large);
    const largeMs = await ask(server, large);
    for (const { name, ...query } of smaller) {
      into.add(`G1 query, ${name}: time a unit`, '×', peer.name, largeMs / (factor * (await ask(server, query))));
    }
  });
}

export async function benchGrowth(options: BenchOptions): Promise<Measurements> {
  const measurements = new Measurements();
  // Each figure compares a server with itself, so peers would add nothing.
  const ours = options.peers.filter(({ isOurs }) => isOurs);
  for (const peer of turns('G1', options.rounds, ours)) {
    const base = await ingest(options, peer, small);
    for (const { name, ...work } of larger) {
      const { cpu, bytes } = await ingest(options, peer, work);
      measurements.add(`G1 ingest, ${name}: CPU time a sample`, '×', peer.name, cpu / base.cpu);
      measurements.add(`G1 ingest, ${name}: memory a unit`, '×', peer.name, bytes / (factor * base.bytes));
    }
    await measureQueries(options, peer, measurements);
  }
  return measurements;
}

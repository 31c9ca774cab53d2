// Panels over long ranges, a year of a few series and a day of many, as a dashboard asks for them: the whole HTTP request,
// and the most memory that a server takes meanwhile. In each round, each range is asked of servers that were started for it, so that their
// memory shows whether it grows with the range, and not what was asked before.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { dayMs, hourMs, mib, minuteMs, secondMs } from '../src/base/index.ts';
import { type LaunchOptions, removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { longRangeBodies, longRangeMetric } from './load/long-range.ts';
import { openClient } from './load/client.ts';
import { sendBody } from './load/sender.ts';
import { highestBytes } from './memory.ts';
import type { Peer } from './peer.ts';
import { extent, type NamedClient, pathOf, timedRequest } from './query.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, rotated, scaled } from './run.ts';

const intervalMs = 15 * secondMs;
const quietTimeoutMs = 600 * secondMs;
/** Of each panel in a round. */
const timedRequestsCount = 3;

interface Scenario {
  readonly name: string;
  /** Of Prometheus: blocks as long as it has them after such a time, or it would write thousands, and merge them for half an hour. */
  readonly prometheusArguments?: readonly string[];
  readonly seriesCount: number;
  /** True: the first panel of each range has the target Q3. */
  readonly measuresWarmUp?: boolean;
  readonly ranges: readonly {
    readonly name: string;
    readonly rangeMs: number;
    readonly step: string;
    readonly stepMs: number;
  }[];
}

interface Started extends NamedClient {
  readonly server: ServerProcess;
}

const scenarios: readonly Scenario[] = [
  {
    name: '30 series',
    prometheusArguments: ['--storage.tsdb.min-block-duration=15d', '--storage.tsdb.max-block-duration=31d'],
    seriesCount: 30,
    ranges: [
      { name: 'a month', rangeMs: 30 * dayMs, step: '30m', stepMs: 30 * minuteMs },
      { name: 'half a year', rangeMs: 182 * dayMs, step: '3h', stepMs: 3 * hourMs },
      { name: 'a year', rangeMs: 365 * dayMs, step: '6h', stepMs: 6 * hourMs },
    ],
  },
  {
    name: '9,000 series',
    seriesCount: 9000,
    measuresWarmUp: true,
    ranges: [
      { name: 'six hours', rangeMs: 6 * hourMs, step: '1m', stepMs: minuteMs },
      { name: 'a day', rangeMs: dayMs, step: '4m', stepMs: 4 * minuteMs },
    ],
  },
];

/** The windows follow each other without a gap, as Grafana's `$__rate_interval` makes them: every sample is read. */
const panels = (step: string): readonly string[] => [
  `sum by (site)(rate(${longRangeMetric}[${step}]))`,
  `sum(${longRangeMetric})`,
  `quantile(0.9, increase(${longRangeMetric}[${step}]))`,
  `max_over_time(${longRangeMetric}[${step}])`,
];

/** Fills a server, and stops it. Gives what starts it again. */
async function load(options: BenchOptions, peer: Peer, scenario: Scenario, endMs: number): Promise<LaunchOptions> {
  const directory = join(options.workDirectory, peer.name);
  removeDirectory(directory);
  mkdirSync(directory, { recursive: true });
  const extraArguments = peer.name === 'prometheus' ? (scenario.prometheusArguments ?? []) : [];
  const launch = { ...(await peer.launch({ directory, extraArguments })), readyTimeoutMs: quietTimeoutMs };
  const server = await ServerProcess.start(launch);
  progress(`${scenario.name}: loading ${peer.name}`);
  const client = openClient(server.url);
  const startMs = endMs - Math.max(...scenario.ranges.map(({ rangeMs }) => rangeMs));
  const seriesCount = scaled(scenario.seriesCount, options.scale);
  try {
    for (const body of longRangeBodies({ seed: options.seed, seriesCount, startMs, endMs, intervalMs })) {
      await sendBody(client, body);
    }
  } finally {
    await client.destroy();
  }
  await peer.flush?.(server.url);
  await server.quiet(quietTimeoutMs);
  await server.stop(quietTimeoutMs);
  return launch;
}

/** Asks each server in turn; one that refuses a panel gets no figure for it. `warmUpRow`: for the CPU time of the second request. */
async function measurePanel(
  what: string,
  path: string,
  clients: readonly Started[],
  into: Measurements,
  warmUpRow: string | undefined,
): Promise<void> {
  const extents = new Map<string, string>();
  // The first request is not counted: files are read, and code is compiled.
  for (let index = 0; index <= timedRequestsCount; index++) {
    for (const { name, server, client } of clients) {
      if (extents.get(name)?.startsWith('refused')) continue;
      try {
        const secondsBefore = server.cpuSeconds();
        const { elapsedMs, answer } = await timedRequest(client, path);
        if (index === 1 && warmUpRow) into.add(warmUpRow, 'ms', name, secondMs * (server.cpuSeconds() - secondsBefore));
        extents.set(name, extent(answer));
        if (index > 0) into.add(what, 'ms', name, elapsedMs);
      } catch (error) {
        extents.set(name, `refused: ${String(error).slice(0, 300)}`);
      }
    }
  }
  if (new Set(extents.values()).size > 1) {
    progress(`ANSWERS DIFFER: ${what}: ${[...extents].map(([name, size]) => `${name}: ${size}`).join('; ')}`);
  }
}

async function measureRange(
  launches: readonly (readonly [name: string, launch: LaunchOptions])[],
  scenario: Scenario,
  { name: rangeName, rangeMs, step, stepMs }: Scenario['ranges'][number],
  endMs: number,
  into: Measurements,
): Promise<void> {
  const servers: Started[] = [];
  const what = `${scenario.name}, ${rangeName}`;
  try {
    for (const [name, launch] of launches) {
      const server = await ServerProcess.start(launch);
      servers.push({ name, server, client: openClient(server.url) });
    }
    const ask = async (): Promise<void> => {
      for (const [index, text] of panels(step).entries()) {
        const path = pathOf({ text, rangeMs, stepMs }, endMs);
        const panel = `${what}: \`${text}\``;
        const warmUpRow =
          scenario.measuresWarmUp && index === 0 ? `Q3 ${panel}, CPU time of the second request` : undefined;
        await measurePanel(panel, path, servers, into, warmUpRow);
      }
    };
    const asking = ask();
    const highest = await Promise.all(servers.map(({ server }) => highestBytes(server.pid, asking)));
    for (const [index, [bytes]] of highest.entries()) {
      into.add(`${what}: highest memory`, 'MiB', servers[index]?.name ?? '', bytes / mib);
    }
  } finally {
    for (const { server, client } of servers) {
      await client.destroy();
      await server.stop(quietTimeoutMs);
    }
  }
}

async function measureScenario(options: BenchOptions, scenario: Scenario, into: Measurements): Promise<void> {
  const endMs = loadEndMs;
  const launches = new Map<string, LaunchOptions>();
  try {
    for (const peer of options.peers) launches.set(peer.name, await load(options, peer, scenario, endMs));
    for (let round = 0; round < options.rounds; round++) {
      const inTurn = rotated([...launches], round);
      for (const range of scenario.ranges) await measureRange(inTurn, scenario, range, endMs, into);
    }
  } finally {
    for (const peer of options.peers) removeDirectory(join(options.workDirectory, peer.name));
  }
}

export async function benchLongRanges(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const measurements = new Measurements();
  for (const scenario of scenarios.filter(({ name }) => names.test(name))) {
    await measureScenario(options, scenario, measurements);
  }
  return measurements.rows();
}

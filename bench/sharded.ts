// Long panels on a sharded cluster, beside one node and the last release: the CPU time of all members, the bytes between them, and the
// round trips that follow one another. All stores get the same blocks, and `--directory` keeps them for the next run.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { dayMs, hourMs, minuteMs, present, sumOf } from '../src/base/index.ts';
import { dataDifference } from '../test/support/compare-answers.ts';
import { LocalCluster, readBytesSent } from '../test/support/local-cluster.ts';
import { freePorts } from '../test/support/ports.ts';
import { removeDirectory, type ServerProcess } from '../test/support/processes.ts';
import type { QueryData } from '../test/support/prometheus-api.ts';
import { repositoryRoot, startTimbala } from '../test/support/servers.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { runCommand } from './command.ts';
import { writeYears } from './load/years-of-blocks.ts';
import { post } from './node-calls.ts';
import { pathOf } from './query.ts';
import { progress } from './report.ts';
import { type BenchOptions, type Measurements, rotated, type Version } from './run.ts';

export const oneNode = 'one node';

const patienceMs = 10 * minuteMs;
/** Each measurement repeats its panel for this long. */
const measuredMs = 400;
const warmUpsCount = 8;

const tenYears = 3648 * dayMs;
const year = 360 * dayMs;
const month = 28 * dayMs;
const panels = [
  { name: '20 series, ten years: rate', text: 'rate(orders_total[8d])', rangeMs: tenYears, stepMs: 8 * dayMs },
  { name: 'the same, ending now', text: 'rate(orders_total[8d])', rangeMs: tenYears, stepMs: 8 * dayMs, endsNow: true },
  { name: 'selector', text: 'orders_total', rangeMs: tenYears, stepMs: 8 * dayMs },
  { name: 'max_over_time', text: 'max_over_time(orders_total[8d])', rangeMs: tenYears, stepMs: 8 * dayMs },
  {
    name: 'join below a sum',
    text: 'sum(rate(orders_total[8d]) * on (id, le) rate(backups_total[32d]))',
    rangeMs: tenYears,
    stepMs: 8 * dayMs,
  },
  { name: 'sum by (rate)', text: 'sum by (id) (rate(orders_total[8d]))', rangeMs: tenYears, stepMs: 8 * dayMs },
  {
    name: 'histogram_quantile',
    text: 'histogram_quantile(0.5, sum by (le) (rate(orders_total[8d])))',
    rangeMs: tenYears,
    stepMs: 8 * dayMs,
  },
  { name: '20 series, one year: rate', text: 'rate(orders_total[1d])', rangeMs: year, stepMs: dayMs },
  { name: '500 series, one year: rate', text: 'rate(requests_total[1d])', rangeMs: year, stepMs: dayMs },
  { name: '500 thin series, ten years: sum', text: 'sum(rate(jobs_total[8d]))', rangeMs: tenYears, stepMs: 8 * dayMs },
  {
    name: '20 sparse series: sum',
    text: 'sum(sum_over_time(backups_total[8d]))',
    rangeMs: tenYears,
    stepMs: 8 * dayMs,
  },
  { name: '20 native histograms, a month: rate', text: 'rate(latency[1d])', rangeMs: month, stepMs: dayMs },
];

interface Site {
  readonly name: string;
  readonly url: string;
  readonly servers: readonly ServerProcess[];
}

interface Stamp {
  readonly load: string;
  readonly endMs: number;
  /** They name the members. */
  readonly gossipPorts: number[];
}

async function startSites(
  directory: string,
  versions: readonly Version[],
  { gossipPorts: all }: Stamp,
): Promise<Site[]> {
  const alone = await startTimbala({ directory: join(directory, 'alone') });
  const sites: Site[] = [{ name: oneNode, url: alone.url, servers: [alone] }];
  const nodesCount = all.length / versions.length;
  for (const [index, { name, checkout }] of versions.entries()) {
    const gossipPorts = all.slice(index * nodesCount, (index + 1) * nodesCount);
    const { nodes } = await LocalCluster.start({ directory: join(directory, name), nodesCount, gossipPorts, checkout });
    sites.push({ name, url: present(nodes[0], 'a member').url, servers: nodes.map((node) => node.process) });
  }
  return sites;
}

async function fill(sites: readonly Site[], blocks: string): Promise<void> {
  for (const { name, url, servers } of sites) {
    progress(`sharded: importing into ${name}`);
    await runCommand(repositoryRoot, ['import', blocks, `--http-addr=${url}`]);
    for (const step of ['flush', 'compact']) for (const server of servers) await post(server.url, `/internal/${step}`);
  }
}

async function ask(url: string, headers: Record<string, string> = {}): Promise<string> {
  const answer = await fetch(url, { headers });
  if (!answer.ok) throw new Error(`${url}: ${await answer.text()}`);
  return answer.text();
}

let tracesCount = 0;

/** The longest chain of requests to other members, of which each begins after the one before has ended. */
async function roundTripsOf({ url }: Site, path: string): Promise<number> {
  const traceId = `${++tracesCount}`.padStart(32, '0');
  await ask(url + path, { traceparent: `00-${traceId}-${'1'.repeat(16)}-01` });
  const { data } = JSON.parse(await ask(`${url}/api/v1/status/trace/${traceId}`)) as {
    data: {
      spans: { name: string; node: string; startMs: number; durationMs: number; attributes: { peer?: string } }[];
    };
  };
  const asked = data.spans.filter(({ name, node }) => name === 'ask' && node === '');
  const chains = Array.from(Map.groupBy(asked, ({ attributes }) => attributes.peer).values(), (spans) => {
    let count = 0;
    let freeMs = -Infinity;
    for (const { startMs, durationMs } of spans.sort((a, b) => a.startMs + a.durationMs - b.startMs - b.durationMs))
      if (startMs >= freeMs) [count, freeMs] = [count + 1, startMs + durationMs];
    return count;
  });
  return Math.max(0, ...chains);
}

async function measure(sites: readonly Site[], what: string, path: string, rounds: number, into: Measurements) {
  progress(`sharded: ${what}`);
  const answers = await Promise.all(sites.map(({ url }) => ask(url + path)));
  const dataOf = (answer = ''): QueryData => (JSON.parse(answer) as { data: QueryData }).data;
  if (dataOf(answers[0]).result.length === 0) throw new Error(`${what} finds nothing`);
  // Only the last digits of sums may differ.
  for (const answer of answers.filter((each) => each !== answers[0])) {
    const difference = dataDifference(dataOf(answers[0]), dataOf(answer), 1e-12);
    if (difference) throw new Error(`ANSWERS DIFFER: ${what}: ${difference}`);
  }
  for (const { url } of sites) {
    const untilMs = performance.now() + 4 * measuredMs;
    for (let i = 0; i < warmUpsCount && performance.now() < untilMs; i++) await ask(url + path);
  }
  for (let round = 0; round < rounds; round++) {
    for (const site of rotated(sites, round)) {
      const { name, url, servers } = site;
      const bytesBefore = await readBytesSent(servers);
      const meters = servers.map(({ pid }) => cpuMeter(pid));
      const untilMs = performance.now() + measuredMs;
      let count = 0;
      for (; performance.now() < untilMs; count++) await ask(url + path);
      into.add(`${what}: CPU time`, 'ms', name, sumOf(meters, (usedMs) => usedMs()) / count);
      if (servers.length === 1) continue;
      into.add(`${what}: bytes`, 'kB', name, ((await readBytesSent(servers)) - bytesBefore) / count / 1e3);
      if (round === 0) into.add(`${what}: round trips in a row`, '', name, await roundTripsOf(site, path));
    }
  }
}

export async function benchSharded(
  options: BenchOptions,
  versions: readonly Version[],
  nodesCount: number,
  into: Measurements,
) {
  const directory = join(options.workDirectory, `sharded-${nodesCount}`);
  const stampFile = join(directory, 'loaded');
  const blocks = join(directory, 'blocks');
  const load = JSON.stringify([
    options.seed,
    options.scale,
    nodesCount,
    versions.length,
    Math.floor(Date.now() / dayMs),
  ]);
  const kept = existsSync(stampFile) ? (JSON.parse(readFileSync(stampFile, 'utf8')) as Stamp) : undefined;
  const stamp =
    kept?.load === load
      ? kept
      : { load, endMs: Date.now(), gossipPorts: await freePorts(nodesCount * versions.length) };
  if (stamp !== kept) removeDirectory(directory);
  const sites = await startSites(directory, versions, stamp);
  const servers = sites.flatMap((site) => site.servers);
  try {
    if (stamp !== kept) {
      writeYears(blocks, options, stamp.endMs);
      await fill(sites, blocks);
      removeDirectory(blocks);
      writeFileSync(stampFile, JSON.stringify(stamp));
    }
    await Promise.all(servers.map((server) => server.quiet(patienceMs)));
    for (const { name, endsNow, ...query } of panels) {
      const endMs = endsNow ? Math.ceil(Date.now() / hourMs) * hourMs : (Math.floor(stamp.endMs / dayMs) - 1) * dayMs;
      await measure(sites, `${nodesCount} members, ${name}`, pathOf(query, endMs), options.rounds, into);
    }
  } finally {
    await Promise.all(servers.map((server) => server.stop(patienceMs)));
  }
}

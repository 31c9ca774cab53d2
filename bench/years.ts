// Stores of a day, a year and ten years with pods that are replaced daily, and a year of dense counters: what age costs. Each store is
// loaded once, and then asked by servers that were started for it. docs/benchmarks.md has the method.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { dayMs, hourMs, mib, minuteMs, secondMs } from '../src/base/index.ts';
import { dataDifference } from '../test/support/compare-answers.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import type { QueryData } from '../test/support/prometheus-api.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { measureBucket } from './bucket.ts';
import { type AgedLoad, agedBodies, denseBodies, seriesEverSeen } from './load/aged-store.ts';
import { openClient } from './load/client.ts';
import { sendBody } from './load/sender.ts';
import { highestBytes } from './memory.ts';
import { partitionReadsMs } from './partition-reads.ts';
import type { Peer } from './peer.ts';
import { extent, type NamedClient, pathOf, timedRequest } from './query.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, rotated, scaled, type Version } from './run.ts';
import { benchSharded } from './sharded.ts';

const patienceMs = 10 * minuteMs;
/** The system counts CPU time in steps of 10 ms, so a quick request is repeated for this long. */
const measuredMsMin = 500;
/** Each panel is first asked for this long without being measured: a server in use has read its files and compiled its code. */
const warmUpMs = 2000;
const ages = { 'a day': 1, 'a year': 365, 'ten years': 3650 };
const denseStore = '300 series';

interface Panel {
  readonly name: string;
  readonly path: string;
  /** How much the values of a peer may differ. VictoriaMetrics does not extrapolate rates as Prometheus does. */
  readonly tolerance: number;
  /** If the values of rates differ too much to be compared: a query over the same samples, whose answers must be equal. */
  readonly checkPath?: string;
}

interface Running extends NamedClient {
  readonly peer: Peer;
  readonly server: ServerProcess;
  readonly directory: string;
}

function directoryOf({ workDirectory }: BenchOptions, store: string): string {
  return join(workDirectory, store.replaceAll(' ', '-'));
}

/** Starts the servers of all peers on one store. If this benchmark fails, they end with its process. */
async function startServers(options: BenchOptions, store: string): Promise<Running[]> {
  const running: Running[] = [];
  for (const peer of options.peers) {
    const directory = join(directoryOf(options, store), peer.name);
    const extraArguments = [peer.isOurs ? '--memory=1GiB' : '-search.maxQueryDuration=2m'];
    const launch = await peer.launch({ directory, extraArguments });
    const server = await ServerProcess.start({ ...launch, readyTimeoutMs: patienceMs });
    running.push({ name: peer.name, peer, server, directory, client: openClient(server.url) });
  }
  return running;
}

async function stopServers(running: readonly Running[]): Promise<void> {
  for (const { server, client } of running) {
    await client.destroy();
    await server.stop(patienceMs);
  }
}

/** Sends each body to all peers, and makes the next one meanwhile. An equal store that an earlier run has left is used again. */
async function load(options: BenchOptions, store: string, bodies: Iterable<Uint8Array>): Promise<void> {
  const stampFile = join(directoryOf(options, store), 'loaded');
  const stamp = JSON.stringify([options.seed, options.scale, loadEndMs, options.peers.map(({ name }) => name)]);
  if (existsSync(stampFile) && readFileSync(stampFile, 'utf8') === stamp) return;
  progress(`${store}: loading`);
  removeDirectory(directoryOf(options, store));
  const running = await startServers(options, store);
  let sent: Promise<unknown> = Promise.resolve();
  for (const body of bodies) {
    await sent;
    sent = Promise.all(running.map(({ client }) => sendBody(client, body)));
    await setImmediate();
  }
  await sent;
  progress(`${store}: merging`);
  await Promise.all(running.map(({ peer, server }) => peer.compact(server.url)));
  await Promise.all(running.map(({ server }) => server.quiet(patienceMs)));
  await stopServers(running);
  writeFileSync(stampFile, stamp);
}

const dataOf = (answer: Uint8Array): QueryData =>
  (JSON.parse(Buffer.from(answer).toString()) as { data: QueryData }).data;

/** Throws unless all servers answer alike: one that answers less, or wrongly, does not win. */
async function compareAnswers({ name, path, tolerance, checkPath }: Panel, running: readonly Running[]): Promise<void> {
  const answers = [];
  for (const { name: server, client } of running) {
    const { answer } = await timedRequest(client, path);
    answers.push({ server, answer, checked: checkPath ? (await timedRequest(client, checkPath)).answer : answer });
  }
  const [first, ...others] = answers;
  if (!first) return;
  const isList = Array.isArray(dataOf(first.answer));
  if (!isList && extent(first.answer).startsWith('0 ')) throw new Error(`${name}: ${first.server} finds nothing`);
  for (const { server, answer, checked } of others) {
    const [ours, theirs] = [first.answer, answer].map((each) => (isList ? JSON.stringify(dataOf(each)) : extent(each)));
    const values = isList ? undefined : dataDifference(dataOf(first.checked), dataOf(checked), tolerance);
    const difference = ours === theirs ? values : `${ours} instead of ${theirs}`;
    if (difference) throw new Error(`ANSWERS DIFFER: ${name}: ${first.server} against ${server}: ${difference}`);
  }
}

/** The stores take turns as the peers do, so that the ratio of two ages does not show the drift of the machine. */
async function measurePanels(
  panels: readonly { readonly store: string; readonly panel: Panel; readonly running: readonly Running[] }[],
  rounds: number,
  into: Measurements,
): Promise<void> {
  for (const { store, panel, running } of panels) {
    progress(`${store}: ${panel.name}`);
    const warmAtMs = performance.now() + warmUpMs;
    await compareAnswers(panel, running);
    const warmUp = async ({ client }: Running): Promise<void> => {
      while (performance.now() < warmAtMs) await timedRequest(client, panel.path);
    };
    await Promise.all(running.map(warmUp));
  }
  for (let round = 0; round < rounds; round++) {
    for (const { store, panel, running } of panels) {
      for (const { name, server, client } of rotated(running, round)) {
        const cpuBefore = server.cpuSeconds();
        let elapsedMs = 0;
        let count = 0;
        for (; elapsedMs < measuredMsMin; count++) elapsedMs += (await timedRequest(client, panel.path)).elapsedMs;
        const cpuMs = (server.cpuSeconds() - cpuBefore) * secondMs;
        into.add(`${store}: ${panel.name}, CPU time`, 'ms', name, cpuMs / count);
        into.add(`${store}: ${panel.name}, by the clock`, 'ms', name, elapsedMs / count);
      }
    }
  }
}

function agedPanels(daysCount: number, endMs: number): Panel[] {
  const ofRange = (text: string): string => pathOf({ text, rangeMs: (daysCount - 1) * dayMs, stepMs: dayMs }, endMs);
  const sum = (name: string, selector: string): Panel => ({
    name,
    path: ofRange(`sum(rate(${selector}[1d]))`),
    checkPath: ofRange(`sum(sum_over_time(${selector}[1d]))`),
    tolerance: 0,
  });
  const recent = 'sum by (namespace) (sum_over_time(container_cpu_seconds_total[1m]))';
  const lastHour = {
    name: 'the last hour',
    path: pathOf({ text: recent, rangeMs: hourMs, stepMs: 15 * secondMs }, endMs),
    tolerance: 0,
  };
  if (daysCount === 1) return [lastHour];
  return [
    lastHour,
    { name: 'label names', path: `/api/v1/labels?start=1&end=${endMs / secondMs}`, tolerance: 0 },
    { name: 'one series at 15 s', path: ofRange('sum(rate(orders_total[1d]))'), tolerance: 0.01 },
    sum('one series with four samples a day', 'backups_total'),
    sum('pods of one namespace', 'container_cpu_seconds_total{namespace="team-0"}'),
    sum('all pods', 'container_cpu_seconds_total'),
  ];
}

async function measureRest(
  store: string,
  aged: AgedLoad,
  running: readonly Running[],
  into: Measurements,
): Promise<void> {
  for (const { name, peer, server, directory } of running) {
    await server.quiet(patienceMs);
    const diskBytes = directoryBytes(directory, peer.disk.withIndex);
    const indexBytes = diskBytes - directoryBytes(directory, peer.disk.samples);
    into.add(`${store}: start`, 'ms', name, server.readyAfterMs);
    into.add(`${store}: memory at rest`, 'MiB', name, server.memory().residentBytes / mib);
    into.add(`${store}: disk`, 'MiB', name, diskBytes / mib);
    into.add(`${store}: index for each series ever seen`, 'bytes', name, indexBytes / seriesEverSeen(aged));
  }
}

function agedStores({ seed, scale }: BenchOptions): (AgedLoad & { readonly store: string })[] {
  const sizes = { podsCount: scaled(50, scale), lastingCount: scaled(1699, scale) };
  return Object.entries(ages).map(([store, daysCount]) => ({ store, seed, daysCount, endMs: loadEndMs, ...sizes }));
}

async function measureAges(options: BenchOptions, into: Measurements): Promise<void> {
  const started: { readonly store: string; readonly running: Running[]; readonly panels: Panel[] }[] = [];
  for (const aged of agedStores(options)) {
    const { store, daysCount, endMs } = aged;
    const running = await startServers(options, store);
    if (daysCount > 1) await measureRest(store, aged, running, into);
    started.push({ store, running, panels: agedPanels(daysCount, endMs) });
  }
  const asked = started.flatMap(({ panels, ...of }) => panels.map((panel) => ({ ...of, panel })));
  const asking = measurePanels(
    [...Map.groupBy(asked, ({ panel }) => panel.name).values()].flat(),
    options.rounds,
    into,
  );
  const watch = async (store: string, { name, server }: Running): Promise<void> =>
    into.add(`${store}: highest memory`, 'MiB', name, (await highestBytes(server.pid, asking))[0] / mib);
  await Promise.all(started.flatMap(({ store, running }) => running.map((each) => watch(store, each))));
  await stopServers(started.flatMap(({ running }) => running));
}

async function measurePartitionReads(options: BenchOptions, into: Measurements): Promise<void> {
  if (!options.peers.some(({ name }) => name === 'timbala')) return;
  for (const store of ['a year', 'ten years']) {
    for (const cpuMs of await partitionReadsMs(join(directoryOf(options, store), 'timbala', 'data'), options.rounds)) {
      into.add(`${store}: 64 partitions for another node, CPU time`, 'ms', 'timbala', cpuMs);
    }
  }
}

interface MetaFile {
  readonly meta: { readonly rollupBytes?: number };
}

/** The bytes of rollups in all parts of one of our stores. */
function rollupBytesOf(directory: string): number {
  const parts = join(directory, 'data', 'parts');
  return readdirSync(parts)
    .map((id) => JSON.parse(readFileSync(join(parts, id, 'meta.json'), 'utf8')) as MetaFile)
    .reduce((total, { meta }) => total + (meta.rollupBytes ?? 0), 0);
}

function densePanels(): Panel[] {
  const panel = (name: string, text: string, tolerance: number): Panel => ({
    name,
    path: pathOf({ text, rangeMs: 364 * dayMs, stepMs: 6 * hourMs }, loadEndMs),
    tolerance,
  });
  // Grafana's `$__rate_interval` is the step and one scrape interval.
  return [
    panel('a year of rates', 'sum by (site) (rate(requests_total[6h15s]))', 0.01),
    panel('a year of maxima', 'max by (site) (max_over_time(requests_total[6h]))', 0),
  ];
}

async function measureDense(options: BenchOptions, into: Measurements): Promise<void> {
  const running = await startServers(options, denseStore);
  await measurePanels(
    densePanels().map((each) => ({ store: denseStore, panel: each, running })),
    options.rounds,
    into,
  );
  for (const { name, peer, directory } of running) {
    const diskBytes = directoryBytes(directory, peer.disk.withIndex);
    into.add(`${denseStore}: disk`, 'MiB', name, diskBytes / mib);
    if (!peer.isOurs) continue;
    const rollupBytes = rollupBytesOf(directory);
    if (rollupBytes === 0) throw new Error(`${denseStore}: ${name} has no rollups`);
    into.add(`${denseStore}: disk that rollups add`, '%', name, (100 * rollupBytes) / (diskBytes - rollupBytes));
  }
  await stopServers(running);
}

/** For each server, its figures of one age divided by those of another, turn by turn. */
function compareAges(what: string, older: string, younger: string, into: Measurements): void {
  const [above, below] = [older, younger].map((store) =>
    into.rows().find((row) => row.what === `${store}: ${what}, CPU time`),
  );
  for (const [server, values] of above?.turns ?? []) {
    for (const [turn, value] of values.entries()) {
      into.add(
        `${older} against ${younger}: ${what}`,
        'times',
        server,
        value / (below?.turns?.get(server)?.[turn] ?? NaN),
      );
    }
  }
}

/** Prometheus takes no part: it would merge the blocks of ten years for hours. */
export async function benchYears(given: BenchOptions, versions: readonly Version[], scenarios: RegExp): Promise<Row[]> {
  const options = { ...given, peers: given.peers.filter(({ name }) => name !== 'prometheus') };
  const measurements = new Measurements();
  const [isAged, isDense, isMoved] = ['aged', 'dense', 'bucket'].map((name) => scenarios.test(name));
  const loadAged = async (): Promise<void> => {
    for (const aged of agedStores(options)) await load(options, aged.store, agedBodies(aged));
  };
  const dense = denseBodies(options.seed, scaled(300, options.scale), loadEndMs);
  // Side by side, because a server uses about one core for one connection.
  await Promise.all([isAged && loadAged(), (isDense || isMoved) && load(options, denseStore, dense)]);
  if (isAged) await measureAges(options, measurements);
  if (isAged) await measurePartitionReads(options, measurements);
  if (isDense) await measureDense(options, measurements);
  if (isMoved && options.peers.some(({ name }) => name === 'timbala')) {
    const store = { directory: join(directoryOf(options, denseStore), 'timbala'), panels: densePanels() };
    await measureBucket(options, store, measurements);
  }
  if (scenarios.test('sharded, five members')) await benchSharded(options, versions, 5, measurements);
  if (scenarios.test('sharded, eight members')) await benchSharded(options, versions, 8, measurements);
  compareAges('pods of one namespace', 'ten years', 'a year', measurements);
  compareAges('the last hour', 'ten years', 'a year', measurements);
  compareAges('the last hour', 'ten years', 'a day', measurements);
  return measurements.rows().map((row) => ({ ...row, what: `Y ${row.what}` }));
}

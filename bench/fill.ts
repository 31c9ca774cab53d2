// How fast a node gets four windows of 32 days: a third node that joins two and gets their parts as they are, and a member of six that
// has lost its disk. For that one, the senders must pick its series out of their parts, and a light load of writes goes on.
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, minuteMs, partitionsCount, secondMs } from '../src/base/index.ts';
import { type ClusterStatus, Placement } from '../src/cluster/index.ts';
import type { PartSummary } from '../src/storage/part/index.ts';
import { LocalCluster, type LocalNode } from '../test/support/local-cluster.ts';
import { freePorts } from '../test/support/ports.ts';
import { removeDirectory } from '../test/support/processes.ts';
import { type ThreadUsage, usageDuring } from '../test/support/usage.ts';
import { copyHistory, type HistoryShape, writeHistory } from '../test/support/written-history.ts';
import { loadDefaults } from './load/generator.ts';
import { withSteadyLoad } from './load/steady-thread.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled, turns, type Version } from './run.ts';

const seriesCount = 4000;
const membersCount = 6;
const writesPerSecond = 20;
const warmUpMs = 5 * secondMs;
const timeoutMs = 60 * minuteMs;
const pollMs = 1000;
const mayStopPollMs = 250;
/** The threads that have a row of their own. `pieces` includes their helpers. */
const namedThreads = ['pieces', 'compactor', 'main', 'other'];

type Figure = readonly [what: string, unit: string, value: number];

interface History {
  readonly directory: string;
  readonly shape: HistoryShape;
  readonly parts: readonly PartSummary[];
}

/** `names` chooses among `join` and `replace`. `--scale` changes the number of series. */
export async function benchFill(options: BenchOptions, versions: readonly Version[], names: RegExp): Promise<Row[]> {
  const scenarios = Object.entries({ join: thirdNode, replace: wipedMember }).filter(([name]) => names.test(name));
  if (scenarios.length === 0) return [];
  const directory = join(options.workDirectory, 'history');
  const shape = { windowsCount: 4, seriesCount: scaled(seriesCount, options.scale), intervalMs: minuteMs };
  progress(`fill: writing ${shape.seriesCount} series`);
  const history = { directory, shape, parts: writeHistory(directory, shape) };
  const measurements = new Measurements();
  for (const [scenario, prepare] of scenarios) {
    const measure = await prepare(history, options);
    for (const version of turns(`fill, ${scenario}`, options.rounds, versions)) {
      const own = join(options.workDirectory, version.name);
      const figures = await measure(version, own).finally(() => removeDirectory(own));
      for (const [what, unit, value] of figures) measurements.add(what, unit, version.name, value);
    }
  }
  return measurements.rows();
}

type Measure = (version: Version, directory: string) => Promise<Figure[]>;

async function thirdNode(history: History): Promise<Measure> {
  return async ({ checkout }, directory) => {
    const cluster = await LocalCluster.start({ directory, nodesCount: 2, checkout });
    try {
      await giveParts(cluster, () => history.directory);
      const senders = [...cluster.nodes];
      const figures = await measureFill(cluster, senders, await cluster.add(), history.parts);
      return figures.map(([what, ...rest], index) => [`${index === 0 ? 'F1 ' : ''}third node: ${what}`, ...rest]);
    } finally {
      await cluster.kill();
    }
  };
}

async function wipedMember({ directory: whole, shape }: History, { seed }: BenchOptions): Promise<Measure> {
  const gossipPorts = await freePorts(membersCount);
  const names = gossipPorts.map((port) => `127.0.0.1:${port}`);
  const placement = Placement.build(names.map((name) => ({ name, zone: '', weight: 1 })));
  const all = Uint32Array.from({ length: partitionsCount }, (_, partition) => partition);
  const shareOf = (index: number): string => `${whole}-share-${index}`;
  progress(`fill: writing the shares of ${membersCount} members`);
  const [lostParts = []] = names.map((name, index) => {
    const owned = all.filter((partition) => placement.owners(partition).some((owner) => owner.name === name));
    return copyHistory(whole, shareOf(index), shape, owned);
  });
  return async ({ checkout }, directory) => {
    const cluster = await LocalCluster.start({ directory, nodesCount: membersCount, checkout, gossipPorts });
    try {
      await giveParts(cluster, shareOf);
      const figures = await replaceFirst(cluster, lostParts, seed);
      const ids = ['F5 ', 'F6 '];
      return figures.map(([what, ...rest], index) => [`${ids[index] ?? ''}wiped member: ${what}`, ...rest]);
    } finally {
      await cluster.kill();
    }
  };
}

/** Restarts an empty cluster with the parts of these data directories, as if it had always had them. */
async function giveParts(cluster: LocalCluster, directoryOf: (index: number) => string): Promise<void> {
  await untilFilled(cluster);
  await cluster.kill();
  for (const [index, node] of cluster.nodes.entries()) {
    cpSync(join(directoryOf(index), 'parts'), join(node.directory, 'data', 'parts'), { recursive: true });
    await node.spawn();
  }
  await Promise.all(cluster.nodes.map((node) => node.ready()));
  await untilFilled(cluster);
  await Promise.all(cluster.nodes.map(({ process }) => process.quiet(minuteMs, 0.1)));
}

async function replaceFirst(cluster: LocalCluster, lostParts: readonly PartSummary[], seed: number): Promise<Figure[]> {
  const [lost, ...senders] = cluster.nodes as [LocalNode, LocalNode, ...LocalNode[]];
  const load = { ...loadDefaults, seed, targetsCount: 10, samplesPerBody: 200, intervalsMs: [secondMs] };
  const writes = { ...load, startMs: Date.now(), durationMs: timeoutMs };
  let figures: Figure[] = [];
  await withSteadyLoad({ url: senders[0].url, load: writes, requestsPerSecond: writesPerSecond }, async (look) => {
    await sleep(warmUpMs);
    await lost.kill();
    removeDirectory(join(lost.directory, 'data'));
    await lost.spawn();
    await lost.ready();
    await look();
    figures = await measureFill(cluster, senders, lost, lostParts);
    figures.splice(1, 0, ['p99 of the writes meanwhile', 'ms', (await look()).p99Ms]);
  });
  return figures;
}

/** `node` has just become active, and is to get the samples of `parts`. The first figure is the duration. */
async function measureFill(
  cluster: LocalCluster,
  senders: readonly LocalNode[],
  node: LocalNode,
  parts: readonly PartSummary[],
): Promise<Figure[]> {
  const samplesCount = parts.reduce((sum, { meta }) => sum + meta.samplesCount, 0);
  const sizeBytes = parts.reduce((sum, part) => sum + part.sizeBytes, 0);
  const fetchedBefore = senders.map(fetchedCount);
  const startedMs = performance.now();
  const filling = untilMayStop(cluster, node, samplesCount);
  const usages = await Promise.all([node, ...senders].map(({ process }) => usageDuring(process.pid, () => filling)));
  const durationMs = performance.now() - startedMs;
  const needlessCount = senders.reduce((sum, each, index) => sum + fetchedCount(each) - (fetchedBefore[index] ?? 0), 0);
  return [
    ['from active until may-stop passes', 's', durationMs / secondMs],
    ['samples', 'M', samplesCount / 1e6],
    ['size of a sample', 'B', sizeBytes / samplesCount],
    ['a trillion samples at this rate', 'h', ((1e12 / samplesCount) * durationMs) / hourMs],
    ...threadFigures('its CPU time', usages.slice(0, 1), samplesCount),
    ...threadFigures("the senders' CPU time", usages.slice(1), samplesCount),
    ['samples that the senders fetch, against its own', '×', needlessCount / samplesCount],
    ['its highest memory', 'MB', node.process.memory().peakBytes / 1e6],
  ];
}

function threadFigures(whose: string, usages: readonly Map<string, ThreadUsage>[], samplesCount: number): Figure[] {
  const groups = Map.groupBy(
    usages.flatMap((usage) => [...usage.values()]),
    ({ name }) => (name.startsWith('piece') ? 'pieces' : namedThreads.includes(name) ? name : 'other'),
  );
  return namedThreads.map((name) => {
    const cpuSeconds = (groups.get(name) ?? []).reduce((sum, thread) => sum + thread.cpuSeconds, 0);
    return [`${whose}, ${name}`, 'ns/sample', (1e9 * cpuSeconds) / samplesCount];
  });
}

/** The samples that a node has stored from pieces. Its log says so without costing it CPU time. */
function fetchedCount({ process }: LocalNode): number {
  const windows = readFileSync(process.logFile, 'utf8').matchAll(/"samplesCount":(\d+).*"window-filled"/g);
  return windows.reduce((sum, [, count]) => sum + Number(count), 0);
}

/** It begins to ask when pieces have brought nearly all, because each answer costs all members CPU time. Repair may bring the rest. */
async function untilMayStop({ nodes }: LocalCluster, node: LocalNode, samplesCount: number): Promise<void> {
  const { url } = nodes.find((other) => other !== node) ?? node;
  const mayStop = async (): Promise<boolean> => (await fetch(`${url}/-/may-stop`, { method: 'HEAD' })).ok;
  const deadlineMs = performance.now() + timeoutMs;
  while (fetchedCount(node) < 0.99 * samplesCount || !(await mayStop())) {
    if (performance.now() > deadlineMs) throw new Error('the node was not filled within an hour');
    await sleep(mayStopPollMs);
  }
}

/** All owners have confirmed all partitions. */
export async function untilFilled(cluster: LocalCluster): Promise<void> {
  const isFilled = ({ marks, members }: ClusterStatus): boolean =>
    marks.partitionsCount === 0 && members.filter(({ state }) => state === 'active').length === cluster.nodes.length;
  // An answer costs a node more than all else that it does while it waits. So one is asked at a time, the newest first.
  const deadlineMs = performance.now() + timeoutMs;
  for (const node of cluster.nodes.toReversed()) {
    const isDone = (status: ClusterStatus | undefined): boolean =>
      status !== undefined && !status.fill && isFilled(status);
    while (!isDone(await node.status()) && performance.now() < deadlineMs) await sleep(pollMs);
  }
  if (!(await cluster.until(deadlineMs - performance.now(), (statuses) => statuses.every(isFilled), pollMs))) {
    throw new Error('the node was not filled within an hour');
  }
}

/** Pieces and repair use this class of connections. */
export async function backgroundBytes({ url }: LocalNode): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^timbala_peer_bytes_received_total\{class="background"\} (\S+)/m.exec(metrics)?.[1]);
}

// How fast a node is filled. Two nodes have a month of samples. A third joins and gets all of them, as a node does that replaces one
// of three. Then a fourth joins, for which the others must pick three quarters of the series out of their parts.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dayMs, hourMs, minuteMs, secondMs } from '../src/base/index.ts';
import type { ClusterStatus } from '../src/cluster/index.ts';
import { catalogWindow, windowSettleMs } from '../src/storage/windows.ts';
import { LocalCluster, type LocalNode } from '../test/support/local-cluster.ts';
import { removeDirectory } from '../test/support/processes.ts';
import { startTimbala } from '../test/support/servers.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { openClient } from './load/client.ts';
import { generateLoad, loadDefaults } from './load/generator.ts';
import { sendBody } from './load/sender.ts';
import { seriesPerTarget } from './load/target.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled, turns, type Version } from './run.ts';

const seriesCount = 1000;
const historyDays = 32;
const samplesPerBody = 20_000;
const timeoutMs = 60 * minuteMs;
const pollMs = 1000;
const together = 'CPU time of senders and receiver together';
const [megabyte, terabyte] = [1e6, 1e12];

/** `--scale` changes the number of days. */
export async function benchFill(options: BenchOptions, versions: readonly Version[]): Promise<Row[]> {
  // Nodes store metrics about themselves. If those shared a window with the history, `writeParts` would rewrite days of samples for a
  // few of them, which no node does by itself.
  const { startMs: endMs } = catalogWindow(loadEndMs, Date.now() + dayMs + windowSettleMs + timeoutMs);
  const history = await makeHistory(options, 'history', endMs);
  const measurements = new Measurements();
  for (const { name, checkout } of turns('fill', options.rounds, versions)) {
    const directory = join(options.workDirectory, name);
    for (const label of ['A', 'B']) cpSync(history, join(directory, label, 'data'), { recursive: true });
    const cluster = await LocalCluster.start({ directory, nodesCount: 2, checkout });
    try {
      await untilFilled(cluster);
      for (const which of ['third node', 'fourth node']) {
        for (const [what, unit, value] of await addNode(cluster)) {
          const id = which === 'fourth node' && what === together ? 'F1 ' : '';
          measurements.add(`${id}${which}: ${what}`, unit, name, value);
        }
      }
    } finally {
      await cluster.kill();
      removeDirectory(directory);
    }
  }
  return measurements.rows();
}

/** Returns the data directory of a single node. */
export async function makeHistory(
  { workDirectory, seed, scale }: BenchOptions,
  name: string,
  endMs: number,
): Promise<string> {
  const directory = join(workDirectory, name);
  const durationMs = scaled(historyDays, scale) * dayMs;
  progress(`fill: a node takes ${durationMs / dayMs} days of samples`);
  const node = await startTimbala({ directory });
  const client = openClient(node.url);
  try {
    const targetsCount = Math.ceil(seriesCount / seriesPerTarget);
    const load = { ...loadDefaults, seed, targetsCount, samplesPerBody, shardsCount: 1 };
    let sending: Promise<unknown> | undefined;
    // The next body is made while the node stores the last one.
    for (const { body } of generateLoad({ ...load, startMs: endMs - durationMs, durationMs })) {
      await sending;
      sending = sendBody(client, body);
      await new Promise(setImmediate);
    }
    await sending;
    await writeParts(node.url);
  } finally {
    await client.close();
    await node.stop();
  }
  return join(directory, 'data');
}

export async function writeParts(url: string): Promise<void> {
  for (const step of ['flush', 'compact']) {
    const response = await fetch(`${url}/internal/${step}`, { method: 'POST' });
    if (!response.ok) throw new Error(`${step} was answered by ${response.status}: ${await response.text()}`);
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

async function addNode(cluster: LocalCluster): Promise<[what: string, unit: string, value: number][]> {
  const senders = [...cluster.nodes];
  await Promise.all(senders.map(({ process }) => process.quiet(minuteMs, 0.1)));
  const sendersSeconds = (): number => senders.reduce((sum, { process }) => sum + process.cpuSeconds(), 0);
  const sendersBefore = sendersSeconds();
  const node = await cluster.add();
  const [startedMs, receiverBefore] = [performance.now(), node.process.cpuSeconds()];
  await untilFilled(cluster);
  const durationMs = performance.now() - startedMs;
  const sentSeconds = sendersSeconds() - sendersBefore;
  const receivedBytes = await backgroundBytes(node);
  // What came through the WAL is not in its final form yet, and the CPU time for that belongs to the filling.
  await writeParts(node.url);
  const sizeBytes = directoryBytes(join(node.directory, 'data', 'parts'));
  const receivedSeconds = node.process.cpuSeconds() - receiverBefore;
  const perGigabyte = (seconds: number): number => (seconds * 1000 * megabyte) / sizeBytes;
  return [
    ['on its disk', 'MB', sizeBytes / megabyte],
    ['from active to confirmed', 's', durationMs / secondMs],
    ['rate', 'MB/s', sizeBytes / megabyte / (durationMs / secondMs)],
    ['a terabyte at this rate', 'h', ((terabyte / sizeBytes) * durationMs) / hourMs],
    ['bytes received, against those on its disk', '×', receivedBytes / sizeBytes],
    ['its CPU time', 's/GB', perGigabyte(receivedSeconds)],
    ['CPU time of the senders', 's/GB', perGigabyte(sentSeconds)],
    [together, 's/GB', perGigabyte(sentSeconds + receivedSeconds)],
    ['its highest memory', 'MB', node.process.memory().peakBytes / megabyte],
  ];
}

/** Pieces and repair use this class of connections. */
export async function backgroundBytes({ url }: LocalNode): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^timbala_peer_bytes_received_total\{class="background"\} (\S+)/m.exec(metrics)?.[1]);
}

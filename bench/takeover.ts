// What it costs to replace a lost node whose old parts are in a bucket. Three nodes have moved one window, and one gets an empty disk.
// The bucket is a directory: the bytes are the same as with a server.
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ShownBucket } from '../src/api/index.ts';
import { dayMs, minuteMs, secondMs } from '../src/base/index.ts';
import { alignedWindow, windowWidthsMs } from '../src/storage/windows.ts';
import { bucketStatusOf } from '../test/support/bucket-gate.ts';
import { LocalCluster, type LocalNode } from '../test/support/local-cluster.ts';
import { removeDirectory } from '../test/support/processes.ts';
import { startTimbala } from '../test/support/servers.ts';
import { untilFilled } from './fill.ts';
import { openClient } from './load/client.ts';
import { generateLoad, loadDefaults } from './load/generator.ts';
import { sendBody } from './load/sender.ts';
import { seriesPerTarget } from './load/target.ts';
import { post } from './node-calls.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled, turns, type Version } from './run.ts';

const seriesCount = 1000;
const historyDays = 32;
const samplesPerBody = 20_000;
const megabyte = 1e6;

/** `--scale` changes the number of days. */
export async function benchTakeover(options: BenchOptions, versions: readonly Version[]): Promise<Row[]> {
  const { startMs: endMs } = alignedWindow(loadEndMs - dayMs, windowWidthsMs.length - 1);
  const history = await makeHistory(options, endMs);
  const measurements = new Measurements();
  for (const { name, checkout } of turns('lost node', options.rounds, versions)) {
    const directory = join(options.workDirectory, name);
    for (const label of ['A', 'B', 'C']) cpSync(history, join(directory, label, 'data'), { recursive: true });
    const url = join(directory, 'bucket');
    const configFile = join(directory, 'timbala.yml');
    mkdirSync(url);
    writeFileSync(configFile, JSON.stringify({ timbala: { bucket: { url, after: '1d' } } }));
    const extraArguments = [`--config-file=${configFile}`];
    const cluster = await LocalCluster.start({ directory, nodesCount: 3, checkout, extraArguments });
    try {
      for (const [what, unit, value] of await replaceNode(cluster)) measurements.add(what, unit, name, value);
    } finally {
      await cluster.kill();
      removeDirectory(directory);
    }
  }
  return measurements.rows();
}

/** Returns the data directory of a single node. */
async function makeHistory({ workDirectory, seed, scale }: BenchOptions, endMs: number): Promise<string> {
  const directory = join(workDirectory, 'old-history');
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

async function writeParts(url: string): Promise<void> {
  for (const step of ['flush', 'compact']) await post(url, `/internal/${step}`);
}

async function replaceNode(cluster: LocalCluster): Promise<[what: string, unit: string, value: number][]> {
  const [lost, ...peers] = cluster.nodes as [LocalNode, ...LocalNode[]];
  await untilFilled(cluster);
  const { partsBytes } = await untilMoved(lost);
  for (const peer of peers) await untilMoved(peer);
  await Promise.all(peers.map(({ process }) => process.quiet(minuteMs, 0.1)));
  await lost.kill();
  removeDirectory(join(lost.directory, 'data'));
  const before = await usageOf(peers);
  await lost.spawn();
  await lost.ready();
  await untilFilled(cluster);
  // A node that was sent the parts has still to upload them.
  const { keptBytes } = await untilMoved(lost);
  const after = await usageOf(cluster.nodes);
  const bucketBytes = after.bucketBytes - before.bucketBytes;
  const peerBytes = after.peerBytes - before.peerBytes;
  return [
    ['lost node: its parts in the bucket', 'MB', partsBytes / megabyte],
    ['lost node: what they keep on the disk', 'MB', keptBytes / megabyte],
    ['lost node: read from and written to the bucket, by all nodes', 'MB', bucketBytes / megabyte],
    ['lost node: all traffic between nodes', 'MB', peerBytes / megabyte],
    ['F2 lost node: bytes read or written, against the size of its parts', '×', (bucketBytes + peerBytes) / partsBytes],
    ['lost node: CPU time of all nodes, with its start', 's', after.cpuSeconds - before.cpuSeconds],
  ];
}

async function untilMoved({ url }: LocalNode): Promise<ShownBucket> {
  await writeParts(url);
  for (; ; await sleep(secondMs)) {
    const status = await bucketStatusOf(url);
    if (!status || status.reason) throw new Error(`the bucket does not work: ${status?.reason}`);
    if (status.partsCount > 0 && status.leavingBytes === 0) return status;
  }
}

/** Since the start of these nodes. */
async function usageOf(nodes: readonly LocalNode[]) {
  const usage = { bucketBytes: 0, peerBytes: 0, cpuSeconds: 0 };
  for (const { url, process } of nodes) {
    const { readBytes = NaN, writtenBytes = NaN } = (await bucketStatusOf(url))?.requests ?? {};
    usage.bucketBytes += readBytes + writtenBytes;
    const metrics = await (await fetch(`${url}/metrics`)).text();
    for (const [, bytes] of metrics.matchAll(/^timbala_peer_bytes_received_total\S* (\S+)/gm))
      usage.peerBytes += Number(bytes);
    usage.cpuSeconds += process.cpuSeconds();
  }
  return usage;
}

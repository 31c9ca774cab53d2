// One node's share of a large cluster, in real time: millions of series, each scraped every 100 seconds. The node is the only member
// of its cluster, so it keeps dirty marks, and it decodes every sample itself. docs/operating/capacity.md rests on these figures.
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, minuteMs, secondMs } from '../src/base/index.ts';
import { LocalCluster, type LocalNode } from '../test/support/local-cluster.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { openClient } from './load/client.ts';
import { loadDefaults } from './load/generator.ts';
import type { SteadyFigures } from './load/steady.ts';
import { withSteadyLoad } from './load/steady-thread.ts';
import { seriesPerTarget } from './load/target.ts';
import { extent, pathOf, timedRequest } from './query.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled } from './run.ts';

const seriesCountUsual = 4_000_000;
const intervalMs = 100 * secondMs;
const panel = 'sum by (handler)(rate(http_requests_total{instance="10.0.0.0:9100"}[5m]))';

type Add = (what: string, unit: string, value: number) => void;

/** Measures the node while each of the phases lasts. */
async function watch({ url, process }: LocalNode, look: () => Promise<SteadyFigures>, add: Add): Promise<void> {
  const client = openClient(url);
  const ask = async (): Promise<void> => {
    const path = pathOf({ text: panel, rangeMs: hourMs, stepMs: minuteMs }, Date.now());
    add('first panel of one target', 'ms', (await timedRequest(client, path)).elapsedMs);
    const { elapsedMs, answer } = await timedRequest(client, path);
    add('next panel of one target', 'ms', elapsedMs);
    progress(`capacity: the panel has ${extent(answer)}`);
  };
  const flush = async (): Promise<void> => {
    const { statusCode, body } = await client.request({ path: '/internal/flush', method: 'POST' });
    const text = await body.text();
    if (statusCode >= 300) throw new Error(`the flush was answered by ${statusCode}: ${text}`);
  };
  const phase = async (name: string, work: () => Promise<void>): Promise<void> => {
    progress(`capacity: ${name}`);
    const [cpuBefore, startedMs] = [process.cpuSeconds(), performance.now()];
    await work();
    const seconds = (performance.now() - startedMs) / secondMs;
    const { writesCount, medianMs, p99Ms } = await look();
    add(`${name}: duration`, 's', seconds);
    add(`${name}: samples acknowledged`, 'k/s', (writesCount * loadDefaults.samplesPerBody) / seconds / 1e3);
    add(`${name}: processors in use`, '', (process.cpuSeconds() - cpuBefore) / seconds);
    add(`${name}: write latency, median`, 'ms', medianMs);
    add(`${name}: write latency, p99`, 'ms', p99Ms);
    add(`${name}: highest resident so far`, 'GB', process.memory().peakBytes / 1e9);
  };
  await phase('new series', () => sleep(intervalMs));
  await phase('known series', () => sleep(intervalMs));
  await ask();
  await look();
  await phase('flush', flush);
  await client.close();
}

export async function benchCapacity(options: BenchOptions): Promise<Row[]> {
  const { seed, labelPadding } = options;
  const targetsCount = scaled(seriesCountUsual / seriesPerTarget, options.scale);
  const seriesCount = targetsCount * seriesPerTarget;
  const measurements = new Measurements();
  const add: Add = (what, unit, value) => measurements.add(what, unit, 'timbala', value);
  add('series', 'M', seriesCount / 1e6);
  const times = { intervalsMs: [intervalMs], startMs: Date.now() - intervalMs, durationMs: hourMs };
  const load = { ...loadDefaults, ...times, seed, labelPadding, targetsCount, shardsCount: 1 };
  const requestsPerSecond = (seriesCount * secondMs) / intervalMs / load.samplesPerBody;
  const cluster = await LocalCluster.start({ directory: options.workDirectory, nodesCount: 1 });
  try {
    const [node] = cluster.nodes as [LocalNode];
    const start = { url: node.url, load, requestsPerSecond };
    add('writes sent again', '', await withSteadyLoad(start, (look) => watch(node, look, add)));
    const indexBytes = directoryBytes(node.directory, (path) => /^data\/parts\/.*\/index$/.test(path));
    add('indexes of parts', 'B/series', indexBytes / seriesCount);
  } finally {
    await cluster.kill();
  }
  return measurements.rows();
}

// R2: what a member with two million series takes from SIGKILL until it is ready. Unlike a single node (replay.ts), it also finds the
// cells of its WAL. It is the only member, so no other can supply a sample that it has lost. It then lists labels as Grafana's editor does.
//
// The oldest version writes the WAL once, and every restart begins with a copy of it.
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { gib, hourMs, present, secondMs } from '../src/base/index.ts';
import { LocalNode } from '../test/support/local-cluster.ts';
import { freePort } from '../test/support/ports.ts';
import { removeDirectory, type ServerProcess } from '../test/support/processes.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { countAll } from './capacity.ts';
import { sendScrape, seriesPerScrape } from './load/fleet.ts';
import { metricOf, post } from './node-calls.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled, scrapeIntervalMs, turns, type Version } from './run.ts';

const seriesCount = 2_000_000;
const scrapesCount = 12;
/** Otherwise the node would get its lanes during the load, and flush a part of its WAL for that. */
const lanesOption = '--lanes=4';

/** Returns when the scrapes end. They are of the present, because a replay also counts the series that are still active. */
async function load({ url }: LocalNode, targetsCount: number, connections: number): Promise<number> {
  progress('R2: loading');
  let timeMs = Date.now();
  for (let scrape = 0; scrape < scrapesCount; scrape++, timeMs += scrapeIntervalMs) {
    await sendScrape(url, { targetsCount, scrape, timeMs, connections });
  }
  return timeMs;
}

const lists = { 'label names': 'labels', 'values of job': 'label/job/values' };

/** The CPU time of all threads but the compactor, which may be flushing. The range cuts the samples, and moves with each request. */
async function listCpuMs({ url, pid }: ServerProcess, path: string, endMs: number): Promise<number> {
  let cpuMs = 0;
  for (const agoMs of [60_000, 59_000, 58_000]) {
    const meter = cpuMeter(pid, (thread) => thread !== 'compactor');
    const answer = await fetch(`${url}/api/v1/${path}?start=${(endMs - agoMs) / secondMs}&end=${endMs / secondMs}`);
    if (!/"(job|shop)"/.test(await answer.text())) throw new Error(`${path} lacks the job`);
    cpuMs = meter();
  }
  return cpuMs;
}

/** The directory itself stays: a member would take a new one for another store. */
function replaceContent(directory: string, source: string): void {
  for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
  cpSync(source, directory, { recursive: true });
}

/** If this fails, the node ends with the benchmark's process. */
export async function benchRestart(
  options: BenchOptions,
  versions: readonly Version[],
  nodeOptions: readonly string[],
): Promise<Row[]> {
  const directory = join(options.workDirectory, 'restart');
  const data = join(directory, 'data');
  const killed = join(directory, 'killed');
  const gossipPort = await freePort();
  const start = async ({ name, checkout }: Version): Promise<LocalNode> => {
    const peers = [`127.0.0.1:${gossipPort}`];
    const extraArguments = [lanesOption, ...nodeOptions];
    const node = await LocalNode.prepare({ label: name, directory, gossipPort, peers, checkout, extraArguments });
    await node.spawn();
    await node.ready(hourMs);
    return node;
  };
  // The first start of a checkout may build its program.
  for (const version of versions) {
    await (await start(version)).kill();
    removeDirectory(directory);
  }
  const targetsCount = scaled(seriesCount / seriesPerScrape, options.scale);
  const sentCount = targetsCount * seriesPerScrape * scrapesCount;
  const writer = await start(present(versions.at(-1), 'version'));
  const endMs = await load(writer, targetsCount, options.connections);
  await writer.kill();
  cpSync(data, killed, { recursive: true });

  const measurements = new Measurements();
  let isCounted = false;
  for (const version of turns('R2', options.rounds, versions)) {
    replaceContent(data, killed);
    const { process: node } = await start(version);
    measurements.add('R2 CPU time until ready', 's', version.name, node.cpuSeconds());
    measurements.add('R2 ready after', 's', version.name, node.readyAfterMs / secondMs);
    measurements.add('R2 highest memory', 'GiB', version.name, node.memory().peakBytes / gib);
    // This includes the node's own metrics.
    const replayedCount = await metricOf([node.url], 'timbala_replay_samples');
    if (replayedCount < sentCount) throw new Error(`${version.name} replayed ${replayedCount} of ${sentCount} samples`);
    const measureLists = async (place: string): Promise<void> => {
      for (const [name, path] of Object.entries(lists))
        measurements.add(
          `R2 a repeated list of ${name}, ${place}`,
          'ms',
          version.name,
          await listCpuMs(node, path, endMs),
        );
    };
    await measureLists('during the flush');
    // The flush and queries of all series take longer than the restart, so only this checkout gets them, once.
    if (version === versions[0] && !isCounted) {
      isCounted = true;
      await post(node.url, '/internal/flush');
      await measureLists('from data files');
      const foundCount = await countAll(node, targetsCount, scrapesCount, endMs);
      if (foundCount !== sentCount) throw new Error(`${version.name} has ${foundCount} of ${sentCount} samples`);
    }
    await node.kill();
  }
  removeDirectory(directory);
  return measurements.rows();
}

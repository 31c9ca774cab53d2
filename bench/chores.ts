// N8: what a node does by itself or for an operator must not cost more for a series because there are many. A node of `--series`, and one
// with a tenth of them, each live through all such work. CPU time is that of all processes that take part.
//
// The samples are old, so that their parts can move to a bucket. Every step that copies them ends with a count of what has arrived.
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StorageStatusPage } from '../src/api/index.ts';
import { dayMs, hourMs, mib, secondMs } from '../src/base/index.ts';
import { NodeDisk } from '../src/node/index.ts';
import { openPart, PartCaches } from '../src/storage/part/index.ts';
import { PagesKernel } from '../src/wasm/index.ts';
import { modules } from '../test/crash/world.ts';
import { bucketStatusOf } from '../test/support/bucket-gate.ts';
import { LocalCluster } from '../test/support/local-cluster.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { PrometheusApi } from '../test/support/prometheus-api.ts';
import { repositoryRoot, timbalaLaunch } from '../test/support/servers.ts';
import { runCommand } from './command.ts';
import { untilFilled } from './fill.ts';
import { sendScrape, seriesPerScrape } from './load/fleet.ts';
import { metricOf, post } from './node-calls.ts';
import { figure, progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled, scrapeIntervalMs } from './run.ts';

export const choresColumns = ['timbala', 'a tenth'] as const;

const startMs = loadEndMs - 100 * dayMs;
const scrapesPerGeneration = 2;
/** As much as the node's own check has. */
const checkCacheBytes = 16 * mib;
/** An idle member of a cluster gossips. */
const quietCoreShare = 0.08;

export interface ChoresLoad {
  readonly seriesCount: number;
  readonly nodeOptions: readonly string[];
}

/** CPU time, from now until the servers are quiet after `work`. That adds what `work` returns: the time of other processes. */
async function cpuSecondsOf(servers: readonly ServerProcess[], work: () => Promise<number | void>): Promise<number> {
  const total = (): number => servers.reduce((sum, server) => sum + server.cpuSeconds(), 0);
  const before = total();
  const othersSeconds = (await work()) ?? 0;
  await Promise.all(servers.map((server) => server.quiet(hourMs, quietCoreShare)));
  return total() - before + othersSeconds;
}

/** The life of one node. If a step fails, the servers end with the benchmark's process. */
class Chores {
  readonly #options: BenchOptions;
  readonly #load: ChoresLoad;
  readonly #note: (step: string, cpuSeconds: number) => void;
  readonly #directory: string;

  constructor(options: BenchOptions, load: ChoresLoad, note: (step: string, cpuSeconds: number) => void) {
    this.#options = options;
    this.#load = load;
    this.#note = note;
    this.#directory = join(options.workDirectory, 'chores');
  }

  /** Takes the steps whose name matches, and those that they need. */
  async run(names: RegExp): Promise<void> {
    const wants = (...steps: string[]): boolean => steps.some((step) => names.test(step));
    removeDirectory(this.#directory);
    const node = await this.#start('node');
    await this.#flush(node);
    if (wants('merges', 'check', 'move', 'backup', 'restore', 'comparison', 'fill')) await this.#merge(node);
    if (wants('backup', 'restore')) await this.#backUp(node);
    await node.stop(hourMs);
    if (wants('check')) this.#check();
    if (wants('move')) await this.#move();
    if (wants('restore')) await this.#restore();
    if (wants('comparison', 'fill')) await this.#share(wants('fill'));
    removeDirectory(this.#directory);
  }

  #path(...names: string[]): string {
    return join(this.#directory, ...names);
  }

  async #start(name: string, ...more: string[]): Promise<ServerProcess> {
    const extraArguments = [...this.#load.nodeOptions, ...more];
    return ServerProcess.start(await timbalaLaunch({ directory: this.#path(name), extraArguments }));
  }

  #copyData(name: string): void {
    cpSync(this.#path('node', 'data'), this.#path(name, 'data'), { recursive: true });
  }

  async #sendGeneration({ url }: ServerProcess, generation: number): Promise<void> {
    const fleet = { targetsCount: this.#load.seriesCount / seriesPerScrape, connections: this.#options.connections };
    for (let scrape = generation * scrapesPerGeneration; scrape < (generation + 1) * scrapesPerGeneration; scrape++) {
      await sendScrape(url, { ...fleet, scrape, timeMs: startMs + scrape * scrapeIntervalMs });
    }
  }

  async #expectAllSamples({ url }: ServerProcess): Promise<void> {
    const sentCount = this.#load.seriesCount * 2 * scrapesPerGeneration;
    const { data } = await new PrometheusApi(url).get<StorageStatusPage>('status/storage', {});
    // Newer windows have the node's own metrics.
    const windows = data?.windows.filter(({ minTimeMs }) => minTimeMs < startMs + dayMs) ?? [];
    const count = windows.reduce((sum, { samplesCount }) => sum + samplesCount, 0);
    if (count !== sentCount) throw new Error(`the parts have ${count} samples instead of ${sentCount}`);
  }

  /** One flush of all series, and nothing else. A node that grew has flushed some of them before, when it added lanes. */
  async #flush(node: ServerProcess): Promise<void> {
    await this.#sendGeneration(node, 0);
    await node.quiet(hourMs);
    const mergesCount = (): Promise<number> => metricOf([node.url], 'timbala_compactions_total');
    const [mergedCount, before] = [await mergesCount(), node.cpuSeconds()];
    if ((await metricOf([node.url], 'timbala_head_series')) < this.#load.seriesCount) {
      throw new Error('the head is too small for these series: add --node-option=--memory=SIZE');
    }
    await post(node.url, '/internal/flush');
    this.#note('flush', node.cpuSeconds() - before);
    if ((await mergesCount()) > mergedCount) progress('NOT ONLY THE FLUSH: a merge ran beside it');
  }

  /** Of two generations, at both sizes. So what a growing node has flushed early is first merged, which happens once in its life. */
  async #merge(node: ServerProcess): Promise<void> {
    const compact = (): Promise<void> => post(node.url, '/internal/compact');
    await compact();
    await this.#sendGeneration(node, 1);
    await post(node.url, '/internal/flush');
    this.#note('merges', await cpuSecondsOf([node], compact));
    await this.#expectAllSamples(node);
  }

  /** A node spreads its check over hours, and no route hurries it. So this process takes the same steps without pauses. */
  #check(): void {
    const disk = new NodeDisk(this.#path('node', 'data'));
    const kernel = new PagesKernel(modules.pages);
    const before = process.cpuUsage();
    for (const { name } of disk.list('parts')) {
      using part = openPart(disk, `parts/${name}`, kernel, new PartCaches({ bytesMax: checkCacheBytes }));
      part.verify();
    }
    const { user, system } = process.cpuUsage(before);
    this.#note('check', (user + system) / 1e6);
  }

  /** The bucket is a directory: what a move costs for a series does not depend on where the bytes go. */
  async #move(): Promise<void> {
    this.#copyData('moved');
    const config = this.#path('moved', 'timbala.yml');
    writeFileSync(config, JSON.stringify({ timbala: { bucket: { url: this.#path('bucket'), after: '1d' } } }));
    const node = await this.#start('moved', `--config-file=${config}`);
    const move = async (): Promise<void> => {
      await post(node.url, '/internal/compact');
      for (;;) {
        const status = await bucketStatusOf(node.url);
        if (status?.reason) throw new Error(`the bucket does not work: ${status.reason}`);
        if (status && status.partsBytes > 0 && status.leavingBytes === 0) return;
        await sleep(secondMs);
      }
    };
    this.#note('move', await cpuSecondsOf([node], move));
    await this.#expectAllSamples(node);
    await node.kill();
  }

  async #command({ url }: ServerProcess, ...words: string[]): Promise<number> {
    return (await runCommand(repositoryRoot, [...words, `--http-addr=${url}`])).cpuSeconds;
  }

  async #backUp(node: ServerProcess): Promise<void> {
    this.#note(
      'backup',
      await cpuSecondsOf([node], () => this.#command(node, 'backup', `--to=${this.#path('saved')}`)),
    );
  }

  async #restore(): Promise<void> {
    const node = await this.#start('restored');
    this.#note(
      'restore',
      await cpuSecondsOf([node], () => this.#command(node, 'restore', `--from=${this.#path('saved')}`)),
    );
    await this.#expectAllSamples(node);
    await node.kill();
  }

  /** Two members with the same samples compare them. Then they fill a third. */
  async #share(isFilling: boolean): Promise<void> {
    for (const label of ['A', 'B']) this.#copyData(label);
    const extraArguments = this.#load.nodeOptions;
    const cluster = await LocalCluster.start({ directory: this.#directory, nodesCount: 2, extraArguments });
    const members = cluster.nodes.map(({ process }) => process);
    this.#note('comparison', await cpuSecondsOf(members, () => untilFilled(cluster)));
    const fill = async (): Promise<number> => {
      const { process: added } = await cluster.add();
      return cpuSecondsOf([added], async () => {
        await untilFilled(cluster);
        // What came through the WAL is not in its final form yet.
        for (const step of ['flush', 'compact']) await post(added.url, `/internal/${step}`);
        await this.#expectAllSamples(added);
      });
    };
    if (isFilling) this.#note('fill', await cpuSecondsOf(members, fill));
    await cluster.kill();
  }
}

export async function benchChores(options: BenchOptions, load: ChoresLoad, names: RegExp): Promise<Row[]> {
  if (!(load.seriesCount > 0)) throw new Error('--series must be a number such as 4000000 or 4e6');
  const measurements = new Measurements();
  const [whole, tenth] = choresColumns;
  for (const [column, share] of [
    [tenth, 0.1],
    [whole, 1],
  ] as const) {
    const seriesCount = seriesPerScrape * scaled(load.seriesCount / seriesPerScrape, share * options.scale);
    progress(`chores: ${seriesCount} series`);
    measurements.add('series', 'M', column, seriesCount / 1e6);
    const note = (step: string, cpuSeconds: number): void => {
      const microseconds = (1e6 * cpuSeconds) / seriesCount;
      progress(`chores: ${step} took ${figure(microseconds)} µs a series`);
      measurements.add(`N8 ${step}: CPU time for a series`, 'µs', column, microseconds);
    };
    await new Chores(options, { ...load, seriesCount }, note).run(names);
  }
  return measurements.rows();
}

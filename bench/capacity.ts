// How many series one node carries, and which of its threads limits it. Scrapes are sent as fast as the node takes them. Then it is killed,
// restarted and flushed, and every sample is counted. docs/operating/capacity.md rests on these figures.
import { join } from 'node:path';
import { gib, hourMs, secondMs } from '../src/base/index.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { timbalaLaunch } from '../test/support/servers.ts';
import { directoryBytes, threadsOf, type ThreadUsage } from '../test/support/usage.ts';
import { openClient } from './load/client.ts';
import { ScrapeBody, selectorOf, seriesPerScrape } from './load/fleet.ts';
import { sendBody } from './load/sender.ts';
import { pathOf, timedRequest } from './query.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled, scrapeIntervalMs, turns, type Version } from './run.ts';

/** Threads that end take their time with them, so they are looked at this often. */
const lookMs = 100;
/** Threads with less of a phase's CPU time are not listed. */
const listedShareMin = 0.02;
const targetsPerCount = 25;
const targetsOfWideQuery = 250;
const microsecondsPerSecond = 1e6;

export interface CapacityLoad {
  readonly seriesCount: number;
  readonly scrapesCount: number;
}

/** What each thread has used in a phase, by its id. */
type Usage = ReadonlyMap<string, ThreadUsage>;

const totalOf = (usage: Iterable<ThreadUsage>): number => [...usage].reduce((sum, each) => sum + each.cpuSeconds, 0);
const busiestOf = (usage: Usage): number => Math.max(...Array.from(usage.values(), (each) => each.cpuSeconds));

/** Of phases in different processes, threads of one name count as the same in the order of their starts. */
function united(phases: readonly Usage[]): Usage {
  const sums = new Map<string, ThreadUsage>();
  for (const [name, threads] of phases.flatMap((usage) => [...Map.groupBy(usage.values(), (each) => each.name)])) {
    for (const [index, { cpuSeconds }] of threads.entries()) {
      const key = `${name} ${index}`;
      sums.set(key, { name, cpuSeconds: cpuSeconds + (sums.get(key)?.cpuSeconds ?? 0) });
    }
  }
  return sums;
}

async function usageDuring(pid: number, work: () => Promise<unknown>): Promise<Usage> {
  const before = threadsOf(pid);
  const usage = new Map<string, ThreadUsage>();
  const look = (): void => {
    for (const [id, { name, cpuSeconds }] of threadsOf(pid)) {
      usage.set(id, { name, cpuSeconds: cpuSeconds - (before.get(id)?.cpuSeconds ?? 0) });
    }
  };
  const timer = setInterval(look, lookMs);
  await work().finally(() => clearInterval(timer));
  look();
  return usage;
}

class CapacityRun {
  readonly #add: (what: string, unit: string, value: number) => void;
  readonly #targets: readonly number[];
  readonly #scrapesCount: number;
  readonly #connections: number;
  #refusalsCount = 0;

  constructor(load: CapacityLoad, options: BenchOptions, add: (what: string, unit: string, value: number) => void) {
    this.#add = add;
    this.#targets = Array.from({ length: scaled(load.seriesCount / seriesPerScrape, options.scale) }, (_, i) => i);
    this.#scrapesCount = load.scrapesCount;
    this.#connections = options.connections;
  }

  /** If this fails, the node ends with the benchmark's process. */
  async run(directory: string, checkout: string, extraArguments: readonly string[]): Promise<void> {
    const add = this.#add;
    const seriesCount = this.#targets.length * seriesPerScrape;
    const knownCount = seriesCount * (this.#scrapesCount - 1);
    const launch = await timbalaLaunch({ directory, extraArguments }, checkout);
    add('N1 series', 'M', seriesCount / 1e6);

    let node = await ServerProcess.start(launch);
    const first = await this.#phase('new series', node, () => this.#scrape(node, 0));
    const logBytes = directoryBytes(directory, (path) => path.startsWith('data/log/'));
    const known = await this.#phase('known series', node, async () => {
      for (let scrape = 1; scrape < this.#scrapesCount; scrape++) await this.#scrape(node, scrape);
    });
    await this.#askWidely(node);
    const loadedPeakBytes = node.memory().peakBytes;
    await node.kill();

    node = await ServerProcess.spawn(launch);
    const restart = await this.#phase('restart', node, () => node.ready(launch.readyPath, hourMs));
    const flush = await this.#phase('flush', node, () => flushHead(node));
    const missingCount = seriesCount * this.#scrapesCount - (await this.#countAll(node));
    const peakBytes = Math.max(loadedPeakBytes, node.memory().peakBytes);
    await node.kill();

    const all = united([first, known, flush]);
    add('CPU time for a new series', 'µs', (microsecondsPerSecond * totalOf(first.values())) / seriesCount);
    add('CPU time for a known sample', 'µs', (microsecondsPerSecond * totalOf(known.values())) / knownCount);
    add('indexes of parts', 'B/series', directoryBytes(directory, (path) => path.endsWith('/index')) / seriesCount);
    add('N1 writes refused with 503', '', this.#refusalsCount);
    add('N1 samples missing after SIGKILL', '', missingCount);
    add('N1 highest memory', 'GiB', peakBytes / gib);
    add('N3 busiest thread, for a known sample', 'µs', (microsecondsPerSecond * busiestOf(known)) / knownCount);
    add('N3 busiest thread, of load and flush', '%', (100 * busiestOf(all)) / totalOf(all.values()));
    add('N5 busiest thread, of the restart', '%', (100 * busiestOf(restart)) / totalOf(restart.values()));
    add('N5 WAL after the first scrape', 'B/series', logBytes / seriesCount);
  }

  async #phase(phase: string, { pid }: ServerProcess, work: () => Promise<unknown>): Promise<Usage> {
    progress(`capacity: ${phase}`);
    const startedMs = performance.now();
    const usage = await usageDuring(pid, work);
    this.#add(`${phase}: by the clock`, 's', (performance.now() - startedMs) / secondMs);
    const total = totalOf(usage.values());
    this.#add(`${phase}: CPU time`, 's', total);
    for (const [name, threads] of Map.groupBy(usage.values(), (each) => each.name)) {
      const seconds = totalOf(threads);
      if (seconds >= listedShareMin * total) this.#add(`${phase}: CPU time of ${name}`, 's', seconds);
    }
    return usage;
  }

  async #scrape({ url }: ServerProcess, scrape: number): Promise<void> {
    const timeMs = loadEndMs - (this.#scrapesCount - scrape) * scrapeIntervalMs;
    const waiting = this.#targets.values();
    const connection = async (): Promise<void> => {
      const [client, body] = [openClient(url), new ScrapeBody()];
      for (const target of waiting) {
        const refusalsCount = await sendBody(client, body.of(target, scrape, timeMs));
        this.#refusalsCount += refusalsCount;
      }
      await client.close();
    };
    await Promise.all(Array.from({ length: this.#connections }, connection));
  }

  async #askWidely(node: ServerProcess): Promise<void> {
    const targets = this.#targets.slice(0, targetsOfWideQuery);
    const usage = await this.#phase('wide query', node, () => valueOf(node, `count(${selectorOf(targets)})`));
    const seconds = totalOf(usage.values()) / (targets.length * seriesPerScrape);
    this.#add('Q3 query of the head: CPU time for a series', 'µs', microsecondsPerSecond * seconds);
  }

  async #countAll(node: ServerProcess): Promise<number> {
    progress('capacity: counting');
    const range = `${(this.#scrapesCount + 1) * scrapeIntervalMs}ms`;
    let count = 0;
    for (let first = 0; first < this.#targets.length; first += targetsPerCount) {
      const selector = selectorOf(this.#targets.slice(first, first + targetsPerCount));
      count += await valueOf(node, `sum(count_over_time(${selector}[${range}]))`);
    }
    return count;
  }
}

async function flushHead({ url }: ServerProcess): Promise<void> {
  const client = openClient(url);
  const { statusCode, body } = await client.request({ path: '/internal/flush', method: 'POST' });
  const text = await body.text();
  await client.close();
  if (statusCode >= 300) throw new Error(`the flush was answered by ${statusCode}: ${text}`);
}

async function valueOf({ url }: ServerProcess, text: string): Promise<number> {
  const client = openClient(url);
  const { answer } = await timedRequest(client, pathOf({ text, rangeMs: 0, stepMs: 0 }, loadEndMs));
  await client.close();
  const { data } = JSON.parse(Buffer.from(answer).toString()) as { data: { result: { value: [number, string] }[] } };
  return Number(data.result[0]?.value[1] ?? 0);
}

export async function benchCapacity(
  options: BenchOptions,
  versions: readonly Version[],
  load: CapacityLoad,
  nodeOptions: readonly string[],
): Promise<Row[]> {
  if (!(load.seriesCount > 0 && load.scrapesCount >= 2)) {
    throw new Error('--series must be a number such as 4000000 or 4e6, and --scrapes at least 2');
  }
  const measurements = new Measurements();
  for (const { name, checkout } of turns('capacity', options.rounds, versions)) {
    const directory = join(options.workDirectory, name);
    const run = new CapacityRun(load, options, (what, unit, value) => measurements.add(what, unit, name, value));
    await run.run(directory, checkout, nodeOptions);
    removeDirectory(directory);
  }
  return measurements.rows();
}

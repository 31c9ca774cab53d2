// How many series one node carries, and which of its threads limits it. Scrapes are sent as fast as the node takes them. Then it is killed,
// restarted and flushed, and every sample is counted. docs/operating/capacity.md rests on these figures.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gib, hourMs, secondMs } from '../src/base/index.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { timbalaLaunch } from '../test/support/servers.ts';
import { directoryBytes, type ThreadUsage, usageDuring } from '../test/support/usage.ts';
import { openClient } from './load/client.ts';
import { selectorOf, selectorsOfAll, sendScrape, seriesPerScrape } from './load/fleet.ts';
import { post } from './node-calls.ts';
import { pathOf, timedRequest } from './query.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled, scrapeIntervalMs, turns, type Version } from './run.ts';

/** Threads with less of a phase's CPU time are not listed. */
const listedFractionMin = 0.02;
const seriesPerCount = 100_000;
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
    const id = extraArguments.length > 0 ? 'N1' : 'N2';
    add(`${id} series`, 'M', seriesCount / 1e6);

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
    const missingCount =
      seriesCount * this.#scrapesCount - (await countAll(node, this.#targets.length, this.#scrapesCount, loadEndMs));
    const peakBytes = Math.max(loadedPeakBytes, node.memory().peakBytes);
    await node.kill();

    const all = united([first, known, flush]);
    add('CPU time for a new series', 'µs', (microsecondsPerSecond * totalOf(first.values())) / seriesCount);
    add('CPU time for a known sample', 'µs', (microsecondsPerSecond * totalOf(known.values())) / knownCount);
    add('indexes of parts', 'B/series', directoryBytes(directory, (path) => path.endsWith('/index')) / seriesCount);
    add(`${id} writes refused with 503`, '', this.#refusalsCount);
    add(`${id} samples missing after SIGKILL`, '', missingCount);
    add(
      `${id} generations ended by memory`,
      '',
      readFileSync(launch.logFile, 'utf8').split('"reason":"memory').length - 1,
    );
    add(`${id} highest memory`, 'GiB', peakBytes / gib);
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
      if (seconds >= listedFractionMin * total) this.#add(`${phase}: CPU time of ${name}`, 's', seconds);
    }
    return usage;
  }

  async #scrape({ url }: ServerProcess, scrape: number): Promise<void> {
    const timeMs = loadEndMs - (this.#scrapesCount - scrape) * scrapeIntervalMs;
    const wanted = { targetsCount: this.#targets.length, scrape, timeMs, connections: this.#connections };
    this.#refusalsCount += await sendScrape(url, wanted);
  }

  async #askWidely(node: ServerProcess): Promise<void> {
    const targets = this.#targets.slice(0, targetsOfWideQuery);
    const usage = await this.#phase('wide query', node, () => valueOf(node, `count(${selectorOf(targets)})`));
    const seconds = totalOf(usage.values()) / (targets.length * seriesPerScrape);
    this.#add('Q3 query of the head: CPU time for a series', 'µs', microsecondsPerSecond * seconds);
  }
}

/** Counts the samples of the scrapes before `endMs`. */
export async function countAll(
  node: ServerProcess,
  targetsCount: number,
  scrapesCount: number,
  endMs: number,
): Promise<number> {
  progress('counting all samples');
  const range = `${(scrapesCount + 1) * scrapeIntervalMs}ms`;
  let count = 0;
  for (const selector of selectorsOfAll(Math.ceil(seriesPerCount / targetsCount))) {
    count += await valueOf(node, `sum(count_over_time(${selector}[${range}]))`, endMs);
  }
  return count;
}

const flushHead = ({ url }: ServerProcess): Promise<void> => post(url, '/internal/flush');

async function valueOf({ url }: ServerProcess, text: string, timeMs = loadEndMs): Promise<number> {
  const client = openClient(url);
  const { answer } = await timedRequest(client, pathOf({ text, rangeMs: 0, stepMs: 0 }, timeMs));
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

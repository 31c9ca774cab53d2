// Members with an hour of samples are restarted under load. It counts the copies that are lacking 20 s later, what repair sends after
// the window has ended, and what panels cost meanwhile. The clocks of the members leap, so that no real hours pass.
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, minuteMs, present, secondMs, windowMs } from '../src/base/index.ts';
import { windowStartOf } from '../src/cluster/index.ts';
import { AgedClock } from '../test/cluster/aged-clock.ts';
import { compareCopies } from '../test/cluster/copies.ts';
import { LocalCluster, type LocalNode } from '../test/support/local-cluster.ts';
import { removeDirectory } from '../test/support/processes.ts';
import { openClient } from './load/client.ts';
import { generateLoad, type LoadBody, loadDefaults, prepareLoad } from './load/generator.ts';
import { send, sendBody } from './load/sender.ts';
import { seriesPerTarget } from './load/target.ts';
import { metricOf, post } from './node-calls.ts';
import { benchQueries, pathOf, timedRequest } from './query.ts';
import { figure, progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled, scrapeIntervalMs, type Version } from './run.ts';

const seriesCount = 8000;
const awayMs = 5 * secondMs;
const outageMs = 20 * minuteMs;
const lackingAfterMs = 20 * secondMs;
const timeoutMs = 10 * minuteMs;
/** Repair takes up a window five minutes after its end. */
const repairedAfterMs = 6 * minuteMs;
const panelTurnsCount = 5;

/** A cluster, and the samples that it is sent. They follow its clock, so that a leap is caught up with at once. */
class Site {
  readonly cluster: LocalCluster;
  readonly clock: AgedClock;
  readonly #history: readonly LoadBody[];
  readonly #bodies: Iterator<LoadBody>;
  readonly #requestsPerSecond: number;
  readonly #startMs: number;
  readonly #samplesPerMs: number;
  #samplesCount = 0;
  #turn = 0;

  constructor(cluster: LocalCluster, clock: AgedClock, { seed, scale }: BenchOptions, requestsPerSecond: number) {
    this.#requestsPerSecond = requestsPerSecond;
    this.cluster = cluster;
    this.clock = clock;
    const targetsCount = scaled(seriesCount / seriesPerTarget, scale);
    this.#samplesPerMs = (targetsCount * seriesPerTarget) / scrapeIntervalMs;
    this.#startMs = clock.nowMs();
    this.#history = prepareLoad({
      ...loadDefaults,
      seed,
      targetsCount,
      startMs: this.#startMs - hourMs,
      durationMs: hourMs - scrapeIntervalMs,
    }).bodies;
    const samplesPerBody = Math.ceil((this.#samplesPerMs * secondMs) / requestsPerSecond);
    const shape = { seed, targetsCount, samplesPerBody, shardsCount: 1, startMs: this.#startMs, durationMs: windowMs };
    this.#bodies = generateLoad({ ...loadDefaults, ...shape });
  }

  node(index: number): LocalNode {
    return present(this.cluster.nodes[index], 'a member');
  }

  async sendHistory(): Promise<void> {
    await send(
      this.cluster.nodes.map(({ url }) => url),
      this.#history,
    );
  }

  /** Sends all that is due by now. */
  async catchUp(): Promise<void> {
    const dueCount = (this.clock.nowMs() - this.#startMs) * this.#samplesPerMs;
    const sendSome = async (): Promise<void> => {
      const clients = this.cluster.nodes.map(({ url }) => openClient(url));
      while (this.#samplesCount < dueCount) {
        const { value, done } = this.#bodies.next();
        if (done) break;
        this.#samplesCount += value.samplesCount;
        // Like a load balancer, it tries the next member if one is down.
        for (let isStored = false; !isStored;) {
          const index = this.#turn++ % clients.length;
          const sent = this.node(index).isRunning && sendBody(present(clients[index], 'a client'), value.body);
          isStored = sent
            ? await sent.then(
                () => true,
                () => false,
              )
            : await sleep(1, false);
        }
      }
      await Promise.all(clients.map((client) => client.close()));
    };
    await Promise.all(Array.from({ length: 16 }, sendSome));
  }

  async underLoad(work: () => Promise<void>): Promise<void> {
    const over = new AbortController();
    const working = work().finally(() => over.abort());
    const writing = async (): Promise<void> => {
      while (!over.signal.aborted) await Promise.all([this.catchUp(), sleep(secondMs / this.#requestsPerSecond)]);
    };
    await Promise.all([working, writing()]);
  }

  /** As the manual says: only after `may-stop`. */
  async stop(node: LocalNode): Promise<void> {
    while (!(await fetch(`${node.url}/-/may-stop`)).ok) await sleep(secondMs / 4);
    await node.stop();
  }

  async start(...nodes: LocalNode[]): Promise<void> {
    for (const node of nodes) await node.spawn();
    for (const node of nodes) await node.ready(timeoutMs);
  }

  get cpuSeconds(): number {
    return this.cluster.nodes.reduce((sum, node) => sum + node.process.cpuSeconds(), 0);
  }

  async panelsCpuSeconds(): Promise<number> {
    const client = openClient(this.node(0).url);
    const paths = benchQueries
      .slice(0, 3)
      .map(({ text }) => pathOf({ text, rangeMs: hourMs, stepMs: scrapeIntervalMs }, this.clock.nowMs()));
    for (const path of paths) await timedRequest(client, path);
    const before = this.cpuSeconds;
    for (let turn = 0; turn < panelTurnsCount; turn++) for (const path of paths) await timedRequest(client, path);
    await client.close();
    return this.cpuSeconds - before;
  }

  /** The copies of samples before `endMs` on all members. They pause while their directories are copied. */
  async copiesCount(endMs: number): Promise<number> {
    const { nodes } = this.cluster;
    const copies = nodes.map(({ gossipAddress: name, directory }) => ({
      name,
      dataDirectory: join(directory, 'copy'),
    }));
    for (const node of nodes) process.kill(node.process.pid, 'SIGSTOP');
    for (const { directory } of nodes) cpSync(join(directory, 'data'), join(directory, 'copy'), { recursive: true });
    for (const node of nodes) process.kill(node.process.pid, 'SIGCONT');
    const { samplesByNode } = await compareCopies(copies, endMs);
    for (const { dataDirectory } of copies) removeDirectory(dataDirectory);
    return samplesByNode.values().reduce((sum, count) => sum + count, 0);
  }
}

interface Scenario {
  readonly nodesCount: number;
  readonly requestsPerSecond?: number;
  /** Members with little memory have too little for the panels. */
  readonly extraArguments?: readonly string[];
  readonly play: (site: Site) => Promise<void>;
}

async function restartInTurn(site: Site): Promise<void> {
  for (const node of site.cluster.nodes) {
    await site.stop(node);
    await sleep(awayMs);
    await site.start(node);
  }
}

const scenarios: Readonly<Record<string, Scenario>> = {
  'three members': { nodesCount: 3, play: restartInTurn },
  'five members': { nodesCount: 5, play: restartInTurn },
  // With this memory, debts last for a few minutes of the load.
  'a long outage': {
    nodesCount: 3,
    extraArguments: ['--memory=512MiB'],
    requestsPerSecond: 1,
    async play(site) {
      await site.stop(site.node(0));
      await site.clock.advance(outageMs);
      await site.catchUp();
      await site.start(site.node(0));
    },
  },
  'a killed coordinator': {
    nodesCount: 3,
    async play(site) {
      await site.stop(site.node(0));
      await sleep(awayMs);
      await site.node(1).kill();
      await site.start(site.node(0), site.node(1));
    },
  },
};

async function measure(
  site: Site,
  { play, extraArguments }: Scenario,
  add: (what: string, unit: string, value: number) => void,
): Promise<void> {
  const { cluster, clock } = site;
  const urls = cluster.nodes.map(({ url }) => url);
  await site.sendHistory();
  // As on members that have run for hours.
  for (const url of urls) await post(url, '/internal/flush');
  await site.catchUp();
  const panelsBefore = extraArguments ? undefined : await site.panelsCpuSeconds();
  await site.underLoad(async () => {
    await play(site);
    await sleep(lackingAfterMs);
  });
  if (panelsBefore !== undefined)
    add('three panels, CPU time ÷ before', '×', (await site.panelsCpuSeconds()) / panelsBefore);
  // The members store their own metrics, which go to the next window from now on.
  const endMs = windowStartOf(clock.nowMs()) + windowMs;
  await clock.advance(endMs - clock.nowMs());
  const heldCount = await site.copiesCount(endMs);
  const received = 'timbala_cluster_repair_repair_samples_received_total';
  const receivedBefore = await metricOf(urls, received);
  const cpuBefore = site.cpuSeconds;
  await clock.advance(repairedAfterMs);
  const isRepaired = await cluster.until(timeoutMs, (all) => all.every(({ marks }) => marks.dueCount === 0), secondMs);
  if (!isRepaired) throw new Error('repair has not ended');
  add('repair, CPU time', 's', site.cpuSeconds - cpuBefore);
  const sentCount = (await metricOf(urls, received)) - receivedBefore;
  const dueCount = await site.copiesCount(endMs);
  add('copies lacking 20 s later', 'samples', dueCount - heldCount);
  add('sent by repair', 'samples', sentCount);
  add('sent by repair, of the window', '%', (100 * sentCount) / (dueCount / 3));
}

export async function benchRolling(options: BenchOptions, versions: readonly Version[], names: RegExp): Promise<Row[]> {
  const into = new Measurements();
  for (const [title, scenario] of Object.entries(scenarios).filter(([each]) => names.test(each))) {
    for (const { name, checkout } of versions) {
      progress(`rolling: ${title}, ${name}`);
      const directory = join(options.workDirectory, 'rolling');
      const clock = new AgedClock(70 * minuteMs);
      const environment = clock.environmentIn(options.workDirectory);
      const cluster = await LocalCluster.start({ ...scenario, directory, checkout, environment });
      try {
        await clock.leap();
        const site = new Site(cluster, clock, options, scenario.requestsPerSecond ?? 10);
        await measure(site, scenario, (what, unit, value) => {
          progress(`rolling: ${what}: ${figure(value)} ${unit}`);
          into.add(`${title}: ${what}`, unit, name, value);
        });
      } finally {
        await cluster.kill();
        removeDirectory(directory);
      }
    }
  }
  return into.rows();
}

// What a whole import of blocks costs: the CPU time of the command and of all members, until all is flushed, merged and repaired.
// The command sends pieces as an admin, and remote write with a token of the role import. Beside it stand a restore of the
// same samples, and VictoriaMetrics, which only receives the requests of that command: its figure has no reading of blocks.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { dayMs, hourMs, minuteMs, present, secondMs, sumOf } from '../src/base/index.ts';
import { connectRunning } from '../src/client/index.ts';
import { directorySource } from '../src/import/index.ts';
import { NodeDisk, SystemClock, SystemRandom } from '../src/node/index.ts';
import { sendBlocks } from '../test/fixtures/import/requests.ts';
import { tokenCommand } from '../test/fixtures/server/tokens.ts';
import { LocalCluster } from '../test/support/local-cluster.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { repositoryRoot, startTimbala, timbalaLaunch } from '../test/support/servers.ts';
import { runCommand } from './command.ts';
import { type BlockLoad, writeBlocks } from './load/blocks.ts';
import { send } from './load/sender.ts';
import { post } from './node-calls.ts';
import type { Peer } from './peer.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled, turns, type Version, withServer } from './run.ts';

interface Scenario extends Omit<BlockLoad, 'seed' | 'startMs'> {
  readonly name: string;
  readonly nodesCount: number;
  /** A small head makes many generations. Only remote write has any. */
  readonly memory?: string;
}

const usual = { nodesCount: 1, targetsCount: 7, intervalMs: 15 * secondMs, blockMs: 2 * hourMs, blocksCount: 46 };
const long = { ...usual, targetsCount: 6, blockMs: 54 * hourMs, blocksCount: 2 };
const externalLabels = { prometheus: 'monitoring/k8s', prometheus_replica: 'prometheus-k8s-0' };
const scenarios: readonly Scenario[] = [
  { ...usual, name: 'one node' },
  { ...usual, name: 'three members', nodesCount: 3 },
  { ...usual, name: 'short series', targetsCount: 333, intervalMs: 15 * minuteMs, blocksCount: 6 },
  { ...long, name: 'long blocks with external labels', externalLabels },
  { ...long, name: 'downsampled to five minutes', targetsCount: 3, externalLabels, resolutionMs: 5 * minuteMs },
  { ...long, name: 'downsampled to hours', targetsCount: 3, externalLabels, resolutionMs: hourMs },
  {
    ...usual,
    name: 'many generations',
    targetsCount: 70,
    blocksCount: 40,
    intervalMs: 30 * secondMs,
    memory: '512MiB',
  },
];

const quietTimeoutMs = 10 * minuteMs;
/** In a window of 32 days that has ended long ago. */
const startMs = (Math.floor(Date.now() / (32 * dayMs)) - 3) * 32 * dayMs;

const importRoutes = ['pieces', 'remote write'] as const;

interface Way {
  readonly name: string;
  readonly checkout: string;
  readonly route: (typeof importRoutes)[number] | 'restore';
}

/** How often the log says that samples were flushed, and merged. */
function countsIn({ logFile }: ServerProcess) {
  const lines = readFileSync(logFile, 'utf8').split('\n');
  const of = (event: string) =>
    lines.filter((line) => line.includes(`"${event}"`)).map((line) => JSON.parse(line) as { samplesCount: number });
  return {
    generationsCount: of('generation-flushed').length,
    mergedCount: sumOf(of('parts-merged'), (line) => line.samplesCount),
  };
}

class ImportRun {
  readonly #options: BenchOptions;
  readonly #scenario: Scenario;
  readonly #measurements: Measurements;
  readonly #blocks: string;
  readonly #saved: string;
  readonly #samplesCount: number;

  constructor(options: BenchOptions, scenario: Scenario, measurements: Measurements) {
    this.#options = options;
    this.#scenario = scenario;
    this.#measurements = measurements;
    this.#blocks = join(options.workDirectory, 'blocks');
    this.#saved = join(options.workDirectory, 'saved');
    const targetsCount = scaled(scenario.targetsCount, options.scale);
    this.#samplesCount = writeBlocks(this.#blocks, { ...scenario, targetsCount, seed: options.seed, startMs });
  }

  /** Makes the backup for the restore. */
  async prepare(): Promise<void> {
    const directory = join(this.#options.workDirectory, 'origin');
    const node = await startTimbala({ directory });
    try {
      await runCommand(repositoryRoot, ['import', this.#blocks, `--http-addr=${node.url}`]);
      await runCommand(repositoryRoot, ['backup', `--to=${this.#saved}`, `--http-addr=${node.url}`]);
    } finally {
      await node.kill();
      removeDirectory(directory);
    }
  }

  /** This version's restore also stands beside both routes of its import. */
  #add(what: string, unit: string, { name, route }: Way, value: number): void {
    const add = (row: Way['route'], column: string): void =>
      this.#measurements.add(`I4 ${this.#scenario.name}, ${row}: ${what}`, unit, column, value);
    add(route, name);
    if (route === 'restore' && name === 'timbala') for (const row of importRoutes) add(row, 'restore');
  }

  async measure(way: Way): Promise<void> {
    const { nodesCount, memory } = this.#scenario;
    const { checkout, route } = way;
    const directory = join(this.#options.workDirectory, 'nodes');
    const extraArguments = memory ? [`--memory=${memory}`] : [];
    const cluster =
      nodesCount > 1 ? await LocalCluster.start({ directory, nodesCount, checkout, extraArguments }) : undefined;
    const nodes = cluster?.nodes.map((node) => node.process) ?? [
      await ServerProcess.start(await timbalaLaunch({ directory, extraArguments }, checkout)),
    ];
    const quiet = () => Promise.all(nodes.map((node) => node.quiet(quietTimeoutMs)));
    const cpuSeconds = (): number => sumOf(nodes, (node) => node.cpuSeconds());
    try {
      const { url } = present(nodes[0], 'a node');
      const token = join(directory, 'token');
      if (route === 'remote write')
        await tokenCommand(url, undefined, 'create', 'import', '--role=import,read', `--output=${token}`);
      await quiet();
      const before = cpuSeconds();
      const beganMs = performance.now();
      const address = `--http-addr=${url}${route === 'remote write' ? `?token_file=${token}` : ''}`;
      const words = route === 'restore' ? ['restore', `--from=${this.#saved}`] : ['import', this.#blocks];
      const command = await runCommand(checkout, [...words, address]);
      const commandSeconds = (performance.now() - beganMs) / secondMs;
      for (const { url } of nodes) await post(url, '/internal/flush');
      await cluster?.until(quietTimeoutMs, (statuses) => statuses.every(({ marks }) => marks.dueCount === 0), secondMs);
      for (const { url } of nodes) await post(url, '/internal/compact');
      await quiet();
      const samplesCount = this.#samplesCount;
      this.#add('CPU time', 'ns', way, ((cpuSeconds() - before + command.cpuSeconds) * 1e9) / samplesCount);
      this.#add('samples a second', 'M/s', way, samplesCount / commandSeconds / 1e6);
      if (this.#scenario.resolutionMs && route === 'pieces')
        this.#add('disk', 'B', way, (await this.#storedBytes(url)) / samplesCount);
      const { generationsCount, mergedCount } = countsIn(present(nodes[0], 'a node'));
      if (!memory) return;
      this.#add('generations', '', way, generationsCount);
      this.#add('rewrites of a sample', '', way, mergedCount / samplesCount);
    } finally {
      await Promise.all(nodes.map((node) => node.kill()));
      removeDirectory(directory);
    }
  }

  async #storedBytes(url: string): Promise<number> {
    const { windows } = await connectRunning(url, new SystemClock(), new SystemRandom()).facts();
    return sumOf(windows, (window) => (window.startMs === startMs ? window.sizeBytes : 0));
  }

  async measurePeer(peer: Peer): Promise<void> {
    const source = directorySource(new NodeDisk(this.#blocks));
    await withServer(this.#options, peer, async (server) => {
      await server.quiet(quietTimeoutMs);
      const before = server.cpuSeconds();
      await sendBlocks(source, async (body) => void (await send(server.url, [{ shard: 0, samplesCount: 0, body }])));
      await peer.compact(server.url);
      await server.quiet(quietTimeoutMs);
      const sampleNs = ((server.cpuSeconds() - before) * 1e9) / this.#samplesCount;
      for (const route of importRoutes) this.#add('CPU time', 'ns', { name: peer.name, checkout: '', route }, sampleNs);
    });
  }

  [Symbol.dispose](): void {
    for (const directory of [this.#blocks, this.#saved]) removeDirectory(directory);
  }
}

export async function benchImport(
  options: BenchOptions,
  versions: readonly Version[],
  names: RegExp,
  withRestore: boolean,
): Promise<Row[]> {
  const measurements = new Measurements();
  const routes = withRestore ? [...importRoutes, 'restore' as const] : importRoutes;
  for (const scenario of scenarios) {
    // A name such as "three members, restore" chooses one route.
    const chosen = routes.filter((route) => names.test(scenario.name) || names.test(`${scenario.name}, ${route}`));
    const ways = chosen.flatMap((route) => versions.map((version): Way => ({ ...version, route })));
    if (ways.length === 0) continue;
    progress(`${scenario.name}: writing blocks`);
    using run = new ImportRun(options, scenario, measurements);
    if (chosen.includes('restore')) await run.prepare();
    // Earlier releases make one sample of a downsampled window, so their time would not compare.
    const own = ways.filter(({ name }) => name === 'timbala' || !scenario.resolutionMs);
    for (const way of turns(scenario.name, options.rounds, own)) await run.measure(way);
    const peers = scenario.nodesCount > 1 || scenario.resolutionMs ? [] : options.peers;
    for (const peer of turns(scenario.name, options.rounds, peers)) await run.measurePeer(peer);
  }
  return measurements.rows();
}

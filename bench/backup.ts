// What `timbala backup` and `timbala restore` cost at two sizes, beside remote write of the same samples. CPU time is that of
// the node and the command together. Each step has a new node, so that its highest memory belongs to this step alone.
// The scenario `five` counts the bytes that a restore sends to five nodes.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { dayMs, mib, minuteMs, present } from '../src/base/index.ts';
import { LocalCluster } from '../test/support/local-cluster.ts';
import { removeDirectory, type ServerProcess } from '../test/support/processes.ts';
import { repositoryRoot, startTimbala } from '../test/support/servers.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { type CommandCost, runCommand } from './command.ts';
import { backgroundBytes, untilFilled } from './fill.ts';
import { loadDefaults, type PreparedLoad, prepareLoad } from './load/generator.ts';
import { send } from './load/sender.ts';
import { seriesPerTarget } from './load/target.ts';
import { median, progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, scaled } from './run.ts';

const seriesCount = 3000;
const intervalMs = minuteMs;
const quietTimeoutMs = minuteMs;
const small = { name: 'a day', daysCount: 1 };
const large = { name: 'ten days', daysCount: 10 };
const endMs = Math.floor(loadEndMs / dayMs) * dayMs;

interface StepCost {
  readonly cpuSeconds: number;
  readonly peakBytes: { readonly node: number; readonly command: number };
}

interface SizeCosts {
  readonly samplesCount: number;
  readonly steps: Readonly<Record<'remote write' | 'backup' | 'restore', readonly StepCost[]>>;
}

const timbala = (...words: string[]): Promise<CommandCost> => runCommand(repositoryRoot, words);
const compare = (saved: string, url: string): Promise<CommandCost> =>
  timbala('compare', saved, url, `--end=${new Date(endMs - 1).toISOString()}`);

const loadOf = (options: BenchOptions, daysCount: number): PreparedLoad =>
  prepareLoad({
    ...loadDefaults,
    seed: options.seed,
    shardsCount: options.connections,
    targetsCount: scaled(seriesCount / seriesPerTarget, options.scale),
    intervalsMs: [intervalMs],
    startMs: endMs - daysCount * dayMs,
    durationMs: daysCount * dayMs,
  });

/** Counts from when the node is idle after its start until it is idle again, so that the merges after a step are paid for. */
async function measure(
  directory: string,
  step: (node: ServerProcess) => Promise<CommandCost>,
  check?: (node: ServerProcess) => Promise<unknown>,
): Promise<StepCost> {
  const node = await startTimbala({ directory });
  try {
    await node.quiet(quietTimeoutMs);
    const before = node.cpuSeconds();
    const command = await step(node);
    await node.quiet(quietTimeoutMs);
    const cpuSeconds = node.cpuSeconds() - before + command.cpuSeconds;
    const peakBytes = { node: node.memory().peakBytes, command: command.peakBytes };
    await check?.(node);
    return { cpuSeconds, peakBytes };
  } finally {
    await node.stop();
  }
}

async function measureSize(options: BenchOptions, { name, daysCount }: typeof small): Promise<SizeCosts> {
  const [source, saved, restored] = ['source', 'saved', 'restored'].map((each) =>
    join(options.workDirectory, each),
  ) as [string, string, string];
  progress(`backup: ${name}, remote write`);
  const { bodies, samplesCount } = loadOf(options, daysCount);
  const write = await measure(source, async ({ url }) => {
    await send(url, bodies);
    // A restore also ends with its samples in parts.
    const flushed = await fetch(`${url}/internal/flush`, { method: 'POST' });
    if (!flushed.ok) throw new Error(`the flush was answered by ${flushed.status}: ${await flushed.text()}`);
    return { cpuSeconds: 0, peakBytes: 0 };
  });
  const [backup, restore]: [StepCost[], StepCost[]] = [[], []];
  for (let round = 1; round <= options.rounds; round++) {
    progress(`backup: ${name}, round ${round} of ${options.rounds}`);
    backup.push(await measure(source, ({ url }) => timbala('backup', `--to=${saved}`, `--http-addr=${url}`)));
    const step = ({ url }: ServerProcess) => timbala('restore', `--from=${saved}`, `--http-addr=${url}`);
    restore.push(await measure(restored, step, ({ url }) => compare(saved, url)));
    for (const directory of [saved, restored]) removeDirectory(directory);
  }
  removeDirectory(source);
  return { samplesCount, steps: { 'remote write': [write], backup, restore } };
}

const cpuOf = (costs: readonly StepCost[]): number => median(costs.map(({ cpuSeconds }) => cpuSeconds));
const peakOf = (costs: readonly StepCost[], who: keyof StepCost['peakBytes']): number =>
  median(costs.map(({ peakBytes }) => peakBytes[who]));

/** Runs `use` with an address that leads to the node, and resolves with the bytes that were sent there. */
async function bytesSentTo(url: string, use: (url: string) => Promise<unknown>): Promise<number> {
  const { hostname, port } = new URL(url);
  let bytesCount = 0;
  const relay = createServer((client) => {
    client.on('data', ({ length }) => (bytesCount += length));
    // The command reports a broken connection.
    pipeline(client, connect(Number(port), hostname), client, () => undefined);
  });
  await once(relay.listen(0, hostname), 'listening');
  await use(`http://${hostname}:${(relay.address() as AddressInfo).port}`).finally(() => relay.close());
  return bytesCount;
}

/** What the command sends to one node counts, and what the nodes send each other. */
async function benchFive(options: BenchOptions): Promise<Row[]> {
  const [source, saved, directory] = ['source', 'saved', 'five'].map((each) => join(options.workDirectory, each)) as [
    string,
    string,
    string,
  ];
  progress('backup: a restore into five nodes');
  await measure(source, async ({ url }) => {
    await send(url, loadOf(options, 2).bodies);
    return timbala('backup', `--to=${saved}`, `--http-addr=${url}`);
  });
  const cluster = await LocalCluster.start({ directory, nodesCount: 5 });
  try {
    const { url } = present(cluster.nodes[0], 'a node');
    const betweenNodes = async (): Promise<number> => {
      // New members compare all their partitions, which takes megabytes too.
      await untilFilled(cluster);
      return (await Promise.all(cluster.nodes.map(backgroundBytes))).reduce((sum, bytesCount) => sum + bytesCount);
    };
    const before = await betweenNodes();
    const direct = await bytesSentTo(url, (relayed) => timbala('restore', `--from=${saved}`, `--http-addr=${relayed}`));
    const sentBytes = direct + (await betweenNodes()) - before;
    await compare(saved, url);
    const measurements = new Measurements();
    const savedBytes = directoryBytes(saved);
    measurements.add('B five nodes: size of the backup', 'MB', 'timbala', savedBytes / 1e6);
    measurements.add(
      'F3 five nodes: bytes that a restore sends them, against the backup',
      '×',
      'timbala',
      sentBytes / savedBytes,
    );
    return measurements.rows();
  } finally {
    await cluster.kill();
    for (const each of [source, saved, directory]) removeDirectory(each);
  }
}

async function benchOne(options: BenchOptions): Promise<Row[]> {
  const measurements = new Measurements();
  const add = (what: string, unit: string, value: number): void => measurements.add(what, unit, 'timbala', value);
  const [ofSmall, ofLarge] = [await measureSize(options, small), await measureSize(options, large)];
  for (const [{ name }, { samplesCount, steps }] of [
    [small, ofSmall],
    [large, ofLarge],
  ] as const) {
    add(`B ${name}: samples`, 'M', samplesCount / 1e6);
    for (const [step, costs] of Object.entries(steps)) {
      add(`B ${name}, ${step}: samples per CPU-second`, 'M/s', samplesCount / cpuOf(costs) / 1e6);
      add(`B ${name}, ${step}: highest memory of the node`, 'MiB', peakOf(costs, 'node') / mib);
      if (step === 'remote write') continue;
      add(`B ${name}, ${step}: highest memory of the command`, 'MiB', peakOf(costs, 'command') / mib);
    }
  }
  const share = cpuOf(ofLarge.steps.restore) / cpuOf(ofLarge.steps['remote write']);
  add(`B1 ${large.name}: CPU time of restore against remote write`, '×', share);
  for (const step of ['backup', 'restore'] as const) {
    for (const who of ['node', 'command'] as const) {
      const growth = peakOf(ofLarge.steps[step], who) / peakOf(ofSmall.steps[step], who);
      add(`B2 ${large.name} against ${small.name}, ${step}: highest memory of the ${who}`, '×', growth);
    }
  }
  return measurements.rows();
}

export async function benchBackup(options: BenchOptions, scenario: RegExp): Promise<Row[]> {
  const rows = scenario.test('one node') ? await benchOne(options) : [];
  return scenario.test('five nodes') ? [...rows, ...(await benchFive(options))] : rows;
}

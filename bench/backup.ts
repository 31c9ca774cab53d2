// What `timbala backup` and `timbala restore` cost at two sizes, beside remote write of the same samples. CPU time is that of
// the node and the command together. Each step has a new node, so that its highest memory belongs to this step alone.
// The scenario `five` counts the bytes that a restore sends to five nodes.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { dayMs, mib, minuteMs, present } from '../src/base/index.ts';
import { LocalCluster } from '../test/support/local-cluster.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { repositoryRoot, timbalaLaunch } from '../test/support/servers.ts';
import { directoryBytes } from '../test/support/usage.ts';
import { type CommandCost, runCommand } from './command.ts';
import { backgroundBytes, untilFilled } from './fill.ts';
import { loadDefaults, type PreparedLoad, prepareLoad } from './load/generator.ts';
import { send } from './load/sender.ts';
import { seriesPerTarget } from './load/target.ts';
import { post } from './node-calls.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, rotated, scaled, type Version } from './run.ts';

const seriesCount = 3000;
const intervalMs = minuteMs;
const quietTimeoutMs = minuteMs;
const endMs = Math.floor(loadEndMs / dayMs) * dayMs;

interface StepCost {
  readonly cpuSeconds: number;
  readonly peakBytes: { readonly node: number; readonly command: number };
}

type Loads = Readonly<Record<'day' | 'tenDays', PreparedLoad>>;
type SizeCosts = Readonly<Record<'remote write' | 'backup' | 'restore', StepCost>>;

const compare = (saved: string, url: string): Promise<CommandCost> =>
  runCommand(repositoryRoot, ['compare', saved, url, `--end=${new Date(endMs - 1).toISOString()}`]);
const backUp = (checkout: string, saved: string, url: string): Promise<CommandCost> =>
  runCommand(checkout, ['backup', `--to=${saved}`, `--http-addr=${url}`]);
const restore = (checkout: string, saved: string, url: string): Promise<CommandCost> =>
  runCommand(checkout, ['restore', `--from=${saved}`, `--http-addr=${url}`]);

const directoriesOf = ({ workDirectory }: BenchOptions, { name }: Version) => ({
  source: join(workDirectory, `${name}-source`),
  saved: join(workDirectory, `${name}-saved`),
  restored: join(workDirectory, `${name}-restored`),
});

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
  checkout: string,
  directory: string,
  step: (node: ServerProcess) => Promise<CommandCost>,
  check?: (node: ServerProcess) => Promise<unknown>,
): Promise<StepCost> {
  const node = await ServerProcess.start(await timbalaLaunch({ directory }, checkout));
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

async function measureSize(options: BenchOptions, version: Version, { bodies }: PreparedLoad): Promise<SizeCosts> {
  const { checkout } = version;
  const { source, saved, restored } = directoriesOf(options, version);
  const costs = {
    'remote write': await measure(checkout, source, async ({ url }) => {
      await send(url, bodies);
      // A restore also ends with its samples in parts.
      await post(url, '/internal/flush');
      return { cpuSeconds: 0, peakBytes: 0 };
    }),
    backup: await measure(checkout, source, ({ url }) => backUp(checkout, saved, url)),
    restore: await measure(
      checkout,
      restored,
      ({ url }) => restore(checkout, saved, url),
      ({ url }) => compare(saved, url),
    ),
  };
  for (const directory of [source, saved, restored]) removeDirectory(directory);
  return costs;
}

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
async function measureFive(options: BenchOptions, version: Version, into: Measurements): Promise<void> {
  const { name, checkout } = version;
  const { source, saved, restored } = directoriesOf(options, version);
  progress(`backup: a restore into five nodes, ${name}`);
  await measure(checkout, source, async ({ url }) => {
    await send(url, loadOf(options, 2).bodies);
    return backUp(checkout, saved, url);
  });
  const cluster = await LocalCluster.start({ directory: restored, nodesCount: 5, checkout });
  try {
    const { url } = present(cluster.nodes[0], 'a node');
    const betweenNodes = async (): Promise<number> => {
      // New members compare all their partitions, which takes megabytes too.
      await untilFilled(cluster);
      return (await Promise.all(cluster.nodes.map(backgroundBytes))).reduce((sum, bytesCount) => sum + bytesCount);
    };
    const before = await betweenNodes();
    const direct = await bytesSentTo(url, (relayed) => restore(checkout, saved, relayed));
    const sentBytes = direct + (await betweenNodes()) - before;
    await compare(saved, url);
    const savedBytes = directoryBytes(saved);
    into.add('B five nodes: size of the backup', 'MB', name, savedBytes / 1e6);
    into.add('F3 five nodes: bytes that a restore sends them, against the backup', '×', name, sentBytes / savedBytes);
  } finally {
    await cluster.kill();
    for (const directory of [source, saved, restored]) removeDirectory(directory);
  }
}

/** One round of both sizes. */
async function measureOne(options: BenchOptions, version: Version, loads: Loads, into: Measurements): Promise<void> {
  const add = (what: string, unit: string, value: number): void => into.add(what, unit, version.name, value);
  const costsOf = async (name: string, load: PreparedLoad): Promise<SizeCosts> => {
    const costs = await measureSize(options, version, load);
    add(`B ${name}: samples`, 'M', load.samplesCount / 1e6);
    for (const [step, { cpuSeconds, peakBytes }] of Object.entries(costs)) {
      add(`B ${name}, ${step}: samples per CPU-second`, 'M/s', load.samplesCount / cpuSeconds / 1e6);
      add(`B ${name}, ${step}: highest memory of the node`, 'MiB', peakBytes.node / mib);
      if (step === 'remote write') continue;
      add(`B ${name}, ${step}: highest memory of the command`, 'MiB', peakBytes.command / mib);
    }
    return costs;
  };
  const small = await costsOf('a day', loads.day);
  const large = await costsOf('ten days', loads.tenDays);
  const share = large.restore.cpuSeconds / large['remote write'].cpuSeconds;
  add('B1 ten days: CPU time of restore against remote write', '×', share);
  for (const step of ['backup', 'restore'] as const) {
    for (const who of ['node', 'command'] as const) {
      const growth = large[step].peakBytes[who] / small[step].peakBytes[who];
      add(`B2 ten days against a day, ${step}: highest memory of the ${who}`, '×', growth);
    }
  }
}

export async function benchBackup(
  options: BenchOptions,
  versions: readonly Version[],
  scenario: RegExp,
): Promise<Row[]> {
  const measurements = new Measurements();
  if (scenario.test('one node')) {
    const loads = { day: loadOf(options, 1), tenDays: loadOf(options, 10) };
    for (let round = 0; round < options.rounds; round++) {
      progress(`backup: round ${round + 1} of ${options.rounds}`);
      // Versions run at the same time, because the speed of a shared machine changes from one step to the next.
      await Promise.all(rotated(versions, round).map((version) => measureOne(options, version, loads, measurements)));
    }
  }
  if (scenario.test('five nodes')) for (const version of versions) await measureFive(options, version, measurements);
  return measurements.rows();
}

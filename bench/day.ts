// D1 to D5: what an ordinary day costs. Each *setup* is a Prometheus, a node or three nodes, with an Alertmanager. It begins with an hour
// of samples in memory, scrapes, evaluates the rules of kube-prometheus, and gets a new pod and three panels each minute.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, mib, minuteMs, present, windowMs } from '../src/base/index.ts';
import { connectionClasses } from '../src/cluster/peers/classes.ts';
import type { LoadSize } from '../test/day/load.ts';
import { drawPanel, ordinarySize, panels } from '../test/day/ordinary-load.ts';
import { type Server, ServerRoom, startAll } from '../test/day/servers.ts';
import { type Ending, withEnding } from '../test/scrape/support.ts';
import { removeDirectory } from '../test/support/processes.ts';
import { PrometheusApi } from '../test/support/prometheus-api.ts';
import { threadsOf, type ThreadUsage, writtenBytes } from '../test/support/usage.ts';
import { DayTargets } from './load/day-targets.ts';
import { send } from './load/sender.ts';
import { metricsAt } from './node-calls.ts';
import { median, progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled, type Version } from './run.ts';

const shapes = ['one node', 'three nodes'] as const;
type Shape = (typeof shapes)[number];

interface Setup {
  /** Its column. */
  readonly name: string;
  /** Its rows. One Prometheus is compared with both shapes. */
  readonly shapes: readonly Shape[];
  make(room: ServerRoom, shiftMs: number): Promise<Server[]>;
}

interface RunningSetup extends Setup {
  readonly servers: readonly Server[];
  readonly threads: Map<string, ThreadUsage>;
  /** Of its largest server, by the minute. */
  readonly residentBytes: number[];
}

const loads = {
  small: { targetsFactor: 1, settleMinutes: 10, measuredMinutes: 5 },
  large: { targetsFactor: 10, settleMinutes: 5, measuredMinutes: 3 },
};
type LoadName = keyof typeof loads;

/** By name, what some servers have used or done since their start, in the unit that a minute of it has. */
type Totals = Map<string, { readonly unit: string; readonly value: number }>;

const cpu = 'CPU time';
const memory = 'memory of each';
const requests = 'requests between members';

/** `threads`: all that were ever seen, by id, so that one which ends takes nothing away. */
async function totalsOf(servers: readonly Server[], threads: Map<string, ThreadUsage>): Promise<Totals> {
  const totals: Totals = new Map();
  const add = (what: string, unit: string, value: number): unknown =>
    totals.set(what, { unit, value: value + (totals.get(what)?.value ?? 0) });
  const addCpu = (what: string, seconds: number): unknown => add(what, '% of a core', (100 * seconds) / 60);
  for (const { process, url, isPrometheus } of servers) {
    addCpu(cpu, process.cpuSeconds());
    add('written to the disk', 'MB a minute', writtenBytes(process.pid) / 1e6);
    const page = await metricsAt(url);
    add('evaluations of rules', 'a minute', page(`${isPrometheus ? 'prometheus' : 'timbala'}_rule_evaluations_total`));
    if (isPrometheus) continue;
    add('syncs of the WAL', 'a minute', page('timbala_log_commits_total'));
    for (const kind of servers.length > 1 ? connectionClasses : []) {
      const count = page('timbala_peer_requests_sent_total', `"${kind}"`);
      for (const what of [requests, `${requests}, ${kind}`]) add(what, 'a minute', count);
    }
    for (const [id, thread] of threadsOf(process.pid)) threads.set(id, thread);
  }
  for (const { name, cpuSeconds } of threads.values()) if (cpuSeconds > 0) addCpu(`thread ${name}`, cpuSeconds);
  return totals;
}

function idOf(load: LoadName, shape: Shape, what: string): string {
  if (load === 'large') return what === cpu ? 'D5' : 'D';
  return { [cpu]: shape === 'one node' ? 'D1' : 'D2', [memory]: 'D3', [requests]: 'D4' }[what] ?? 'D';
}

/** A server that does less must not win. */
async function checkScrapes(name: string, server: Server, { podsCount, hostsCount }: LoadSize): Promise<void> {
  const found = await new PrometheusApi(server.url).raw('up{job=~"pods|node-exporter"}[20s]', server.nowMs());
  if (found.length < podsCount + hostsCount) progress(`SCRAPES ARE MISSING: ${name} has ${found.length} targets`);
}

async function start(t: Ending, folder: string, setup: Setup, targets: DayTargets): Promise<Server[]> {
  removeDirectory(folder);
  // For nodes, a window begins just before the history. Otherwise the results would depend on the time of day.
  const servers = await setup.make(new ServerRoom(t, folder), -((Date.now() - hourMs - minuteMs) % windowMs));
  await startAll(servers, { files: () => ({ 'prometheus.yml': {} }) });
  const { url, shiftMs } = present(servers[0], 'a server');
  await send(url, targets.history(shiftMs));
  for (const server of servers) server.takeFiles(targets);
  return servers;
}

/** Runs these setups side by side. */
async function measure(
  t: Ending,
  { workDirectory, scale }: BenchOptions,
  load: LoadName,
  size: LoadSize,
  setups: readonly Setup[],
  into: Measurements,
): Promise<void> {
  const targets = await DayTargets.start(t, size);
  const running: RunningSetup[] = [];
  for (const setup of setups) {
    progress(`day, ${load}: starting ${setup.name}, ${setup.shapes[0]}`);
    const servers = await start(t, join(workDirectory, `setup-${running.length}`), setup, targets);
    running.push({ ...setup, servers, threads: new Map(), residentBytes: [] });
  }
  const live = async (minutesCount: number): Promise<Totals[]> => {
    for (let minute = 0; minute < minutesCount; minute++) {
      const ended = sleep(minuteMs);
      targets.replacePod();
      for (const { servers, residentBytes } of running) {
        for (const server of servers) server.takeFiles(targets);
        const asked = present(servers[minute % servers.length], 'a server');
        await Promise.all(panels.map((panel) => drawPanel(asked, panel, asked.nowMs())));
        residentBytes[minute] = Math.max(...servers.map(({ process }) => process.memory().residentBytes));
      }
      await ended;
    }
    return Promise.all(running.map(({ servers, threads }) => totalsOf(servers, threads)));
  };
  const before = await live(scaled(loads[load].settleMinutes, scale));
  progress(`day, ${load}: measuring`);
  const minutesCount = scaled(loads[load].measuredMinutes, scale);
  const after = await live(minutesCount);
  for (const [index, { name, servers, residentBytes, ...setup }] of running.entries()) {
    await checkScrapes(name, present(servers[0], 'a server'), size);
    for (const shape of setup.shapes) {
      const add = (what: string, unit: string, value: number): void =>
        into.add(`${idOf(load, shape, what)} ${shape}: ${what}`, unit, name, value);
      add(memory, 'MiB', median(residentBytes.slice(0, minutesCount)) / mib);
      for (const [what, { unit, value }] of after[index] ?? [])
        add(what, unit, (value - (before[index]?.get(what)?.value ?? 0)) / minutesCount);
    }
  }
}

/** One round. `scale` shortens it, and leaves the load as it is. `prometheus`: its program, if there is one. */
export async function benchDay(
  options: BenchOptions,
  versions: readonly Version[],
  prometheus: string | undefined,
  load: LoadName,
): Promise<Row[]> {
  const setups = shapes.flatMap((shape) =>
    versions.map(({ name, checkout }): Setup => ({
      name,
      shapes: [shape],
      make: async (room, shiftMs) =>
        shape === 'one node' ? [await room.singleNode({ checkout, shiftMs })] : room.cluster({ checkout, shiftMs }),
    })),
  );
  if (prometheus)
    setups.push({ name: 'prometheus', shapes, make: async (room) => [await room.prometheus([], prometheus)] });
  const usual = await withEnding(ordinarySize);
  const { targetsFactor } = loads[load];
  const size = { ...usual, podsCount: targetsFactor * usual.podsCount, hostsCount: targetsFactor * usual.hostsCount };
  const into = new Measurements();
  for (const together of load === 'small' ? [setups] : setups.map((setup) => [setup]))
    await withEnding((t) => measure(t, options, load, size, together, into));
  return into.rows();
}

// The run for leaks: a single node and a cluster scrape pods that are replaced as fast as the nodes follow, with reloads and flushes
// between. After 2,000 and after 20,000 of them, each node must have about the same live heaps, timers and descriptors.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { mib, secondMs } from '../../src/base/index.ts';
import { eventually } from '../scrape/support.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import type { Setting } from './day.ts';
import type { Finding } from './findings.ts';
import { Load, type LoadSize } from './load.ts';
import { QuietWatch } from './quiet.ts';
import { type Server, ServerRoom, startAll } from './servers.ts';

const size: LoadSize = {
  scrapeIntervalMs: 5 * secondMs,
  ruleIntervalMs: 10 * secondMs,
  podsCount: 10,
  hostsCount: 2,
  queuesCount: 1,
  moreText: () => '',
  moreRules: {},
};
const firstCount = 2000;
const lastCount = 20_000;
const rolloutCount = 1000;
const flushEveryCount = 2000;
/** Growth that is no leak: compiled code and the lists of recent queries take up to 3 MiB. A target that stays would take some KiB. */
const slack = { 'heap bytes': 4 * mib, timers: 50, descriptors: 30 };
/** These threads live as long as the node. Others come and go, and are compared if they are there both times. */
const lastingRoles = ['main', 'ingester', 'scrape', 'rules', 'query'];

type Usage = Map<string, { readonly unit: keyof typeof slack; readonly amount: number }>;

/** Without those of data files that exist, whose number follows flushes and merges. */
function descriptorsCountOf(pid: number): number {
  const isCounted = (name: string): boolean => {
    try {
      return !/\/parts\/.*(?<!\(deleted\))$/.test(readlinkSync(`/proc/${pid}/fd/${name}`));
    } catch {
      // It was closed meanwhile.
      return false;
    }
  };
  return readdirSync(`/proc/${pid}/fd`).filter(isCounted).length;
}

async function usageOf({ folder, process: { pid } }: Server): Promise<Usage> {
  const file = join(folder, 'threads');
  writeFileSync(file, '');
  process.kill(pid, 'SIGUSR2');
  const read = () =>
    (readFileSync(file, 'utf8').match(/.+\n/g) ?? []).map(
      (line) => JSON.parse(line) as { role: string; heapBytes: number; timersCount: number },
    );
  await eventually(() =>
    assert.deepEqual(
      lastingRoles.filter((role) => !read().some((thread) => thread.role === role)),
      [],
    ),
  );
  // Busy threads report later.
  for (let count = 0; count < read().length; await sleep(size.scrapeIntervalMs)) count = read().length;
  const usage: Usage = new Map([['the process', { unit: 'descriptors', amount: descriptorsCountOf(pid) }]]);
  for (const [role, threads] of Map.groupBy(read(), (thread) => thread.role)) {
    usage.set(`the heap of ${role}`, {
      unit: 'heap bytes',
      amount: Math.max(...threads.map(({ heapBytes }) => heapBytes)),
    });
    usage.set(`the timers of ${role}`, {
      unit: 'timers',
      amount: Math.max(...threads.map(({ timersCount }) => timersCount)),
    });
  }
  return usage;
}

/** Until each node shows these pods as up, and no others. */
async function followed(nodes: readonly Server[], { pods }: Load): Promise<void> {
  const expected = pods.map(({ name }) => `${name} 1`).sort();
  for (const node of nodes) {
    await eventually(async () => {
      const { data } = await new PrometheusApi(node.url).query({ query: 'up{job="pods"}', timeMs: node.nowMs() });
      const shown =
        data?.resultType === 'vector'
          ? data.result.map(({ metric, value }) => `${metric['instance']} ${value[1]}`)
          : [];
      const isEqual = shown.sort().join() === expected.join();
      if (!isEqual) await sleep(size.scrapeIntervalMs / 4);
      assert.ok(isEqual, `${node.name} shows ${shown.length} pods, which are not the ${pods.length} that run`);
    });
  }
}

export async function runLeaks({ t, folder, names, findings, checkout }: Setting): Promise<void> {
  const load = await Load.start(size, names);
  const room = new ServerRoom(t, folder);
  const settings = {
    checkout,
    nodeOptions: [
      `--import=${import.meta.resolve('./leak-probe.mjs')}`,
      '--expose-gc',
      '--disable-warning=ExperimentalWarning',
    ],
  };
  const nodes = [await room.singleNode(settings), ...(await room.cluster(settings))];
  await startAll(nodes, load);
  await followed(nodes, load);
  const watches = nodes.map((node) => new QuietWatch(node));
  let replacedCount = 0;
  const readLogs = (isDisturbed: boolean): void => findings.add(watches.flatMap((watch) => watch.readLog(isDisturbed)));

  async function rollOut(podsCount: number): Promise<void> {
    const old = load.pods.splice(0);
    while (load.pods.length < podsCount) load.pods.push(await load.startExporter(load.newName('pod')));
    for (const node of nodes) node.takeFiles(load);
    await followed(nodes, load);
    for (const pod of old) pod.stop();
    readLogs(false);
  }

  async function usageAfter(count: number): Promise<Usage[]> {
    while (replacedCount < count) {
      replacedCount += rolloutCount;
      load.jobKeys.set('pods', { sample_limit: 1000 + replacedCount });
      load.groups.set('changing', [{ record: `job:${load.newName('pods')}:count`, expr: 'count(up)' }]);
      await rollOut(rolloutCount);
      if (replacedCount % flushEveryCount !== 0) continue;
      await Promise.all(nodes.map((node) => node.post('/internal/flush')));
      findings.note(`${replacedCount} targets are replaced`);
    }
    // With many pods, a member's usage would depend on how many it has taken over from those that were probed before it.
    await rollOut(size.podsCount);
    // Connections close, and the series of the last rule end.
    await sleep(3 * size.ruleIntervalMs);
    readLogs(false);
    const usages = [];
    for (const node of nodes) usages.push(await usageOf(node));
    // Walking its heaps pauses a member, on a slow machine for so long that its peers end their connections.
    await sleep(size.ruleIntervalMs);
    readLogs(true);
    return usages;
  }

  const first = await usageAfter(firstCount);
  const last = await usageAfter(lastCount);
  for (const [index, node] of nodes.entries()) {
    const leaks: Finding[] = [];
    for (const [subject, { unit, amount }] of last[index] ?? []) {
      const before = first[index]?.get(subject)?.amount;
      if (before === undefined) continue;
      const detail = `${before} ${unit}, then ${amount}`;
      findings.note(`${node.name}, ${subject}: ${detail}`);
      if (amount > before + slack[unit]) leaks.push({ server: node.name, kind: 'leaks', subject, detail });
    }
    findings.add(leaks);
  }
}

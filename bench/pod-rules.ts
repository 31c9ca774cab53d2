// A2: the rules of kube-prometheus over 1,000 pods, every 6 s. Three pods are replaced in each round. All servers run side by side.
//
// A3 is the same with a full collection every second. V8 then drops the optimized code of each closure that has no instance. So a function
// that is optimized in round after round is a closure which runs for each series, and should be a method (docs/contributing.md).
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { secondMs, sumOf } from '../src/base/index.ts';
import { kubePrometheusGroups } from '../test/day/ordinary-load.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { KubernetesSite, rulesLayout } from './load/kubernetes-site.ts';
import { send } from './load/sender.ts';
import { metricsAt } from './node-calls.ts';
import type { Peer } from './peer.ts';
import { progress } from './report.ts';
import type { BenchOptions, Measurements } from './run.ts';
import { type Started, withArguments, withGroup } from './side-by-side.ts';

const intervalMs = 6 * secondMs;
const historyScrapesCount = 60;
/** In evaluations of all rules. Until the first number, nodes compile their code. */
const unsteadyCount = 8;
const measuredCount = 5;

/** Resolves when the servers have got so many further scrapes, each at its time. */
type Live = (scrapesCount: number) => Promise<void>;

async function withPods(
  options: BenchOptions,
  peers: readonly Peer[],
  use: (group: readonly Started[], live: Live) => Promise<void>,
) {
  const files = Object.entries(kubePrometheusGroups()).map(([name, groups]) => {
    const path = join(options.workDirectory, name);
    writeFileSync(path, JSON.stringify({ groups: groups.map((group) => ({ ...group, interval: `${intervalMs}ms` })) }));
    return path;
  });
  await withGroup(options, withArguments(peers, {}, JSON.stringify({ rule_files: files })), async (group) => {
    const layout = { ...rulesLayout(options.scale), intervalMs };
    const pods = new KubernetesSite(options.seed, layout, Date.now() - historyScrapesCount * intervalMs);
    const scrape = async (count: number): Promise<void> => {
      const bodies = pods.advance(count);
      for (const { server } of group) await send(server.url, bodies);
    };
    const live: Live = async (count) => {
      for (let done = 0; done < count; done++) {
        await sleep(Math.max(0, pods.timeMs + intervalMs - Date.now()));
        await scrape(1);
      }
    };
    await scrape(historyScrapesCount);
    await live(unsteadyCount);
    await use(group, live);
  });
}

async function evaluationsCount({ peer, server }: Started): Promise<number> {
  return (await metricsAt(server.url))(`${peer.isOurs ? 'timbala' : peer.name}_rule_evaluations_total`);
}

export function measurePodRules(options: BenchOptions, peers: readonly Peer[], into: Measurements): Promise<void> {
  return withPods(options, peers, async (group, live) => {
    for (let round = 0; round < options.rounds; round++) {
      progress(`A2: round ${round + 1} of ${options.rounds}`);
      const before = await Promise.all(group.map(evaluationsCount));
      const meters = group.map(({ server: { pid } }) => ({
        all: cpuMeter(pid),
        rules: cpuMeter(pid, (name) => name === 'rules'),
      }));
      await live(measuredCount);
      for (const [at, started] of group.entries()) {
        const { name, isOurs } = started.peer;
        const add = (what: string, unit: string, total = NaN): void =>
          into.add(`A2 pods: ${what}`, unit, name, total / measuredCount);
        add('CPU time of a round', 'ms', meters[at]?.all());
        if (isOurs) add('CPU time of the rules thread', 'ms', meters[at]?.rules());
        add('evaluations', 'a round', (await evaluationsCount(started)) - (before[at] ?? NaN));
      }
    }
  });
}

export function countOptimizations(options: BenchOptions, peers: readonly Peer[], into: Measurements): Promise<void> {
  const environment = { NODE_OPTIONS: `--import=${import.meta.resolve('./load/forced-collections.mjs')}` };
  const collecting = peers.map((peer): Peer => ({
    ...peer,
    launch: (given) => peer.launch({ ...given, environment }),
  }));
  return withPods(options, collecting, async (group, live) => {
    const logOf = ({ server }: Started): string => readFileSync(server.logFile, 'latin1');
    const lengths = group.map((each) => logOf(each).length);
    await live(measuredCount);
    for (const [at, started] of group.entries()) {
      const optimized = logOf(started)
        .slice(lengths[at])
        .matchAll(/completed compiling \S+ <JSFunction (.*?)>/g);
      const byFunction = Map.groupBy(optimized, ([, name]) => name)
        .values()
        .toArray();
      const repeated = byFunction.filter(({ length }) => length >= measuredCount).sort((a, b) => b.length - a.length);
      progress(
        `A3 ${started.peer.name}: ${repeated
          .slice(0, 10)
          .map((each) => `${each.length} × ${each[0]?.[1]}`)
          .join(', ')}`,
      );
      const perRound = sumOf(byFunction, ({ length }) => length) / measuredCount;
      into.add('A3 optimizations after forced collections', 'a round', started.peer.name, perRound);
    }
  });
}

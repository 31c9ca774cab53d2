// W3: the rules of kube-prometheus over a site whose series they find, from the moment at which they are loaded. A *round* is one
// evaluation of all groups.
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, secondMs } from '../src/base/index.ts';
import { kubePrometheusGroups } from '../test/day/ordinary-load.ts';
import type { Ending } from '../test/scrape/support.ts';
import { KubernetesSite, rulesLayout, siteIntervalMs } from './load/kubernetes-site.ts';
import { send } from './load/sender.ts';
import { report, type Trial, type WideSite } from './wide-site.ts';

const roundMs = minuteMs;
const historyScrapesCount = 40;
/** So the members get about a quarter of the machine while one of them is at work. */
const burnersPerCpu = 3;

/** Sends each scrape when its time has passed, until `signal`. */
async function scrapeSteadily(site: WideSite, pods: KubernetesSite, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    if (site.nowMs() < pods.timeMs + siteIntervalMs) await sleep(100);
    else await send(site.store.writeUrls, pods.advance(1));
  }
}

/** The processes also end by themselves, in case the benchmark is killed. */
function saturate(t: Ending, durationMs: number): void {
  for (let count = 0; count < burnersPerCpu * availableParallelism(); count++) {
    const burner = spawn(process.execPath, ['-e', `while (performance.now() < ${durationMs});`], { stdio: 'ignore' });
    t.after(() => void burner.kill());
  }
}

async function measureRounds(trial: Trial, isSaturated: boolean): Promise<void> {
  const { site, options, t } = trial;
  const { store, servers } = site;
  const usual = await site.spent(() => sleep(siteIntervalMs));
  const groupsByFile = Object.entries(kubePrometheusGroups());
  const config = { global: { evaluation_interval: `${roundMs}ms` }, rule_files: groupsByFile.map(([name]) => name) };
  const files = {
    ...Object.fromEntries(groupsByFile.map(([name, groups]) => [name, { groups }])),
    'prometheus.yml': config,
  };
  const measure = async (prefix: string, durationMs: number): Promise<void> => {
    const counters = {
      reads: 'cluster_read_plans',
      evaluations: 'rule_evaluations',
      'slots missed': 'rule_slots_missed',
    };
    const count = (): Promise<number[]> =>
      Promise.all(Object.values(counters).map((name) => store.counter(`timbala_${name}_total`)));
    const add: Trial['add'] = (what, unit, value) => trial.add(prefix + what, unit, value);
    const before = await count();
    report({ add }, await site.spent(() => sleep(durationMs), usual));
    const after = await count();
    for (const [i, what] of Object.keys(counters).entries()) add(what, 'count', (after[i] ?? 0) - (before[i] ?? 0));
  };
  if (isSaturated) saturate(t, 2 * roundMs + 10 * secondMs);
  const first = measure('first two rounds, ', 2 * roundMs);
  await sleep(secondMs);
  for (const server of servers) server.takeFiles({ files: () => files });
  await first;
  if (isSaturated) return;
  // Groups that are late catch up meanwhile.
  await sleep(roundMs / 2);
  for (let round = 0; round < options.rounds; round++) await measure('', roundMs);
}

export async function measureRules(trial: Trial, isSaturated: boolean): Promise<void> {
  const { site, options } = trial;
  const pods = new KubernetesSite(
    options.seed,
    rulesLayout(options.scale),
    site.nowMs() - historyScrapesCount * siteIntervalMs,
  );
  await send(site.store.writeUrls, pods.advance(historyScrapesCount));
  await site.store.quiet();
  const stop = new AbortController();
  await Promise.all([
    scrapeSteadily(site, pods, stop.signal),
    measureRounds(trial, isSaturated).finally(() => stop.abort()),
  ]);
}

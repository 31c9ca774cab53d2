// W3: the rules of kube-prometheus over a site whose series they find, from the moment at which they are loaded. A *round* is one
// evaluation of all groups. The first two are measured together, and then each steady one.
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, secondMs } from '../src/base/index.ts';
import { kubePrometheusGroups } from '../test/day/ordinary-load.ts';
import type { Ending } from '../test/scrape/support.ts';
import { KubernetesSite, rulesLayout, siteIntervalMs } from './load/kubernetes-site.ts';
import { send } from './load/sender.ts';
import { beyond, report, type Spent, type Trial, type WideSite } from './wide-site.ts';

/** A saturated machine needs longer for a round. */
const roundsMs = { usual: 30 * secondMs, saturated: minuteMs };
/** Until then the members compile their code, and a round costs about 1.4 times as much. */
const firstSteadyRound = 5;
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

const counters = { reads: 'cluster_read_plans', evaluations: 'rule_evaluations', 'slots missed': 'rule_slots_missed' };

function takeRules({ servers }: WideSite, byFile: Readonly<Record<string, readonly object[]>>, roundMs: number): void {
  const files = Object.fromEntries(Object.entries(byFile).map(([name, groups]) => [name, { groups }]));
  const config = { global: { evaluation_interval: `${roundMs}ms` }, rule_files: Object.keys(files) };
  for (const server of servers) server.takeFiles({ files: () => ({ ...files, 'prometheus.yml': config }) });
}

async function measureRounds(trial: Trial, isSaturated: boolean): Promise<void> {
  const { site, options, t } = trial;
  const roundMs = isSaturated ? roundsMs.saturated : roundsMs.usual;
  const count = (): Promise<number[]> =>
    Promise.all(Object.values(counters).map((name) => site.store.counter(`timbala_${name}_total`)));
  const measured: { readonly add: Trial['add']; readonly spent: Spent }[] = [];
  const measure = async (prefix: string, work: () => Promise<unknown>): Promise<void> => {
    const add: Trial['add'] = (what, unit, value) => trial.add(prefix + what, unit, value);
    const before = await count();
    measured.push({ add, spent: await site.spent(work) });
    const after = await count();
    for (const [i, what] of Object.keys(counters).entries()) add(what, 'count', (after[i] ?? 0) - (before[i] ?? 0));
  };
  if (isSaturated) saturate(t, 2 * roundMs);
  await measure('first two rounds, ', () => (takeRules(site, kubePrometheusGroups(), roundMs), sleep(2 * roundMs)));
  if (!isSaturated) {
    await sleep((firstSteadyRound - 3) * roundMs);
    for (let round = 0; round < options.rounds; round++) await measure('', () => sleep(roundMs));
  }
  // The load without rules comes last. At first, members compare the history and compile their code, which would make rules seem cheap.
  takeRules(site, {}, roundMs);
  await sleep(10 * secondMs);
  const usual = await site.spent(() => sleep(siteIntervalMs));
  for (const { add, spent } of measured) report({ add }, beyond(spent, usual));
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

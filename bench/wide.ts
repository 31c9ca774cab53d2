// W1 to W5: what queries and rules cost with more members than copies, while samples arrive. Sites run one after the other, because two
// clusters of eight would take each other's processors.
import { setTimeout as sleep } from 'node:timers/promises';
import { dayMs, hourMs, minuteMs, secondMs } from '../src/base/index.ts';
import { withEnding } from '../test/scrape/support.ts';
import { PrometheusApi } from '../test/support/prometheus-api.ts';
import { Containers, containersMetric, namespacesCount } from './load/containers.ts';
import { send } from './load/sender.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled, scrapeIntervalMs, type Version } from './run.ts';
import type { StoreKind } from './stores.ts';
import { measureRules } from './wide-rules.ts';
import { beyond, report, type Trial, WideSite } from './wide-site.ts';

const sizes = { 'one node': 1, 'three members': 3, 'five members': 5, 'eight members': 8 };
const seriesPerWrite = 2000;
const writeLagMs = 5 * secondMs;
const yearsMs = 3650 * dayMs;

interface Panel {
  readonly query: string;
  readonly rangeMs: number;
  readonly stepMs: number;
  /** How often a round draws it. One query would be lost in the variation of the idle load. */
  readonly drawsCount: number;
}

const timesUntil = (endMs: number, rangeMs: number, stepMs: number): number[] =>
  Array.from({ length: rangeMs / stepMs }, (_, index) => endMs - rangeMs + (index + 1) * stepMs);

/** Writes each series once in a scrape interval, from the one after `lastMs` on, until `signal`. */
async function writeSteadily(
  site: WideSite,
  containers: Containers,
  lastMs: number,
  signal: AbortSignal,
): Promise<void> {
  const { writeUrls } = site.store;
  for (let timeMs = lastMs + scrapeIntervalMs; ; timeMs += scrapeIntervalMs) {
    const bodies = [...containers.bodies([timeMs], seriesPerWrite)];
    for (const [index, body] of bodies.entries()) {
      const dueMs = timeMs + writeLagMs + (index * scrapeIntervalMs) / bodies.length;
      while (site.nowMs() < dueMs && !signal.aborted) await sleep(50);
      if (signal.aborted) return;
      await send(writeUrls[index % writeUrls.length] ?? '', [body]);
    }
  }
}

async function draw(site: WideSite, { query, rangeMs, stepMs }: Panel): Promise<void> {
  const endMs = site.nowMs();
  const { data, error, warnings } = await new PrometheusApi(site.store.queryUrl).queryRange({
    query,
    startMs: endMs - rangeMs,
    endMs,
    stepMs,
  });
  if (data?.result.length !== namespacesCount || warnings)
    throw new Error(`${query}: ${error ?? warnings?.join() ?? 'series are missing'}`);
}

/** `lastMs`: the time of the newest samples that are stored. */
async function measurePanel(trial: Trial, containers: Containers, lastMs: number, panel: Panel): Promise<void> {
  const { site, options } = trial;
  const stop = new AbortController();
  const drawRound = async (): Promise<void> => {
    for (let count = 0; count < panel.drawsCount; count++) await draw(site, panel);
  };
  const measure = async (): Promise<void> => {
    // The code is compiled meanwhile, and the writes catch up with the clock.
    for (let count = 0; count < 3; count++) await drawRound();
    await sleep(writeLagMs);
    const usual = await site.spent(() => sleep(writeLagMs));
    for (let round = 0; round < options.rounds; round++) {
      const spent = beyond(await site.spent(drawRound), usual);
      trial.add(
        'share of the asked member',
        '%',
        (100 * (spent.cpuMs[0] ?? 0)) / report(trial, spent, panel.drawsCount),
      );
    }
  };
  await Promise.all([writeSteadily(site, containers, lastMs, stop.signal), measure().finally(() => stop.abort())]);
}

async function lastHour(trial: Trial): Promise<void> {
  const { site, options } = trial;
  const containers = new Containers(scaled(50_000, options.scale));
  const lastMs = site.nowMs() - 2 * scrapeIntervalMs;
  await send(site.store.writeUrls, [...containers.bodies(timesUntil(lastMs, 65 * minuteMs, scrapeIntervalMs), 250)]);
  // VictoriaMetrics shows new series only after some seconds.
  if (site.servers.length === 0) await site.store.flush();
  await site.store.quiet();
  const query = `sum by (namespace) (rate(${containersMetric}[5m]))`;
  await measurePanel(trial, containers, lastMs, { query, rangeMs: hourMs, stepMs: minuteMs, drawsCount: 4 });
}

async function tenYears(trial: Trial): Promise<void> {
  const { site } = trial;
  const containers = new Containers(namespacesCount, 'billed_seconds_total');
  const lastMs = site.nowMs();
  const timesMs = timesUntil(lastMs, yearsMs, dayMs);
  // The newest days come first. In time order, release 0.5.0 would need minutes for their dirty marks.
  for (const some of [timesMs.splice(-20), timesMs])
    await send(site.store.writeUrls, [...containers.bodies(some, namespacesCount)]);
  await site.store.flush();
  await site.store.quiet();
  const query = 'sum by (namespace) (rate(billed_seconds_total[4d]))';
  await measurePanel(trial, containers, lastMs, { query, rangeMs: yearsMs, stepMs: 4 * dayMs, drawsCount: 10 });
}

/** An instant query of one series, which shows what a read costs before it finds anything. */
async function oneSeries(trial: Trial): Promise<void> {
  const { site } = trial;
  const containers = new Containers(namespacesCount);
  await send(site.store.writeUrls, [...containers.bodies([site.nowMs() - writeLagMs], namespacesCount)]);
  await site.store.flush();
  const api = new PrometheusApi(site.store.queryUrl);
  const queriesCount = 50;
  const query = `${containersMetric}{namespace="team-0"}`;
  const ask = async (): Promise<void> => {
    for (let count = 0; count < queriesCount; count++) {
      const { data, error } = await api.query({ query, timeMs: site.nowMs() });
      if (data?.result.length !== 1) throw new Error(`${query}: ${error ?? 'it must find one series'}`);
    }
  };
  await ask();
  const usual = await site.spent(() => sleep(writeLagMs));
  for (let round = 0; round < trial.options.rounds; round++)
    report(trial, beyond(await site.spent(ask), usual), queriesCount);
}

/** The figures are for one second. */
async function atRest(trial: Trial): Promise<void> {
  const restSeconds = 15;
  const rest = () => sleep(restSeconds * secondMs);
  await rest();
  for (let round = 0; round < trial.options.rounds; round++) report(trial, await trial.site.spent(rest), restSeconds);
}

const scenarios = {
  'W1 last hour': lastHour,
  'W2 ten years': tenYears,
  'W3 rules': (trial: Trial) => measureRules(trial, false),
  'W3 rules on a saturated machine': (trial: Trial) => measureRules(trial, true),
  'W4 one series': oneSeries,
  'W5 at rest': atRest,
};

/** Runs the scenarios whose name, with that of the size, matches. */
export async function benchWide(
  options: BenchOptions,
  kinds: readonly (Version | StoreKind)[],
  names: RegExp,
): Promise<Row[]> {
  const into = new Measurements();
  for (const [scenario, run] of Object.entries(scenarios)) {
    for (const [sizeName, size] of Object.entries(sizes)) {
      const name = `${scenario}, ${sizeName}`;
      // VictoriaMetrics needs another program for rules.
      for (const kind of kinds.filter((each) => names.test(name) && (!name.startsWith('W3') || 'checkout' in each))) {
        progress(`${name}: ${kind.name}`);
        const add: Trial['add'] = (what, unit, value) => into.add(`${name}: ${what}`, unit, kind.name, value);
        await withEnding(async (t) =>
          run({ site: await WideSite.start(t, options.workDirectory, kind, size), options, t, add }),
        );
      }
    }
  }
  return into.rows();
}

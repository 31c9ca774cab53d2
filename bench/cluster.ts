// C1 and C2: what three copies cost, beside VictoriaMetrics' cluster. C1 counts samples per CPU-second of all processes. C2 asks the
// queries of Q1: of three nodes, which each have all samples, and of five, which must ask each other.
import { present, secondMs } from '../src/base/index.ts';
import { benchRequests, requestsScenario } from './cluster-requests.ts';
import type { PreparedLoad } from './load/generator.ts';
import { quantile, send, type SendReport } from './load/sender.ts';
import { queriedStores, queryRows, type Stage, stagesFor } from './query.ts';
import { progress, type Row } from './report.ts';
import {
  type BenchOptions,
  fewSeries,
  loadOf,
  type LoadShape,
  manySeries,
  Measurements,
  secondLoad,
  turns,
} from './run.ts';
import { groupsOf, slicesOf, total } from './side-by-side.ts';
import type { Store, StoreKind } from './stores.ts';

const ingestNodesCount = 3;
const connections = 2 * ingestNodesCount;

interface Scenario extends LoadShape {
  readonly name: string;
}

const scenarios: readonly Scenario[] = [
  { name: 'C1 100k series × 60', ...manySeries, connections },
  { name: 'C1 3k series × 2,000', ...fewSeries, connections },
  { name: 'C1 second load', ...secondLoad },
];

const queriedSizes = { 'three nodes': 3, 'five nodes': 5 };

interface NamedStore {
  readonly name: string;
  readonly store: Store;
}

/** One store of each kind for as long as `use` runs. */
async function withStores<Result>(
  options: BenchOptions,
  kinds: readonly StoreKind[],
  nodesCount: number,
  use: (stores: readonly NamedStore[]) => Promise<Result>,
): Promise<Result> {
  const stores: NamedStore[] = [];
  try {
    for (const kind of kinds)
      stores.push({ name: kind.name, store: await kind.start(options.workDirectory, nodesCount) });
    return await use(stores);
  } finally {
    for (const { store } of stores) await store.kill();
  }
}

async function measureIngest(
  scenario: Scenario,
  stores: readonly NamedStore[],
  load: PreparedLoad,
  into: Measurements,
): Promise<void> {
  const allQuiet = (): Promise<unknown> => Promise.all(stores.map(({ store }) => store.quiet()));
  await allQuiet();
  const trials = stores.map((each) => ({ ...each, cpuBefore: each.store.cpuSeconds(), reports: [] as SendReport[] }));
  type Trial = (typeof trials)[number];
  const add = (what: string, unit: string, valueOf: (trial: Trial) => number): void => {
    for (const trial of trials) into.add(`${scenario.name}: ${what}`, unit, trial.name, valueOf(trial));
  };
  const millions = load.samplesCount / 1e6;
  const perCpuSecond = ({ store, cpuBefore }: Trial): number => millions / (store.cpuSeconds() - cpuBefore);
  for (const [{ store, reports }, some] of slicesOf(trials, load.bodies))
    reports.push(await send(store.writeUrls, some));
  add('samples per CPU-second, until the last is acknowledged', 'M/s', perCpuSecond);
  await allQuiet();
  add('samples per CPU-second, until all are quiet', 'M/s', perCpuSecond);
  add('samples per second', 'M/s', ({ reports }) => (millions * secondMs) / total(reports, 'elapsedMs'));
  add('resident at the end', 'MB', ({ store }) => store.residentBytes() / 1e6);
  for (const { name, reports } of trials) {
    const retriesCount = total(reports, 'retriesCount');
    if (retriesCount > 0) progress(`${name}: ${retriesCount} requests were sent again`);
  }
}

/** Each cluster runs alone for this. The slowest writes meet a repair, and side by side it would often be that of the other cluster. */
async function measureLatency(
  what: string,
  { name, store }: NamedStore,
  load: PreparedLoad,
  into: Measurements,
): Promise<void> {
  await store.quiet();
  const { latenciesMs } = await send(store.writeUrls, load.bodies);
  into.add(`${what}, median`, 'ms', name, quantile(latenciesMs, 0.5));
  into.add(`${what}, p99`, 'ms', name, quantile(latenciesMs, 0.99));
}

async function benchClusterIngest(
  options: BenchOptions,
  kinds: readonly StoreKind[],
  names: RegExp,
  into: Measurements,
): Promise<void> {
  for (const scenario of scenarios.filter(({ name }) => names.test(name))) {
    const load = loadOf(options, scenario);
    for (const { peers } of turns(scenario.name, options.rounds, groupsOf(kinds))) {
      await withStores(options, peers, ingestNodesCount, (stores) => measureIngest(scenario, stores, load, into));
    }
  }
  for (const scenario of scenarios) {
    const what = `${scenario.name}: write latency`;
    if (!names.test(what)) continue;
    const load = loadOf(options, scenario);
    for (const kind of turns(what, options.rounds, kinds)) {
      await withStores(options, [kind], ingestNodesCount, ([only]) =>
        measureLatency(what, present(only, 'a store'), load, into),
      );
    }
  }
}

async function benchClusterQueries(
  options: BenchOptions,
  kinds: readonly StoreKind[],
  [size, nodesCount]: readonly [string, number],
  allStages: readonly Stage[],
  names: RegExp,
): Promise<Row[]> {
  const nameOf = ({ suffix }: Stage): string => `C2 ${size}, Q1${suffix}`;
  const stages = stagesFor(allStages, (stage) => names.test(nameOf(stage)));
  if (stages.length === 0) return [];
  return withStores(options, kinds, nodesCount, async (stores) => {
    const started = stores.map(({ name, store }) => ({ name, url: store.queryUrl }));
    const rows: Row[] = [];
    for (const stage of stages) {
      for (const { name, store } of stores) {
        progress(`${nameOf(stage)}: loading ${name}`);
        await send(store.writeUrls, loadOf(options, stage.shape).bodies);
        await store.flush();
        await store.quiet();
      }
      if (!names.test(nameOf(stage))) continue;
      const before = new Map(stores.map(({ name, store }) => [name, store.cpuSeconds()]));
      rows.push(...(await queryRows(nameOf(stage), options.rounds, started)));
      const figures = new Map(stores.map(({ name, store }) => [name, store.cpuSeconds() - (before.get(name) ?? 0)]));
      rows.push({ what: `${nameOf(stage)}: CPU time of all these queries`, unit: 's', figures });
    }
    return rows;
  });
}

/** Runs the scenarios whose name matches. */
export async function benchCluster(options: BenchOptions, kinds: readonly StoreKind[], names: RegExp): Promise<Row[]> {
  const measurements = new Measurements();
  await benchClusterIngest(options, kinds, names, measurements);
  // The peer has no main thread.
  const ours = kinds.filter(({ isOurs }) => isOurs);
  if (names.test(requestsScenario)) await benchRequests(options, ours, measurements);
  const rows = measurements.rows();
  for (const size of Object.entries(queriedSizes)) {
    for (const stages of queriedStores) rows.push(...(await benchClusterQueries(options, kinds, size, stages, names)));
  }
  return rows;
}

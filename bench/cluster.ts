// C1 and C2: what three copies cost, beside VictoriaMetrics' cluster. C1 counts samples per CPU-second of all processes. C2 asks the
// queries of Q1: of three nodes, which each have all samples, and of five, which must ask each other.
import { secondMs } from '../src/base/index.ts';
import { benchRequests, requestsScenario } from './cluster-requests.ts';
import type { PreparedLoad } from './load/generator.ts';
import { quantile, send } from './load/sender.ts';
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

async function measureIngest(
  scenario: Scenario,
  name: string,
  store: Store,
  load: PreparedLoad,
  into: Measurements,
): Promise<void> {
  const add = (what: string, unit: string, value: number): void =>
    into.add(`${scenario.name}: ${what}`, unit, name, value);
  await store.quiet();
  const cpuBefore = store.cpuSeconds();
  const report = await send(store.writeUrls, load.bodies);
  const cpuSending = store.cpuSeconds() - cpuBefore;
  await store.quiet();
  const cpuAll = store.cpuSeconds() - cpuBefore;
  const million = 1e6;
  add('samples per CPU-second, until the last is acknowledged', 'M/s', load.samplesCount / cpuSending / million);
  add('samples per CPU-second, until all are quiet', 'M/s', load.samplesCount / cpuAll / million);
  add('samples per second', 'M/s', load.samplesCount / (report.elapsedMs / secondMs) / million);
  add('write latency, median', 'ms', quantile(report.latenciesMs, 0.5));
  add('write latency, p99', 'ms', quantile(report.latenciesMs, 0.99));
  add('resident at the end', 'MB', store.residentBytes() / million);
  if (report.retriesCount > 0) progress(`${name}: ${report.retriesCount} requests were sent again`);
}

async function benchClusterIngest(
  options: BenchOptions,
  kinds: readonly StoreKind[],
  names: RegExp,
  into: Measurements,
): Promise<void> {
  for (const scenario of scenarios.filter(({ name }) => names.test(name))) {
    const load = loadOf(options, scenario);
    for (const kind of turns(scenario.name, options.rounds, kinds)) {
      const store = await kind.start(options.workDirectory, ingestNodesCount);
      try {
        await measureIngest(scenario, kind.name, store, load, into);
      } finally {
        await store.kill();
      }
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
  const started: { readonly name: string; readonly url: string; readonly store: Store }[] = [];
  try {
    for (const kind of kinds) {
      const store = await kind.start(options.workDirectory, nodesCount);
      started.push({ name: kind.name, url: store.queryUrl, store });
    }
    const rows: Row[] = [];
    for (const stage of stages) {
      for (const { name, store } of started) {
        progress(`${nameOf(stage)}: loading ${name}`);
        await send(store.writeUrls, loadOf(options, stage.shape).bodies);
        await store.flush();
        await store.quiet();
      }
      if (names.test(nameOf(stage))) rows.push(...(await queryRows(nameOf(stage), options.rounds, started)));
    }
    return rows;
  } finally {
    for (const { store } of started) await store.kill();
  }
}

/** Runs the scenarios whose name matches. */
export async function benchCluster(options: BenchOptions, kinds: readonly StoreKind[], names: RegExp): Promise<Row[]> {
  const measurements = new Measurements();
  await benchClusterIngest(options, kinds, names, measurements);
  // The peer has no main thread.
  const ours = kinds.filter(({ name }) => name !== 'victoriametrics');
  if (names.test(requestsScenario)) await benchRequests(options, ours, measurements);
  const rows = measurements.rows();
  for (const size of Object.entries(queriedSizes)) {
    for (const stages of queriedStores) rows.push(...(await benchClusterQueries(options, kinds, size, stages, names)));
  }
  return rows;
}

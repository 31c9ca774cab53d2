// U1 and U2: what the usage report costs a node with a million series, and what noting its selectors costs a query.
import { join } from 'node:path';
import type { UsagePage } from '../src/api/index.ts';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../src/base/index.ts';
import { defaultTenants, matchersOf } from '../src/model/index.ts';
import { SystemClock } from '../src/node/index.ts';
import { ReadNoter } from '../src/usage/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../src/wire/index.ts';
import { type Ending, withEnding } from '../test/scrape/support.ts';
import { startTimbala } from '../test/support/servers.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { Client } from '../test/tenants/support.ts';
import { send } from './load/sender.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled } from './run.ts';

const metricsCount = 2000;
const perRequestCount = 1000;

async function measureReports(
  t: Ending,
  { workDirectory, scale, rounds }: BenchOptions,
  into: Measurements,
): Promise<void> {
  const start = () => startTimbala({ directory: join(workDirectory, 'usage'), extraArguments: ['--memory=6GiB'] });
  let node = await start();
  t.after(() => node.kill());
  const random = new SeededRandom(1);
  const today = Math.floor(Date.now() / dayMs);
  const oldDay = Array.from({ length: 24 }, (_, hour) => (today - 3) * dayMs + hour * hourMs);
  const load = async (timestampsMs: readonly number[]): Promise<void> => {
    const seriesAt = (index: number) => ({
      labels: [
        '__name__',
        `metric_${index % metricsCount}_total`,
        'job',
        'app',
        'pod',
        `pod-${Math.floor(index / metricsCount)}`,
      ],
      timestampsMs,
      values: Float64Array.from(timestampsMs, () => random.below(2 ** ((index % metricsCount) % 20))),
    });
    const bodies = Array.from({ length: scaled(1000, scale) }, (_, request) => {
      const series = Array.from({ length: perRequestCount }, (_each, at) => seriesAt(request * perRequestCount + at));
      return {
        shard: request,
        samplesCount: perRequestCount * timestampsMs.length,
        body: wrapSnappy(encodeWriteRequest(series)),
      };
    });
    await send([node.url], bodies);
  };
  progress('a day of samples');
  await load(oldDay);
  for (const action of ['flush', 'compact']) await fetch(`${node.url}/internal/${action}`, { method: 'POST' });
  await load([Date.now()]);
  for (let round = 0; round < rounds; round++) {
    await node.stop();
    node = await start();
    await node.quiet(5 * minuteMs);
    const client = new Client(node.url);
    for (const what of ['the first report', 'a later report']) {
      const usedMs = cpuMeter(node.pid);
      const { window, metrics } = await client.data<UsagePage>('status/usage', { limit: 1000 });
      into.add(`U1 ${what}: CPU time`, 'ms', 'timbala', usedMs());
      if (!window || !metrics[0]?.activeCount) throw new Error('the report lacks bytes or series');
      await node.quiet(minuteMs);
    }
    const askOften = async (): Promise<void> => {
      for (let count = 0; count < 2000; count++) await client.data('query', { query: 'metric_7_total{pod="pod-1"}' });
    };
    await askOften();
    const usedMs = cpuMeter(node.pid);
    await askOften();
    const queryUs = usedMs() / 2;
    into.add('U2 a query of one series: CPU time', 'µs', 'timbala', queryUs);
    into.add('U2 share of noting its selector', '%', 'timbala', (100 * notingUs()) / queryUs);
  }
}

/** The difference between two nodes would drown in their noise, so the noter is timed alone. */
function notingUs(): number {
  const noter = new ReadNoter(new SystemClock(), () => {});
  const matchers = matchersOf([
    ['__name__', '=', 'metric_7_total'],
    ['pod', '=', 'pod-1'],
  ]);
  const startMs = performance.now();
  for (let count = 0; count < 4000; count++) noter.listenerOf(defaultTenants, '')(matchers);
  return (performance.now() - startMs) / 4;
}

export async function benchUsage(options: BenchOptions): Promise<Row[]> {
  const into = new Measurements();
  await withEnding((t) => measureReports(t, options, into));
  return into.rows();
}

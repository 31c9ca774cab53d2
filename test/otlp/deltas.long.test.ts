// Seeded series, some of them deltas, equal a plain model: from the head, from parts and from rollups, on one node and on five members,
// whichever member computes. TIMBALA_TEST_SEED chooses the series and the queries.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { dayMs, hourMs, minuteMs, present, secondMs, sumOf } from '../../src/base/index.ts';
import { until } from '../fixtures/server/node.ts';
import { atMs, attributesOf, type Json } from '../fixtures/wire/otlp-requests.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { testRandom, testSeed } from '../support/seeds.ts';
import { startTimbala } from '../support/servers.ts';
import { ask, byJob, exportTo } from './support.ts';

const random = testRandom();
const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;
const directory = temporaryDirectory('deltas');
const endMs = Math.floor(Date.now() / hourMs) * hourMs;
const startMs = endMs - 4 * dayMs;

interface Modelled {
  readonly id: string;
  readonly isDelta: boolean;
  /** What has happened since the point before. */
  readonly points: readonly { readonly timeMs: number; readonly count: number }[];
}

/** Deltas that never fall look like a counter without a reset. A counter is steady, so that extrapolation is exact. */
const shapes: readonly { readonly isDelta: boolean; countAt(index: number): number | undefined }[] = [
  { isDelta: true, countAt: () => 1 },
  { isDelta: true, countAt: (index) => index },
  { isDelta: true, countAt: () => random.below(50) },
  { isDelta: true, countAt: () => (random.below(40) === 0 ? 1 + random.below(5) : undefined) },
  { isDelta: false, countAt: () => 3 },
];
const intervalMs = 2 * minuteMs;
const model = Array.from({ length: 3 * shapes.length }, (_, id): Modelled => {
  const shape = present(shapes[id % shapes.length], 'a shape');
  const firstMs = startMs + pick([0, random.below(intervalMs)]);
  const points = Array.from({ length: (endMs - startMs) / intervalMs }).flatMap((__, index) => {
    const count = shape.countAt(index);
    return count === undefined ? [] : { timeMs: firstMs + index * intervalMs, count };
  });
  return { id: String(id), isDelta: shape.isDelta, points };
});

/** The same numbers as a sum, and for some series as both kinds of histograms. */
function metricsOf({ id, isDelta, points }: Modelled): Json[] {
  let total = 1e6;
  const sent = points.map(({ timeMs, count }) => ({ timeMs, count: isDelta ? count : (total += count) }));
  const dataOf = (fieldsOf: (count: number) => Json): Json => ({
    aggregationTemporality: isDelta ? 1 : 2,
    isMonotonic: true,
    dataPoints: sent.map(({ timeMs, count }) => ({
      ...atMs(timeMs),
      attributes: attributesOf({ id }),
      ...fieldsOf(count),
    })),
  });
  const sum = { name: 'runs', sum: dataOf((asInt) => ({ asInt })) };
  if (Number(id) >= shapes.length) return [sum];
  return [
    sum,
    { name: 'classic', histogram: dataOf((count) => ({ count, bucketCounts: [count, 0], explicitBounds: [1] })) },
    { name: 'native', exponentialHistogram: dataOf((count) => ({ count, positive: { bucketCounts: [count] } })) },
  ];
}

function increaseOf({ isDelta, points }: Modelled, timeMs: number, rangeMs: number): number | undefined {
  if (!isDelta) return (3 * rangeMs) / intervalMs;
  const inside = points.filter((point) => point.timeMs > timeMs - rangeMs && point.timeMs <= timeMs);
  return inside.length > 0 ? sumOf(inside, ({ count }) => count) : undefined;
}

/** `%` stands for the function of the range. Each form has the series below `idsCount`. */
const forms = [
  { text: '%(runs_total[R])', idsCount: model.length },
  { text: 'sum by (id) (%(runs_total[R]))', idsCount: model.length },
  // Owners evaluate no range of several metrics, so they send samples and rollups.
  { text: 'max by (id) (%({__name__=~"runs_total|classic_bucket"}[R]))', idsCount: model.length },
  { text: '%(runs_total[R] @ T)', idsCount: model.length },
  { text: 'sum by (id) (%(classic_bucket{le="1"}[R]))', idsCount: shapes.length },
  { text: 'histogram_count(sum by (id) (%(native[R])))', idsCount: shapes.length },
];

/** Returns how many samples rollups have stood for. */
async function compare(urls: readonly string[], queriesCount: number): Promise<number> {
  let rolledUpCount = 0;
  for (let done = 0; done < queriesCount; done++) {
    const { text, idsCount } = present(forms[done % forms.length], 'a form');
    const name = pick(['rate', 'rate', 'increase', 'increase', 'irate', 'resets']);
    const rangeMs = pick([10 * minuteMs, hourMs, hourMs + intervalMs, 12 * hourMs, dayMs]);
    const stepMs = pick([hourMs, 6 * hourMs, 47 * minuteMs, 13 * hourMs]);
    const firstMs = startMs + dayMs + 2 * hourMs + pick([0, 0, random.below(hourMs)]);
    const stepsMs = Array.from({ length: Math.floor((2.5 * dayMs) / stepMs) }, (_, step) => firstMs + step * stepMs);
    const pinnedMs = text.includes('@') ? firstMs : undefined;
    // The result of `resets` is no histogram.
    const query = (name === 'resets' ? text.replace('histogram_count', '') : text)
      .replace('%', name)
      .replace('R', `${rangeMs}ms`)
      .replace('T', `${firstMs / secondMs}`);
    const [start = '', end = '', step = ''] = [firstMs, stepsMs.at(-1) ?? 0, stepMs].map((each) =>
      String(each / secondMs),
    );
    const { result, explain } = await ask(pick(urls), 'query_range', { query, start, end, step, explain: 'true' });
    rolledUpCount += sumOf(JSON.stringify(explain).match(/(?<="samplesFromRollups":)\d+/g) ?? [], Number);
    const divisor = { increase: 1, resets: Infinity }[name] ?? rangeMs / secondMs;
    const found = new Map(result.map(({ metric, values = [] }) => [metric['id'], values]));
    for (const series of model.slice(0, idsCount)) {
      const values = new Map(
        (found.get(series.id) ?? []).map(([time, value]) => [Math.round(time * secondMs), Number(value)]),
      );
      for (const timeMs of stepsMs) {
        const increase = increaseOf(series, pinnedMs ?? timeMs, rangeMs);
        const what = `${query} from ${start} by ${step}: series ${series.id} at ${timeMs} is ${values.get(timeMs)}, with ${increase}`;
        if (increase === undefined) assert.ok(!values.has(timeMs), what);
        else assert.ok(Math.abs((values.get(timeMs) ?? NaN) - increase / divisor) <= (1e-9 * increase) / divisor, what);
      }
    }
  }
  return rolledUpCount;
}

async function prove(urls: readonly string[], settle: () => Promise<unknown>): Promise<void> {
  for (const series of model) await exportTo(pick(urls), { 'service.name': 'shop' }, metricsOf(series));
  await compare(urls, 12);
  for (const step of ['flush', 'compact'])
    for (const url of urls) assert.ok((await fetch(`${url}/internal/${step}`, { method: 'POST' })).ok);
  await settle();
  assert.ok((await compare(urls, 48)) > 0, 'rollups have answered');
}

after(() => removeDirectory(directory));

test(`one node (seed ${testSeed})`, async (t) => {
  const node = await startTimbala({ directory: join(directory, 'alone') });
  t.after(() => node.kill());
  await prove([node.url], async () => {});
});

test(`five members (seed ${testSeed})`, async (t) => {
  const cluster = await LocalCluster.start({ directory, nodesCount: 5 });
  t.after(() => cluster.kill());
  const urls = cluster.nodes.map(({ url }) => url);
  const [url = ''] = urls;
  await prove(urls, () =>
    cluster.until(2 * minuteMs, (statuses) => statuses.every(({ marks }) => marks.dueCount === 0)),
  );

  // The owners would aggregate this for a backfill, without knowing that it is recorded.
  const rules = [
    { record: 'runs:sum', expr: 'sum by (id) (runs_total)' },
    { record: 'runs:increase', expr: 'increase(runs_total{id="0"}[1h])' },
  ];
  const body = JSON.stringify({ name: 'deltas', interval: '10m', rules });
  assert.ok((await fetch(`${url}/prometheus/config/v1/rules/shop`, { method: 'POST', body })).ok);
  const timeMs = endMs - dayMs;
  for (const { record: rule } of rules) {
    const range = new URLSearchParams({
      rule,
      start: `${(timeMs - 6 * hourMs) / secondMs}`,
      end: `${timeMs / secondMs}`,
    });
    const fill = async () => (await fetch(`${url}/api/v1/rules/backfill`, { method: 'POST', body: range })).ok;
    await until(fill, `${rule} is filled`);
  }
  const countersCount = model.filter(({ isDelta }) => !isDelta).length;
  assert.deepEqual(await byJob(url, 'count(last_over_time(runs:sum[6h]))', timeMs), { '': countersCount });
  assert.deepEqual(await byJob(url, 'avg_over_time(runs:increase{__temporality__=""}[6h])', timeMs), { shop: 30 });

  await cluster.nodes[4]?.stop();
  await compare(urls.slice(0, 4), 12);
});

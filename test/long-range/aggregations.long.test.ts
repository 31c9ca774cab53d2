// Aggregations of pairs and histograms over the real storage, read as if it were spread over three nodes, against the same storage read
// at once. Most series are without trouble, so that their owners aggregate them. TIMBALA_TEST_SEED and TIMBALA_TEST_QUERIES as in
// random-queries.long.test.ts.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, secondMs, SeededRandom } from '../../src/base/index.ts';
import { Labels, Matcher } from '../../src/model/index.ts';
import { type InstantQuery, LimitedQueryControl, PromqlEngine, type RangeQuery } from '../../src/promql/index.ts';
import { encodeSelectors } from '../../src/storage/index.ts';
import type { World } from '../crash/world.ts';
import { testSeed as seed } from '../support/seeds.ts';
import { pick } from '../view/targets.ts';
import { floats, histograms, type Point, type SeriesHistory, todayMs } from './history.ts';
import { difference, outcome, reference } from './outcomes.ts';
import { SpreadStore } from './spread.ts';
import { openStore, withView, writeHistory } from './store.ts';

const queriesCount = Number(process.env['TIMBALA_TEST_QUERIES'] ?? 300);
/** A day that is merged into a part with rollups, and some hours in the head. */
const fromMs = todayMs - dayMs;
const toMs = todayMs + 3 * hourMs;
const podsCount = 12;

const metrics = [
  { name: 'paired_total', hasHistograms: false, servers: [['a', 'b']] },
  {
    name: 'odd_total',
    hasHistograms: false,
    servers: [['a', 'b'], ['a', 'b'], ['a', 'b', 'c'], ['b'], ['', 'a'], ['']],
  },
  {
    name: 'pod:paired:total',
    hasHistograms: false,
    servers: [
      ['a', 'b'],
      ['a', 'b'],
      ['', 'a', 'b'],
    ],
  },
  { name: 'latency', hasHistograms: true, servers: [['']] },
  { name: 'paired_latency', hasHistograms: true, servers: [['a', 'b']] },
];

/** A scrape that fails, an outage, a late start, an early end, or floats in the place of histograms. Often none of them. */
function troubled(random: SeededRandom, points: readonly Point[], timeMs: number): readonly Point[] {
  const at = points.findIndex((point) => point.timeMs >= timeMs);
  const marker: Point = { timeMs: points[at]?.timeMs ?? toMs, value: 'stale' };
  const troubles = [
    () => points.with(at, marker),
    () => points.toSpliced(at, pick(random, [1, 3, 40])),
    () => points.slice(at),
    () => [...points.slice(0, at), marker],
    () => points.map((point, i) => (i < at ? { ...point, value: i } : point)),
  ];
  return troubles[random.below(2 * troubles.length)]?.() ?? points;
}

function randomSeries(random: SeededRandom, eventsMs: readonly number[]): SeriesHistory[] {
  return metrics.flatMap(({ name, hasHistograms, servers }) =>
    Array.from({ length: podsCount }, (_, pod) => {
      const intervalMs = pick(random, hasHistograms ? [2, 4] : [0.5, 1, 1, 2, 4]) * minuteMs;
      const everyMs = pod === 0 ? 10 * minuteMs : intervalMs;
      // Half of the pods have no trouble at all. With the others, it may hit both servers at once.
      const eventMs = pod % 2 === 0 ? pick(random, eventsMs) : undefined;
      return pick(random, servers).map((server) => {
        const next = hasHistograms ? histograms(random, everyMs) : floats(random, 'counter', secondMs);
        const firstMs = fromMs + random.below(everyMs);
        const points = Array.from({ length: (toMs - fromMs) / everyMs }, (_point, i) => ({
          timeMs: firstMs + i * everyMs + random.below(50),
          value: next(),
        }));
        const own = { __name__: name, job: `job${pod % 3}`, pod: `pod.${pod}`, calm: `${eventMs === undefined}` };
        const labels = Labels.of({ ...own, ...(server && { __replica__: server }) });
        return { labels, points: eventMs === undefined ? points : troubled(random, points, eventMs) };
      });
    }).flat(),
  );
}

async function writeMerged(world: World, series: readonly SeriesHistory[]): Promise<void> {
  await writeHistory(world, series);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await world.clock.runUntil(world.storage.compactor.compactNow());
}

async function fill(random: SeededRandom, eventsMs: readonly number[]): Promise<World> {
  const world = await openStore();
  const { clock, storage } = world;
  const series = randomSeries(random, eventsMs);
  const within = (isWithin: (timeMs: number) => boolean): SeriesHistory[] =>
    series.map(({ labels, points }) => ({ labels, points: points.filter(({ timeMs }) => isWithin(timeMs)) }));
  await writeMerged(
    world,
    within((timeMs) => timeMs < todayMs),
  );
  await writeHistory(
    world,
    within((timeMs) => timeMs >= todayMs),
  );
  const selectors = encodeSelectors([[new Matcher('pod', '=', 'pod.2'), new Matcher('__replica__', '!=', 'b')]]);
  const startMs = pick(random, eventsMs);
  const deleted = { id: '1'.repeat(32), selectors, startMs, endMs: startMs + 20 * minuteMs };
  await clock.runUntil(storage.ingester.delete([deleted]));
  return world;
}

function randomQuery(random: SeededRandom, eventsMs: readonly number[]): InstantQuery | RangeQuery {
  const { name } = pick(random, metrics);
  const selector = `${name}{${pick(random, ['', '', '', 'calm="true"', 'job="job1"', '__replica__=~"a|b"'])}}`;
  const ofRange = pick(random, ['rate', 'rate', 'increase', 'count_over_time', 'last_over_time', 'irate', 'resets']);
  const inner = pick(random, [
    selector,
    `${pick(random, ['timestamp', 'histogram_count', 'histogram_sum'])}(${selector})`,
    `${ofRange}(${selector}[${pick(random, ['5m', '10m', '1h'])}])`,
    `${ofRange}(${selector}[${pick(random, ['10m', '12h'])}] offset 7m) * 2`,
  ]);
  const operator = pick(random, ['sum', 'sum', 'sum', 'sum', 'avg', 'avg', 'count', 'max', 'topk']);
  const grouping = pick(random, ['', 'by (job)', 'without (job)']);
  const aggregation = `${operator} ${grouping} (${operator === 'topk' ? '2, ' : ''}${inner})`;
  const text = name.includes('latency') && random.below(4) === 0 ? `histogram_count(${aggregation})` : aggregation;
  const timeMs =
    pick(random, [fromMs, toMs, ...eventsMs]) + random.below(pick(random, [20 * minuteMs, 3 * hourMs])) - 8 * minuteMs;
  if (random.below(4) === 0) return { text, timeMs };
  const stepMs = pick(random, [20 * secondMs, 5 * minuteMs, hourMs, 12 * hourMs]);
  const stepsCount = 1 + random.below(stepMs > hourMs ? 3 : 20);
  const startMs = Math.floor(timeMs / stepMs - random.below(stepsCount + 1)) * stepMs;
  return { text, startMs, endMs: startMs + stepsCount * stepMs, stepMs };
}

test(`${queriesCount} random aggregations have the same answer if owners evaluate them (seed ${seed})`, async () => {
  const random = new SeededRandom(seed);
  const eventsMs = [...Array.from({ length: 4 }, () => fromMs + random.below(dayMs)), todayMs + hourMs];
  const world = await fill(random, eventsMs);
  const spread = new SpreadStore(world);
  // Marks may change between the reads of a query.
  spread.servedAlone = (range) => {
    const lessMs = (): number =>
      random.below(10) === 0 ? random.below(Math.ceil((range.toMs - range.fromMs) / 3)) : 0;
    return { ...range, fromMs: range.fromMs + lessMs(), toMs: range.toMs - lessMs() };
  };
  /** Of each query: its kind, and what it has asked other nodes for. */
  const ways: string[] = [];
  const rareWays = (): string[] =>
    ['floats', 'histograms'].flatMap((kind) =>
      ['alike', 'summary, leads', 'list, leads', 'list, leads, samples']
        .filter(
          (way) => ways.filter((each) => each.startsWith(kind) && each.endsWith(way)).length <= queriesCount / 100,
        )
        .map((way) => `${kind}: ${way}`),
    );
  for (let i = 0; i < queriesCount || rareWays().length > 0; i++) {
    assert.ok(i < 5 * queriesCount, `too few queries went by these ways: ${rareWays().join('; ')}`);
    const query = randomQuery(random, eventsMs);
    const expected = await outcome((ask) => withView(world, ask), reference, query);
    const options = { stretchMs: pick(random, [Infinity, Infinity, 5 * hourMs]) };
    spread.asked.length = 0;
    const found = await outcome((ask) => spread.withAggregations(ask), options, query);
    assert.equal(difference(found, expected, 1e-12), undefined, `query ${i}: ${JSON.stringify(query)}`);
    ways.push(`${query.text.includes('latency') ? 'histograms' : 'floats'}: ${spread.asked.join(', ')}`);
  }
  await world.clock.runUntil(world.storage.close());
});

test('a census finds the gaps that lie inside rollups', async () => {
  const world = await openStore();
  const series = ['a', 'b'].flatMap((server) =>
    [0, 1, 2].map((pod) => ({
      labels: Labels.of({ __name__: 'm', __replica__: server, pod: `${pod}` }),
      points: Array.from({ length: 1440 }, (_, i) => ({ timeMs: fromMs + i * minuteMs, value: 1 })).filter(
        (_, i) => server === 'b' || pod > 0 || i !== 630,
      ),
    })),
  );
  await writeMerged(world, series);
  const spread = new SpreadStore(world);
  const query = { text: 'sum(count_over_time(m[1d]))', timeMs: todayMs - 1 };
  const { value, stats } = await spread.withAggregations((view) =>
    new PromqlEngine().instantQuery(query, view, new LimitedQueryControl()),
  );
  assert.deepEqual(value.kind === 'vector' && [...value.values], [3 * 1440]);
  assert.deepEqual(spread.asked.slice(0, 5), ['alike', 'summary', 'list', 'leads', 'samples']);
  assert.ok(stats.samplesLoadedCount < 1440, 'the day has rollups');
  await world.clock.runUntil(world.storage.close());
});

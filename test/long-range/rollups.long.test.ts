// Rollups spare the samples that they should, and are left aside where they would change an answer. Each query is compared with one that
// reads every sample.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { Labels, Matcher, type NativeHistogram } from '../../src/model/index.ts';
import { LimitedQueryControl, PromqlEngine, type Queryable, type QueryResult } from '../../src/promql/index.ts';
import { encodeSelectors } from '../../src/storage/index.ts';
import type { World } from '../crash/world.ts';
import { bordersMs, type Point, type SeriesHistory } from './history.ts';
import { SpreadStore } from './spread.ts';
import { openStore, withView, writeHistory } from './store.ts';

/** Four days, with the border of two parts in the middle. */
const startMs = (bordersMs[1] as number) - 2 * dayMs;
const endMs = startMs + 4 * dayMs;
const hour = (number: number): number => startMs + number * hourMs;

function series(
  labels: Record<string, string>,
  valueAt: (i: number, timeMs: number) => Point['value'] | undefined,
  { intervalMs = 15 * secondMs, phaseMs = 0 } = {},
): SeriesHistory {
  const points: Point[] = [];
  for (let i = 0, timeMs = startMs + phaseMs; timeMs <= endMs; i++, timeMs += intervalMs) {
    const value = valueAt(i, timeMs);
    if (value !== undefined) points.push({ timeMs, value });
  }
  return { labels: Labels.of(labels), points };
}

const histogram = (count: number, schema = 1): NativeHistogram => ({
  schema,
  hasFloatCounts: false,
  isGauge: false,
  isReset: false,
  count: 3 * count,
  sum: count / 8,
  zeroThreshold: 0,
  zeroCount: 0,
  customBounds: [],
  positive: { indexes: [0, 2], counts: [count, 2 * count] },
  negative: { indexes: [], counts: [] },
});

const isIn = (timeMs: number, fromHour: number, toHour: number): boolean =>
  timeMs > hour(fromHour) && timeMs < hour(toHour);
const counter = (i: number): number => 7 * i + (i % 5);
const targets = ['1', '2', '3', '4', '5', '6'];
const everyMinute = { intervalMs: minuteMs };
const lateMs = hour(30.5) + 1;

const history = [
  ...targets.map((pod, i) => series({ __name__: 'steady_total', pod }, counter, { phaseMs: 2000 * i })),
  series({ __name__: 'reset_total' }, (i) => counter(i % 10_000)),
  series({ __name__: 'gauge' }, (i) => ((i * 7919) % 101) - 50),
  series({ __name__: 'zeros' }, (i) => (i % 7 < 3 ? -0 : 0)),
  series({ __name__: 'cancelled' }, (i) => ({ 2500: 1e100, 3000: -1e100 })[i] ?? 1),
  series({ __name__: 'huge' }, (i, timeMs) => (isIn(timeMs, 20, 21) ? 1.5e308 : i)),
  series({ __name__: 'odd' }, (i) => ({ 3000: 'stale' as const, 9000: NaN, 15_000: -Infinity })[i] ?? i),
  series({ __name__: 'changed_total' }, counter),
  series({ __name__: 'sparse_total' }, counter, { intervalMs: 5 * minuteMs }),
  series({ __name__: 'latency' }, (i) => histogram(1 + (i % 2000), i % 4000 < 3500 ? 1 : 0), everyMinute),
  series(
    { __name__: 'retyped' },
    (i, timeMs) => (isIn(timeMs, 20.5, 60.2) && i !== 2400 ? histogram(i) : i),
    everyMinute,
  ),
  ...targets.flatMap((pod, n) => [
    series({ __name__: 'paired_total', pod, __replica__: 'a' }, (i, timeMs) =>
      // It misses one scrape, and later a whole day.
      i === 3000 + n || isIn(timeMs, 60, 84) ? undefined : counter(i),
    ),
    series({ __name__: 'paired_total', pod, __replica__: 'b' }, (i) => counter(i) + 3, { phaseMs: 6 * secondMs }),
  ]),
  // The first server restarts at another minute of an hour for each pod, so it gives way into the next hour or does not.
  ...[0.1, 0.6, 0.7, 0.8, 0.95, 0.99].flatMap((share) => [
    series({ __name__: 'pod:requests:rate', pod: `${share}`, __replica__: 'a' }, (i, timeMs) =>
      isIn(timeMs, 40 + share, 40.03 + share) ? undefined : i,
    ),
    series({ __name__: 'pod:requests:rate', pod: `${share}`, __replica__: 'b' }, (i) => i + 0.5),
  ]),
  series({ __name__: 'hasty_total', __replica__: 'a' }, counter, everyMinute),
  series({ __name__: 'hasty_total', __replica__: 'b' }, counter, { ...everyMinute, phaseMs: 30 * secondMs }),
  // Two scrapes close together count as a short interval, so that they fill the usual gap of the first server.
  series({ __name__: 'hasty_total', __replica__: 'b' }, (i) => (i === 1000 ? 1 : undefined), {
    ...everyMinute,
    phaseMs: 32 * secondMs,
  }),
];

let world: World;

before(async () => {
  world = await openStore();
  const { ingester, compactor } = world.storage;
  const flush = (): Promise<unknown> => world.clock.runUntil(ingester.flushNow());
  await writeHistory(world, history);
  await flush();
  await world.clock.runUntil(compactor.compactNow());
  const labels = Labels.of({ __name__: 'changed_total' });
  await writeHistory(world, [{ labels, points: [{ timeMs: lateMs, value: 0 }] }]);
  await flush();
  const selectors = encodeSelectors([[new Matcher('__name__', '=', 'changed_total')]]);
  await world.clock.runUntil(
    ingester.delete([{ id: '1'.repeat(32), selectors, startMs: hour(60.2), endMs: hour(60.3) }]),
  );
  await writeHistory(world, [{ labels, points: [{ timeMs: hour(80.5) + 1, value: 1e9 }] }]);
});

after(() => world.clock.runUntil(world.storage.close()));

interface Steps {
  readonly stepMs?: number;
  readonly shiftMs?: number;
}

function asking(text: string, { stepMs = 6 * hourMs, shiftMs = 0 }: Steps, usesRollups: boolean) {
  const query = { text, startMs: startMs + shiftMs, endMs, stepMs };
  return (view: Queryable): Promise<QueryResult> =>
    new PromqlEngine({ usesRollups }).rangeQuery(query, view, new LimitedQueryControl());
}

/** The share of the samples that was not read. Fails unless the answer is that of the samples, in every bit. */
async function sparedBy(text: string, steps: Steps = {}): Promise<number> {
  const { stats: all, ...expected } = await withView(world, asking(text, steps, false));
  const { stats, ...found } = await withView(world, asking(text, steps, true));
  assert.deepEqual(found, expected, text);
  assert.ok(expected.value.kind === 'matrix' && expected.value.series.length > 0, `${text} has a result`);
  assert.equal(stats.samplesLoadedCount + stats.samplesRolledUpCount, all.samplesLoadedCount, text);
  return stats.samplesRolledUpCount / all.samplesLoadedCount;
}

async function assertSpared(text: string, fractionMin: number, steps?: Steps): Promise<void> {
  const share = await sparedBy(text, steps);
  assert.ok(share >= fractionMin, `${text} spared only ${share}`);
}

const overTime = ['min', 'max', 'sum', 'avg', 'count', 'last', 'first', 'present'].map((name) => `${name}_over_time`);

test('a recorded pair has rollups wherever its first server had no recent gap', async () => {
  for (const stepMs of [hourMs, 6 * hourMs])
    await assertSpared('sum_over_time(pod:requests:rate[6h])', 0.85, { stepMs });
});

test('with steps on whole hours, a few samples of each hour are read', async () => {
  for (const window of ['6h', '6h15s', '1h', '2d']) {
    for (const name of ['rate', 'increase', 'resets']) await assertSpared(`${name}(steady_total[${window}])`, 0.97);
    for (const name of ['delta', ...overTime]) await assertSpared(`${name}(gauge[${window}])`, 0.97);
  }
  for (const text of ['gauge', 'timestamp(steady_total offset 3h)', 'max_over_time(rate(steady_total[1h])[1d:1h])']) {
    await assertSpared(text, 0.97);
  }
  await assertSpared(`increase(steady_total[3d] @ ${(endMs - 1234) / 1000})`, 0.95);
});

test('steps that cut hours spare samples only if they are long', async () => {
  const india = 30 * minuteMs;
  assert.equal(await sparedBy('rate(steady_total[6h15s])', { shiftMs: india }), 0);
  await assertSpared('rate(steady_total[1d15s])', 0.85, { shiftMs: india, stepMs: dayMs });
  await assertSpared('max_over_time(gauge[1d1m])', 0.85, { stepMs: dayMs });
});

test('other functions, and sparse series, read samples', async () => {
  const texts = ['irate(steady_total[6h])', 'quantile_over_time(0.5, gauge[6h])', 'sum_over_time(latency[6h])'];
  for (const text of [...texts, 'rate(sparse_total[6h])']) assert.equal(await sparedBy(text), 0, text);
});

test('hours with resets, odd values, late samples or deletes are read as samples, and the others are not', async () => {
  for (const metric of ['reset_total', 'zeros', 'odd', 'cancelled', 'changed_total']) {
    for (const name of ['rate', 'resets', ...overTime]) await assertSpared(`${name}(${metric}[12h])`, 0.7);
  }
});

test('a mean whose sum overflows counts the samples of rollups', async () => {
  await assertSpared('round(avg_over_time(huge[1d]) / 1e297)', 0.9);
});

test('histograms are spared between resets and changes of the schema', async () => {
  for (const metric of ['latency', 'retyped']) {
    for (const name of ['rate', 'increase', 'delta', 'resets', 'count_over_time', 'first_over_time']) {
      await assertSpared(`${name}(${metric}[6h1m])`, 0.7);
    }
    await assertSpared(metric, 0.7);
    await assertSpared(`histogram_count(rate(${metric}[12h]))`, 0.7);
  }
});

test('of a pair, the server whose samples count gives its rollups', async () => {
  for (const metric of ['paired_total', 'hasty_total']) {
    for (const name of ['rate', ...overTime])
      await assertSpared(`${name}(${metric}[6h15s])`, metric === 'paired_total' ? 0.9 : 0.3);
  }
});

test('other nodes send rollups, and the samples that turn out to be needed', async () => {
  for (const metric of ['steady_total', 'paired_total', '{__name__=~"latency|retyped"}']) {
    const text = `last_over_time(${metric}[6h])${metric.startsWith('{') ? '' : ` + rate(${metric}[6h15s])`}`;
    const ofSamples = new SpreadStore(world);
    const ofRollups = new SpreadStore(world);
    const expected = await ofSamples.withView(asking(text, {}, false));
    const found = await ofRollups.withView(asking(text, {}, true));
    assert.deepEqual(found.value, expected.value);
    assert.ok(
      ofRollups.sentBytes < 0.4 * ofSamples.sentBytes,
      `${text}: ${ofRollups.sentBytes} of ${ofSamples.sentBytes} bytes`,
    );
  }
});

// Active series, `drop` and limits in the whole storage, in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, mib, minuteMs, partitionsBytes, SeededRandom, secondMs } from '../../src/base/index.ts';
import { parseLimits } from '../../src/limits/index.ts';
import { staleMarkerHigh, staleMarkerLow } from '../../src/model/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { ActiveSeriesFile, type MetricUse, type WriteOutcome } from '../../src/storage/index.ts';
import { ActiveSeries } from '../../src/storage/active-series/active-series.ts';
import { HeldFronts } from '../fixtures/storage/fronts.ts';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { encodeHistogramMessage, wrapSnappy } from '../../src/wire/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { openWorld, quietLog, startMs, type World, type WorldOptions } from '../crash/world.ts';

const sender = { user: 'alice', address: '192.0.2.7' };
const [histogram = assert.fail()] = countingHistograms(new SeededRandom(1), 1, 10);
const stale = new Float64Array(Uint32Array.of(staleMarkerLow, staleMarkerHigh).buffer)[0] as number;

type Labelled = readonly string[];
const many = (metric: string, count: number, first = 0): Labelled[] =>
  Array.from({ length: count }, (_, i) => ['__name__', metric, 'code', `${(first + i) % 3}`, 'id', `${first + i}`]);

const floatsOf = ({ clock }: World, all: readonly Labelled[]): SymbolizedSeries[] =>
  all.map((labels) => ({ labels, timestampsMs: [clock.nowMs()], values: Float64Array.of(1) }));
const histogramsOf = ({ clock }: World, all: readonly Labelled[], sum = histogram.sum): SymbolizedSeries[] =>
  all.map((labels) => ({ labels, histograms: [encodeHistogramMessage({ ...histogram, sum }, clock.nowMs())] }));
const exemplarsOf = ({ clock }: World, all: readonly Labelled[]): SymbolizedSeries[] =>
  all.map((labels) => ({ labels, exemplars: [{ labels: ['trace_id', 'a'], value: 1, timestampMs: clock.nowMs() }] }));

const send = ({ clock, storage }: World, series: readonly SymbolizedSeries[], tenant?: string): Promise<WriteOutcome> =>
  clock.runUntil(storage.ingester.write(wrapSnappy(encodeSymbolizedRequest(series)), 2, tenant, sender));
/** Resolves with the number of stored samples. */
const write = async (world: World, all: readonly Labelled[], tenant?: string): Promise<number> =>
  (await send(world, floatsOf(world, all), tenant)).samplesCount;
const reasonsOf = ({ rejections }: WriteOutcome): string[] =>
  rejections.map(({ reason, samplesCount }) => `${reason} ${samplesCount}`);

const setLimits = ({ storage }: World, yaml: string): void =>
  storage.ingester.activeSeries.setLimits(parseLimits(yaml, 'limits'), {
    ofAlerts: ['ALERTS'],
    ofEvaluations: ['mark'],
  });
const useOf = ({ storage }: World, name: string, tenant = 'default'): MetricUse | undefined =>
  storage.ingester.activeSeries.report([tenant]).metrics.find(({ metric }) => metric === name);
const pass = ({ clock }: World, durationMs: number): Promise<void> => clock.advance(durationMs);

async function openLimited(yaml: string, options?: WorldOptions): Promise<World> {
  const world = await openWorld(new SimDisk(), options);
  setLimits(world, yaml);
  return world;
}

test('a series is active for 20 minutes after its last sample and new for an hour, whatever is flushed', async () => {
  const world = await openLimited('');
  await write(world, many('ended', 30));
  const seen: string[] = [];
  for (let minute = 0; minute <= 70; minute += 2) {
    await write(world, many('steady', 10));
    if (minute === 10) await world.clock.runUntil(world.storage.ingester.flushNow());
    const steady = useOf(world, 'steady');
    const ended = useOf(world, 'ended');
    const now = `${steady?.activeCount} ${steady?.gainedCount} ${ended?.activeCount} ${ended?.gainedCount}`;
    if (!seen.at(-1)?.endsWith(now)) seen.push(`${minute}: ${now}`);
    await pass(world, 2 * minuteMs + secondMs);
  }
  assert.deepEqual(seen, ['0: 10 10 30 30', '26: 10 10 0 30', '60: 10 0 undefined undefined']);
});

test('a metric that was forgotten is counted and limited again, also if nothing else was written meanwhile', async () => {
  const world = await openLimited('series_per_metric: 30');
  await write(world, many('m', 20));
  await pass(world, 7 * hourMs);
  assert.deepEqual([await write(world, many('m', 50, 100)), useOf(world, 'm')?.activeCount], [30, 30]);
});

test('a metric at its limit keeps its series and gets no new ones, which take no memory', async () => {
  for (const lanesCount of [1, 4]) {
    const limits = { lanesCount, seriesForLanes: 0 };
    const world = await openLimited('series_per_metric: 100\nmetrics: {large: 150, free: none}', { limits });
    const outcome = await send(
      world,
      floatsOf(world, [...many('flood', 500), ...many('large', 200), ...many('free', 200)]),
    );
    assert.deepEqual([outcome.written.samples, reasonsOf(outcome)], [450, ['SERIES_LIMIT 450']]);
    assert.match(
      outcome.rejections[0]?.text ?? '',
      /^series flood\{code="1", id="100"\}: it is new, and its metric has reached its limit of 100/,
    );
    assert.equal(world.storage.ingester.status().seriesCount, 450);
    // Other bytes for the same series, so that no cache knows them.
    const reordered = many('flood', 500).map((labels) => [...labels.slice(2), ...labels.slice(0, 2)]);
    assert.equal(await write(world, reordered.toReversed()), 100);
    const { cause, ...use } = useOf(world, 'flood') ?? assert.fail();
    const counts = { activeCount: 100, gainedCount: 100, refusedCount: 800, limit: 100, isClosed: true };
    assert.deepEqual(use, { tenant: 'default', metric: 'flood', ...counts });
    assert.deepEqual([cause?.label, cause?.example['__name__'], cause?.sender], ['id', 'flood', sender]);
    setLimits(world, '');
    assert.equal(await write(world, many('flood', 500)), 500);
  }
});

test('at the limit of a tenant, floods are refused first, and everything at 120 %', async () => {
  const world = await openLimited('series: 1000');
  const steady = [...many('steady', 400), ...many('small', 20)];
  await write(world, steady);
  for (let minute = 0; minute < 70; minute += 10) await pass(world, 10 * minuteMs).then(() => write(world, steady));
  assert.equal(await write(world, many('flood', 2000)), 580);
  assert.equal(await write(world, [...many('steady', 410), ...many('fresh', 10)]), 420);
  const secondCount = await write(world, many('second', 2000));
  assert(secondCount > 0 && secondCount <= 100, `${secondCount}`);
  // A flood of lasting series stays closed after its growth is forgotten.
  for (let minute = 0; minute < 90; minute += 10) {
    await pass(world, 10 * minuteMs);
    assert.equal(
      await write(world, [...steady, ...many('flood', 2000), ...many('second', secondCount)]),
      1000 + secondCount,
    );
  }
  const names = Array.from({ length: 500 }, (_, i) => ['__name__', `name_${i}`]);
  assert.equal(await write(world, names), 200 - secondCount);
  assert.equal(await write(world, steady), 420);
});

test('tenants have limits and drops of their own, and see only their own use', async () => {
  const yaml = `{series_per_metric: 10, drop: [all], tenants: {shop: {series_per_metric: 20, drop: ['{code="0"}']}}}`;
  const world = await openLimited(yaml);
  const series = [...many('m', 50), ...many('all', 5)];
  const stored = [await write(world, series), await write(world, series, 'shop'), await write(world, series, 'search')];
  assert.deepEqual(stored, [10, 20, 10]);
  const report = world.storage.ingester.activeSeries.report(['shop']);
  assert.doesNotMatch(JSON.stringify(report), /search|default|__tenant__/);
  assert.equal(useOf(world, 'm', 'shop')?.refusedCount, 13);
});

test('histograms are limited like floats; their exemplars and their ends are no series', async () => {
  const world = await openLimited('series_per_metric: 10');
  const all = many('latency', 25);
  const outcome = await send(world, [...exemplarsOf(world, all), ...histogramsOf(world, all)]);
  assert.deepEqual([outcome.written.histograms, reasonsOf(outcome)], [10, ['SERIES_LIMIT 15']]);
  await pass(world, 6 * minuteMs);
  setLimits(world, 'series_per_metric: 5');
  assert.equal((await send(world, exemplarsOf(world, all))).written.exemplars, 10);
  assert.equal((await send(world, histogramsOf(world, all))).written.histograms, 10);
  await pass(world, 6 * minuteMs);
  const ends = await send(world, histogramsOf(world, all.slice(0, 10), stale));
  assert.deepEqual([ends.written.histograms, useOf(world, 'latency')?.activeCount], [10, 10]);
});

test('a dropped series counts as written, with all that belongs to it, and is not stored', async () => {
  const world = await openLimited('');
  const floats = many('debug_a', 3);
  const histograms = many('debug_b', 2);
  const request = (): SymbolizedSeries[] => [
    ...floatsOf(world, [...floats, ...many('kept', 6)]),
    ...histogramsOf(world, histograms),
    ...exemplarsOf(world, [...floats, ...histograms]),
  ];
  const { written } = await send(world, request());
  setLimits(world, `drop: ['{__name__=~"debug_.*"}', 'kept{code="1"}']`);
  await pass(world, minuteMs);
  const outcome = await send(world, request());
  assert.deepEqual([outcome.written, reasonsOf(outcome)], [written, ['DROPPED 7']]);
  assert.equal(world.storage.ingester.status().headSamplesCount, 9 + 2 + 5 + 4);
});

test('no cache lets a series past a drop, or back in after it has ended', async () => {
  const clock = new SimClock(startMs);
  const held = new HeldFronts(clock);
  const fronts = { startFractionMin: 0, bodyBytesMin: 0, count: 2, spawn: held.spawn };
  const world = await openLimited('series_per_metric: 10', { clock, fronts });
  const start = (all: readonly Labelled[]): Promise<WriteOutcome> =>
    world.storage.ingester.write(wrapSnappy(encodeSymbolizedRequest(floatsOf(world, all))), 2, 'default', sender);
  const finish = (writing: Promise<WriteOutcome>): Promise<number> =>
    held.answerAll().then(async () => (await clock.runUntil(writing)).samplesCount);
  for (let i = 0; i < 4; i++) assert.equal(await finish(start([...many('a', 10), ...many('b', 10)])), 20);
  const waiting = start(many('a', 10));
  assert.equal(held.running.length, 2);
  setLimits(world, 'series_per_metric: 10\ndrop: [a]');
  assert.equal(await finish(waiting), 0);
  assert.equal(await finish(start([...many('a', 10), ...many('b', 10)])), 10);
  await pass(world, 30 * minuteMs);
  assert.equal(await finish(start(many('b', 20, 100))), 10);
  await pass(world, minuteMs);
  assert.equal(await finish(start(many('b', 10))), 0);
});

test("the node's own metrics and the series of its alerts are beside the limit, but a sender's alerts are not", async () => {
  const world = await openLimited(`series: 5\ndrop: ['{code="0"}']`);
  const own = many('timbala_x', 9).map((labels) => [...labels, 'job', 'timbala']);
  const body = wrapSnappy(
    encodeSymbolizedRequest(floatsOf(world, [...own, ...many('recorded', 30), ...many('ALERTS', 9)])),
  );
  const { samplesCount } = await world.clock.runUntil(world.storage.ingester.write(body, 2));
  assert.equal(samplesCount, 9 + 5 + 9);
  assert.equal(await write(world, many('ALERTS', 9, 100)), 0);
});

test('the series of alerts close no other metric, and have a limit of their own', async () => {
  const world = await openLimited('series: 100');
  const writeOwn = async (all: readonly Labelled[]): Promise<WriteOutcome> =>
    world.clock.runUntil(world.storage.ingester.write(wrapSnappy(encodeSymbolizedRequest(floatsOf(world, all))), 2));
  assert.equal(await write(world, many('flood', 500)), 100);
  const outcome = await writeOwn([...many('ALERTS', 1000), ...many('mark', 5)]);
  assert.equal(outcome.samplesCount, 405);
  assert.match(outcome.rejections[0]?.text ?? '', /alerts have reached their limit of 400 /);
  assert.equal(await write(world, many('fresh', 5)), 5);
});

const usual = (): Labelled[] => Array.from({ length: 8 }, (_, i) => many(`usual_${i}`, 100)).flat();

for (const floodGoesOn of [true, false]) {
  test(`usual series get their places back after ${floodGoesOn ? 'their sender was cut off' : 'a time without writes'}`, async () => {
    const world = await openLimited('series: 1000');
    await write(world, usual());
    assert.equal(await write(world, many('flood', 1200)), 200);
    for (let round = 1; round <= 8; round++) {
      await pass(world, 5 * minuteMs + secondMs);
      if (floodGoesOn || round === 8) await write(world, many('flood', 1200, 1200 * round));
    }
    assert.equal(useOf(world, 'flood')?.activeCount, 200);
    assert.equal(await write(world, usual()), 800);
  });
}

test('a member that was down for an hour keeps the places of its usual series', async () => {
  const before = await openLimited('series: 1000');
  await write(before, [...usual(), ...many('flood', 1200)]);
  const owners = { catchUp: async () => undefined, ask: async (keys: Float64Array) => new Uint8Array(keys.length) };
  const clock = new SimClock(startMs + hourMs);
  const member = new ActiveSeries({ clock, headBytesMax: 16 * mib, owners, clearCaches: () => undefined });
  member.restore(before.storage.ingester.activeSeries.encode());
  member.setOwn(new Uint8Array(partitionsBytes).fill(0xff));
  const world = await openLimited('series: 1000');
  world.storage.ingester.activeSeries.admission = (...all) => member.admission(...all);
  member.setLimits(parseLimits('series: 1000', 'limits'), { ofAlerts: [], ofEvaluations: [] });
  assert.equal(member.totals().activeCount, 0);
  assert.equal(await write(world, many('flood', 1200, 1200)), 200);
  assert.equal(await write(world, usual()), 800);
});

test('a few series that are refused at each scrape do not make their metric a flood', async () => {
  const world = await openLimited('series: 1000\nmetrics: {small: 10}');
  await write(world, many('flood', 2000));
  for (let scrape = 0; scrape < 60; scrape++) assert.equal(await write(world, many('small', 15)), 10);
  setLimits(world, 'series: 1000');
  assert.equal(await write(world, many('small', 15)), 15);
});

test('a first limit that comes with a restart knows the series of before', async () => {
  const open = ({ storage, disk, clock }: World): ActiveSeriesFile =>
    new ActiveSeriesFile(storage.ingester.activeSeries, { disk, clock, log: quietLog }, assert.ifError);
  const world = await openLimited('');
  await write(world, usual());
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await world.clock.runUntil(open(world).close());
  const again = await openWorld(world.disk.afterCrash(undefined), { seed: 2 });
  open(again);
  setLimits(again, 'series: 1000');
  assert.equal(await write(again, many('flood', 1200)), 200);
});

test('after a crash, the file and the WAL tell which series are active', async () => {
  const openFile = ({ storage, disk, clock }: World): ActiveSeriesFile =>
    new ActiveSeriesFile(storage.ingester.activeSeries, { disk, clock, log: quietLog }, assert.ifError);
  const world = await openLimited('series_per_metric: 30');
  openFile(world).follow();
  for (const count of [10, 20]) {
    await write(world, many('m', count));
    await pass(world, 10 * secondMs);
  }
  await world.clock.runUntil(world.storage.ingester.flushNow());
  await write(world, many('m', 10, 20));
  for (const [downMs, activeCount] of [
    [minuteMs, 30],
    [hourMs, 20],
  ] as const) {
    const clock = new SimClock(world.clock.nowMs() + downMs);
    const again = await openWorld(world.disk.afterCrash(new SeededRandom(1)), { seed: 2, clock });
    const file = openFile(again);
    setLimits(again, 'series_per_metric: 30');
    await clock.runUntil(again.storage.ingester.replayed);
    assert.equal(await write(again, many('m', 50, 100)), 30 - activeCount);
    assert.equal(await write(again, many('m', 30)), activeCount);
    setLimits(again, '');
    file.follow();
    await pass(again, 10 * secondMs);
    assert(!again.disk.exists('active-series'));
  }
});

test('a flood of names takes bounded memory, is shown as one, and leaves room for other tenants', async () => {
  const world = await openLimited('series_per_metric: 5', { limits: { headBytesMax: 16 * mib } });
  for (let first = 0; first < 12_000; first += 2000) {
    await write(
      world,
      Array.from({ length: 2000 }, (_, i) => ['__name__', `name_${first + i}`]),
      'wild',
    );
  }
  const { activeCount = 0, cause } = useOf(world, '', 'wild') ?? {};
  assert(activeCount > 1000 && activeCount < 3000, `${activeCount}`);
  assert.equal(cause?.label, '__name__');
  assert.equal(await write(world, many('m', 10)), 5);
});

// What a long range costs over the real storage, with pods that are replaced daily: the series that a query visits, and its memory.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import {
  type EngineOptions,
  type ExplainedPart,
  LimitedQueryControl,
  type Others,
  PromqlEngine,
  type Queryable,
  type RangeQuery,
} from '../../src/promql/index.ts';
import { type SeriesHistory, todayMs } from './history.ts';
import { openStore, withView, writeHistory } from './store.ts';

const daysCount = 640;
const podsCount = 3;

function podsOfDay(daysAgo: number, prefix = 'pod'): SeriesHistory[] {
  return Array.from({ length: podsCount }, (_, slot) => ({
    labels: Labels.of({ __name__: 'cpu_total', slot: `${slot}`, pod: `${prefix}-${daysAgo}` }),
    points: [1, 7, 13].map((hour) => ({ timeMs: todayMs - daysAgo * dayMs + hour * hourMs, value: hour * (slot + 1) })),
  }));
}

const world = await openStore();
await writeHistory(world, Array.from({ length: daysCount }, (_, day) => podsOfDay(day + 1)).flat());
await world.clock.runUntil(world.storage.ingester.flushNow());

const rates = 'sum(rate(cpu_total[1d]))';
const lastDays = (days: number, text = rates): RangeQuery => ({
  text,
  startMs: todayMs - (days - 1) * dayMs,
  endMs: todayMs,
  stepMs: dayMs,
});

class Costs extends LimitedQueryControl {
  visitedCount = 0;
  peakBytes = 0;
  #bytes = 0;

  override addBytes(count: number): void {
    this.#bytes += count;
    this.peakBytes = Math.max(this.peakBytes, this.#bytes);
  }

  /** Counts the series that are read from `view`. */
  watch(view: Queryable): Queryable {
    const select: Queryable['select'] = async (requests, control) =>
      (await view.select(requests, control)).map(({ series }) => ({
        series: series.map((each) => ({
          labels: each.labels,
          read: (into, range) => {
            this.visitedCount++;
            each.read(into, range);
          },
        })),
      }));
    return { ...view, select };
  }
}

async function ask(query: RangeQuery, options: EngineOptions = {}, idleCount = 0) {
  const engine = new PromqlEngine(options);
  const costs = new Costs();
  const result = await withView(world, (view) => {
    const others: Others = {
      countIdle: async () => idleCount,
      evaluateSteps: (steps) => engine.evaluateSteps(query, steps, costs.watch(view), new Costs()),
    };
    return engine.rangeQuery(query, costs.watch(view), costs, others);
  });
  return { ...result, visitedCount: costs.visitedCount, peakBytes: costs.peakBytes };
}

const kinds = [
  { name: 'a sum', query: (days: number) => lastDays(days) },
  { name: 'a sum with explain', query: (days: number) => ({ ...lastDays(days), explainWith: () => 0 }) },
  { name: 'a sum with @', query: (days: number) => lastDays(days, `${rates} / sum(rate(cpu_total[1d] @ end()))`) },
  { name: 'a sum that idle threads share', query: (days: number) => lastDays(days), idleCount: 2 },
];

for (const { name, query, idleCount } of kinds) {
  test(`${name} over twenty stretches visits each pod about once, with the memory of a stretch`, async () => {
    const long = await ask(query(daysCount), {}, idleCount);
    assert.ok(long.visitedCount <= 1.2 * podsCount * daysCount, `${long.visitedCount} visits`);
    const atOnce = await ask(query(daysCount), { stretchMs: Infinity });
    assert.deepEqual(long.value, atOnce.value);
    assert.ok(long.peakBytes < atOnce.peakBytes / 5, `${long.peakBytes} bytes against ${atOnce.peakBytes}`);
  });
}

test('a few days of an old part visit only the pods of those days', async () => {
  const { visitedCount } = await ask({ ...lastDays(303), endMs: todayMs - 300 * dayMs });
  assert.equal(visitedCount, 4 * podsCount);
});

test('the series of a result count as memory, whichever stretch they come from', async () => {
  const { value, peakBytes } = await ask(lastDays(daysCount, 'rate(cpu_total[1d])'));
  assert.equal(value.kind === 'matrix' && value.series.length, podsCount * daysCount);
  assert.ok(peakBytes > 500 * podsCount * daysCount, `${peakBytes} bytes`);
});

test('the stretches of an explanation add up to one tree, in which each series counts once', async () => {
  const text = 'sum by (pod) (rate(cpu_total[1d])) / on (pod) last_over_time(cpu_total{slot="0", pod!~".*7"}[1d])';
  const counted = ({ text: part, seriesCount, pointsCount, samplesCount, parts }: ExplainedPart): unknown => ({
    part,
    seriesCount,
    pointsCount,
    samplesCount,
    parts: parts.map(counted),
  });
  const query = { ...lastDays(daysCount, text), explainWith: () => 0 };
  const cut = await ask(query);
  const whole = await ask(query, { stretchMs: Infinity });
  assert.deepEqual(cut.explained?.parts.map(counted), whole.explained?.parts.map(counted));
  assert.equal(cut.explained?.parts[0]?.unmatched?.left.seriesCount, daysCount / 10);
});

test('all stretches read the parts that the first one has found', async () => {
  const query = lastDays(daysCount, 'count(count_over_time(cpu_total[1d]))');
  const before = await ask(query);
  let selectsCount = 0;
  const { value } = await withView(world, (view) => {
    const select: Queryable['select'] = async (requests, control) => {
      if (++selectsCount === 2) {
        await writeHistory(world, podsOfDay(100, 'late'));
        await world.storage.ingester.flushNow();
        await world.storage.compactor.compactNow();
      }
      return view.select(requests, control);
    };
    return new PromqlEngine().rangeQuery(query, { ...view, select }, new LimitedQueryControl());
  });
  assert.deepEqual(value, before.value);
  assert.notDeepEqual((await ask(query)).value, before.value);
});

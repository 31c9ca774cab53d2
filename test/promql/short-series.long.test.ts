// Queries by pod over a long range in which each pod runs for minutes. They must fit into less than one byte for each pod and step, on one
// node and with owners that aggregate. Instant queries, which have no empty steps to skip, give the expected values.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs } from '../../src/base/index.ts';
import { encodeHistogram, Labels } from '../../src/model/index.ts';
import {
  evaluateFragment,
  LimitedQueryControl,
  PromqlEngine,
  type Queryable,
  type QueryValue,
} from '../../src/promql/index.ts';
import { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import { fragmentIn, playedFragments, shareOf } from '../fixtures/promql/share.ts';

const podsCount = 150;
/** A month. */
const stepsCount = 43_200;
const endMs = (stepsCount - 1) * minuteMs;
const engine = new PromqlEngine({ lookbackDeltaMs: minuteMs });
const limited = () => new LimitedQueryControl({ bytesMax: podsCount * stepsCount });

/** A pod runs twice, the first one at both ends of the range. Its two containers overlap, and no two pods do. */
function timesOf(pod: number, container: number): number[] {
  return [pod * 141, stepsCount - 4 - pod * 141].flatMap((first) =>
    [0, 1, 2].map((i) => (first + container + i) * minuteMs),
  );
}

function histogramOf(count: number): Uint8Array {
  const totals = { count, sum: count, zeroThreshold: 0, zeroCount: 0 };
  const buckets = {
    customBounds: [],
    positive: { indexes: [0], counts: [count] },
    negative: { indexes: [], counts: [] },
  };
  return encodeHistogram({ schema: 0, hasFloatCounts: false, isGauge: true, isReset: false, ...totals, ...buckets });
}

function storeOf(...containers: number[]): MemoryQueryable {
  const store = new MemoryQueryable();
  for (let pod = 0; pod < podsCount; pod++) {
    for (const container of containers) {
      const target = { job: 'report', instance: `${pod}`, pod: `${pod}` };
      const named = (name: string) => Labels.of({ __name__: name, ...target, container: `${container}` });
      const timestampsMs = timesOf(pod, container);
      const values = timestampsMs.map((_, i) => 1 + 4 * pod + 2 * (i % 2) + container);
      const floats = [Float64Array.from(timestampsMs), Float64Array.from(values)] as const;
      store.append(named('cpu'), ...floats);
      store.append(named('latency'), new Float64Array(0), new Float64Array(0), {
        timestampsMs,
        encoded: values.map(histogramOf),
      });
      if (container === 0)
        store.append(Labels.of({ __name__: 'target_info', ...target, team: `${pod % 3}` }), ...floats);
    }
  }
  return store;
}

const store = storeOf(0, 1);
const shares = [storeOf(0), storeOf(1)];
const cluster: Queryable = Object.assign(new MemoryQueryable(), {
  select: () => assert.fail('the owners have not aggregated'),
  fragments: playedFragments(async ({ encoded, reach }) => {
    const range = { fromMs: reach.startMs - reach.beforeMs, toMs: endMs + reach.afterMs };
    const frames = shares.map((share) => evaluateFragment(encoded, range, shareOf(share), limited()).then(fragmentIn));
    return { ...range, frames: await Promise.all(frames) };
  }),
} satisfies Partial<Queryable>);

function pointsAt(timeMs: number, value: QueryValue): string[] {
  if (value.kind === 'vector') {
    return value.labels.map((labels, i) => `${labels} ${value.histograms?.[i]?.count ?? value.values[i]}`).sort();
  }
  assert(value.kind === 'matrix');
  const points = value.series.flatMap(({ labels, timestampsMs, values, histograms }) => {
    const found =
      values[timestampsMs.indexOf(timeMs)] ?? histograms?.find((each) => each.timeMs === timeMs)?.histogram.count;
    return found === undefined ? [] : `${labels} ${found}`;
  });
  return points.sort();
}

async function assertLikeInstants(text: string, found: QueryValue): Promise<void> {
  let pointsCount = 0;
  // The run of pod 6 crosses the border of two tiles.
  for (const timeMs of new Set([4 * minuteMs, ...[0, 6].flatMap((pod) => [...timesOf(pod, 0), ...timesOf(pod, 1)])])) {
    const expected = pointsAt(timeMs, (await engine.instantQuery({ text, timeMs }, store, limited())).value);
    assert.deepEqual(pointsAt(timeMs, found), expected, `at ${timeMs} ms`);
    pointsCount += expected.length;
  }
  assert(pointsCount > 0);
}

const ofOwners = [
  ...['sum', 'avg', 'count', 'group', 'min', 'max'].map((operator) => `${operator} by (pod) (cpu)`),
  'sum by (pod) (latency)',
  'avg by (pod) (latency)',
  'topk by (pod) (1, cpu)',
  'bottomk(1, cpu)',
  'topk(1000, cpu)',
];
const others = [
  'stddev by (pod) (cpu)',
  'limitk by (pod) (1, cpu)',
  'limitk(1, latency)',
  'quantile(0.9, cpu)',
  'quantile by (pod) (0.9, cpu)',
  'count_values("value", cpu)',
  'sum by (team) (cpu * on (pod) group_left (team) target_info)',
  'target_info * on (pod) group_right latency',
  'cpu * on (job) group_left (team) target_info',
  'cpu and on (pod) target_info',
  'cpu unless on (pod) target_info',
  'target_info or on (pod) cpu',
  'info(cpu)',
];

for (const [where, source, texts] of [
  ['on one node', store, [...ofOwners, ...others]],
  ['at owners', cluster, ofOwners],
] as const) {
  for (const text of texts) {
    test(`${text} needs no memory for empty steps ${where}`, async () => {
      const { value } = await engine.rangeQuery({ text, startMs: 0, endMs, stepMs: minuteMs }, source, limited());
      await assertLikeInstants(text, value);
    });
  }

  test(`a subquery as the result needs no memory for empty steps ${where}`, async () => {
    const text = 'sum by (pod) (cpu)';
    const { value } = await engine.instantQuery({ text: `${text}[30d:1m]`, timeMs: endMs }, source, limited());
    await assertLikeInstants(text, value);
  });
}

test('the same pods exceed the limit if they have values at most steps', async () => {
  for (const inner of [
    'sum by (pod) (cpu)',
    'topk(1000, cpu)',
    'quantile(0.9, cpu)',
    'count_values("v", cpu)',
    'cpu or cpu',
  ]) {
    const query = { text: `count(${inner})`, startMs: 0, endMs, stepMs: minuteMs, lookbackDeltaMs: endMs };
    await assert.rejects(engine.rangeQuery(query, store, limited()), { code: 'QUERY_TOO_MUCH_MEMORY' }, inner);
  }
});

// Which requests the coordinator sends. test/long-range/aggregations.long.test.ts tests the results.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, minuteMs, onBug, SeededRandom } from '../../base/index.ts';
import { addBodies, companionOf, isCompanion, Labels, standInBitsOf } from '../../model/index.ts';
import { countingBytes } from '../../../test/fixtures/model/histograms.ts';
import { PromqlEngine } from '../engine.ts';
import { KnownSelectors } from '../known-selectors.ts';
import { MemoryQueryable } from '../memory-queryable.ts';
import { ReplicaLabels } from '../pairs/replica-labels.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { Queryable, SelectedSeries } from '../queryable.ts';
import { seriesView } from '../series-view.ts';
import { evaluateFragment } from './evaluate-fragment.ts';
import { decodeFragmentRequest } from './fragment-request.ts';
import { playedFragments, shareOf } from '../../../test/fixtures/promql/share.ts';

const control = new LimitedQueryControl();
const timesMs = Float64Array.from({ length: 120 }, (_, i) => i * minuteMs);
const m = (labels: Readonly<Record<string, string>>): Labels => Labels.of({ __name__: 'm', ...labels });

const [histogram = new Uint8Array()] = countingBytes(new SeededRandom(1), 1, 9);
const standIns = new Float64Array(new BigUint64Array(timesMs.length).fill(standInBitsOf(histogram)).buffer);
const bodies = Array.from(timesMs, (timestampMs) => ({ timestampMs, encoded: histogram }));

const withBodies = (series: SelectedSeries): SelectedSeries => ({
  labels: series.labels,
  read(into, range) {
    series.read(into, range);
    addBodies(into, bodies);
  },
});

function stored(series: readonly Labels[]): Pick<Queryable, 'select'> {
  const queryable = new MemoryQueryable();
  for (const labels of series) queryable.append(labels, timesMs, isCompanion(labels) ? standIns : timesMs);
  return {
    select: async (requests) =>
      (await queryable.select(requests, control)).map((selection) => ({ series: selection.series.map(withBodies) })),
  };
}

/** What two equal queries ask of nodes that have one of these series each. */
async function requestsFor(series: readonly Labels[], text = 'count(m)'): Promise<string[]> {
  const asked: string[] = [];
  const cluster = Object.assign(new MemoryQueryable(), {
    select: (requests) => {
      asked.push('samples');
      return stored(series).select(requests, control);
    },
    fragments: playedFragments(async ({ encoded, reach: { startMs, beforeMs, afterMs } }) => {
      const { task } = decodeFragmentRequest(encoded);
      asked.push(typeof task === 'string' ? task : 'leads');
      const range = { fromMs: startMs - beforeMs, toMs: startMs + afterMs };
      const frames = series.map((labels) => evaluateFragment(encoded, range, shareOf(stored([labels])), control));
      return { ...range, frames: await Promise.all(frames) };
    }),
  } satisfies Partial<Queryable>);
  const view = seriesView(cluster, { replicaLabels: ReplicaLabels.withPods() }, new KnownSelectors());
  const ask = async (): Promise<string> => {
    const { value } = await new PromqlEngine().instantQuery({ text, timeMs: hourMs }, view, control);
    assert.ok(value.kind === 'vector' && value.values.length === 1, text);
    return asked.splice(0).join(', ');
  };
  return [await ask(), await ask()];
}

const pair = [m({ __replica__: 'a' }), m({ __replica__: 'b' })];

test('plain series need one request, and so do histograms', async () => {
  const series = [m({ i: '1' }), m({ i: '2' })];
  assert.deepEqual(await requestsFor(series), ['alike', 'alike']);
  assert.deepEqual(await requestsFor(series.map((labels) => companionOf(labels))), ['alike', 'alike']);
});

test('the next query begins with the census that was needed', async () => {
  assert.deepEqual(await requestsFor(pair), ['alike, summary, leads', 'summary, leads']);
  const uneven = [...pair, m({ __replica__: 'b', i: '1' })];
  assert.deepEqual(await requestsFor(uneven), ['alike, summary, list, leads', 'list, leads']);
});

test('owners aggregate a recorded pair once the census has its past', async () => {
  const named = (name: string): Labels[] => pair.map((labels) => labels.with('__name__', name));
  assert.deepEqual(await requestsFor(named('a:b:c'), 'count(a:b:c)'), ['alike, summary, leads', 'summary, leads']);
  const [first, second] = await requestsFor(named('a:b'), 'count(a:b)');
  assert.deepEqual([first, second], ['alike, summary, list, samples, samples', 'list, leads']);
});

test('owners get a selector that names a stem after a census', async () => {
  const pods = ['prom-0', 'prom-1'].map((pod) => m({ prometheus_replica: pod }));
  const text = 'count(m{prometheus_replica="prom-"}) == 1';
  assert.deepEqual(await requestsFor(pods, text), ['summary, leads', 'summary, leads']);
});

test('floats on one node and histograms on another need a census, and the series that has both is selected once', async () => {
  const series = [m({ i: '1' }), companionOf(m({ i: '1' })), m({ i: '2' })];
  assert.deepEqual(await requestsFor(series), ['alike, summary, list, leads, samples', 'list, leads, samples']);
});

test('a bug in a push-down is reported, and the samples give the answer', async () => {
  const bugs: Error[] = [];
  const reasons: string[] = [];
  using _ = onBug((bug) => bugs.push(bug));
  const cluster = Object.assign(new MemoryQueryable(), {
    select: stored([m({})]).select,
    fragments: () => Promise.reject(new TypeError('planted')),
    noteFallback: ({ reason }) => void reasons.push(reason),
  } satisfies Partial<Queryable>);
  const { value } = await new PromqlEngine().instantQuery({ text: 'count(m)', timeMs: hourMs }, cluster, control);
  assert.deepEqual([value.kind === 'vector' && value.values[0], reasons, bugs.length], [1, ['bug'], 1]);
});

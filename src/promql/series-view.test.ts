// What the view does with scopes and samples. test/view/ compares its answers with a model.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, minuteMs } from '../base/index.ts';
import { companionOf, Labels, nameMatcher, SampleBuffer } from '../model/index.ts';
import { PromqlEngine } from './engine.ts';
import { evaluateFragment } from './fragments/evaluate-fragment.ts';
import { playedFragments, shareOf } from '../../test/fixtures/promql/share.ts';
import { MemoryQueryable } from './memory-queryable.ts';
import { ReplicaLabels } from './pairs/replica-labels.ts';
import { LimitedQueryControl } from './query-control.ts';
import type { FragmentRequest, Queryable } from './queryable.ts';
import { type SeriesView, seriesView } from './series-view.ts';

const control = new LimitedQueryControl();
const request = { matchers: [nameMatcher('m')], startMs: 0, endMs: 1000 };
const viewOf = (stored: Queryable, ...names: string[]): SeriesView =>
  seriesView(stored, { replicaLabels: new ReplicaLabels(names) });

/** One sample of each series, whose value is the index of the series. */
function storage(...series: Readonly<Record<string, string>>[]): MemoryQueryable {
  const stored = new MemoryQueryable();
  for (const [i, labels] of series.entries())
    stored.append(Labels.of({ __name__: 'm', ...labels }), Float64Array.of(1000), Float64Array.of(i));
  return stored;
}

test('several labels tell servers apart, and their values alone decide which is the first', async () => {
  const stored = storage(
    { zone: 'x', replica: 'b', prometheus_replica: '0' },
    { zone: 'x', replica: 'a', prometheus_replica: '0' },
    { zone: 'x', replica: 'a', prometheus_replica: '1' },
    { zone: 'y', __replica__: 'a' },
    { zone: 'y' },
  );
  const [selection] = await viewOf(stored, 'replica', 'prometheus_replica').select([request], control);
  const samples = new SampleBuffer();
  const found = selection?.series.map((series) => {
    series.read(samples);
    return `${series.labels} ${samples.values.subarray(0, samples.count)}`;
  });
  assert.deepEqual(found, ['m{zone="x"} 1', 'm{zone="y"} 4']);
});

test('a node aggregates for another by the replica labels of that one', async () => {
  const stored = storage({ replica: 'a' }, { replica: 'b' });
  const evaluateFor = async (...names: string[]): Promise<unknown> => {
    const asked: FragmentRequest[] = [];
    const cluster = Object.assign(new MemoryQueryable(), {
      fragments: playedFragments((each) => void asked.push(each)),
    });
    await new PromqlEngine().instantQuery({ text: 'sum(m)', timeMs: 1000 }, viewOf(cluster, ...names), control);
    return evaluateFragment(
      asked[0]?.encoded as Uint8Array,
      { fromMs: -hourMs, toMs: hourMs },
      shareOf(stored),
      control,
    );
  };
  await evaluateFor();
  await evaluateFor('prometheus_replica');
  await assert.rejects(evaluateFor('replica'), { code: 'READ_SCATTERED' });
});

test('only series without near neighbours are selected for a wider range', async () => {
  const stored = new MemoryQueryable();
  for (const [job, intervalMs] of [
    ['often', minuteMs],
    ['seldom', 20 * minuteMs],
  ] as const) {
    const timesMs = Float64Array.from({ length: 200 }, (_, i) => i * intervalMs);
    stored.append(Labels.of({ __name__: 'm', __replica__: 'b', job }), timesMs, timesMs);
  }
  const asked: string[] = [];
  const select: Queryable['select'] = (requests) => {
    for (const { matchers, startMs, endMs } of requests) {
      asked.push(`${matchers.filter(({ name }) => name === 'job')} ${(endMs - startMs) / minuteMs}`);
    }
    return stored.select(requests, control);
  };
  const watched = Object.assign(new MemoryQueryable(), { select });
  await viewOf(watched).select([{ ...request, startMs: hourMs, endMs: hourMs }], control);
  assert.deepEqual(asked, [' 0', ' 10', 'job="seldom" 120']);
});

test('a sample of the series does not count histograms again for their stale markers', async () => {
  // The partitions of the sample hold the histograms of two series, and the stale markers of two others.
  const ofHistograms = (i: string): Record<string, string> => companionOf(Labels.of({ i })).toObject();
  const stored = storage(ofHistograms('1'), ofHistograms('2'), { i: '3' }, { i: '4' }, { __name__: 'n' });
  const found = await viewOf(stored).ofEachServer.sample({ ...request, selectors: [], share: 1 / 2 }, control);
  assert.deepEqual(found.map(String), ['m{i="1"}', 'm{i="2"}', 'n']);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../base/index.ts';
import {
  addBodies,
  companionOf,
  Labels,
  Matcher,
  SampleBuffer,
  standInOf,
  staleMarkerHigh,
  staleMarkerLow,
} from '../../model/index.ts';
import { countingBytes } from '../../../test/fixtures/model/histograms.ts';
import { MemoryQueryable } from '../memory-queryable.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { Queryable, SelectedSeries } from '../queryable.ts';
import { KindsQueryable } from './united-kinds.ts';

const control = new LimitedQueryControl();
const range = { startMs: 0, endMs: 1000 };
const encoded = countingBytes(new SeededRandom(1), 10, 9);
const both = Labels.of({ __name__: 'm', a: '1' });
const onlyHistograms = Labels.of({ __name__: 'm', a: '2' });
const onlyFloats = Labels.of({ __name__: 'm', a: '3' });

/** A queryable with floats in memory, and histograms in the form of the storage. */
function storage(): Queryable {
  const floats = new MemoryQueryable();
  floats.append(both, Float64Array.of(5, 100, 200, 300), Float64Array.of(1, 2, 3, 4));
  floats.append(onlyFloats, Float64Array.of(5), Float64Array.of(1));
  const companion = (labels: Labels, timesMs: readonly number[]): SelectedSeries => ({
    labels: companionOf(labels),
    read: (into) => {
      into.clear();
      into.reserve(timesMs.length);
      for (const [i, timestampMs] of timesMs.entries()) {
        const body = encoded[i] as Uint8Array;
        const { high, low } = standInOf(body);
        into.timestampsMs[i] = timestampMs;
        into.valueHalves.set([low, high], 2 * i);
        addBodies(into, [{ timestampMs, encoded: body }]);
        into.count++;
      }
    },
  });
  const companions = [companion(both, [100, 150]), companion(onlyHistograms, [7])];
  return Object.assign(Object.create(floats), {
    select: async (...asked: Parameters<Queryable['select']>) =>
      (await floats.select(...asked)).map(({ series }) => ({
        series: [...companions, ...series].sort((a, b) => Labels.compare(a.labels, b.labels)),
      })),
    series: async ({ limit = 99 }) =>
      [both, onlyFloats, ...companions.map(({ labels }) => labels)].sort(Labels.compare).slice(0, limit),
    labelNames: async ({ limit = 99 }) => ['__name__', '__value_kind__', 'a'].slice(0, limit),
  });
}

test('a query sees one series with floats and histograms, and at the same timestamp only the histogram', async () => {
  const [selection] = await new KindsQueryable(storage()).select(
    [{ matchers: [new Matcher('__name__', '=', 'm')], ...range }],
    control,
  );
  const read = (selection?.series ?? []).map((series) => {
    const into = new SampleBuffer();
    series.read(into);
    const { timestampsMs, count, histograms } = into;
    return [series.labels.get('a'), [...timestampsMs.subarray(0, count)], histograms];
  });
  assert.deepEqual(read, [
    ['1', [5, 200, 300], { timestampsMs: [100, 150], encoded: encoded.slice(0, 2) }],
    ['2', [], { timestampsMs: [7], encoded: encoded.slice(0, 1) }],
    ['3', [5], undefined],
  ]);
});

test('the label of companions is never shown, and does not count against a limit', async () => {
  const queryable = new KindsQueryable(storage());
  const request = { selectors: [], ...range };
  const series = async (limit?: number): Promise<string[]> =>
    (await queryable.series({ ...request, limit }, control)).map((labels) => labels.toString());
  assert.deepEqual(await series(), ['m{a="1"}', 'm{a="2"}', 'm{a="3"}']);
  assert.equal((await series(2)).length >= 2, true);
  assert.deepEqual(await queryable.labelNames({ ...request, limit: 2 }, control), ['__name__', 'a']);
  assert.deepEqual(await queryable.labelValues('__value_kind__', request, control), []);
});

test('a stale marker beside histograms keeps its bits', async () => {
  const floats = new SampleBuffer(2);
  const inner = storage();
  const stale: SelectedSeries = {
    labels: both,
    read: (into) => {
      into.clear();
      into.timestampsMs.set([100, 200]);
      into.valueHalves.set([0, 0, staleMarkerLow, staleMarkerHigh]);
      into.count = 2;
      into.mayHoldStale = true;
    },
  };
  const withStale = Object.assign(Object.create(inner), {
    select: async (...asked: Parameters<Queryable['select']>) =>
      (await inner.select(...asked)).map(({ series }) => ({
        series: series.map((each) => (each.labels.equals(both) ? stale : each)),
      })),
  });
  const [selection] = await new KindsQueryable(withStale).select([{ matchers: [], ...range }], control);
  selection?.series[0]?.read(floats);
  assert.deepEqual([floats.count, floats.timestampsMs[0], floats.isStale(0)], [1, 200, true]);
});

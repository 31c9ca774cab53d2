import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { checkHistogram } from '../../model/index.ts';
import type { PrometheusChunk } from '../../wire/prometheus-chunks/index.ts';
import { AggregateReader, type HistogramAggregates } from './aggregates.ts';
import { histogramsOf } from './histograms.ts';
import {
  downsampledHistograms,
  histogramOf,
  hourlyHistograms,
  sumOf,
  type TestHistogram,
  withoutResets,
} from '../../../test/fixtures/import/downsampling.ts';

const reader = new AggregateReader();
const read = ({ data }: PrometheusChunk) => histogramsOf(reader.read(data) as HistogramAggregates);

function imported(chunks: readonly PrometheusChunk[]): TestHistogram[] {
  return chunks.flatMap(read).map(({ timeMs, histogram }) => {
    const { indexes, counts } = checkHistogram(histogram).positive;
    assert.equal(histogram.isGauge, false);
    return [timeMs, [1, 2].map((index) => counts[indexes.indexOf(index)] ?? 0)];
  });
}

function increaseOf(histograms: readonly TestHistogram[]): number {
  const totals = withoutResets(histograms);
  return sumOf(totals.at(-1)?.[1] ?? []) - sumOf(totals[0]?.[1] ?? []);
}

/** Scraped every minute. The first bucket counts ten observations in that time, the second seldom one. */
function scraped(minutesCount: number, restarts: readonly number[]): TestHistogram[] {
  let counts = [100_000, 500];
  return Array.from({ length: minutesCount }, (_, minute) => {
    const [often = 0, seldom = 0] = restarts.includes(minute) ? [] : counts;
    counts = [often + 10, seldom + Number(minute % 17 === 0)];
    return [60_000 * minute, counts];
  });
}

test('the mark of the counter aggregate tells a gauge, which gets averages', () => {
  const raw: TestHistogram[] = [
    [1, [2]],
    [2, [6]],
  ];
  assert.deepEqual(read(downsampledHistograms(raw, true)), [{ timeMs: 2, histogram: histogramOf([4], true) }]);
  assert.deepEqual(read(downsampledHistograms(raw)), [{ timeMs: 2, histogram: histogramOf([6], false) }]);
});

test('a counter keeps its increase across resets, further chunks and a raw block', async () => {
  const restarts = fc.array(fc.integer({ min: 5, max: 179 }), { maxLength: 4 });
  const property = fc.property(restarts, (minutes) => {
    const raw = scraped(190, minutes);
    const chunks = [0, 60, 120].map((from) => downsampledHistograms(raw.slice(from, from + 60)));
    const found = [...imported(chunks), ...raw.slice(180)];
    assert.ok(found.every(([timeMs], i) => timeMs > (found[i - 1]?.[0] ?? 0)));
    // The first sample is at the end of the first window. A window has up to 51 observations.
    const error = increaseOf(found) - increaseOf(raw.slice(4));
    assert.ok(Math.abs(error) <= 51 * minutes.length, `off by ${error}`);
  });
  await fc.assert(property, { numRuns: 200 });
});

test('the increase within a chunk is exact', () => {
  const raw = scraped(120, [32, 33, 71]);
  assert.ok(Math.abs(increaseOf(imported([downsampledHistograms(raw)])) - increaseOf(raw.slice(4))) < 1e-6);
});

test('an hourly counter loses the jump that Thanos has made between two finer chunks', () => {
  const raw = scraped(1440, [70]);
  const found = increaseOf(imported([hourlyHistograms([raw.slice(0, 700), raw.slice(700)])]));
  assert.ok(Math.abs(found - increaseOf(raw.slice(59))) < 10, `${found} is not ${increaseOf(raw.slice(59))}`);
});

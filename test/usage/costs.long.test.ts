// The costs of the metrics of the capture, beside those that are found by writing each metric alone.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { dayMs, runWithoutPause } from '../../src/base/index.ts';
import { metricNameLabel } from '../../src/model/index.ts';
import { bytesByMetric, metricsOfPart } from '../../src/storage/part/index.ts';
import { partOf, type PlainSeries } from '../fixtures/storage/parts.ts';
import { decodeCapture, defaultCapture, samplesOf } from '../support/capture.ts';

const largestOf = (bytes: ReadonlyMap<string, number>): string[] =>
  [...bytes]
    .sort(([, a], [, b]) => b - a)
    .slice(0, 10)
    .map(([metric]) => metric);

test(
  'the bytes add up to the size of the part, and the costliest metrics are found',
  { skip: defaultCapture.skip },
  (t) => {
    const samples = decodeCapture(readFileSync(defaultCapture.path())).flatMap(samplesOf);
    const series = Array.from(
      Map.groupBy(samples, ({ labels }) => labels.pairs.join()).values(),
      (own): PlainSeries => ({
        labels: (own[0] as (typeof own)[number]).labels,
        samples: [...new Map(own.map(({ timeMs, bits }) => [timeMs, bits]))].sort(([a], [b]) => a - b),
      }),
    );
    const startMs = Math.floor((samples[0]?.timeMs ?? 0) / (2 * dayMs)) * 2 * dayMs;
    const window = { startMs, endMs: startMs + 4 * dayMs };
    const byMetric = Map.groupBy(series, ({ labels }) => labels.get(metricNameLabel) ?? '');
    const alone = largestOf(new Map(Array.from(byMetric, ([metric, own]) => [metric, partOf(own, window).sizeBytes])));

    const part = partOf(series, window);
    const found = runWithoutPause(metricsOfPart(part));
    const shares = runWithoutPause(bytesByMetric(part, found, Infinity));
    const estimated = new Map(Array.from(shares, ([index, bytes]) => [found.metrics[index]?.metric ?? '', bytes]));
    const agreedCount = largestOf(estimated).filter((metric) => alone.includes(metric)).length;
    t.diagnostic(`${agreedCount} of the ten costliest of ${byMetric.size} metrics agree`);
    assert.ok(agreedCount >= 8, `${largestOf(estimated).join()} instead of ${alone.join()}`);
    assert.equal(estimated.size, byMetric.size);
    // A part in the bucket is not read at all.
    for (const each of [shares, runWithoutPause(bytesByMetric(part, found, 0))]) {
      assert.ok(each.values().every((bytes) => bytes > 0));
      assert.ok(Math.abs(each.values().reduce((sum, bytes) => sum + bytes) / part.sizeBytes - 1) < 0.05);
    }
  },
);

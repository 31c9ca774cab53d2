import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Histogram, Metric } from '../common/metric-registry.ts';
import { selfMetrics } from './self-metrics.ts';

test('metrics follow the JSON mapping of their protobuf messages', () => {
  const waits = new Histogram('b_seconds', 'Waits.', [0.1, 1], ['path']);
  for (const value of [0.05, 0.5, 3]) waits.observe(value, '/');
  waits.observe(1, '/x');
  const share = new Metric('a', 'gauge', 'A "share".', []);
  share.set(Number.NaN);
  const none = new Metric('none', 'counter', '', ['code']);
  const histogram = (path: string, sampleCount: string, sampleSum: number, counts: readonly string[]): object => ({
    label: [{ name: 'path', value: path }],
    histogram: {
      sampleCount,
      sampleSum,
      bucket: counts.map((cumulativeCount, i) => ({ cumulativeCount, upperBound: [0.1, 1][i] })),
    },
  });
  const families = [waits.family(), share.family(), none.family()];
  assert.deepEqual(
    selfMetrics(families, () => true),
    [
      { name: 'a', help: 'A "share".', type: 'GAUGE', metric: [{ gauge: { value: 'NaN' } }] },
      {
        name: 'b_seconds',
        help: 'Waits.',
        type: 'HISTOGRAM',
        metric: [histogram('/', '3', 3.55, ['1', '2']), histogram('/x', '1', 1, ['0', '1'])],
      },
    ],
  );
  assert.deepEqual(
    selfMetrics(families, (name) => name === 'none'),
    [],
  );
});

// Which exports show that two senders write one series.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atMs, attributesOf, otlpJson, translated } from '../../../test/fixtures/wire/otlp-requests.ts';
import { SharedSeries } from './shared-series.ts';

type Export = readonly [startMs: number, timeMs: number, more?: { tenant?: string; host?: string; isDelta?: boolean }];

function jobsOf(...exports: Export[]): string[] {
  const shared = new SharedSeries();
  return exports.flatMap(([startMs, timeMs, { tenant = 'a', host = 'h', isDelta = false } = {}], i) => {
    // The order of the points differs from one export to the next.
    const dataPoints = (i % 2 === 0 ? ['x', 'y'] : ['y', 'x']).map((route) => ({
      ...atMs(timeMs),
      startTimeUnixNano: startMs * 1e6,
      attributes: attributesOf({ route }),
    }));
    const metric = { name: 'hits', sum: { aggregationTemporality: isDelta ? 1 : 2, dataPoints } };
    return shared.jobsOf(tenant, translated(otlpJson({ 'service.name': 'shop', host }, [metric])).watched);
  });
}

test('a start that moves against the time proves a second sender', () => {
  assert.deepEqual(jobsOf([20, 100], [10, 110]), ['shop']);
  assert.deepEqual(jobsOf([10, 110], [20, 100]), ['shop']);
  assert.deepEqual(jobsOf([10, 100], [20, 100]), ['shop']);
});

test('a restart, a retry, deltas, another resource and another tenant prove nothing', () => {
  assert.deepEqual(jobsOf([10, 100], [105, 110], [10, 100], [105, 110], [105, 110], [0, 120]), []);
  for (const other of [{ isDelta: true }, { host: 'other' }, { tenant: 'b' }])
    assert.deepEqual(jobsOf([20, 100], [10, 110, other]), []);
});

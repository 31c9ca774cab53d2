import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseExpression } from '../../../src/promql/parse/index.ts';
import { summarizeLabels } from './label-values.ts';
import { suitedQueries } from './suited-queries.ts';

const facts = {
  metadata: undefined,
  seriesCount: 3,
  hasBounds: true,
  hasDeltas: false,
  filters: {},
  splitBy: '',
  stepS: 15,
};
const typed = (type: string) => ({ type, unit: '', help: '' });

test('each type of metric has its graph, in PromQL that the node reads', () => {
  const first: [Partial<Parameters<typeof suitedQueries>[0]> & { name: string }, string][] = [
    [{ name: 'a_total' }, 'rate(a_total[5m])'],
    [{ name: 'a', metadata: typed('counter') }, 'rate(a[5m])'],
    [{ name: 'a_total', metadata: typed('gauge') }, 'a_total'],
    [{ name: 'a', metadata: typed('gauge'), hasDeltas: true }, 'rate(a[5m])'],
    [{ name: 'a', metadata: typed('histogram'), hasDeltas: true }, 'histogram_quantile(0.5, sum (rate(a[5m])))'],
    [{ name: 'a_count', metadata: typed('summary') }, 'rate(a_count[5m])'],
    [{ name: 'a_bucket' }, 'histogram_quantile(0.5, sum by (le) (rate(a_bucket[5m])))'],
    [{ name: 'a', metadata: typed('histogram') }, 'histogram_quantile(0.5, sum (rate(a[5m])))'],
    [{ name: 'a_bucket', splitBy: 'job' }, 'topk(12, histogram_quantile(0.99, sum by (le, job) (rate(a_bucket[5m]))))'],
    [{ name: 'a_bucket', hasBounds: false }, 'a_bucket'],
    [{ name: 'a_bucket', filters: { le: '0.5' } }, 'rate(a_bucket{le="0.5"}[5m])'],
    [{ name: 'a', seriesCount: 1_000 }, 'max (a)'],
    [{ name: 'a_total', seriesCount: 1_000 }, 'sum (rate(a_total[5m]))'],
    [{ name: 'a_total', stepS: 172_800 }, 'rate(a_total[2d])'],
    [{ name: 'a_total', intervalS: 3_600 }, 'rate(a_total[3h])'],
    [{ name: 'a_bucket', stepS: 3_600 }, 'histogram_quantile(0.5, sum by (le) (rate(a_bucket[1h])))'],
    [{ name: 'a', seriesCount: 1_000, stepS: 3_600 }, 'max (max_over_time(a[1h]))'],
    [{ name: 'a', splitBy: 'b', stepS: 3_600 }, 'topk(12, avg by (b) (avg_over_time(a[1h])))'],
    [
      { name: 'a.b', filters: { 'c.d': '"' }, splitBy: 'e.f' },
      String.raw`topk(12, avg by ("e.f") ({"a.b", "c.d"="\""}))`,
    ],
  ];
  for (const [metric, expression] of first) {
    const { expressions } = suitedQueries({ ...facts, ...metric });
    assert.equal(expressions[0], expression);
    for (const each of expressions) parseExpression(each);
  }
});

test('labels that tell series apart come first, their frequent values, too', () => {
  const series = [
    { __name__: 'a', job: 'x', code: '200' },
    { __name__: 'a', job: 'x', code: '500' },
    { __name__: 'a', job: 'x', code: '500', b: '' },
  ];
  assert.deepEqual(summarizeLabels(series), [
    {
      name: 'code',
      values: [
        ['500', 2],
        ['200', 1],
      ],
    },
    { name: 'b', values: [['', 1]] },
    { name: 'job', values: [['x', 3]] },
  ]);
});

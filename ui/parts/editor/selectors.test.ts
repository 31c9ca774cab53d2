import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metricsOf, selectionsOf, selectionText } from './selectors.ts';

test('selectors and metrics of an expression', () => {
  const cases: [string, string[], string[]][] = [
    ['rate(a{b="c"}[5m]) / d + d', ['a{b="c"}', 'd'], ['a', 'd']],
    ['{__name__=~"a.*"} smoothed', ['{__name__=~"a.*"}'], []],
    ['info(a, {version=~".+"}) + info({b="c"})', ['a', '{b="c"}'], ['a']],
    ['{"a.b", c="d"} + {__name__="e"}', ['{"a.b", c="d"}', '{__name__="e"}'], ['a.b', 'e']],
    ['a - a offset 1d - rate(a[5m] offset -90s)', ['a', 'a offset 1d', 'a offset -1m30s'], ['a']],
    [
      'max_over_time((a offset 1h + b @ 100 offset 1m)[1h:] offset 1d)',
      ['a offset 1d1h', 'b @ 100 offset 1m'],
      ['a', 'b'],
    ],
  ];
  for (const [expression, selectors, metrics] of cases) {
    assert.deepEqual(selectionsOf(expression).map(selectionText), selectors, expression);
    assert.deepEqual(metricsOf(expression), metrics, expression);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseExpression } from '../../../src/promql/parse/index.ts';
import { wholeSteps, windowOf } from '../../base/time-window.ts';
import { selectionsOf } from '../editor/selectors.ts';
import { lastOfSteps } from '../results/plain-selector.ts';
import { narrowed } from './narrowed.ts';
import { readingsOf, withRanges } from './readings.ts';
import { stretchesOf } from './stretches.ts';

test('only a plain selector is rewritten, and only for a step that is longer than the look-back', () => {
  assert.equal(lastOfSteps('a{b="c"}', 3_600), 'last_over_time(a{b="c"}[1h])');
  assert.equal(lastOfSteps('# why\n((a offset -1d)) # so', 600), 'last_over_time(a[10m] offset -1d)');
  assert.equal(lastOfSteps('a', 300), 'a');
  const others = [
    '-a',
    'a > 1',
    'sum(a)',
    'a[5m]',
    'a @ 5',
    'a @ end()',
    'a smoothed',
    'a offset step()',
    '(a) offset 1h',
    'a{',
    'a b',
    '1',
  ];
  for (const other of others) assert.equal(lastOfSteps(other, 3_600), other);
});

test('an expression is widened where the steps of the graph decide what it reads', () => {
  const cases = [
    ['a - b{c="d"} offset 1d', 'last_over_time(a[2h]) - last_over_time(b{c="d"}[2h] offset 1d)'],
    ['sum(rate(a[5m] offset 1d)) / b', 'sum(rate(a[2h] offset 1d)) / last_over_time(b[2h])'],
    ['max_over_time((rate(a[5m]) + b)[1h:1m])', 'max_over_time((rate(a[5m]) + b)[2h:1m])'],
    ['timestamp(a) + a @ 5 + rate(a[5m] @ end()) + rate(a[step()]) + rate(a[5m] anchored)'],
  ];
  for (const [expression = '', widened = expression] of cases) {
    assert.equal(
      withRanges(
        expression,
        readingsOf(expression).map((reading) => [reading, 7_200]),
      ),
      widened,
    );
    parseExpression(widened.replace('step()', '1m'));
  }
});

test('a narrowed selector is PromQL, whatever the labels are', () => {
  for (const selector of ['a', 'a{}', '{"a.b"}', '{b="{",}']) {
    const [selection = assert.fail()] = selectionsOf(selector);
    const text = narrowed(selection, { 'c.d': '$& "' }).selector;
    assert.ok(text.includes(String.raw`{"c.d"="$& \"",`), text);
    parseExpression(text);
  }
});

test('the steps of a band cover the range exactly once', () => {
  for (const [rangeS, endS, stepS] of [
    [100, 1_007, 30],
    [90, 990, 30],
    [20, 1_015, 30],
    [35, 1_015, 30],
  ] as const) {
    let coveredMs = 1000 * (endS - rangeS) - 1;
    for (const stretch of stretchesOf({ ...windowOf(rangeS, endS, stepS), rangeS })) {
      assert.equal(Math.round(1000 * (stretch.startS - stretch.rangeS)), coveredMs);
      coveredMs = 1000 * stretch.endS;
    }
    assert.equal(coveredMs, 1000 * endS);
  }
});

test('a zoom takes in all the time of the steps that it touches', () => {
  const window = windowOf(100, 1_007, 30);
  assert.deepEqual(wholeSteps(window, 958, 962), [930, 960]);
  assert.deepEqual(wholeSteps(window, 931, 1_005), [900, 1_007]);
});

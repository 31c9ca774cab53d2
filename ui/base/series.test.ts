import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSelector } from '../../src/promql/parse/index.ts';
import { commonLabels, parseValue, selectorOf, withoutLabels } from './series.ts';

test('the selector of a series is PromQL, whatever its labels hold', () => {
  const series: [Record<string, string>, string][] = [
    [{ __name__: 'up' }, 'up'],
    [{ __name__: 'up', job: 'a"b\\c\nd' }, String.raw`up{job="a\"b\\c\nd"}`],
    [{ job: 'a\u202eb\t' }, String.raw`{job="a\u202eb\u0009"}`],
    [{}, '{}'],
    [{ __name__: 'http.requests', 'k8s.pod': '<b>' }, '{"http.requests", "k8s.pod"="<b>"}'],
  ];
  for (const [labels, selector] of series) {
    assert.equal(selectorOf(labels), selector);
    if (selector === '{}') continue;
    const read = parseSelector(selector).map(({ name, value }) => [name, value]);
    assert.deepEqual(Object.fromEntries(read), labels);
  }
});

test('labels that all series share are told apart from the others', () => {
  const all = [
    { job: 'a', instance: '1' },
    { job: 'a', instance: '2' },
  ];
  assert.deepEqual(commonLabels(all), { job: 'a' });
  assert.deepEqual(withoutLabels({ job: 'a', instance: '1' }, { job: 'a' }), { instance: '1' });
  assert.deepEqual(withoutLabels({ constructor: 'c' }, {}), { constructor: 'c' });
  assert.deepEqual(commonLabels(all.slice(1)), {}, 'a single series keeps its name');
});

test('values are read as the API writes them', () => {
  assert.deepEqual(['1.5', '+Inf', '-Inf', 'NaN', '1e-7'].map(parseValue), [
    1.5,
    Infinity,
    -Infinity,
    Number.NaN,
    1e-7,
  ]);
});

test('a metric with the name of a keyword or a number can be selected', () => {
  for (const name of ['inf', 'NaN', 'on', 'bool', 'atan2', 'ignoring', 'group_left', 'sum', 'offset', 'by', 'or'])
    assert.deepEqual(
      parseSelector(selectorOf({ __name__: name })).map(({ value }) => value),
      [name],
    );
});

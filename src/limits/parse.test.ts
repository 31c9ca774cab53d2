import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs } from '../base/index.ts';
import { ConfigFile } from '../documents/yaml/index.ts';
import { limitsAt, parseLimits } from './parse.ts';

const example = `series: 2000000
series_per_metric: 100000
metrics: {container_cpu_usage_seconds_total: 500000, __proto__: none}
drop: ['{__name__=~"debug_.*"}']
retention: [{match: '{env="test"}', keep: 30d}]
tenants:
  shop: {series: 5000000, retention: [{keep: 1y}], drop: null}
`;
const unset = {
  series: undefined,
  seriesPerMetric: undefined,
  sampleAgeMsMax: undefined,
  metrics: new Map(),
  drop: [],
  retention: [],
};

test('all keys are read, from the document and from a configuration file', () => {
  const limits = parseLimits(example, 'limits');
  assert.deepEqual(limits, {
    series: 2_000_000,
    seriesPerMetric: 100_000,
    sampleAgeMsMax: undefined,
    metrics: new Map([
      ['container_cpu_usage_seconds_total', 500_000],
      ['__proto__', Infinity],
    ]),
    drop: [[['__name__', '=~', 'debug_.*']]],
    retention: [{ match: [['env', '=', 'test']], keepMs: 30 * dayMs }],
    tenants: new Map([['shop', { ...unset, series: 5_000_000, retention: [{ match: [], keepMs: 365 * dayMs }] }]]),
  });
  const file = new ConfigFile(`limits:\n${example.replaceAll(/^/gm, '  ')}`, 'node.yml', 'CONFIG_FILE');
  assert.deepEqual(parseLimits(limitsAt(file, ['limits']), 'limits'), limits);
  assert.deepEqual(parseLimits('', 'limits'), { ...unset, tenants: new Map() });
});

test('a mistake is named with its line', () => {
  const mistakes = {
    'serie: 5': /serie is unknown; expected series, /,
    'series: 0': /series: expected a whole number above 0, or none/,
    'series: 2e6': /series: expected a whole number/,
    'series:': /series: expected a whole number/,
    'metrics: {a: many}': /metrics\.a: expected a whole number/,
    'drop: [{job="a"}]': /drop\.0: expected a selector in quotes/,
    'drop: [rate(a)]': /drop\.0: .*expected a selector/,
    "drop: ['']": /drop\.0: .*expected a selector/,
    "drop: ['{}']": /drop\.0: .*expected a selector/,
    [`drop: ['{__tenant__="a"}']`]: /the label __tenant__ is reserved/,
    'retention: [{match: a}]': /retention\.0\.keep: expected a time/,
    'retention: [{match: a, keep: 6m}]': /expected at least 1d; m means minutes/,
    // It would apply to all series.
    "retention: [{match: '', keep: 1d}]": /retention\.0\.match: /,
    'retention: [{match: null, keep: 1d}]': /retention\.0\.match: /,
    'tenants: {a b: {series: 1}}': /tenants\.a b: expected 1 to 64 letters/,
    'tenants: {a: {tenants: {}}}': /tenants is unknown/,
  };
  for (const [line, expected] of Object.entries(mistakes)) {
    const parse = (): unknown => parseLimits(`# Limits\n${line}\n`, 'limits');
    assert.throws(parse, { message: /^LIMITS_INVALID: limits, line 2: / }, line);
    assert.throws(parse, { message: expected }, line);
  }
});

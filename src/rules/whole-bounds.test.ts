import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Rule } from './definitions.ts';
import { rulesWithWholeBounds, wholeBoundHazards } from './whole-bounds.ts';

const ruleOf = (name: string, expression: string, labels: Rule['labels'] = []) =>
  ({ name, expression, labels }) as Rule;

test('a rule is named if it selects a whole bound in the spelling of Prometheus 2 alone', () => {
  const named = [
    'rate(a_bucket{le="1"}[5m])',
    'a_bucket{le=~"0.5|1|5"}',
    "a{quantile='0'}",
    'a_bucket{le=~"(10|0.5)"}',
  ];
  const others = [
    'a{le="1.0"}',
    'a{le="0.5"}',
    String.raw`a{le=~"1|1\\.0"}`,
    'a{le!="1"}',
    'a{size="1"}',
    'own{quantile="1"}',
  ];
  const rules = [...named, ...others].map((expression) => ruleOf(expression, expression));
  const hazards = wholeBoundHazards([...rules, ruleOf('own', 'max(a)', [['quantile', '1']])]);
  assert.deepEqual(
    [...hazards.keys()].map(({ name }) => name),
    named,
  );
  assert.match(
    rulesWithWholeBounds([{ tenant: 'default', rules: rules.slice(0, 1) }]).join(),
    /^A rule .*le="1" misses .* le="1.0"/,
  );
});

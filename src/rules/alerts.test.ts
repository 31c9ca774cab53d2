import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../model/index.ts';
import { noticeOf } from './alerts.ts';
import { withGlobal } from './definitions.ts';
import { parseGroup } from './rule-file.ts';
import { usualGlobal } from './settings/index.ts';

type Pairs = Record<string, string>;

function sentLabels(tenant: string, { series = {} as Pairs, rule: own = {} as Pairs, external = {} as Pairs }): Pairs {
  const text = JSON.stringify({ name: 'g', rules: [{ alert: 'A', expr: 'up', labels: own }] });
  const global = { ...usualGlobal, externalLabels: Labels.of(external) };
  const group = withGlobal(parseGroup(text, '', 'n', tenant), global, '');
  const [rule] = group.rules;
  assert.equal(rule?.kind, 'alerting');
  const sighting = { labels: Labels.of({ ...series, ...own }), annotations: [], value: 1 };
  return noticeOf(group, rule, { ...sighting, state: 'firing', activeAtMs: 0, seenAtMs: 0 }, 0).labels.toObject();
}

test("an alert's own label `tenant` is kept under another name, wherever it comes from", () => {
  for (const source of ['series', 'rule', 'external'])
    assert.deepEqual(sentLabels('shop', { [source]: { tenant: 'anna' } }), { tenant: 'shop', exported_tenant: 'anna' });
  assert.deepEqual(sentLabels('shop', { series: { tenant: 'anna', exported_tenant: 'bert' } }), {
    tenant: 'shop',
    exported_tenant: 'bert',
    exported_exported_tenant: 'anna',
  });
});

test('a customer with the name of the tenant stays apart from a series without the label', () => {
  assert.notDeepEqual(sentLabels('shop', { series: { tenant: 'shop' } }), sentLabels('shop', {}));
});

test('a rule that names its own tenant, and those of the default tenant, keep their labels', () => {
  assert.deepEqual(sentLabels('shop', { rule: { tenant: 'shop' } }), { tenant: 'shop' });
  assert.deepEqual(sentLabels('default', { series: { tenant: 'anna' } }), { tenant: 'anna' });
});

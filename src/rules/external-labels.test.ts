import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../model/index.ts';
import { externalLabelHazards } from './external-labels.ts';
import { parseGroup } from './rule-file.ts';

const recorded = [
  { record: 'job:cores:count', expr: 'count by (job, instance) (cpu)' },
  { record: 'job:cores:double', expr: '2 * job:cores:count' },
  { record: 'cpu:rate', expr: 'sum without (mode) (rate(cpu[5m]))' },
  { record: 'job:labelled', expr: 'count by (job, instance) (cpu)', labels: { site: 'north' } },
  { record: 'loop', expr: 'loop offset 1m + 1' },
];

function hazardOf(expr: string, stored = Labels.of([['site', 'north']])): string | undefined {
  const text = JSON.stringify({ name: 'g', rules: [...recorded, { alert: 'A', expr }] });
  const { rules } = parseGroup(text, 'rules.yml', 'n', 'default');
  const hazards = externalLabelHazards(rules, stored);
  assert.ok(hazards.keys().every(({ name }) => name === 'A'));
  return [...hazards.values()][0];
}

test('a rule that matches a scraped series with one that lacks the external label is named', () => {
  for (const expr of [
    'load > count by (job, instance) (cpu)',
    'sum(load / job:cores:count) > 1',
    'job:cores:double < max_over_time(load[5m])',
    'up unless count by (instance, job) (maintenance)',
    'errors / ignoring (code) group_left sum by (job, instance) (errors)',
    'sum without (instance) (a) / sum by (job) (b)',
    'sum without (instance, job) (a) or vector(0)',
    'a * on (site) group_left sum(b)',
    '(a / on (job, instance) b) > c',
    'topk by (job) (1, a) and max by (job, instance) (b)',
    'max_over_time((a - sum by (job, instance) (b))[5m:])',
  ]) {
    assert.match(
      hazardOf(expr) ?? '',
      /^only one side of \S+ has the external label site.*store_external_labels/,
      expr,
    );
  }
  for (const expr of ['up{site=""} == 0', 'rate(a{site!~".+"}[5m])'])
    assert.match(hazardOf(expr) ?? '', /^a selector excludes/, expr);
});

test('a rule that works as in Prometheus is not', () => {
  for (const expr of [
    'load > 2',
    'a / b',
    'a / cpu:rate',
    'load / job:labelled',
    'a > loop',
    'load > on (job, instance) count by (job, instance) (cpu)',
    'load > ignoring (site) count by (job, instance) (cpu)',
    'load > count by (job, instance, site) (cpu)',
    'sum by (job) (a) / sum by (job) (b) > scalar(c)',
    'a * on (job) group_left (version) max by (job, version) (info) > b',
    'max by (job) (info) * on (job) group_right a > b',
    'up{job="a"} == 0 or absent(up{job="a"})',
    'a or vector(0)',
    'sum(a) and on () hour() > 8',
    'label_replace(sum by (job, instance) (a), "site", "north", "", "") > b',
    'up{site="north"} == 0',
  ]) {
    assert.equal(hazardOf(expr), undefined, expr);
  }
  assert.equal(hazardOf('load > count by (job, instance) (cpu)', Labels.empty), undefined);
});

// Compares our names with those of Prometheus's translator (test/golden/otlp/README.md).
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { labelName, metadataUnit, metricName, type MetricKind } from './names.ts';
import { translationStrategies, usualOtlpSettings } from './settings.ts';

type Case =
  | readonly ['metric', name: string, unit: string, kind: MetricKind, expected: string | null]
  | readonly ['label', key: string, expected: string | null]
  | readonly ['unit', unit: string, expected: string];

const golden = new URL('../../../test/golden/otlp/names.jsonl', import.meta.url);
const cases = readFileSync(golden, 'utf8')
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line) as Case);

const translate = (each: Case): string | undefined => {
  if (each[0] === 'metric') return metricName(each[1], each[2], each[3]);
  return each[0] === 'label' ? labelName(each[1]) : metadataUnit(each[1]);
};

test('metrics, labels and units get the same names as in Prometheus', () => {
  assert.ok(cases.length > 800);
  for (const each of cases) assert.equal(translate(each) ?? null, each.at(-1), JSON.stringify(each));
});

test('other strategies keep names unchanged, or add no suffixes', () => {
  const names = translationStrategies.map((strategy) => [
    metricName('http.requests', '', 'counter', strategy),
    metricName('größe.total', 'By/s', 'counter', strategy),
    metricName('a.ratio', '1', 'gauge', strategy),
    metricName('..', '', 'sum', strategy),
    labelName('k8s.pod', { ...usualOtlpSettings, translationStrategy: strategy }),
  ]);
  assert.deepEqual(names, [
    ['http_requests_total', 'gr_e_bytes_per_second_total', 'a_ratio', undefined, 'k8s_pod'],
    ['http_requests', 'gr_e_total', 'a_ratio', undefined, 'k8s_pod'],
    ['http.requests_total', 'größe_bytes_per_second_total', 'a_ratio', '..', 'k8s.pod'],
    ['http.requests', 'größe.total', 'a.ratio', '..', 'k8s.pod'],
  ]);
});

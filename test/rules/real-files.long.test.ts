// Rule files of other projects load, and their unit tests pass as they do with promtool.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { timbala } from '../backups/support.ts';
import { externalData } from '../support/external-data.ts';
import { Scratch } from './support.ts';

const scratch = new Scratch();
const collections = ['awesome-prometheus-alerts', 'kube-prometheus', 'kubernetes-mixin', 'compliance'].map((name) =>
  externalData(`rules/${name}`),
);
const skip = collections.find((each) => each.skip)?.skip;

test('all real rule files load', { skip }, async () => {
  const patterns = collections.map((each) => each.path('**', '*.{yml,yaml}'));
  const files = globSync(patterns).filter((path) => !path.includes('/tests/'));
  const counts = [...(await timbala(['rules', 'check', ...files])).matchAll(/: ([\d,]+) rules? in/g)].map(([, count]) =>
    Number(count),
  );
  assert.deepEqual([counts.length, counts.reduce((sum, count) => sum + count)], [112 + 8 + 2 + 1, 954 + 234 + 136 + 7]);
});

test('a mistake is named with its file, line and rule', async () => {
  const mistakes = {
    'expr: up ==': /line 6.*Down.*unexpected end of input/,
    'expr: up\n      for: soon': /line 7.*Down.*for/,
    'expr: up\n      annotation: {a: b}': /line 7.*Down.*annotation/,
    'expr: up\n      annotations: {a: "{{ $label.x }}"}': /line 7.*Down.*\$label is not defined/,
    'expr: up\n      annotations: {a: "{{ $value"}': /line 7.*Down.*an action lacks its \}\}/,
    'expr: up\n      record: both': /line \d.*record/,
    'for: 5m': /line 5.*Down.*expr/,
  };
  const paths = Object.keys(mistakes).map((lines, index) =>
    scratch.write(
      `${index}.yml`,
      `groups:\n  - name: g\n    rules:\n    - {record: a, expr: up}\n    - alert: Down\n      ${lines}\n`,
    ),
  );
  const lines = (await timbala(['rules', 'check', ...paths], 1)).split('\n');
  for (const [index, expected] of Object.values(mistakes).entries())
    assert.match(lines.find((line) => line.includes(`/${index}.yml`)) ?? '', expected);
});

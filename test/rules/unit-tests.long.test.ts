// `timbala rules test` has the verdict of `promtool test rules`: on the tests of kubernetes-mixin, and on changed ones.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { timbala } from '../backups/support.ts';
import { externalData } from '../support/external-data.ts';
import { casesCount, testRandom } from '../support/seeds.ts';
import { promtool, Scratch, withoutPromtool } from './support.ts';

interface Case {
  input_series: { values: string }[];
  alert_rule_test?: { eval_time: string; exp_alerts?: { exp_annotations?: Record<string, string> }[] }[];
  promql_expr_test?: { eval_time: string; exp_samples?: { value: number }[] }[];
}

const mixinTests = externalData('rules/kubernetes-mixin/tests');
const skip = mixinTests.skip || withoutPromtool;
const files = skip ? [] : globSync(mixinTests.path('*.yaml')).sort();
const scratch = new Scratch();

test('the tests of kubernetes-mixin pass', { skip }, async () => {
  assert.equal((await timbala(['rules', 'test', ...files])).match(/SUCCESS/g)?.length, 8);
});

const random = testRandom();
const pick = <Item>(items: readonly Item[] | undefined): Item | undefined => items?.[random.below(items.length)];
const changes: readonly ((each: Case) => unknown)[] = [
  (each) => each.input_series.splice(random.below(each.input_series.length), 1),
  (each) => Object.assign(pick(each.input_series) ?? {}, { values: pick(['0x30', '1+1x20', '1 _ stale']) }),
  (each) =>
    Object.assign(pick(each.alert_rule_test ?? each.promql_expr_test) ?? {}, { eval_time: `${random.below(20)}m30s` }),
  (each) => Object.assign(pick(pick(each.alert_rule_test)?.exp_alerts)?.exp_annotations ?? {}, { summary: 'other' }),
  (each) => Object.assign(pick(pick(each.promql_expr_test)?.exp_samples) ?? {}, { value: 42 }),
  (each) => pick(each.alert_rule_test)?.exp_alerts?.pop(),
];

test('changed tests fail exactly if they fail with promtool', { skip }, async () => {
  const roundsCount = casesCount(1, 2);
  const allChanges = Array.from({ length: roundsCount }, () => changes).flat();
  const changed = files.flatMap((path) => {
    const file = parse(readFileSync(path, 'utf8')) as { rule_files: string[]; tests: Case[] };
    // Tests over many hours take seconds each.
    const short = file.tests.filter((each) => !/"eval_time":"(?:\d+[hd]|\d{3,}m)/.test(JSON.stringify(each)));
    return (short.length > 0 ? allChanges : []).map((change, index) => {
      const each = structuredClone(pick(short) as Case);
      change(each);
      return scratch.write(`${index}-${basename(path)}`, {
        ...file,
        rule_files: file.rule_files.map((name) => mixinTests.path(name)),
        tests: [each],
      });
    });
  });
  const ours = await timbala(['rules', 'test', ...changed], 1);
  const verdicts = { SUCCESS: 0, FAILED: 0 };
  for (const path of changed) {
    const { isSuccess, output } = await promtool('test', 'rules', path);
    const verdict = isSuccess ? 'SUCCESS' : 'FAILED';
    assert.ok(ours.includes(`${path}: ${verdict}`), `${readFileSync(path, 'utf8')}\n${output}`);
    verdicts[verdict]++;
  }
  assert.ok(Math.min(verdicts.FAILED, verdicts.SUCCESS) >= 10 * roundsCount, JSON.stringify(verdicts));
});

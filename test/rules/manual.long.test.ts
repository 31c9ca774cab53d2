// The file and the commands of docs/operating/rules.md, in the order of the page.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { command, pages, Shell } from '../support/documented-commands.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { groupsAt } from './support.ts';

const shell = new Shell();
after(() => shell.close());

const write = (name: string, text: string): void => writeFileSync(join(shell.directory, name), text);
const page = pages.find(({ file }) => file.endsWith('rules.md'))?.text ?? '';

test('the manual of rules is true', async () => {
  mkdirSync(join(shell.directory, 'rules'));
  write(
    'prometheus.yml',
    /```yaml\n([^]*?)```/.exec(page)?.[1]?.replace('alertmanager.example:9093', '127.0.0.1:1') ?? '',
  );
  write('rules/node.yml', 'groups: [{name: node, rules: [{alert: Down, expr: up == 0}]}]');
  write('team.yml', 'groups: [{name: shop, rules: [{record: "shop:sales:sum", expr: sum(sales)}]}]');
  const expected = '{expr: "shop:sales:sum", exp_samples: [{labels: "shop:sales:sum", value: 3}]}';
  write(
    'team-test.yml',
    `{rule_files: [team.yml], tests: [{input_series: [{series: sales, values: "3"}], promql_expr_test: [${expected}]}]}`,
  );

  assert.match(await shell.run(command('timbala config check')), /1 rule file\n.*rules\/node.yml: 1 rule in 1 group/);
  const variables = { TIMBALA_DATA_DIRECTORY: join(shell.directory, 'data'), TIMBALA_RETENTION: '100y' };
  const url = await shell.start(
    command('timbala --config-file=prometheus.yml'),
    { '=prometheus': `=${shell.directory}/prometheus` },
    variables,
  );
  const ask = (line: string): Promise<string> => shell.run(line, { 'node-1:9080': new URL(url).host });
  await until(async () => (await groupsAt(url))[0]?.interval === 30, 'the group runs');
  const { data } = await new PrometheusApi(url).get<{ activeAlertmanagers: unknown }>('alertmanagers', {});
  assert.deepEqual(data?.activeAlertmanagers, [{ url: 'http://127.0.0.1:1/api/v2/alerts' }]);

  await ask(command('timbala rules sync'));
  assert.match(
    await ask(command('timbala config list')),
    /^global .*from --config-file \(.*prometheus\.yml, line 1\)\n.*node .*\n.*shop +version 1\n/m,
  );
  assert.match(await ask(command('timbala config get')), /expr: sum\(sales\)/);
  assert.match(await shell.run(command('timbala rules check')), /team.yml: 1 rule/);
  assert.match(await shell.run(command('timbala rules test')), /SUCCESS/);
  await postWrite(url, writeBody([oneSample({ __name__: 'sales' }, Date.parse('2024-01-31T13:00:00Z'), 3)]));
  assert.match(await ask(command('timbala rules backfill')), /stored 10 samples/);
});

// What one tenant can make too large, on a real node with little memory. The other tenant's rule must go on.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { test } from 'node:test';
import type { ShownAlertingRule, ShownGroup } from '../../src/api/index.ts';
import { oneSample, until, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { ServerProcess } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { Client, outcome, webConfig } from '../tenants/support.ts';
import { quickGroup, Scratch } from './support.ts';

const scratch = new Scratch();

async function rulesOf(client: Client): Promise<Map<string, ShownAlertingRule>> {
  const { groups } = await client.data<{ groups: ShownGroup[] }>('rules');
  return new Map(groups.flatMap(({ rules }) => rules.map((rule) => [rule.name, rule as ShownAlertingRule])));
}

test('large results, reports, groups and backfills, and invalid alerts, stay with their tenant', async (context) => {
  const alertmanager = createServer((request, response) => {
    void readText(request).then((body) => response.writeHead(body.includes('secret.name') ? 400 : 200).end(body));
  });
  await once(alertmanager.listen(0, '127.0.0.1'), 'listening');
  context.after(() => alertmanager.close().closeAllConnections());
  const targets = [`127.0.0.1:${(alertmanager.address() as AddressInfo).port}`];
  const config = scratch.write('timbala.yml', { alerting: { alertmanagers: [{ static_configs: [{ targets }] }] } });
  const extraArguments = [
    '--memory=512MiB',
    `--config-file=${config}`,
    `--web-config-file=${scratch.write('web.yml', webConfig)}`,
  ];
  const launch = await timbalaLaunch({ directory: join(scratch.directory, 'node'), extraArguments });
  const node = await ServerProcess.spawn(launch);
  context.after(() => node.kill());
  await node.ready(launch.readyPath);
  const shop = new Client(launch.url, 'shop');
  const search = new Client(launch.url, 'search');
  const series = Array.from({ length: 1000 }, (_, n) =>
    oneSample({ __name__: 'errors', n: `${n}` }, Date.now() - 5000, 1),
  );
  await shop.send('/api/v1/write', { method: 'POST', headers: writeHeaders, body: writeBody(series) });
  const pending = { expr: 'errors', for: '1h' };
  await search.setDocument('rules/search/n/g', quickGroup([{ alert: 'Small', expr: 'vector(1)', for: '1h' }]));
  const rules = [
    { alert: 'Refused', expr: 'vector(1)', labels: { 'secret.name': 'x' } },
    { alert: 'Taken', expr: 'vector(1)' },
    { alert: 'Wide', expr: `label_replace(errors, "text", "${'x'.repeat(20_000)}", "", "")` },
    { alert: 'Wordy', ...pending, annotations: { text: 'x'.repeat(100_000) } },
  ];
  await shop.setDocument('rules/shop/n/g', quickGroup(rules));

  await until(
    async () => /ALERTS_REFUSED/.test((await rulesOf(shop)).get('Refused')?.lastError ?? ''),
    'the rule shows the refusal',
  );
  const own = await rulesOf(shop);
  assert.equal(own.get('Taken')?.health, 'ok');
  assert.match(own.get('Wide')?.lastError ?? '', /^RULE_TOO_LARGE: the rule "Wide": its 1000 results/);
  const { alerts, unlistedCount = 0 } = own.get('Wordy') ?? assert.fail();
  assert(unlistedCount > 0 && unlistedCount + (alerts?.length ?? 0) === 1000);
  assert.match((await shop.get('alerts')).text, /Wordy.{10,40} too many to list/);
  assert.doesNotMatch((await search.get('alerts')).text, /Wordy/);
  assert.match((await new Client(launch.url, 'operator').get('status/node')).text, /secret\.name/);
  const { text } = await new Client(launch.url, 'unbound').get('status/node');
  assert(text.includes('it responds with 400') && !text.includes('secret'));

  const many = Array.from({ length: 500 }, (_, n) => ({ record: `r${n}`, expr: 'up' }));
  const multiplied = { name: 'm', labels: { text: 'x'.repeat(50_000) }, rules: many };
  assert.equal(outcome(await shop.setDocument('rules/shop/n/m', multiplied)), '400 RULE_TOO_LARGE');
  const dense = { name: 'd', rules: Array.from({ length: 300_000 }, () => []) };
  assert.equal(outcome(await shop.setDocument('rules/shop/n/d', dense)), '400 RULE_TOO_LARGE');

  const pastS = Math.floor(Date.now() / 1000) - 1800;
  const past = series.map((_, n) => oneSample({ __name__: 'past', n: `${n}` }, pastS * 1000, 1));
  await shop.send('/api/v1/write', { method: 'POST', headers: writeHeaders, body: writeBody(past) });
  const expr = `label_replace(past, "text", "${'x'.repeat(25_000)}", "", "")`;
  await shop.setDocument('rules/shop/n/b', { name: 'b', rules: [{ record: 'wide', expr }] });
  const fill = await shop.post('rules/backfill', { rule: 'wide', start: pastS, end: pastS + 200 });
  assert.equal(outcome(fill), '400 RULE_TOO_LARGE');

  const { health, alerts: small } = (await rulesOf(search)).get('Small') ?? assert.fail();
  assert.deepEqual([health, small?.length], ['ok', 1]);
  assert.doesNotMatch(node.logTail(), /worker-died/);
});

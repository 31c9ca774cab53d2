// The mark in the navigation, the warning on Rules and the page Settings, in a real browser beside real nodes.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { many, setLimits, write } from '../node/limits-support.ts';
import { quickGroup, Scratch } from '../rules/support.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freeAddress, freePorts } from '../support/ports.ts';
import { startTimbala } from '../support/servers.ts';
import { Client, webConfig } from '../tenants/support.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const skipped = 'SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM';
const scratch = new Scratch();
const alwaysFiring = quickGroup([{ alert: 'Always', expr: 'vector(1)' }], 'watch');
let browser: Browser | undefined;

before(async () => {
  browser = await openBrowser();
});
after(() => browser?.close());

const markOf = (page: Page, name: string | RegExp = /^\d+ problems?$/) =>
  page.getByRole('banner').getByRole('link', { name });
const noticeOf = (page: Page, text: string | RegExp) => page.locator('.notice', { hasText: text });
const rowsOf = async (page: Page, group: string): Promise<string[]> =>
  (await page.getByRole('table', { name: group }).locator('tbody tr').allInnerTexts()).map((text) =>
    text.replaceAll(/\s+/g, ' ').trim(),
  );

test('refused series and an unreachable Alertmanager are marked on every page, and the settings name their lines', async (t) => {
  if (!browser) return t.skip(skipped);
  const alertmanager = await freeAddress();
  scratch.write('single/rules.yml', { groups: [alwaysFiring] });
  const path = scratch.write(
    'single/timbala.yml',
    `rule_files: [rules.yml]
alerting:
  alertmanagers:
    - static_configs: [{targets: ['${alertmanager}']}]
timbala:
  limits:
    series: 2000000
    metrics: {orders_total: 10}
    drop:
      - '{job="load-test", note="<img src=x onerror=alert(1)>"}'
    retention:
      - {match: '{env="staging"}', keep: 30d}
  backup:
    url: backups
    at: '03:30'
`,
  );
  const node = await startTimbala({
    directory: join(scratch.directory, 'single'),
    extraArguments: [`--config-file=${path}`],
  });
  t.after(() => node.kill());
  assert.equal(await write(node, many('orders_total', 25)), 10);
  const site = await WatchedPage.open(browser, node.url);
  const { page } = site;
  const links = page.getByRole('navigation', { name: 'Pages' }).getByRole('link');
  await links.getByText('Settings').waitFor();
  // The manual is static, and has a bar of its own.
  for (const link of await links.filter({ hasNotText: 'Docs' }).all()) {
    await link.click();
    await markOf(page, '2 problems').waitFor();
  }

  await links.getByText('Rules').click();
  await page.getByRole('button', { name: '1 firing' }).waitFor();
  const unsent = noticeOf(
    page,
    `Alerts reach nobody. Sending to the Alertmanager http://${alertmanager}/api/v2/alerts fails: connect`,
  );
  await unsent.getByText(`correct its settings in ${path}, line 3.`).waitFor();
  await site.takeScreenshots('rules-unsent');

  await page.setViewportSize({ width: 390, height: 800 });
  await links.getByText('Cardinality').click();
  const growers = page.getByRole('table', { name: 'Fastest growth' });
  await page.getByRole('button', { name: 'Show more' }).click();
  const refused = growers.getByRole('row', { name: /orders_total/ }).getByRole('cell', { name: '15', exact: true });
  for (const shown of [refused, markOf(page)]) {
    const { x, width } = (await shown.boundingBox()) ?? assert.fail();
    assert.ok(x + width <= 390, 'it is in sight on a phone');
  }
  await markOf(page).click();
  await unsent.waitFor();
  await noticeOf(page, 'New series of the metric orders_total are refused').waitFor();
  await site.takeScreenshots('problems');

  await links.getByText('Settings').click();
  await page.getByRole('table', { name: 'Backups' }).waitFor();
  assert.deepEqual(await rowsOf(page, 'Limits'), [
    `series 2000000 ${path}, line 7`,
    `metrics orders_total 10 ${path}, line 8`,
    'series_per_metric none default',
    'max_sample_age none default',
  ]);
  assert.deepEqual(await rowsOf(page, 'Drops'), [
    `drop {job="load-test", note="<img src=x onerror=alert(1)>"} ${path}, line 10`,
  ]);
  assert.deepEqual(await rowsOf(page, 'Retention'), [
    'time 100y flag --retention',
    'size none default',
    `retention {env="staging"} 30d ${path}, line 12`,
  ]);
  assert.deepEqual((await rowsOf(page, 'Backups')).slice(1, 3), ['every 1d default', `at 03:30 UTC ${path}, line 15`]);
  await page.getByText(`Add timbala.bucket in ${path}.`).waitFor();
  await site.takeScreenshots('settings');
  await page.getByRole('heading', { name: 'Bucket' }).scrollIntoViewIfNeeded();
  await site.takeScreenshots('settings-below');

  scratch.write('single/timbala.yml', 'rule_files: []\nalerting: null\ntimbala: {backup: null}\n');
  await page.getByText('No series are dropped.').waitFor();
  await markOf(page).waitFor({ state: 'detached' });
  await site.close();
});

test('the mark tells of the refused file of another member, and of a member that is down', async (t) => {
  if (!browser) return t.skip(skipped);
  const ports = await freePorts(3);
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const nodes = await Promise.all(
    ports.map((gossipPort, index) =>
      LocalNode.prepare({
        label: `${index}`,
        directory: join(scratch.directory, `member-${index}`),
        gossipPort,
        peers,
        extraArguments: [`--config-file=${scratch.write(`member-${index}.yml`, '{}')}`],
      }),
    ),
  );
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  await Promise.all(nodes.map((node) => node.spawn()));
  await Promise.all(nodes.map((node) => node.ready(120_000)));
  const [a, b, c] = nodes as [LocalNode, LocalNode, LocalNode];
  const site = await WatchedPage.open(browser, `${a.url}/status`);
  const { page } = site;
  await page.getByText('Timbala itself has no problems.').waitFor();
  assert.equal(await markOf(page).count(), 0);

  await setLimits(nodes, 'metrics: {probe: 1000}', 1000);
  await page.getByRole('navigation').getByRole('link', { name: 'Settings' }).click();
  await page.getByRole('row', { name: 'metrics probe 1000 timbala config set, or the API' }).waitFor();
  await page.getByRole('region', { name: 'Limits' }).getByText('timbala config get limits > limits.yml').waitFor();
  const path = scratch.write('member-1.yml', 'timbala:\n  limits:\n    series: many\n');
  await markOf(page, '1 problem').click();
  await noticeOf(page, `${path}, line 3`).getByText(b.gossipAddress, { exact: true }).waitFor();

  await c.kill();
  await noticeOf(page, `${c.gossipAddress} has not responded`).waitFor();
  await markOf(page, '2 problems').waitFor();
  await site.takeScreenshots('problems-of-members');
  await site.close();
});

test('a user of a tenant gets the mark for its own problems only, and learns nothing about the node', async (t) => {
  if (!browser) return t.skip(skipped);
  const alertmanager = await freeAddress();
  const node = await startTimbala({
    directory: join(scratch.directory, 'tenants'),
    config: JSON.stringify({
      alerting: { alertmanagers: [{ static_configs: [{ targets: [alertmanager] }] }] },
      timbala: { limits: { series_per_metric: 1 } },
    }),
    extraArguments: ['--web-config-file', scratch.write('web.yml', webConfig)],
  });
  t.after(() => node.kill());
  const shop = new Client(node.url, 'shop');
  const search = new Client(node.url, 'search');
  for (const id of ['1', '2']) await shop.write({ __name__: 'orders', id }, 1);
  for (const id of ['1', '2']) await search.write({ __name__: 'clicks', id }, 1);
  const path = '/shop/'.repeat(30);
  const visit = await new Client(node.url, 'operator').write({ __name__: 'visits', path, from: path, to: path }, 1);
  assert.equal(visit.status, 204, visit.text);
  assert.equal((await shop.setDocument('rules/shop/own/watch', alwaysFiring)).status, 200);

  const site = await WatchedPage.open(browser, `${node.url}/rules`);
  const { page } = site;
  const logIn = async (name: string): Promise<void> => {
    await page.getByLabel('Name').fill(name);
    await page.getByLabel('Password').fill(name);
    await page.keyboard.press('Enter');
  };
  await logIn('shop');
  await noticeOf(page, 'Alerts reach nobody.').getByText('Tell an operator').waitFor();
  await markOf(page, '2 problems').click();
  await noticeOf(page, 'New series of the tenant shop are refused at a limit, such as those of orders.').waitFor();
  await site.takeScreenshots('problems-of-tenant');
  const { text } = await shop.get('status/problems');
  for (const secret of ['clicks', 'search', alertmanager, scratch.directory]) assert.ok(!text.includes(secret), text);
  assert.doesNotMatch((await search.get('status/problems')).text, /Alert|orders|shop/);
  assert.equal((await shop.get('status/settings')).status, 403);

  await page.context().clearCookies();
  await page.goto(`${node.url}/cardinality`);
  await logIn('root');
  await markOf(page, '3 problems').waitFor();
  await page.getByRole('table', { name: 'Labels' }).waitFor();
  await page.getByRole('button', { name: 'Show more' }).click();
  await site.takeScreenshots('cardinality-tenants');
  const name = page.getByRole('table', { name: 'Fastest growth' }).getByText('default', { exact: true }).first();
  assert.ok(((await name.boundingBox())?.height ?? Infinity) < 30, 'the name of a tenant takes one line');
  await site.close();
});

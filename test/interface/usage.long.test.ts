// The table of disk and reads on the Cardinality page, after five weeks at a real node, and its advice.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { LimitsPage } from '../../src/api/index.ts';
import { dayMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { eventually } from '../scrape/support.ts';
import { startTimbala } from '../support/servers.ts';
import { type CallerName, Client, outcome, webConfig } from '../tenants/support.ts';
import { Calendar } from '../usage/calendar.ts';
import { sendUntilAccepted } from '../view/targets.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();
const markup = '<img src=x onerror=alert(1)>';
const costly = 'node_scrape_collector_duration_seconds';

test('the costliest metric comes first, and ticked rows give a rule', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const calendar = new Calendar(scratch.directory);
  const node = await startTimbala({
    directory: join(scratch.directory, 'weeks'),
    environment: calendar.environmentOf('node'),
  });
  t.after(() => node.kill());
  const client = new Client(node.url);
  const random = new SeededRandom(1);
  const write = async (timestampsMs: readonly number[]): Promise<void> => {
    const series = Object.entries({ [costly]: 5, kube_pod_info: 50, http_requests_total: 10, [markup]: 1 }).flatMap(
      ([name, length]) =>
        Array.from({ length }, (_, pod) => ({
          labels: ['__name__', name, 'pod', `${pod}`],
          timestampsMs,
          values: Float64Array.from(timestampsMs, (_time, at) =>
            name === costly ? random.float() : name === markup ? at : 1,
          ),
        })),
    );
    await sendUntilAccepted(() => postWrite(node.url, writeBody(series)));
  };
  const dayOfScrapes = (): number[] =>
    Array.from({ length: 1440 }, (_, index) => calendar.nowMs - dayMs + index * minuteMs);
  while (calendar.day < 37) {
    await calendar.next();
    if (calendar.day < 3 || calendar.day > 33) await write(dayOfScrapes());
    await client.get('status/usage');
  }
  // The browser keeps the real time, and draws its last hour.
  await write([Date.now() - minuteMs]);
  for (const action of ['flush', 'compact']) await client.send(`/internal/${action}`, { method: 'POST' });
  await client.get('query', { query: 'http_requests_total' });
  for (const pod of [20, 21, 22, 22]) await client.send(`/federate?match[]={pod="${pod}"}`);
  for (const form of [{ sort: 'size' }, { unread_days: 7 }, { unread_days: 'many' }, { limit: 1e6 }])
    assert.match(outcome(await client.get('status/usage', form)), /^400/);

  const site = await WatchedPage.open(browser, `${node.url}/metrics-explorer?metric=${costly}`);
  const { page } = site;
  await page.locator('.legend li').first().waitFor();
  assert.doesNotMatch(await page.locator('main').innerHTML(), /ignore_usage/);
  await page.goto(`${node.url}/storage`);
  await page.getByRole('link', { name: 'which metrics fill the disk' }).waitFor();
  await site.takeScreenshots('usage-link');
  await page.getByRole('link', { name: 'which metrics fill the disk' }).click();
  const usage = page.locator('.usage');
  const rows = usage.getByRole('table', { name: 'Disk by metric' }).locator('tbody tr');
  assert.match(await rows.first().innerText(), new RegExp(String.raw`${costly}\s+5\s+\d+.*B\s+not in 3\d days`));

  await usage.getByRole('button', { name: 'Unread' }).click();
  await usage.getByRole('button', { name: 'Tick all 2 without a warning' }).click();
  await usage.getByText(String.raw`'{__name__=~"<img src=x onerror=alert\\(1\\)>|${costly}"}'`).waitFor();
  assert.match(await rows.filter({ hasText: 'kube_pod_info' }).innerText(), /May be needed by \{pod="2.*and 1 more/s);
  await usage.getByRole('checkbox', { name: 'kube_pod_info' }).check();
  await usage.getByRole('cell', { name: '{pod="21"}', exact: true }).waitFor();
  assert.match(await usage.locator('.usage-rule .notice').first().innerText(), /^A sender's own rules and dashboards/);
  assert.doesNotMatch(await usage.innerText(), /metric_relabel_configs/);
  await site.takeScreenshots('usage', usage);

  await usage.getByRole('searchbox').fill('KUBE');
  await page.waitForURL(/search=KUBE/);
  await page.getByRole('button', { name: 'Grown most' }).click();
  await page.reload();
  await usage.getByRole('button', { name: 'Unread', pressed: true }).waitFor();
  await eventually(async () =>
    assert.deepEqual(await usage.locator('.usage-metric').allInnerTexts(), ['kube_pod_info']),
  );

  const fresh = Array.from({ length: 6000 }, (_, id) =>
    oneSample({ __name__: 'fresh', id: `${id}` }, calendar.nowMs, 1),
  );
  await sendUntilAccepted(() => postWrite(node.url, writeBody(fresh)));
  await eventually(async () => assert.match((await client.get('status/usage', { limit: 1 })).text, /"fresh"/));
  await page.goto(`${node.url}/cardinality`);
  assert.match(await rows.first().innerText(), /fresh\s+6,000\s+[\d.]+ [KM]i?B\s+estimated/i);
  await site.takeScreenshots('usage-estimate', usage);
  await page.setViewportSize({ width: 360, height: 800 });
  assert.match(await rows.first().innerText(), /6,000 series/);
  const [shortPx = 0, longPx = 0] = await Promise.all(
    ['fresh', costly].map(async (name) => (await usage.getByText(name, { exact: true }).boundingBox())?.height),
  );
  assert.ok(longPx < 2.5 * shortPx, `a name of 38 characters takes ${longPx / shortPx} lines`);
  await site.close();
});

test('following the advice keeps the limits in force, and only operators see them', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const config = 'timbala:\n  store_external_labels: false\n';
  const directory = join(scratch.directory, 'advice');
  const extraArguments = [`--web-config-file=${scratch.write('web.yml', webConfig)}`, '--scrape'];
  const node = await startTimbala({ directory, config, extraArguments });
  t.after(() => node.kill());
  const operator = new Client(node.url, 'operator');
  const shop = new Client(node.url, 'shop');
  for (const __name__ of ['debug_a', 'debug_b']) await shop.write({ __name__ }, 1);
  const adviceFor = async (user: CallerName, metric: string): Promise<{ words: string; text: string }> => {
    const extraHTTPHeaders = { authorization: `Bearer ${user}` };
    const site = await WatchedPage.open(browser, `${node.url}/cardinality?search=debug`, { extraHTTPHeaders });
    await site.page.getByRole('checkbox', { name: metric }).check();
    const advice = site.page.locator('.usage-rule');
    const text = (await advice.locator('pre').first().textContent()) ?? '';
    const words = await advice.innerText();
    await site.takeScreenshots(`usage-advice-${user}`, advice);
    await site.close();
    return { words, text };
  };
  const inForce = async () => (await operator.data<LimitsPage>('status/limits')).inForce?.limits;
  const reload = async (text: string): Promise<void> => {
    writeFileSync(join(directory, 'prometheus.yml'), text);
    assert.equal((await operator.send('/-/reload', { method: 'POST' })).status, 200);
  };
  const dropA = '{__name__=~"debug_a"}';
  const dropB = '{__name__=~"debug_b"}';

  const ofNone = await adviceFor('operator', 'debug_a');
  assert.match(ofNone.words, /prometheus\.yml, directly below the line timbala:.*metric_relabel_configs/s);
  assert.deepEqual(parse(config + ofNone.text), {
    timbala: { store_external_labels: false, limits: { tenants: { shop: { drop: [dropA] } } } },
  });

  await operator.setDocument('limits', { series: 7654 });
  const ofCommand = await adviceFor('operator', 'debug_a');
  assert.match(ofCommand.words, /timbala config set limits limits\.yml/);
  await operator.setDocument('limits', parse(ofCommand.text));
  assert.deepEqual(await inForce(), { series: '7654', tenants: { shop: { drop: [dropA] } } });

  const ofTenant = await adviceFor('shop', 'debug_b');
  assert.match(ofTenant.words, /Give this rule to an operator/);
  assert.deepEqual(parse(ofTenant.text), { tenants: { shop: { drop: [dropB] } } });
  for (const user of ['shop', 'unbound'] as const)
    assert.equal((await new Client(node.url, user).data<LimitsPage>('status/limits')).inForce, undefined);

  await reload(`${config}  limits: {series: 8765, tenants: {shop: {drop: ['${dropA}']}}}\n`);
  const ofFile = await adviceFor('operator', 'debug_b');
  assert.match(ofFile.words, /The limits come from .*prometheus\.yml, line 3/);
  await reload(config + ofFile.text);
  assert.deepEqual(await inForce(), { series: '8765', tenants: { shop: { drop: [dropA, dropB] } } });
});

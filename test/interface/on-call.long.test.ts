// What somebody on call opens, at one node with 5,000 targets in 300 jobs and 2,000 alerts: Alerts, Targets, Settings, a stacked graph,
// and the manual.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { oneSample, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { generatedYaml, mountConfig } from '../operator/support.ts';
import { quickGroup, Scratch } from '../rules/support.ts';
import { eventually, serve, textType } from '../scrape/support.ts';
import { startTimbala } from '../support/servers.ts';
import { type CallerName, Client, webConfig } from '../tenants/support.ts';
import { alerts as shippedAlerts } from '../watch/shipped.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();
const markup = '<img src=x onerror=alert(1)>';
const times = <Item>(length: number, make: (index: number) => Item): Item[] =>
  Array.from({ length }, (_, index) => make(index));

/** Only the three targets of `web` are scraped while the test runs. */
function configOf(address: string): string {
  const target = (instance: string, labels = {}) => ({ targets: [address], labels: { instance, ...labels } });
  const idle = times(299, (job) => ({
    job_name: `service-${job}`,
    scrape_interval: '10y',
    static_configs: times(job === 0 ? 2017 : 10, (index) => target(`pod-${job}-${index}:80`)),
  }));
  const web = {
    job_name: 'web',
    scrape_interval: '1s',
    basic_auth: { username: 'scraper', password: 'hush' },
    static_configs: [
      target('front', { __meta_owner: markup, note: 'long'.repeat(5000) }),
      target('broken', { __metrics_path__: '/broken' }),
      target('till', { __tenant__: 'shop' }),
    ],
    relabel_configs: [{ source_labels: ['__meta_owner'], target_label: 'team' }],
  };
  const operatorFolder = join(scratch.directory, 'operator');
  const invalid = times(2, (index) => ({ job_name: `serviceMonitor/shop/cloud/${index}`, ec2_sd_configs: [] }));
  mountConfig(operatorFolder, generatedYaml({ scrape_configs: invalid }));
  return `# hush\n${generatedYaml({
    timbala: { prometheus_operator: operatorFolder },
    alerting: { alertmanagers: [{ static_configs: [{ targets: [address] }] }] },
    scrape_configs: [web, ...idle],
  })}`;
}

async function startBusyNode(t: TestContext): Promise<string> {
  const address = await serve(t, (request, response) =>
    request.resume().on('end', () => response.writeHead(request.url === '/broken' ? 502 : 200, textType).end('m 1\n')),
  );
  const extraArguments = ['--scrape=on', '--web-config-file', scratch.write('web.yml', webConfig)];
  const node = await startTimbala({ directory: scratch.directory, config: configOf(address), extraArguments });
  t.after(() => node.kill());
  const operator = new Client(node.url, 'operator');
  const shop = new Client(node.url, 'shop');
  const timeMs = Date.now() - 20_000;
  const disks = times(2000, (index) =>
    oneSample(
      { __name__: 'disk_used', host: index === 0 ? markup : `db-${index}.eu` },
      timeMs,
      index < 1500 ? 0.97 : 0.8,
    ),
  );
  await operator.send('/api/v1/write', { method: 'POST', headers: writeHeaders, body: writeBody(disks) });
  await shop.write({ __name__: 'disk_used', host: 'till' }, 0.99, timeMs);
  const annotations = {
    summary: '{{ $labels.host }} is {{ $value | humanizePercentage }} full',
    runbook_url: 'javascript:alert(1)',
  };
  const rules = [
    ...times(40, (index) => ({ alert: `Quiet${index}`, expr: 'vector(0) > 1' })),
    { alert: 'Broken', expr: 'vector(1) + on() disk_used' },
    { alert: 'DiskFilling', expr: 'disk_used < 0.9', for: '1h', labels: { severity: 'warning' } },
    { alert: 'DiskFull', expr: 'disk_used > 0.9', labels: { severity: 'critical' }, annotations },
    ...shippedAlerts.filter(({ alert }) => alert === 'TimbalaWatchdog'),
  ];
  for (const [client, group] of [
    [operator, { ...quickGroup(rules, 'disks'), interval: '3s' }],
    [shop, quickGroup([{ alert: 'TillFull', expr: 'disk_used > 0.9' }], 'tills')],
  ] as const) {
    const { status, text } = await client.send('/config/v1/rules/hosts', {
      method: 'POST',
      body: JSON.stringify(group),
    });
    assert.equal(status, 202, text);
  }
  return node.url;
}

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const namesOn = (page: Page): Promise<string[]> => page.locator('summary > bdi:first-child').allTextContents();
const lists = (page: Page, ...names: string[]) => eventually(async () => assert.deepEqual(await namesOn(page), names));

async function press(page: Page, ...keys: string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

async function findTargets(site: WatchedPage): Promise<void> {
  const { page } = site;
  for (const name of ['1 down', '2 up', '4,997 unknown']) await button(page, name).waitFor();
  await page.locator('h1 + .notice-error', { hasText: 'ServiceMonitor shop/cloud' }).waitFor();
  assert.equal(await page.getByRole('alert').count(), 2);
  const names = await namesOn(page);
  assert.deepEqual([names[0], names.length], ['web', 300]);
  await page.getByText('status 502').waitFor();
  await site.takeScreenshots('many-targets');
  await page.getByText('service-0', { exact: true }).click();
  await page.getByText('Showing 20 of 2,017.').waitFor();

  const search = page.getByLabel('Search targets');
  const rows = page.locator('tbody tr');
  const showsOnly = (text: RegExp) =>
    eventually(async () => {
      assert.equal(await rows.count(), 1);
      assert.match(await rows.innerText(), text);
    });
  await search.fill('{instance="POD-217-3:80", job="service-217"}');
  await lists(page, 'service-217');
  await showsOnly(/pod-217-3:80/);
  await search.fill('status 502');
  await showsOnly(/broken/);
  await search.fill('job=web');
  await button(page, '2 up').waitFor();
  await press(page, 'Tab', 'Enter');
  await page.waitForURL(/\?search=job%3Dweb&health=down$/);
  await page.reload();
  await showsOnly(/broken/);
  await search.fill(markup);
  await page.getByText('No active target matches').waitFor();
  await button(page, '0 down').press('Enter');
  await showsOnly(/front/);
  await button(page, 'Relabeling').press('Enter');
  for (const text of [`__meta_owner="${markup}"`, 'source_labels: ["__meta_owner"]', `Sets {team="${markup}"}`])
    await page.getByRole('dialog').getByText(text).waitFor();
  await site.takeScreenshots('active-target-steps');
}

async function findAlerts(site: WatchedPage): Promise<void> {
  const { page } = site;
  for (const name of ['1,502 firing alerts', '500 pending alerts', '1 failing rule', '40 inactive rules'])
    await button(page, name).waitFor();
  const names = await namesOn(page);
  assert.deepEqual(names.slice(0, 3).sort(), ['DiskFull', 'TillFull', 'TimbalaWatchdog']);
  assert.deepEqual(names.slice(3, 6), ['DiskFilling', 'Broken', 'Quiet0']);
  await site.takeScreenshots('alerts');
  const search = page.getByLabel('Search alerts');
  await search.focus();
  await press(page, 'Tab', 'Tab', 'Enter');
  await lists(page, 'DiskFilling');
  await button(page, 'Show more').press('Enter');
  await page.getByText('Showing 210 of 500.').waitFor();

  const words = `severity="critical" 97% ${markup}`;
  await search.fill(words);
  await button(page, '1 firing alert').press('Enter');
  await page.reload();
  await page.getByText(`${markup} is 97% full`).waitFor();
  assert.deepEqual(
    [await search.inputValue(), await page.getByRole('button', { pressed: true }).innerText()],
    [words, '1 firing alert'],
  );
  assert.deepEqual(await page.locator('td.number').allInnerTexts(), ['0.97']);
  assert.deepEqual(await page.locator('details a, details img').allInnerTexts(), ['disk_used > 0.9']);
  await site.takeScreenshots('alert-found');

  // The same expression has 1,500 series in another tenant.
  await search.fill('TillFull');
  await lists(page, 'TillFull');
  await button(page, 'Show graph').press('Enter');
  await page.locator('.legend li', { hasText: 'till' }).waitFor();
  assert.equal(await page.locator('.legend li').count(), 1);
  await site.takeScreenshot('alert-graph');
  await search.fill('watchdog');
  await page.getByRole('link', { name: /^http.*alerts.md#timbalawatchdog$/ }).press('Enter');
  await page.locator('h3:target', { hasText: 'TimbalaWatchdog' }).waitFor();
}

async function seeOneTenant({ page }: WatchedPage): Promise<void> {
  await lists(page, 'TillFull');
  await page.getByRole('link', { name: 'Targets' }).click();
  await lists(page, 'web');
  await button(page, 'Relabeling').click();
  await page.getByText('Only operators can see the relabeling steps.').waitFor();
  assert.doesNotMatch(await page.getByRole('main').innerText(), /front|broken|cloud/);
  await press(page, 'Escape');
  await page.getByLabel('Search targets').fill('broken');
  await page.getByText('No active target matches').waitFor();
  await page.goto(new URL('config', page.url()).href);
  await page.getByText('Permission denied').waitFor();
  assert.equal(await page.locator('main section').count(), 0);
}

async function readSettings(site: WatchedPage): Promise<void> {
  const { page } = site;
  const yaml = await page.getByLabel('Parsed configuration').innerText();
  assert.match(yaml, /^global:.*username: scraper.*onerror.*service-298/s);
  assert.ok(!yaml.includes('hush'), 'a secret or a comment is shown');
  const ageMs = Date.now() - Date.parse((await page.locator('time').getAttribute('datetime')) ?? '');
  assert.ok(ageMs > 0 && ageMs < process.uptime() * 1000, `loaded ${ageMs} ms ago`);
  await page.getByLabel('Alertmanagers').getByText('/api/v2/alerts').waitFor();
  await site.takeScreenshots('configuration');
}

/** A quarter into the graph they are 4, 4 and −4. The first has a gap later. */
const layers = new URLSearchParams({
  'g0.expr': 'vector(4) unless vector(time()) % 3600 > 2400 < 2700',
  'g1.expr': '4 * sin(vector(time()) * pi() / 1800)',
  'g1.overlay': '1',
  'g2.expr': 'vector(-4)',
  'g2.overlay': '1',
  'g0.end_input': '2026-01-01 12:00:00',
});

async function stackGraph(site: WatchedPage): Promise<void> {
  const { page } = site;
  const pointsAt = (heightFraction: number, tip: RegExp) =>
    eventually(async () => {
      const { x, y, width, height } = (await page.locator('.u-over').boundingBox()) ?? assert.fail('no plot');
      await page.mouse.move(x + width / 4, y + height * (1 - heightFraction));
      assert.match((await page.locator('.graph-tip').allInnerTexts()).join().trim(), tip);
    });
  await button(page, 'Stacked').press('Enter');
  await page.waitForURL(/g0.display_mode=stacked/);
  await page.reload();
  await pointsAt(0.8, /^4 .*sin/s);
  await pointsAt(0.6, /^4 .*unless/s);
  await pointsAt(0.4, /^−4 /);
  await page.mouse.move(0, 0);
  await site.takeScreenshots('stacked');
  await page.locator('.legend li button', { hasText: 'unless' }).click({ modifiers: ['Shift'] });
  // Without the first layer, the axis ends at 4, and zero moves up.
  await pointsAt(0.6, /^−4 /);
  await pointsAt(0.7, /^4 .*sin/s);
}

async function readManual(site: WatchedPage): Promise<void> {
  const { page } = site;
  await page.getByLabel('Name').fill('shop');
  await page.getByLabel('Password').fill('shop');
  await press(page, 'Enter');
  await page.locator('h3:target', { hasText: 'TimbalaDiskFull' }).waitFor();
  await page.getByRole('searchbox').fill('store_full');
  await page.getByLabel('Search results').getByText('STORE_FULL').first().waitFor();
  await site.takeScreenshots('manual-search');
  await press(page, 'Tab', 'Enter');
  await page.getByLabel('Search results').waitFor({ state: 'detached' });
  await page.getByRole('navigation').getByRole('link', { name: 'HTTP API' }).click();
  await page.getByRole('heading', { name: 'HTTP API' }).waitFor();
  await site.takeScreenshots('manual');
}

/** Below a prefix, which a link must not leave. */
async function crawlManual(client: Client): Promise<void> {
  const base = 'http://node.invalid/prefix';
  const links = new Set([`${base}/docs/`]);
  const texts = new Map<string, string>();
  for (const link of links) {
    assert.ok(link.startsWith(`${base}/`), link);
    const [path = '', anchor] = link.slice(base.length).split('#');
    if (!texts.has(path)) {
      const response = await client.fetch(path, { headers: { 'accept-encoding': 'identity' } });
      assert.equal(response.status, 200, path);
      const text = await response.text();
      texts.set(path, text);
      if (!text.startsWith('<!doctype')) continue;
      assert.match(response.headers.get('content-security-policy') ?? '', /script-src 'self';/);
      for (const [, target = ''] of text.matchAll(/ (?:href|src)="(?!\w+:)([^"]*)"/g))
        links.add(new URL(target, link).href);
    }
    assert.ok(!anchor || texts.get(path)?.includes(` id="${decodeURI(anchor)}"`), link);
  }
  assert.ok(texts.size > 100, `${texts.size} files`);
  assert.equal((await client.fetch('/docs')).headers.get('location'), 'docs/');
  for (const path of ['/docs/none.md', '/docs/..%2Fpages.json', '/assets/..%2Fpages.json'])
    assert.equal((await client.send(path)).status, 404, path);
}

test('the pages of a busy node', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const url = await startBusyNode(t);
  const visit = (name: string, path: string, walk: (site: WatchedPage) => Promise<void>, user?: CallerName) =>
    t.test(name, async () => {
      const site = await WatchedPage.open(browser, url + path, {
        extraHTTPHeaders: user ? { authorization: `Bearer ${user}` } : {},
      });
      await walk(site).finally(() => site.close());
    });
  await t.test('the manual has no dead link', () => crawlManual(new Client(url, 'shop')));
  await visit('a runbook opens after the login', '/docs/operating/alerts.md#timbaladiskfull', readManual);
  await visit('alerts come by urgency, and are found by their labels', '/alerts', findAlerts, 'root');
  await visit('targets are found in all jobs, below the invalid objects', '/targets', findTargets, 'root');
  await visit('a user of one tenant finds only its alerts and targets', '/alerts', seeOneTenant, 'shop');
  await visit('the configuration is shown without secrets', '/config', readSettings, 'operator');
  await visit('a graph is stacked without its hidden series', `/query?${layers}`, stackGraph, 'operator');
});

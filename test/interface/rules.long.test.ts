// The page Rules: states, errors, texts of users, and the last week.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, minuteMs } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { quickGroup, Scratch } from '../rules/support.ts';
import { scratchFolder } from '../scrape/support.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();

test('the page Rules shows alerts and errors, and what an alert would have done last week', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const node = await startTimbala({ directory: scratch.directory });
  t.after(() => node.kill());
  const site = await WatchedPage.open(browser, `${node.url}/rules`);
  const { page } = site;
  await page.getByText('There are no rules').waitFor();

  const host = '<img src=x onerror=alert(1)>';
  const agesMs = [5 * dayMs, 2 * dayMs, 3 * minuteMs];
  await postWrite(
    node.url,
    writeBody(agesMs.map((ageMs) => oneSample({ __name__: 'disk_used', host }, Date.now() - ageMs, 0.97))),
  );
  const annotations = { summary: '{{ $labels.host }} is {{ $value | humanizePercentage }} full' };
  const rules = [
    { alert: 'DiskFull', expr: 'disk_used > 0.9', labels: { severity: 'page' }, annotations },
    { alert: 'DiskFilling', expr: 'disk_used > 0.5', for: '1h' },
    { record: 'disk:used:max', expr: 'max(disk_used)' },
    { record: 'disk:broken', expr: 'vector(1) + on() {__name__=~"disk.*"}' },
  ];
  const answer = await fetch(`${node.url}/config/v1/rules/storage`, {
    method: 'POST',
    body: JSON.stringify(quickGroup(rules, 'disks')),
  });
  assert.equal(answer.status, 202, await answer.text());
  await page.getByText('Alerts reach nobody. There are alerting rules, but no Alertmanager is configured.').waitFor();
  await page.getByText('start the node with --config-file=FILE').waitFor();
  for (const name of ['1 firing rule', '1 pending rule', '1 failing rule'])
    await page.getByRole('button', { name }).waitFor();
  for (const name of ['DiskFull', 'disk:broken']) await page.getByText(name, { exact: true }).click();
  await page.getByText(`${host} is 97% full`).waitFor();
  await page.getByText(/found duplicate series/).waitFor();
  await page.getByRole('button', { name: 'Test against the last week' }).click();
  await page.getByText(/would have fired 3 times/).waitFor();
  const bars = page.locator('.rules-timeline');
  assert.ok(
    await bars.evaluateAll((all) => all.length > 0 && all.every((bar) => bar.scrollWidth === bar.clientWidth)),
    'the latest alert is cut off',
  );
  await site.takeScreenshots('rules');

  await page.getByRole('button', { name: '1 pending' }).click();
  assert.deepEqual(await page.locator('summary bdi').allTextContents(), ['DiskFilling']);

  // No rule can be made to hang for minutes, so the node's response is set back.
  assert.equal(await page.getByText(/values are old|^as of/).count(), 0);
  await page.route('**/api/v1/rules*', async (route) => {
    const lastEvaluation = `"lastEvaluation":"${new Date(Date.now() - 5 * minuteMs).toISOString()}"`;
    const response = await route.fetch();
    await route.fulfill({
      response,
      body: (await response.text()).replaceAll(/"lastEvaluation":"[^"]*"/g, lastEvaluation),
    });
  });
  await page.getByRole('navigation').getByRole('link', { name: 'Alerts' }).click();
  await page.getByText('The group disks was last evaluated 5 minutes ago').waitFor();
  await page.locator('summary', { hasText: /DiskFull.*firing.*as of 5 minutes ago/ }).waitFor();
  await page.getByRole('button', { name: 'Show graph' }).first().click();
  await page.getByText('This is PromQL’s plain result').waitFor();
  await site.takeScreenshots('alerts-overdue', page.getByRole('main'));
  await page.unrouteAll({ behavior: 'wait' });

  await page.getByRole('navigation').getByRole('link', { name: 'Activity' }).click();
  const slowest = await page.getByRole('table', { name: 'Slowest queries' }).innerText();
  assert.match(slowest, /disk_used > 0.9/);
  assert.doesNotMatch(slowest, /\b(?:rules|alerts|alertmanagers)\b/, 'the polls of the page count as queries');
  await site.close();
});

test('the last week has an alert that has just begun to fire', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const node = await startTimbala({ directory: scratchFolder() });
  t.after(() => node.kill());
  const group = quickGroup([{ alert: 'Young', expr: 'young > 0', for: '2s', labels: { severity: 'page' } }], 'young');
  await fetch(`${node.url}/config/v1/rules/young`, { method: 'POST', body: JSON.stringify(group) });
  await postWrite(node.url, writeBody([oneSample({ __name__: 'young', job: 'a' }, Date.now(), 1)]));
  const site = await WatchedPage.open(browser, `${node.url}/alerts?state=firing`);
  await site.page.getByRole('button', { name: 'Test against the last week' }).click();
  await site.page.getByText('It would have fired once').waitFor();
  await site.close();
});

test('the page Rules names a rule that external labels can break', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const config = `{global: {external_labels: {site: north}}, alerting: null, scrape_configs: [{job_name: none}],
    timbala: {store_external_labels: true}}`;
  const node = await startTimbala({ directory: scratchFolder(), config, extraArguments: ['--scrape=on'] });
  t.after(() => node.kill());
  const rules = [
    { alert: 'Plain', expr: 'load > 2' },
    { alert: 'LoadAboveCores', expr: 'load > count by (job, instance) (cpu)' },
  ];
  await fetch(`${node.url}/config/v1/rules/hosts`, { method: 'POST', body: JSON.stringify(quickGroup(rules, 'load')) });
  const site = await WatchedPage.open(browser, `${node.url}/rules`);
  await site.page.getByText(/what to change: LoadAboveCores$/).waitFor();
  await site.page.locator('summary', { hasText: 'warning' }).click();
  await site.page.getByText(/Only one side of > has the external label site/).waitFor();
  await site.takeScreenshots('rules-external-labels');
  await site.close();
});

test('the last week gives no verdict on series that it has left out', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const node = await startTimbala({ directory: scratchFolder() });
  t.after(() => node.kill());
  // Each sample lasts for five minutes. Only the last 50 series stay for ten.
  const series = Array.from({ length: 300 }, (_, index) => {
    const timestampsMs = Array.from({ length: index < 250 ? 1 : 8 }, (_, at) => Date.now() - dayMs + at * minuteMs);
    const labels = ['__name__', 'busy', 'host', String(index).padStart(3, '0')];
    return { labels, timestampsMs, values: Float64Array.from(timestampsMs, () => 1) };
  });
  await postWrite(node.url, writeBody(series));
  const verdicts = [
    [{ alert: 'Lasting', expr: 'busy > 0 # now', for: '10m' }, 'It would have fired 50 times', 0],
    [{ alert: 'Never', expr: 'busy > 0', for: '1h' }, 'It would not have fired', 0],
    [{ alert: 'Undecided', expr: 'busy > 0', for: '5m' }, 'It is not known whether it would have fired', 1],
    [{ alert: 'Prompt', expr: 'busy > 0' }, 'It would have fired at least 200 times', 1],
  ] as const;
  const group = quickGroup(
    verdicts.map(([rule]) => rule),
    'busy',
  );
  await fetch(`${node.url}/config/v1/rules/hosts`, { method: 'POST', body: JSON.stringify(group) });
  const site = await WatchedPage.open(browser, `${node.url}/alerts`);
  for (const [{ alert }, verdict, caveatsCount] of verdicts) {
    await site.page.goto(`${node.url}/alerts?search=${alert}`);
    await site.page.getByRole('button', { name: 'Test against the last week' }).click();
    await site.page.getByText(verdict).waitFor();
    assert.equal(await site.page.getByText('only the first 200 were tested').count(), caveatsCount, alert);
  }
  await site.takeScreenshots('last-week-cut');
  await site.close();
});

// What the page Query says about results is true: of series that have ended, of one instant, of other people's metrics. One real
// node, one real browser; screenshots go to build/screenshots/, to be looked at.
import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import type { Browser } from 'playwright-core';
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import type { WriteSeries } from '../../src/wire/index.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { utcText } from './graph-page.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const directory = temporaryDirectory('results');
const endMs = Math.floor(Date.now() / hourMs) * hourMs - 24 * hourMs;
let browser: Browser | undefined;
let node: ServerProcess;

before(async () => {
  browser = await openBrowser();
  if (browser) node = await startTimbala({ directory });
});

after(async () => {
  await browser?.close();
  await node?.stop();
  removeDirectory(directory);
});

/** Shows the three hours before `endMs`. Undefined where there is no browser. */
async function open(t: TestContext, expression: string, view: string, ...series: WriteSeries[]) {
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  if (series.length > 0) await write(...series);
  const shown = { expr: expression, tab: view, range_input: '3h', step_input: '60', end_input: utcText(endMs) };
  const query = new URLSearchParams(Object.entries(shown).map(([name, value]) => [`g0.${name}`, value]));
  return WatchedPage.open(browser, `${node.url}/query?${query}`, { timezoneId: 'UTC' });
}

async function write(...series: WriteSeries[]): Promise<void> {
  assert.equal((await postWrite(node.url, writeBody(series))).status, 204);
}

/** A sample for each of the first minutes of the range. It has no label `job`. */
function minutely(
  labels: Readonly<Record<string, string>>,
  count: number,
  valueAt: (minute: number) => number,
): WriteSeries {
  const timestampsMs = Array.from({ length: count }, (_, minute) => endMs - 3 * hourMs + minute * minuteMs);
  const values = Float64Array.from(timestampsMs, (_, minute) => valueAt(minute));
  return { labels: Object.entries(labels).flat(), timestampsMs, values };
}

test('the hint about own metrics goes as soon as there is another series, also an old one without a job', async (t) => {
  const site = await open(t, 'imported', 'graph');
  if (!site) return;
  // The hint also looks again every few seconds. Without such timers, only the query can remove it.
  await site.page.addInitScript(
    'const later = setTimeout; window.setTimeout = (work, ms) => (ms >= 5000 ? 0 : later(work, ms));',
  );
  await site.page.reload();
  const hint = site.page.getByText('only its own metrics');
  await hint.waitFor();
  await site.takeScreenshots('own-metrics-only');
  await write(minutely({ __name__: 'imported' }, 181, (minute) => minute % 60));
  await site.page.getByRole('button', { name: 'Run' }).click();
  await site.page.locator('.legend li').waitFor();
  await hint.waitFor({ state: 'detached' });
  await site.takeScreenshots('own-metrics-hint-gone');
  await site.close();
});

test('the legend is sorted by size, has four figures, and says when a series has ended', async (t) => {
  const site = await open(
    t,
    'queue_length',
    'graph',
    minutely({ __name__: 'queue_length', queue: 'audit' }, 181, (minute) => minute / 9),
    minutely({ __name__: 'queue_length', queue: 'batch' }, 31, () => 900),
    minutely({ __name__: 'queue_length', queue: 'mail' }, 181, (minute) => 600 - 2 * minute),
  );
  if (!site) return;
  const { page } = site;
  const rows = async (): Promise<string[]> => page.locator('.legend li').allTextContents();
  await page.getByText(/3 series with a step of 1m, took [\d.]+ m?s/).waitFor();
  // A selector finds a sample for five minutes.
  const batch = `900 900 900 900 {queue="batch"} ended ${utcText(endMs - 3 * hourMs + 34 * minuteMs)}`;
  await page.locator('.legend li', { hasText: 'ended' }).waitFor();
  assert.deepEqual(await rows(), ['240 240 420 600 {queue="mail"}', '20 0 10 20 {queue="audit"}', batch]);
  await page
    .locator('.legend-head')
    .getByText(`${utcText(endMs)} UTC`)
    .waitFor();
  await site.takeScreenshots('legend');

  await page.getByRole('button', { name: 'Max', exact: true }).click();
  await page.locator('.legend li:first-child', { hasText: 'batch' }).waitFor();
  await page.locator('.graph-plot').press('ArrowLeft');
  await page.locator('.legend li:first-child', { hasText: /^– 900/ }).waitFor();
  await site.takeScreenshot('legend-pointed');
  await site.close();
});

test('an empty table says that it has asked for one instant, and leads to the range', async (t) => {
  const site = await open(
    t,
    'finished',
    'table',
    minutely({ __name__: 'finished' }, 31, () => 1),
  );
  if (!site) return;
  const { page } = site;
  await page.getByText(`The table shows an instant query at ${utcText(endMs)} UTC.`).waitFor();
  await site.takeScreenshots('table-one-instant');
  await page.getByRole('button', { name: 'Show the whole range' }).click();
  await page.locator('.legend li', { hasText: 'finished' }).waitFor();
  await site.close();
});

test('a long label value is shortened in its middle, and can be read whole', async (t) => {
  const statement = (end: string): string => `SELECT ${'customer_id, '.repeat(300)}total FROM ${end}`;
  const series = ['orders', 'refunds'].map((table, index) =>
    minutely({ __name__: 'rows_read', statement: statement(table) }, 181, (minute) => index * 50 + minute),
  );
  const current = oneSample({ __name__: 'rows_read', statement: statement('now') }, Date.now(), 1);
  const site = await open(t, 'rows_read', 'graph', ...series, current);
  if (!site) return;
  const { page } = site;
  const text = await page.locator('.legend li', { hasText: 'FROM refunds' }).textContent();
  assert.ok(text && text.length < 150, text ?? '');
  await site.takeScreenshots('long-labels-legend');
  await page.getByRole('button', { name: 'Table', exact: true }).click();
  const showAll = page.getByRole('row', { name: 'FROM orders' }).getByRole('button', { name: /^Show all/ });
  await showAll.waitFor();
  await site.takeScreenshots('long-labels-table');
  await showAll.press('Enter');
  await page.getByText(statement('orders')).waitFor();
  await page.goto(`${node.url}/metrics-explorer?metric=rows_read`);
  const choice = await page
    .getByRole('button', { name: /SELECT.*FROM now/ })
    .first()
    .textContent();
  assert.ok(choice && choice.length < 150, choice ?? '');
  await site.takeScreenshots('long-labels-metric');
  await site.close();
});

test('a heatmap has a scale up to its largest cell', async (t) => {
  const buckets = ['0.1', '0.5', '1', '+Inf'].map((le, index) =>
    minutely({ __name__: 'wait_seconds_bucket', le }, 181, (minute) => index * 10 + (index > 0 ? minute / 2 : 0)),
  );
  const site = await open(t, 'wait_seconds_bucket', 'heatmap', ...buckets);
  if (!site) return;
  const steps = site.page.getByRole('list', { name: /^Scale/ }).getByRole('listitem');
  await steps.first().waitFor();
  assert.deepEqual(await steps.allTextContents(), ['1', '6.25', '25', '56.3', '100']);
  await site.close();
});

test('on a phone, the navigation shows on which side more pages are', async (t) => {
  const site = await open(t, 'vector(1)', 'graph');
  if (!site) return;
  const { page } = site;
  const left = page.locator('.frame-more-before');
  const right = page.locator('.frame-more-after');
  await page.locator('.legend li').waitFor();
  assert.equal(await page.locator('.frame-more').count(), 0);
  await page.setViewportSize({ width: 360, height: 800 });
  await right.click();
  await left.waitFor();
  await site.takeScreenshot('navigation-phone-scrolled');
  await page.getByRole('link', { name: 'Status' }).click();
  await right.waitFor({ state: 'detached' });
  await site.close();
});

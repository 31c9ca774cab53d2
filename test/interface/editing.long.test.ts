// Writing queries and reading their results: completion, formatting, native histograms, downloads, and the reasons for an empty result.
import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { encodeHistogramMessage } from '../../src/wire/index.ts';
import { Scratch } from '../rules/support.ts';
import { eventually } from '../scrape/support.ts';
import type { ServerProcess } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { histogramOf, write } from '../view/targets.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();
const nowMs = Date.now();
let browser: Browser | undefined;
let node: ServerProcess;

const minutesUntil = (endMs: number, count = 60): number[] =>
  Array.from({ length: count }, (_, minute) => endMs - (count - 1 - minute) * minuteMs);

function minutely(labels: readonly string[], valueAt: (minute: number) => number, timestampsMs = minutesUntil(nowMs)) {
  return {
    labels: ['__name__', ...labels],
    timestampsMs,
    values: Float64Array.from(timestampsMs, (_, minute) => valueAt(minute)),
  };
}

before(async () => {
  browser = await openBrowser();
  if (!browser) return;
  node = await startTimbala({ directory: scratch.directory });
  const indexes = Array.from({ length: 60 }, (_, index) => index - 50);
  const histograms = minutesUntil(nowMs).map((timeMs, minute) => {
    const counts = indexes.map((_, index) => Math.max(1, 20 - Math.abs(index - 15 - (minute >> 1))));
    const count = counts.reduce((a, b) => a + b);
    return encodeHistogramMessage({ ...histogramOf(count), schema: 3, positive: { indexes, counts } }, timeMs);
  });
  await write(node.url, [
    { ...minutely(['wait_seconds'], () => 0, []), histograms },
    minutely(['my.dotted.metric', 'k8s.pod', 'web.1'], () => 7),
    minutely(['rising'], (minute) => 1_000_000 + minute),
    minutely(['ended', 'job', 'batch'], () => 3, minutesUntil(nowMs - 3 * hourMs)),
    // The steps of a year lie at midnight.
    minutely(['brief'], () => 1, minutesUntil(Math.floor(nowMs / (24 * hourMs)) * 24 * hourMs - 60 * hourMs)),
    ...Array.from({ length: 25 }, (_, index) => minutely(['load', 'host', `h${index}`], () => index)),
  ]);
});

after(async () => {
  await browser?.close();
  await node?.stop();
});

const queryPath = (expr: string, more = ''): string => `/query?g0.expr=${encodeURIComponent(expr)}${more}`;
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

async function open(t: TestContext, path: string) {
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  return WatchedPage.open(browser, node.url + path);
}

async function run(page: Page, expression: string): Promise<void> {
  await page.locator('.cm-content').first().fill(expression);
  await button(page, 'Run').first().click();
}

test('a native histogram has a heatmap and raw samples, which can be downloaded', async (t) => {
  const site = await open(t, queryPath('wait_seconds', '&g0.tab=heatmap'));
  if (!site) return;
  const { page } = site;
  await page.locator('.heatmap canvas').press('ArrowLeft');
  await page.getByText(/above 12.05 ms, up to 13.14 ms: \d/).waitFor();
  await site.takeScreenshots('heatmap-native');
  const row = /\n[^,]+,"count \d+, sum \d+, \(0.012\d+, 0.013\d+\]: \d+, .*",wait_seconds\n/;
  assert.match(await site.download('CSV'), row);
  await button(page, 'Raw samples').click();
  await page.getByText(/^[56]\d samples$/).waitFor();
  await page.locator('.histogram-value summary').first().click();
  await page.getByText(/^\(0.012/).waitFor();
  await site.takeScreenshots('raw-native');
  assert.match(await site.download('CSV'), row);
  await site.close();
});

test('downloads and errors name their expression, and a filtered table downloads what it shows', async (t) => {
  const second = '&g1.overlay=1&g1.expr=';
  const site = await open(t, queryPath('min(load)', `${second}max(load)`));
  if (!site) return;
  const { page } = site;
  assert.match(
    await site.download('CSV'),
    /^\ufefftime,value,metric,expression\n.*,0,,min\(load\)\n.*,24,,max\(load\)\n$/s,
  );
  await page.goto(node.url + queryPath('min(load', `${second}maks(load)`));
  await page
    .getByRole('alert')
    .filter({ hasText: /^Expression A.*unclosed/s })
    .waitFor();
  await page
    .getByRole('alert')
    .filter({ hasText: /^Expression B.*maks/s })
    .waitFor();
  await page.goto(node.url + queryPath('load', '&g0.tab=table'));
  await page.getByLabel('Search in Result').fill('host=h2');
  assert.match(await site.download('CSV'), /^\ufefftime,value,metric,host\n[^,]+,2,load,h2\n$/);
  await site.close();
});

test('a graph tells close values apart, and hides no line of the next query', async (t) => {
  const site = await open(t, queryPath('rising'));
  if (!site) return;
  const { page } = site;
  await page.locator('.legend li', { hasText: /^1.00005\dM 1(\.00000\d)?M/ }).waitFor();
  await site.takeScreenshots('close-values');
  await run(page, 'load');
  await page.locator('.legend li', { hasText: '"h24"' }).click();
  await run(page, 'load < 3');
  await eventually(async () => assert.equal(await page.locator('.legend li [aria-pressed=true]').count(), 3));
  await site.close();
});

test('an empty result says why, and Metrics offers a longer range', async (t) => {
  const site = await open(t, queryPath('brief', '&g0.range_input=1y&g0.plain=1'));
  if (!site) return;
  const { page } = site;
  await page.getByText('they lie between two steps').waitFor();
  await button(page, 'Run this instead').click();
  await page.locator('.legend li', { hasText: 'brief' }).waitFor();
  await page.goto(node.url + queryPath('ended'));
  await page.getByText('has series, but not in this time range').waitFor();
  await run(page, 'load > 100');
  await page.getByText('the rest of the expression leaves none').waitFor();
  await run(page, 'ended{jbo=~"b.*"} or load{hots="h111"}');
  await page.getByText('No series of this selector has the label jbo.').waitFor();
  await site.takeScreenshots('misspelt-label');
  await button(page, 'host').click();
  await page.getByText('No series of this selector has the value h111.').waitFor();
  await button(page, 'h11').click();
  await page.locator('.legend li', { hasText: 'h11' }).waitFor();

  await page.goto(node.url + queryPath('ended offset 3h', '&g0.tab=raw'));
  await page.getByText(/^[56]\d samples$/).waitFor();
  await page.goto(`${node.url}/metrics-explorer?metric=ended`);
  await page.getByText('A longer range may show some').waitFor();
  await site.takeScreenshots('metric-ended');
  await page.getByLabel('Range').selectOption('6h');
  await page.getByRole('button', { name: /^batch/ }).click();
  assert.match(page.url(), /range=6h&label\.job=batch$/);
  await page.reload();
  await page.locator('.legend li').waitFor();
  await page.goto(`${node.url}/cardinality?find=dotted`);
  await page.getByRole('table', { name: 'Metrics', exact: true }).getByText('my.dotted.metric').waitFor();
  await site.takeScreenshots('cardinality-search', page.locator('main'));
  await site.close();
});

test('completion quotes names and finds new ones, Format keeps comments, and a double click removes one panel', async (t) => {
  const site = await open(t, queryPath(''));
  if (!site) return;
  const { page } = site;
  const editor = page.locator('.cm-content');
  const complete = async (typed: string, option: string, expected: string): Promise<void> => {
    await page.keyboard.type(typed);
    await eventually(async () => {
      await page.locator('.cm-completionLabel').getByText(option, { exact: true }).click({ timeout: 3_000 });
      assert.equal(await editor.innerText(), expected);
    });
  };
  await editor.click();
  await complete('my.dot', 'my.dotted.metric', '{"my.dotted.metric"}');
  await page.keyboard.press('ArrowLeft');
  await complete(',k8s.p', 'k8s.pod', '{"my.dotted.metric","k8s.pod"}');
  await complete('="web.', 'web.1', '{"my.dotted.metric","k8s.pod"="web.1"}');
  await button(page, 'Run').click();
  await page.locator('.legend li', { hasText: /^7/ }).waitFor();
  await editor.clear();
  await complete('{"my.d', 'my.dotted.metric', '{"my.dotted.metric"}');

  await write(node.url, [minutely(['newcomer'], () => 1)]);
  await eventually(async () => {
    await editor.clear();
    await page.keyboard.type('newco');
    await page.getByRole('option', { name: 'newcomer' }).waitFor({ timeout: 2_000 });
  });

  await editor.fill('sum(  load{host!="#"}) # all hosts');
  await button(page, 'Format').click();
  await eventually(async () =>
    assert.deepEqual(await page.locator('.cm-line').allInnerTexts(), ['# all hosts', 'sum(load{host!="#"})']),
  );

  await page.goto(node.url + queryPath('1', '&g1.expr=2&g2.expr=3'));
  await button(page, 'Remove panel').first().dblclick({ delay: 50 });
  assert.deepEqual(await editor.allInnerTexts(), ['2', '3']);

  await page.goto(`${node.url}/docs/`);
  await page.getByRole('searchbox').fill('How do I restore a backup?');
  const links = page.getByLabel('Search results').getByRole('link');
  assert.match(await links.first().innerText(), /› Restore$/);
  const second = await links.nth(1).getAttribute('href');
  await page.keyboard.press('ArrowDown');
  await site.takeScreenshots('manual-question');
  await page.keyboard.press('Enter');
  await page.waitForURL(second ?? '');
  await site.close();
});

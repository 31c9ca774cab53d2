// A view shows all of a result or says what it leaves out, and its controls do what they say. One real node, one real browser.
import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { dayMs, hourMs, minuteMs } from '../../src/base/index.ts';
import { encodeHistogramMessage } from '../../src/wire/index.ts';
import { Scratch } from '../rules/support.ts';
import { eventually } from '../scrape/support.ts';
import type { ServerProcess } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { histogramOf, write } from '../view/targets.ts';
import { button, utcText } from './graph-page.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();
const nowMs = Date.now();
const midnightMs = nowMs - (nowMs % dayMs);
let browser: Browser | undefined;
let node: ServerProcess;

const timesUntil = (endMs: number, count: number, stepMs: number): number[] =>
  Array.from({ length: count }, (_, index) => endMs - (count - 1 - index) * stepMs);
/** The hour reaches into the future, so that the last test of a slow run still finds current samples. */
const lastHour = timesUntil(nowMs + 8 * minuteMs, 70, minuteMs);

function series(labels: readonly string[], timestampsMs: number[], valueAt: (index: number) => number = () => 1) {
  const values = Float64Array.from(timestampsMs, (_, index) => valueAt(index));
  return { labels: ['__name__', ...labels], timestampsMs, values };
}

before(async () => {
  browser = await openBrowser();
  if (!browser) return;
  node = await startTimbala({ directory: scratch.directory });
  const waits = { ...histogramOf(5), zeroThreshold: 2 ** -128, zeroCount: 2, positive: { indexes: [1], counts: [3] } };
  const exemplars = [{ labels: ['trace_id', 'late'], value: 99, timestampMs: nowMs }];
  await write(node.url, [
    { ...series(['level'], timesUntil(nowMs, 3000, minuteMs), (index) => (index < 2999 ? 10 : 99)), exemplars },
    series(['daily', 'city', 'Zürich'], timesUntil(nowMs - hourMs, 20, dayMs), (index) => index),
    series(['midnight'], [midnightMs - dayMs, midnightMs]),
    series(['lone'], [nowMs - 3 * dayMs]),
    series(['dense'], [...timesUntil(nowMs - 2 * dayMs, 200_000, 100), nowMs]),
    series(['statsd_hits', '__temporality__', 'delta'], lastHour, () => 180),
    series(['tokens_bucket'], lastHour, () => 42),
    ...['0.5', '+Inf'].map((le) => series(['reply_bytes_bucket', 'le', le], lastHour, (index) => 120 * index)),
    ...Array.from({ length: 25 }, (_, index) => series(['load', 'host', `h${index}`], lastHour, () => index)),
    { ...series(['wait_seconds'], []), histograms: lastHour.map((timeMs) => encodeHistogramMessage(waits, timeMs)) },
  ]);
});

after(async () => {
  await browser?.close();
  await node?.stop();
});

/** One panel with these expressions. */
function queryPath(expressions: readonly string[], settings: Readonly<Record<string, string>> = {}): string {
  const pairs = expressions.flatMap((expr, index) =>
    Object.entries({ expr, ...(index > 0 ? { overlay: '1' } : settings) }).map(([name, value]) => [
      `g${index}.${name}`,
      value,
    ]),
  );
  return `/query?${new URLSearchParams(pairs)}`;
}

async function open(t: TestContext, path: string, options?: BrowserContextOptions) {
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  return WatchedPage.open(browser, node.url + path, options);
}

const parameterOf = (page: Page, name: string) => new URL(page.url()).searchParams.get(name);
const legendRow = (page: Page, text: RegExp) => page.locator('.legend li', { hasText: text });

async function run(page: Page, expression: string): Promise<void> {
  await page.locator('.cm-content').first().fill(expression);
  await button(page, 'Run').click();
}

async function dragByFinger(page: Page, over: Locator): Promise<void> {
  await over.scrollIntoViewIfNeeded();
  const { x, y, width, height } = (await over.boundingBox()) ?? assert.fail();
  const session = await page.context().newCDPSession(page);
  for (const [type, share] of [
    ['touchStart', 0.25],
    ['touchMove', 0.5],
    ['touchMove', 0.75],
  ] as const)
    await session.send('Input.dispatchTouchEvent', {
      type,
      touchPoints: [{ x: x + share * width, y: y + height / 2 }],
    });
  await session.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
}

test('a long graph goes on to the end of its range, and so do its exemplars', async (t) => {
  const site = await open(t, queryPath(['level'], { range_input: '1w', show_exemplars: '1' }));
  if (!site) return;
  const { page } = site;
  await legendRow(page, /^99 10 [\d.]+ 99 /).waitFor();
  await page.getByText('1 exemplar').waitFor();
  await site.takeScreenshots('graph-until-now');
  await page.getByLabel('Range', { exact: true }).selectOption('90d');
  await page.getByText('with a step of 12h').waitFor();
  await legendRow(page, /^99 10 [\d.]+ 99 /).waitFor();
  await run(page, 'level @ end()');
  await legendRow(page, /^99 99 99 99 /).waitFor();
  await site.close();
});

test('a range that is shorter than its step has a point, and the dialog keeps an unchanged range', async (t) => {
  const end = Math.floor(nowMs / (5 * minuteMs)) * 300 - 60;
  const site = await open(t, queryPath(['level'], { range_input: '3m', step_input: '300', end_input: `${end}` }));
  if (!site) return;
  const { page } = site;
  await legendRow(page, /^10 10 10 10 /).waitFor();
  await site.takeScreenshots('graph-one-point');
  await page.goto(node.url + queryPath(['level']));
  await button(page, 'until now').click();
  await button(page, 'Show').click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  assert.equal(await page.getByLabel('Range', { exact: true }).inputValue(), '3600');
  await site.close();
});

test('a table has every sample of a range vector, and keeps its filter in the address', async (t) => {
  const site = await open(t, queryPath(['daily[30d]'], { tab: 'table' }));
  if (!site) return;
  const { page } = site;
  await page.getByText('20 samples of 1 series').waitFor();
  await site.takeScreenshots('table-range-vector');
  const { name, text } = await site.save('CSV');
  const rows = timesUntil(nowMs - hourMs, 20, dayMs).map(
    (ms, day) => `${new Date(ms).toISOString()},${day},daily,Zürich\n`,
  );
  assert.deepEqual([name, text], ['query.csv', `\ufefftime,value,metric,city\n${rows.join('')}`]);

  await run(page, 'load');
  await page.getByLabel('Search in Result').fill('host=h7');
  await page.waitForURL(/g0\.filter=host%3Dh7/);
  await page.reload();
  await page.getByText('1 of 25').waitFor();
  assert.equal((await site.save('CSV')).name, 'query-partial.csv');
  await page.goto(`${node.url}/status`);
  await page.locator('.status-defaults summary').click();
  await page.getByLabel('Search in Flags at their defaults').fill('memory');
  await page.waitForURL(/filter\.flags-at-their-defaults=memory/);
  await site.close();
});

test('Raw samples reads the whole range, or says that it has read one day', async (t) => {
  const site = await open(t, queryPath(['lone'], { tab: 'raw', range_input: '1w' }));
  if (!site) return;
  const { page } = site;
  await page.getByText('1 sample', { exact: true }).waitFor();
  await page.goto(node.url + queryPath(['daily'], { tab: 'raw', range_input: '30d' }));
  assert.equal((await site.download('CSV')).trim().split('\n').length, 21);
  await run(page, 'dense');
  await page.getByRole('note').getByText('only its last day was read').waitFor();
  await site.takeScreenshots('raw-last-day');
  assert.equal((await site.save('CSV')).name, 'query-partial.csv');
  assert.match(JSON.parse(await site.download('JSON'))[0].warnings[0], /only its last day/);
  await site.close();
});

test('Raw samples from one midnight until the next has the first sample of the day', async (t) => {
  const site = await open(
    t,
    queryPath(['midnight'], { tab: 'raw', range_input: '1d', end_input: utcText(midnightMs) }),
  );
  if (!site) return;
  await site.page.getByText('2 samples', { exact: true }).waitFor();
  await site.close();
});

test('both downloads have the series that are shown, and the page says so', async (t) => {
  const site = await open(t, queryPath(['load']));
  if (!site) return;
  const { page } = site;
  await legendRow(page, /"h7"/).click();
  for (const tab of ['graph', 'table', 'raw']) {
    if (tab !== 'graph') await page.goto(node.url + queryPath(['load{host=~"h."}'], { tab, filter: 'h7' }));
    await page.getByText('Save the 1 series shown as').waitFor();
    const csv = await site.save('CSV');
    const json = await site.save('JSON');
    assert.deepEqual([csv.name, json.name], ['query-partial.csv', 'query-partial.json']);
    for (const { text } of [csv, json]) assert.deepEqual([...new Set(text.match(/\bh\d+/g))], ['h7'], tab);
    assert.equal(csv.text.trim().split('\n').length - 1, json.text.match(/"7"\]/g)?.length, tab);
    await site.takeScreenshots(`download-${tab}`);
  }
  await site.close();
});

test('the editor underlines a mistake, and an empty one leaves no graph', async (t) => {
  const site = await open(t, queryPath(['load']));
  if (!site) return;
  const { page } = site;
  await page.locator('.graph').waitFor();
  await page.locator('.cm-content').fill('rate(load)');
  await page.locator('.cm-lintRange-error').waitFor();
  await run(page, '');
  await page.getByText('Enter an expression, and run it.').waitFor();
  assert.equal(await page.locator('.graph').count(), 0);
  await site.close();
});

test('each expression without series has its own reason, in each view', async (t) => {
  const site = await open(t, queryPath(['load == -1'], { tab: 'table' }));
  if (!site) return;
  const { page } = site;
  await page.getByText('the rest of the expression leaves none').waitFor();
  assert.equal(await page.getByText('Series that ended').count(), 0);
  for (const tab of ['table', 'heatmap', 'graph']) {
    await page.goto(node.url + queryPath(['vector(1)', 'laod'], { tab }));
    await page
      .getByRole('status')
      .filter({ hasText: /^Expression B.*There is no metric laod/s })
      .waitFor();
  }
  await site.takeScreenshots('second-expression-empty');
  await button(page, 'load').click();
  await page.getByText('26 series').waitFor();
  await page.goto(node.url + queryPath(['load < 0', 'laod']));
  await page.locator('.result-empty p', { hasText: /^AThe selectors/ }).waitFor();
  await page.locator('.result-empty p', { hasText: /^BThere is no metric/ }).waitFor();
  await site.takeScreenshots('both-expressions-empty');
  await site.close();
});

test('editors and results have the same letters and positions, and a failed query has no download', async (t) => {
  const site = await open(t, queryPath(['vector(1)', 'vector(2)', 'vector(3)']));
  if (!site) return;
  const { page } = site;
  await legendRow(page, /Cvector\(3\)/).waitFor();
  await button(page, 'Remove expression A').click();
  await legendRow(page, /Avector\(2\)/).waitFor();
  assert.equal(await page.getByRole('textbox', { name: 'PromQL expression A' }).innerText(), 'vector(2)');
  await run(page, '');
  await eventually(async () => assert.deepEqual(await page.locator('.cm-content').allInnerTexts(), ['vector(3)']));
  await page.getByText('1 series').waitFor();

  await page.locator('.cm-content').clear();
  await page.keyboard.press('Shift+Enter');
  await page.keyboard.insertText('daily{city="Zürich"} oops');
  await button(page, 'Run').click();
  await page.getByRole('alert').getByText('2:22: parse error').waitFor();
  await page.getByText('Earlier result: 1 series').waitFor();
  assert.equal(await page.getByRole('button', { name: /^(?:CSV|JSON)$/ }).count(), 0);
  assert.equal(await page.getByText('not up to date').count(), 0);
  await site.takeScreenshots('earlier-result');
  await site.close();
});

test('on a phone, a heatmap tells the value of a tapped cell, and a drag zooms it like a graph', async (t) => {
  const phone = { hasTouch: true, viewport: { width: 360, height: 800 } };
  const site = await open(t, queryPath(['wait_seconds'], { tab: 'heatmap' }), phone);
  if (!site) return;
  const { page } = site;
  const cells = page.locator('.heatmap canvas');
  const { height } = (await cells.boundingBox()) ?? assert.fail();
  await cells.tap({ position: { x: 100, y: height - 4 } });
  await page.getByText(/\d, 0 s: 2$/).waitFor();
  await site.takeScreenshot('heatmap-tapped');
  for (const [path, over] of [
    [queryPath(['wait_seconds'], { tab: 'heatmap' }), cells],
    [queryPath(['level']), page.locator('.u-over')],
  ] as const) {
    await page.goto(node.url + path);
    await dragByFinger(page, over);
    await page.waitForURL(/end_input/);
    assert.match(parameterOf(page, 'g0.range_input') ?? '', /^(?:29|30)m/);
  }
  await site.close();
});

test('Metrics draws the rate of deltas, whatever their name and type', async (t) => {
  const site = await open(t, '/metrics-explorer?metric=statsd_hits');
  if (!site) return;
  await site.page.getByText('Its samples are deltas').waitFor();
  await legendRow(site.page, /^3 /).waitFor();
  await site.takeScreenshots('metric-deltas');
  await site.close();
});

test('Metrics graphs a gauge that is named like a bucket and a single bucket, and searches get and leave the focus', async (t) => {
  const site = await open(t, '/metrics-explorer?metric=tokens_bucket');
  if (!site) return;
  const { page } = site;
  await legendRow(page, /^42 42 42 42 /).waitFor();
  await page.goto(`${node.url}/metrics-explorer?metric=reply_bytes_bucket`);
  await page.getByRole('heading', { name: 'percentiles' }).waitFor();
  await page.getByRole('button', { name: /^0\.5/ }).click();
  await legendRow(page, /^2 .*le="0.5"/).waitFor();
  await site.takeScreenshots('metric-one-bucket');
  await page.getByRole('link', { name: 'All metrics' }).click();
  await page.locator('[aria-label="Search metrics"]:focus').waitFor();

  await page.goto(`${node.url}/docs/`);
  const results = page.getByLabel('Search results');
  await page.getByRole('searchbox').fill('node');
  await results.waitFor();
  await site.takeScreenshots('manual-many-results');
  await page.mouse.click(1270, 700);
  await results.waitFor({ state: 'detached' });
  await page.getByRole('searchbox').click();
  await results.waitFor();
  await site.close();
});

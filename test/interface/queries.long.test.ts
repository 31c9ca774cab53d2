// The page Activity, as somebody uses it whose node is busy: which query is it, who sends it, and how does it end? One real node, one
// real browser.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const grafana = { 'user-agent': 'Grafana/12.0', 'x-dashboard-uid': 'shop-latency', 'x-panel-id': '4' };
const hostile = '<img src=x onerror="document.title=1">';
/** Many seconds of work, a series at a time. */
const heavy = 'mad_over_time((http_request_duration_seconds * time())[100s:10ms])';

test('a heavy query is found, and ended without a mouse', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  const directory = temporaryDirectory('queries');
  let node: ServerProcess | undefined;
  try {
    node = await startTimbala({ directory: join(directory, 'node') });
    const { url } = node;
    const nowMs = Date.now();
    const series = Array.from({ length: 500 }, (_, index) =>
      oneSample({ __name__: 'http_request_duration_seconds', pod: `shop-${index}` }, nowMs, index),
    );
    assert.equal((await postWrite(url, writeBody(series))).status, 204);
    const endS = Math.floor(nowMs / 1000);
    const ask = (path: string, parameters: Readonly<Record<string, string>>): Promise<Response> =>
      fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`, { headers: grafana });
    const range = (query: string, lengthS: number, step: string): Promise<Response> =>
      ask('query_range', { query, start: String(endS - lengthS), end: String(endS), step });
    await range('sum(rate(timbala_ingested_samples_total[5m]))', 3_600, '15');
    await range('sum by (handler) (rate(timbala_http_requests_total[5m]))', 86_400, '60');
    await ask('query', { query: `count(http_request_duration_seconds{pod!=${JSON.stringify(hostile)}})` });
    await ask('label/pod/values', { 'match[]': 'http_request_duration_seconds' });

    const site = await WatchedPage.open(browser, `${url}/queries`);
    const { page } = site;
    await page.getByText('None at the moment.').waitFor();
    await page.getByRole('table', { name: 'Slowest queries' }).getByText('<img src=x').waitFor();
    await site.takeScreenshot('queries-quiet');

    const asked = ask('query_range', { query: heavy, start: `${endS}`, end: `${endS + 250}`, step: '0.05' });
    const row = page.getByRole('table', { name: 'Running queries' }).getByRole('row', { name: 'mad_over_time' });
    await row.getByText('Grafana dashboard shop-latency, panel 4').waitFor();
    for (const width of [1280, 360]) {
      await page.setViewportSize({ width, height: 800 });
      for (const colorScheme of ['light', 'dark'] as const) {
        await page.emulateMedia({ colorScheme });
        await site.takeScreenshot(`queries-${colorScheme}-${width}`);
      }
      const drawnPx = await page.evaluate(() => document.documentElement.scrollWidth);
      assert.ok(drawnPx <= width, `the page is ${drawnPx} px wide on a screen of ${width} px`);
    }
    await page.setViewportSize({ width: 1280, height: 800 });

    const focused = (): Promise<string> => page.evaluate(() => document.activeElement?.textContent ?? '');
    await row.getByRole('button', { name: 'Cancel' }).focus();
    for (let refreshes = 0; refreshes < 2; refreshes++) await page.waitForResponse(/active_queries/);
    assert.equal(await focused(), 'Cancel');
    await page.keyboard.press('Enter');
    assert.equal(await focused(), 'Really cancel?');
    await site.takeScreenshot('queries-asking');
    await page.keyboard.press('Enter');
    const answer = await asked;
    assert.equal(answer.status, 499);
    assert.match(await answer.text(), /QUERY_ENDED/);
    // It stays where it is while somebody is at it.
    await row.getByRole('button', { name: 'Cancelled' }).waitFor();
    assert.equal(await focused(), 'Cancelled');
    await site.takeScreenshot('queries-ended');

    await page.clock.install();
    await page.reload();
    const slowest = page.getByRole('table', { name: 'Slowest queries' }).getByRole('row');
    await slowest.nth(1).getByText('mad_over_time').waitFor();
    assert.equal(await page.locator('main img').count(), 0);
    await slowest.filter({ hasText: 'sum by (handler)' }).getByTitle('Where the time went').click();
    await page.getByRole('dialog').getByText('Evaluated by worker').waitFor();
    await site.takeScreenshot('queries-way');
    await page.keyboard.press('Escape');
    // A newer answer has another order: whoever is at a row goes along with it.
    const link = slowest.filter({ hasText: 'sum by (handler)' }).getByRole('link', { name: 'Open in Query' });
    await link.focus();
    await page.route(/top_queries/, async (route) => {
      const response = await route.fetch();
      const { data, ...rest } = (await response.json()) as { data: { queries: unknown[] } };
      await route.fulfill({ response, json: { ...rest, data: { ...data, queries: data.queries.toReversed() } } });
    });
    await page.clock.fastForward(60_000);
    await slowest.last().getByText('mad_over_time').waitFor();
    assert.ok(await link.evaluate((element) => element === document.activeElement));
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Query', exact: true }).waitFor();
    const { pathname, searchParams } = new URL(page.url());
    assert.deepEqual([pathname, searchParams.get('g0.range_input')], ['/query', '1d']);
    await site.close();
  } finally {
    await browser.close();
    await node?.stop();
    removeDirectory(directory);
  }
});

test('Activity and Explain say what a query waits for', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = temporaryDirectory('queries');
  // So small a node evaluates one query at a time.
  const node = await startTimbala({ directory, extraArguments: ['--memory=512MiB'] });
  t.after(() => node.kill().then(() => removeDirectory(directory)));
  const nowMs = Date.now();
  const series = Array.from({ length: 500 }, (_, pod) =>
    oneSample({ __name__: 'http_request_duration_seconds', pod: `${pod}` }, nowMs, pod),
  );
  await postWrite(node.url, writeBody(series));
  const site = await WatchedPage.open(browser, `${node.url}/queries`);
  const other = await site.page.context().newPage();
  await other.goto(`${node.url}/query?g0.expr=vector(7)&g0.tab=table`);
  await other.getByRole('cell', { name: '7', exact: true }).waitFor();

  const leaving = new AbortController();
  const range = new URLSearchParams({
    query: heavy,
    start: `${nowMs / 1000}`,
    end: `${nowMs / 1000 + 250}`,
    step: '0.05',
  });
  const asked = fetch(`${node.url}/api/v1/query_range?${range}`, { signal: leaving.signal });
  const rows = site.page.getByRole('table', { name: 'Running queries' }).getByRole('row');
  await rows.filter({ hasText: 'mad_over_time', hasNotText: 'waits' }).waitFor();
  await other.getByRole('button', { name: 'Explain' }).click();
  await rows.filter({ hasText: 'vector(7)' }).getByText('for other queries to end').waitFor();
  await site.takeScreenshots('queries-waiting');
  leaving.abort();
  await assert.rejects(asked, { name: 'AbortError' });
  await other.getByText(/^The query waited [\d.]+ ?m?s for other queries to end/).waitFor();
});

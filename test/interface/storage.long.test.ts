// The pages Storage and Cardinality as an operator uses them: how long the disk lasts, what costs series, and how to be rid of it.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import type { Browser } from 'playwright-core';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const dayMs = 86_400_000;
const stepMs = 300_000;
const directory = temporaryDirectory('interface-storage');
let browser: Browser | undefined;
let node: ServerProcess;

before(async () => {
  browser = await openBrowser();
  if (!browser) return;
  node = await startTimbala({ directory: join(directory, 'node') });
  const nowMs = Date.now();
  // A shop that has grown over forty days, and a release that has put the number of each request into a label.
  const series = ['cart', 'checkout', 'search', 'login'].flatMap((service, number) =>
    ['200', '404', '500'].map((code) => {
      const count = Math.floor(((40 - 9 * number) * dayMs) / stepMs);
      const timestampsMs = Array.from({ length: count }, (_, index) => nowMs - (count - 1 - index) * stepMs);
      const values = Float64Array.from(timestampsMs, (_, index) =>
        Math.round(index * (7 + number + Math.sin(index / 40))),
      );
      return { labels: ['__name__', 'http_requests_total', 'code', code, 'service', service], timestampsMs, values };
    }),
  );
  const tracked = Array.from({ length: 3_000 }, (_, index) =>
    oneSample({ __name__: 'request_info', service: 'cart', request: `${index}` }, nowMs, 1),
  );
  const hostile = '<img src=x onerror="document.title=1">';
  await write([...series, ...tracked, oneSample({ __name__: hostile, [hostile]: hostile }, nowMs, 1)]);
  await post('/internal/flush');
});

after(async () => {
  await browser?.close();
  await node?.stop();
  removeDirectory(directory);
});

async function write(series: Parameters<typeof writeBody>[0]): Promise<void> {
  const answer = await postWrite(node.url, writeBody(series));
  assert.equal(answer.status, 204, await answer.text());
}

async function post(path: string): Promise<void> {
  assert.equal((await fetch(node.url + path, { method: 'POST' })).status, 204, path);
}

async function open(t: TestContext, path: string): Promise<WatchedPage | undefined> {
  if (!browser) {
    t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM; install the package `chromium`');
    return undefined;
  }
  return WatchedPage.open(browser, node.url + path);
}

/** Wide and narrow, light and dark. */
async function takeScreenshots(site: WatchedPage, name: string): Promise<void> {
  const { page } = site;
  for (const width of [1280, 360]) {
    await page.setViewportSize({ width, height: 800 });
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      await site.takeScreenshot(`${name}-${colorScheme}-${width}`);
    }
    const drawnPx = await page.evaluate(() => document.documentElement.scrollWidth);
    assert.ok(drawnPx <= width, `${name} is ${drawnPx} px wide on a screen of ${width} px`);
  }
  await page.setViewportSize({ width: 1280, height: 800 });
}

test('the storage page says how long the disk lasts, and what takes it', async (t) => {
  const site = await open(t, '/storage');
  if (!site) return;
  const { page } = site;
  await page.getByText(/The disk will (?:not fill up|be full)/).waitFor();
  await page.getByRole('table', { name: 'Disk by time window' }).waitFor();
  await page.getByText('this daily rate').first().waitFor();
  await takeScreenshots(site, 'storage');
  await site.close();
});

/** What a node says that has stored for two years, the older the less, and merges a month. */
function largeStore(): object {
  const nowMs = Math.floor(Date.now() / dayMs) * dayMs + 20 * 3_600_000;
  const windows: object[] = [];
  let endMs = nowMs;
  for (const [count, days] of [
    [10, 1 / 12],
    [7, 1],
    [3, 8],
    [22, 32],
  ] as const) {
    for (let index = 0; index < count; index++) {
      const startMs = endMs - days * dayMs;
      const samplesCount = Math.round(days * 4.1e9 * 0.998 ** ((nowMs - endMs) / dayMs));
      const sizeBytes = Math.round(samplesCount * (days < 1 ? 0.81 : 0.52));
      windows.unshift({
        startMs,
        endMs,
        minTimeMs: startMs,
        maxTimeMs: endMs - 1,
        partsCount: 1,
        sizeBytes,
        samplesCount,
      });
      endMs = startMs;
    }
  }
  const growth = { fromMs: nowMs - dayMs, toMs: nowMs, bytes: 3.1e9 };
  return {
    instance: 'metrics-1:9080',
    nowMs,
    disk: { freeBytes: 7.4e11, isFull: false },
    parts: {
      count: 42,
      sizeBytes: 8.9e11,
      samplesCount: 1.7e12,
      expiredBytes: 1.3e10,
      damagedCount: 0,
      unreadable: [],
    },
    head: { seriesCount: 812_000, samplesCount: 1.9e8, memoryBytes: 6.2e8, logBytes: 4.1e8, isReplaying: false },
    windows,
    retention: { timeMs: 5 * 365 * dayMs, sizeBytes: null, horizonMs: nowMs - 5 * 365 * dayMs, entries: [] },
    forecast: { outcome: 'full', atMs: nowMs + 238 * dayMs, growth },
    work: {
      kind: 'merge',
      startedMs: nowMs - 95_000,
      fromMs: nowMs - 41 * dayMs,
      toMs: nowMs - 9 * dayMs,
      samplesCount: 1.2e11,
      samplesDoneCount: 4.6e10,
    },
    deletesCount: 1,
    deletes: [
      {
        startMs: Number.MIN_SAFE_INTEGER,
        endMs: nowMs - 3 * dayMs,
        selectors: ['request_info{service=~"cart|checkout"}'],
        seriesCount: 0,
        partsCount: 6,
        partsBytes: 2.2e11,
      },
    ],
  };
}

test('a store that will not last is told of with its date, and what is done meanwhile', async (t) => {
  const site = await open(t, '/-/healthy');
  if (!site) return;
  const { page } = site;
  await page.route('**/api/v1/status/storage', (route) =>
    route.fulfill({ json: { status: 'success', data: largeStore() } }),
  );
  await page.goto(`${node.url}/storage`);
  await page.getByText('in 8 months').waitFor();
  await page.getByRole('progressbar', { name: 'Merging data files' }).waitFor();
  await page.getByText(/about \d+ (?:seconds|minutes) left/).waitFor();
  await page.getByRole('cell', { name: 'the beginning to' }).waitFor();
  await takeScreenshots(site, 'storage-large');
  await site.close();
});

async function statusWithDelete(): Promise<object | undefined> {
  let status: { data: { deletes: unknown[] } } | undefined;
  await until(async () => {
    status = await (await fetch(`${node.url}/api/v1/status/storage`)).json();
    return Boolean(status?.data.deletes.length);
  }, 'the node lists the delete');
  return status;
}

test('from what costs series to its delete, with a preview', async (t) => {
  const site = await open(t, '/cardinality');
  if (!site) return;
  const { page } = site;
  await page.getByRole('button', { name: 'request_info' }).waitFor();
  await page.getByText('<img src=x onerror=').first().waitFor();
  assert.equal(await page.locator('main img').count(), 0);
  await takeScreenshots(site, 'cardinality');
  assert.ok(await page.getByRole('button', { name: 'Delete …' }).isDisabled(), 'nothing is chosen');

  await page.getByRole('button', { name: 'request_info' }).click();
  await page.getByText('3,000 series').waitFor();
  await page.getByRole('button', { name: 'Delete …' }).click();
  const dialog = page.getByRole('dialog', { name: 'Delete series' });
  await dialog.getByText('3,000 samples').waitFor();
  await takeScreenshots(site, 'delete');
  const remove = dialog.getByRole('button', { name: 'Delete', exact: true });
  assert.ok(await remove.isDisabled(), 'nobody has said yet that it is not needed');
  await dialog.getByLabel('These samples are not needed any more').check();
  // The node forgets a delete when its parts are merged, which may be before a slow browser has shown that it is done.
  const [json] = await Promise.all([statusWithDelete(), remove.click()]);
  await page.getByRole('dialog', { name: 'Deleted' }).waitFor();
  await page.route('**/api/v1/status/storage', (route) => route.fulfill({ json }));
  await page.keyboard.press('Escape');
  await page.getByText('no series in the last 1h').waitFor();
  await page.goBack();
  await page.getByRole('button', { name: 'http_requests_total', exact: true }).waitFor();
  assert.equal(await page.getByRole('button', { name: 'request_info' }).count(), 0);

  await page.getByRole('link', { name: 'Storage' }).click();
  await page.getByRole('cell', { name: 'request_info' }).waitFor();
  await site.takeScreenshot('storage-deletes');
  await site.close();
});

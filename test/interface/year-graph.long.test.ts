// A year of 20 series at 15 s with a peak of one sample, on one node and on three members. The two metrics have the same labels.
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { dayMs, hourMs } from '../../src/base/index.ts';
import { Scratch } from '../rules/support.ts';
import { eventually } from '../scrape/support.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { startTimbala } from '../support/servers.ts';
import { writeHistory } from '../support/written-history.ts';
import { graphPath, highColumns, utcText } from './graph-page.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();
const history = join(scratch.directory, 'history');
const peak = { series: 13, timeMs: Math.floor(Date.now() / dayMs) * dayMs - 200 * dayMs + 7.31 * hourMs, value: 90 };
const peakRow = /^13 13 13 90 history_000001.*host-3/;
const samplesCount = (20 * 365 * dayMs) / 15_000;
let endMs: number | undefined;

/** Copies the history into a data directory. */
function giveHistory(directory: string): void {
  endMs ??= writeHistory(history, { windowsCount: 12, seriesCount: 20, intervalMs: 15_000, peak })[0]?.meta.endMs;
  cpSync(join(history, 'parts'), join(directory, 'data', 'parts'), { recursive: true });
}

interface Stats {
  readonly samples: { readonly samplesRead: number };
  readonly timings: { readonly evalTotalTime: number };
}

/** Repeats requests of the page with `stats`. The time is the shortest of three runs. */
async function costOf(url: string, forms: readonly string[]) {
  const cost = { samplesCount: 0, tookMs: 0 };
  for (const form of forms) {
    const runs: Stats[] = [];
    while (runs.length < 3) {
      const response = await fetch(`${url}/api/v1/query_range?${form}&stats=all`);
      runs.push(((await response.json()) as { data: { stats: Stats } }).data.stats);
    }
    cost.samplesCount += runs[0]?.samples.samplesRead ?? 0;
    cost.tookMs += Math.round(1000 * Math.min(...runs.map(({ timings }) => timings.evalTotalTime)));
  }
  return cost;
}

async function checkRollups(t: TestContext, url: string, forms: readonly string[]): Promise<void> {
  const formsOf = (kind: string): string[] => forms.filter((form) => form.startsWith(`query=${kind}_over_time`));
  const plain = formsOf('last').map((form) => form.replace(/last_over_time%28(.*)%5B2d%5D%29/, '$1'));
  for (const kind of ['plain', 'last', 'min', 'max', 'avg']) {
    const cost = await costOf(url, kind === 'plain' ? plain : formsOf(kind));
    t.diagnostic(`${kind}: ${cost.samplesCount} of ${samplesCount} samples read, in ${cost.tookMs} ms`);
    assert.ok(cost.samplesCount > 0 && cost.samplesCount < samplesCount / 100, `${kind} reads rollups`);
  }
}

/** Points at the only high bar of the band, and returns where that is. */
async function pointAtPeak(page: Page): Promise<{ readonly x: number; readonly y: number }> {
  await page.locator('.legend li', { hasText: peakRow }).waitFor();
  await page.locator('.steps[aria-busy=false]').waitFor();
  const { y: top, height } = (await page.locator('.u-over').boundingBox()) ?? assert.fail();
  let columns: number[] = [];
  await eventually(async () => assert.ok((columns = await highColumns(page)).length > 0, 'no band has a peak'));
  assert.ok((columns.at(-1) ?? 0) - (columns[0] ?? 0) < 12, 'one bar is high');
  const place = { x: columns[columns.length >> 1] ?? 0, y: top + height / 4 };
  await page.mouse.move(place.x, place.y);
  await page.locator('.graph-tip', { hasText: /90.*history_000001.*host-3/ }).waitFor();
  return place;
}

async function findPeak(t: TestContext, url: string, name: string): Promise<void> {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const site = await WatchedPage.open(browser, 'about:blank', { timezoneId: 'UTC' });
  const { page } = site;
  const forms: string[] = [];
  const bandsAllowed = Promise.withResolvers<void>();
  await page.route('**/query_range', async (route) => {
    forms.push(route.request().postData() ?? '');
    if (!forms.at(-1)?.startsWith('query=last_')) await bandsAllowed.promise;
    await route.continue();
  });
  const end_input = utcText((endMs ?? 0) - 5.5 * hourMs);
  await page.goto(url + graphPath('{__name__=~"history_.*"}', '1y', { end_input }));
  await page.getByText('until all samples are read').waitFor();
  assert.equal(await page.locator('.legend li').count(), 20, 'the lines do not wait for the band');
  bandsAllowed.resolve();
  await page.getByText('The grey band spans the samples of all lines').waitFor();
  await page.locator('.legend li', { hasText: /^3 3 3 3 history_000000.*host-3/ }).waitFor();
  await pointAtPeak(page);
  await page.mouse.move(0, 0);
  await site.takeScreenshots(name, page.locator('.result'));

  await checkRollups(t, url, forms);

  await page.unrouteAll();
  // The drag is narrower than a step, and leaves out the time of the peak itself.
  for (let zoomsCount = 0; zoomsCount < 2; zoomsCount++) {
    const { x, y } = await pointAtPeak(page);
    const before = await page.locator('.legend-times').innerText();
    await page.mouse.move(x - 2, y);
    await page.mouse.down();
    await page.mouse.move(x + 4, y, { steps: 3 });
    await page.mouse.up();
    await page.mouse.move(0, 0);
    await page.locator('.result[aria-busy=false] .result-head', { hasNotText: zoomsCount ? /\dm,/ : '2d,' }).waitFor();
    assert.notEqual(await page.locator('.legend-times').innerText(), before);
  }
  await page.locator('.legend li', { hasText: /^13 13 [\d.]+ 90 history_000001.*host-3/ }).click();
  await site.takeScreenshot(`${name}-zoomed`);
  await site.close();
}

test('one node shows the peak in the band and the legend, from rollups, and zooming leads to it', async (t) => {
  const directory = join(scratch.directory, 'node');
  await (await startTimbala({ directory })).stop();
  giveHistory(directory);
  const node = await startTimbala({ directory });
  t.after(() => node.kill());
  await findPeak(t, node.url, 'year');
});

test('so do three members', async (t) => {
  const cluster = await LocalCluster.start({ directory: join(scratch.directory, 'cluster'), nodesCount: 3 });
  t.after(() => cluster.kill());
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  for (const node of cluster.nodes) giveHistory(node.directory);
  await Promise.all(cluster.nodes.map((node) => node.spawn().then(() => node.ready(120_000))));
  await findPeak(t, cluster.nodes[0]?.url ?? '', 'year-cluster');
});

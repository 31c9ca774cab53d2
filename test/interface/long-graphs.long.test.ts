// A long graph hides no series and no peak, or says what it misses. One real node, one real browser.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { dayMs, hourMs, minuteMs } from '../../src/base/index.ts';
import { NodeDisk } from '../../src/node/index.ts';
import { encodeHistogramMessage } from '../../src/wire/index.ts';
import { timbala } from '../backups/support.ts';
import { downsampledFloats } from '../fixtures/import/downsampling.ts';
import { bucketMeta } from '../fixtures/import/source.ts';
import { putBlock, type TestSample } from '../fixtures/import/sources.ts';
import { Scratch } from '../rules/support.ts';
import { eventually } from '../scrape/support.ts';
import type { ServerProcess } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { Client, webConfig } from '../tenants/support.ts';
import { histogramOf, write } from '../view/targets.ts';
import { button, expectLegend, graphPath, utcText } from './graph-page.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();
const nowMs = Date.now();
const todayMs = Math.floor(nowMs / dayMs) * dayMs;
/** No sample is in the five minutes before it. */
const end_input = utcText(todayMs - dayMs + 13 * hourMs + 45 * minuteMs);
let browser: Browser | undefined;
let node: ServerProcess;

/** From so many days ago until a little after now, so that the last test of a slow run still finds current samples. */
function timesOf(daysCount: number, intervalMs: number, offsetMs = 0): number[] {
  const firstMs = todayMs - daysCount * dayMs + offsetMs;
  return Array.from(
    { length: 1 + Math.floor((nowMs + 8 * minuteMs - firstMs) / intervalMs) },
    (_, index) => firstMs + index * intervalMs,
  );
}

const hourly = (minute: number): number[] => timesOf(370, hourMs, minute * minuteMs);
const series = (labels: readonly string[], timestampsMs: number[], valueAt: (timeMs: number) => number) => ({
  labels: ['__name__', ...labels],
  timestampsMs,
  values: Float64Array.from(timestampsMs, valueAt),
});
const peakMs = todayMs - 9 * dayMs + 7 * hourMs + 20 * minuteMs;

before(async () => {
  browser = await openBrowser();
  if (!browser) return;
  node = await startTimbala({ directory: scratch.directory });
  const often = timesOf(20, 2 * minuteMs);
  const withPeak = (timeMs: number): number => (timeMs === peakMs ? 70 : 5);
  const isAround = (timeMs: number): boolean => Math.abs(timeMs - peakMs) < 2 * hourMs;
  await write(node.url, [
    series(['power_kw', 'at', 'full'], hourly(0), () => 4),
    series(['power_kw', 'at', 'half'], hourly(30), () => 6),
    series(['celsius'], hourly(0), (timeMs) => 10 + ((timeMs / hourMs) % 24)),
    series(['level'], hourly(17), () => 3),
    series(['meter_total'], hourly(17), (timeMs) => (timeMs - todayMs + 400 * dayMs) / 500),
    series(
      ['pump', 'is', 'gone'],
      hourly(0).filter((timeMs) => timeMs < todayMs - 100 * dayMs),
      () => 1,
    ),
    series(
      ['pump', 'is', 'back'],
      hourly(0).filter((timeMs) => Math.abs(timeMs - todayMs + 70 * dayMs) > 30 * dayMs),
      () => 2,
    ),
    series(
      ['paired', '__replica__', 'a'],
      often.filter((timeMs) => !isAround(timeMs)),
      () => 5,
    ),
    // Only the samples that fill the first server's gap count.
    series(['paired', '__replica__', 'b'], often, (timeMs) => (isAround(timeMs) ? withPeak(timeMs) : 99)),
    series(['hits', '__temporality__', 'delta'], often, withPeak),
    series(['sales', '__temporality__', 'delta'], hourly(17), () => 1),
    series(['wait', 'kind', 'float'], often, withPeak),
    {
      ...series(['wait', 'kind', 'native'], [], () => 0),
      histograms: hourly(17)
        .slice(-600)
        .map((timeMs) => encodeHistogramMessage(histogramOf(5), timeMs)),
    },
    ...Array.from({ length: 11 }, (_, index) => series([`many_${index}`], [peakMs, peakMs + minuteMs], withPeak)),
  ]);
});

after(async () => {
  await browser?.close();
  await node?.stop();
});

async function open(t: TestContext, path: string) {
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  return WatchedPage.open(browser, node.url + path, { timezoneId: 'UTC' });
}

const allRead = (page: Page) => page.getByText('those of all samples').waitFor();
const missed = (page: Page, text: RegExp) => page.getByRole('status').filter({ hasText: text }).waitFor();
const bothLines = [/^4 4 4 4 \{at="full"\}$/, /^6 6 6 6 \{at="half"\}$/];

test('hourly series reach the end of a year, of a month in it, and of Metrics, without a remark', async (t) => {
  const site = await open(t, graphPath('power_kw', '1y'));
  if (!site) return;
  const { page } = site;
  const march = { end_input: utcText(todayMs - 290 * dayMs + 13.3 * hourMs) };
  for (const path of ['', graphPath('power_kw', '31d', march), '/metrics-explorer?metric=power_kw&range=30d']) {
    if (path) await page.goto(node.url + path);
    await allRead(page);
    await expectLegend(page, ...bothLines);
    assert.equal(await page.locator('.legend-value:first-child.quiet-text').count(), 0, 'both have a last value');
  }
  await site.takeScreenshots('long-metric', page.getByRole('main'));
  await site.close();
});

test('a daily swing has its band and true figures, and one switch gives the plain result', async (t) => {
  const site = await open(t, graphPath('celsius', '1y', { end_input }));
  if (!site) return;
  const { page } = site;
  await expectLegend(page, /^23 10 21.5 33 celsius$/);
  await page.getByText('Queries', { exact: true }).click();
  await page.getByText(/last_over_time\(celsius\[2d\]\).*max_over_time\(celsius\[2d\]\)/s).waitFor();
  await site.takeScreenshots('long-band', page.getByRole('main'));
  assert.equal((await site.save('CSV')).name, 'query-last-of-each-step.csv');
  assert.equal(JSON.parse(await site.download('JSON'))[0].query, 'last_over_time(celsius[2d])');

  await button(page, 'Show PromQL’s plain result').click();
  await page.reload();
  await page.getByText('plain result, so Min, Mean and Max are those of the steps').waitFor();
  await expectLegend(page, /^10 10 10 10 celsius$/);
  assert.equal((await site.save('CSV')).name, 'query.csv');
  await button(page, 'Draw all samples').click();
  await expectLegend(page, /^23 10 21.5 33 celsius$/);
  await page.goto(node.url + graphPath('celsius offset 1h', '5h30m', { end_input }));
  await expectLegend(page, /^22 18 20 22 celsius$/);
  await page.goto(node.url + graphPath('celsius{a=~"("}', '1y'));
  await page
    .getByRole('alert')
    .getByText(/^1:9: /)
    .waitFor();
  await site.close();
});

test('a series has ended only if it has no later sample', async (t) => {
  const site = await open(t, graphPath('pump', '90d', { end_input: utcText(todayMs - 60 * dayMs) }));
  if (!site) return;
  const last = utcText(todayMs - 100 * dayMs);
  await expectLegend(site.page, new RegExp(`"gone"\\} ended by ${last}$`), new RegExp(`"back"\\} last value ${last}$`));
  await site.close();
});

test('a step that had to be widened is shown as it is used', async (t) => {
  const site = await open(t, graphPath('level', '1y', { step_input: '300' }));
  if (!site) return;
  const { page } = site;
  await expectLegend(page, /^3 3 3 3 level$/);
  await page.getByText('5m is too short for this range').waitFor();
  assert.equal(await page.getByLabel('Step').first().inputValue(), '1h');
  await site.takeScreenshots('long-step');
  await site.close();
});

test('another expression is not rewritten, but one notice says what it misses, and a click mends it', async (t) => {
  const site = await open(t, graphPath('sum(power_kw)', '1y', { end_input }));
  if (!site) return;
  const { page } = site;
  await expectLegend(page, /^4 4 4 4 sum\(power_kw\)$/);
  await missed(
    page,
    /1 series of power_kw has samples in this range, but none.*sum\(last_over_time\(power_kw\[2d\]\)\)/,
  );
  await page.getByText('Min, Mean and Max are those of the steps').waitFor();
  await site.takeScreenshots('long-misses', page.getByRole('main'));
  await button(page, 'Run this instead').click();
  await expectLegend(page, /^10 10 10 10 /);

  for (const [range, sentence, mended] of [
    ['1y', /rate reads 5m of each step of 2d/, '2d'],
    ['6h', /rate reads 5m and needs two samples, but those of meter_total are up to 60 minutes apart/, '3h'],
    ['1h', /60 minutes apart/, '3h'],
  ] as const) {
    await page.goto(node.url + graphPath('rate(meter_total[5m])', range, { end_input }));
    await missed(page, sentence);
    await site.takeScreenshot(`long-rate-${range}`);
    await button(page, 'Run this instead').click();
    await expectLegend(page, /^2 2 2 2 /);
    assert.equal(await page.locator('.cm-content').innerText(), `rate(meter_total[${mended}])`);
  }
  await page.goto(node.url + graphPath('sum(sales)', '30d', { end_input }));
  await missed(page, /1 series of sales has samples/);
  await site.close();
});

test('an expression that misses nothing gets no notice', async (t) => {
  const site = await open(
    t,
    graphPath('sum(paired) + sum(rate(hits[1d])) + sum(rate(sales[1h]))', '1w', { end_input }),
  );
  if (!site) return;
  await site.page.locator('.legend li').waitFor();
  await site.page.waitForLoadState('networkidle');
  assert.equal(await site.page.getByText(/This graph (?:misses|may miss)/).count(), 0);
  await site.close();
});

test('Metrics draws the rate of an hourly counter over each range', async (t) => {
  const site = await open(t, '/metrics-explorer');
  if (!site) return;
  for (const range of ['1h', '1d', '1y']) {
    await site.page.goto(`${node.url}/metrics-explorer?metric=meter_total&range=${range}`);
    await expectLegend(site.page, /^2 2 2 2 rate\(meter_total\[(?:3h|2d)\]\)$/);
  }
  await site.close();
});

test('the band is right for a pair, deltas, floats beside native histograms, and many metrics', async (t) => {
  const site = await open(t, graphPath('paired', '30d'));
  if (!site) return;
  const { page } = site;
  await expectLegend(page, /^5 5 5.00\d 70 paired$/);
  await page.goto(node.url + graphPath('hits', '30d'));
  await expectLegend(page, /^5 5 5.00\d 70 hits/);
  await page.goto(node.url + graphPath('wait', '30d'));
  await expectLegend(page, /^5 5 5.00\d 70 \{kind="float"\}$/, /^– – – – \{kind="native"\}$/);
  await page.getByText('Histograms have no single value').waitFor();
  assert.equal(await page.locator('.notice').count(), 1);

  await page.goto(node.url + graphPath('{__name__=~"many_.*"}', '30d'));
  await page.getByText('there are over 10 metrics').waitFor();
  await page.locator('.legend li', { hasText: /^5 5 5 5 many_7/ }).click();
  await page.locator('.legend li', { hasText: /^5 5 37.5 70 many_7/ }).waitFor();
  await site.close();
});

test('imported downsampled hours keep their peak in the band', async (t) => {
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  const startMs = peakMs - 50 * dayMs - (peakMs % dayMs);
  const raw = Array.from({ length: 2 * 1_440 }, (_, minute): TestSample => [
    startMs + minute * minuteMs,
    minute === 500 ? 70 : 5,
  ]);
  const directory = join(scratch.directory, 'blocks');
  putBlock(new NodeDisk(directory), {
    startMs,
    endMs: startMs + 2 * dayMs,
    series: [[{ __name__: 'old_load' }, downsampledFloats(raw, hourMs)]],
    meta: bucketMeta({}, hourMs),
  });
  await timbala(['import', directory, `--http-addr=${node.url}`, '--gauge=old_load']);
  const site = await WatchedPage.open(browser, node.url + graphPath('old_load', '1y'));
  await expectLegend(site.page, /^5 5 5.023 70 old_load/);
  await site.close();
});

test('each tenant has its own band', async (t) => {
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  const extraArguments = ['--web-config-file', scratch.write('web.yml', webConfig)];
  const shared = await startTimbala({ directory: join(scratch.directory, 'tenants'), extraArguments });
  t.after(() => shared.kill());
  for (const [tenant, peak] of [
    ['shop', 41],
    ['search', 81],
  ] as const) {
    for (const [minute, value] of [peak, 1].entries())
      await new Client(shared.url, tenant).write({ __name__: 'meter' }, value, peakMs + minute * minuteMs);
  }
  const headers = { extraHTTPHeaders: { authorization: 'Bearer both' } };
  const site = await WatchedPage.open(browser, shared.url + graphPath('meter', '1y'), headers);
  const { page } = site;
  await expectLegend(page, /^1 1 21 41 .*shop/, /^1 1 41 81 .*search/);
  await page.getByLabel('Tenant', { exact: true }).selectOption('shop');
  await eventually(() => expectLegend(page, /^1 1 21 41 /));
  await site.close();
});

// Label values that URLs, PromQL or CSV treat specially go through every link, filter, download and delete. Each has a twin, which is
// what a second decoding would make of it, and which must never be shown or deleted in its place.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { textCell } from '../../src/wire/csv-cells.ts';
import { escaped, selectorOf } from '../../ui/base/series.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { quickGroup, Scratch } from '../rules/support.ts';
import { eventually } from '../scrape/support.ts';
import { casesCount, testRandom } from '../support/seeds.ts';
import { startTimbala } from '../support/servers.ts';
import { pick } from '../view/targets.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();
const random = testRandom();
const escapes = ['%20', '%25', '%22', '%5C', '%C3%A9', '%2520'];
const signs = [
  '+',
  '&',
  '=',
  '#',
  '?',
  '/',
  '\\',
  '"',
  "'",
  '`',
  '{',
  '}',
  ',',
  ';',
  ' ',
  '\n',
  '$&',
  '<b>',
  'é',
  '😀',
  '\u202e',
];
const oddValue = (): string =>
  `/${[escapes, signs, signs, escapes, signs].map((pieces) => pick(random, pieces)).join('')}.`;

test('an odd label value stays the same through every link, filter, download and delete', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const node = await startTimbala({ directory: scratch.directory });
  t.after(() => node.kill());
  const site = await WatchedPage.open(browser, `${node.url}/query?g0.expr=time()%2560*0%2B42&g0.tab=table`);
  const { page } = site;
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  const showsOnly = (value: string) =>
    eventually(async () => assert.deepEqual(await page.locator('tbody td.number').allInnerTexts(), [value]));
  await showsOnly('42');

  for (const [index, url] of ['/a%20b', ...Array.from({ length: casesCount(2, 20) }, oddValue)].entries()) {
    t.diagnostic(JSON.stringify(url));
    const name = `odd.${index}%41`;
    const twin = decodeURIComponent(url);
    const labels = { __name__: name, url };
    const timeMs = Date.now() - 60_000;
    await postWrite(
      node.url,
      writeBody([oneSample(labels, timeMs, 1), oneSample({ ...labels, url: twin }, timeMs, 2)]),
    );
    const group = quickGroup([{ alert: 'Odd', expr: selectorOf(labels) }], 'odd');
    await fetch(`${node.url}/config/v1/rules/odd`, { method: 'POST', body: JSON.stringify(group) });

    await page.goto(`${node.url}/metrics-explorer`);
    await page.getByLabel('Search metrics').fill(name);
    await page.reload();
    await page.getByRole('link', { name }).click();
    await page
      .locator('dd button', { hasText: '%' })
      .filter({ hasText: url.slice(0, 4) })
      .first()
      .click();
    await page.reload();
    await page.getByText('Based on 1 series').waitFor();
    await button('Open in Query').click();
    await button('Table').click();
    await showsOnly('1');
    assert.equal(
      (await site.download('CSV')).replace(/\n[^,]*/, '\n'),
      `\ufefftime,value,metric,url\n,1,${name},${textCell(url)}\n`,
    );
    assert.deepEqual(JSON.parse(await site.download('JSON'))[0].result[0].metric, labels);

    await page.getByRole('link', { name: 'Rules', exact: true }).click();
    await page.getByLabel('Search rules').fill(name);
    await page.getByText('Odd', { exact: true }).click();
    await page.getByTitle('Open on the Query page').filter({ hasText: name }).click();
    await button('Raw samples').click();
    await page.getByRole('cell', { name: '1', exact: true }).waitFor();

    await page.getByRole('link', { name: 'Cardinality', exact: true }).click();
    await page.getByLabel('Find a metric').fill(name);
    await page.waitForURL(/find=/);
    await page.getByRole('table', { name: 'Metrics', exact: true }).getByRole('button', { name }).click();
    await page.locator('.cardinality-summary', { hasText: /^2 series/ }).waitFor();
    await page.locator('.cardinality-choice', { hasText: `url="${escaped(url)}"` }).click();
    await page.reload();
    await button('Delete …').click();
    await page.getByLabel('These samples are not needed').check();
    await button('Delete').click();
    await page.getByRole('dialog', { name: 'Deleted' }).waitFor();
    const left = await fetch(
      `${node.url}/api/v1/query?${new URLSearchParams({ query: selectorOf({ __name__: name }) })}`,
    );
    const { data } = (await left.json()) as { data: { result: { metric: { url: string } }[] } };
    assert.deepEqual(
      data.result.map(({ metric }) => metric.url),
      [twin],
    );
  }
  await site.close();
});

// A flood as an operator meets it: the page Status names it, its line ends it, and the page Cardinality shows the limit.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { many, problemsOf, setLimits, write } from '../node/limits-support.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('a flood is a problem with its label and sender, and with a line that ends it', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = temporaryDirectory('interface-limits');
  const node = await startTimbala({ directory });
  t.after(() => node.kill().then(() => removeDirectory(directory)));
  const metric = 'orders: "<b>"}, total';
  await write(
    node,
    ['http_requests_total', 'node_load1', 'queue_length'].flatMap((name) => many(name, 10 * name.length)),
  );
  await write(node, many(metric, 99_999));
  assert.deepEqual(await problemsOf(node), []);
  await write(node, many(metric, 1, -1));

  const site = await WatchedPage.open(browser, `${node.url}/status`);
  const { page } = site;
  const cause = 'They differ in the label id, and the sender is 127.0.0.1.';
  await page.getByText(`Within an hour, the metric ${metric} gained 100,000 series. ${cause}`).waitFor();
  await site.takeScreenshots('status-flood');
  await setLimits([node], `series: 2000000\n${await page.locator('.text-to-copy pre').textContent()}`, 10_000);
  assert.equal(await write(node, many(metric, 20, 99_990)), 9);
  const problems = (await problemsOf(node)).map(({ what }) => what);
  assert.deepEqual(problems, [
    `New series of the metric ${metric} are refused at a limit; 100,000 are active. ${cause}`,
  ]);

  await page.goto(`${node.url}/cardinality`);
  await page.getByText('100,430 of 2,000,000.').waitFor();
  const growers = page.getByRole('table', { name: 'Fastest growth' });
  await growers
    .getByRole('row', { name: /^at a limit.*orders.* id 127.0.0.1 100,000 of 10,000 100,000 11$/ })
    .waitFor();
  await page.getByRole('table', { name: 'Labels' }).waitFor();
  await site.takeScreenshots('cardinality-flood');
  await page.getByRole('button', { name: 'Show more' }).click();
  await growers.getByRole('row', { name: /^probe/ }).waitFor();
  await site.close();
});

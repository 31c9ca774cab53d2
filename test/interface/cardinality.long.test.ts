// The page Cardinality: lists that go on, searches, and a delete that fails or takes a while.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs } from '../../src/base/index.ts';
import { timbala } from '../backups/support.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { dataAt, eventually, scratchFolder } from '../scrape/support.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('Cardinality says what its lists leave out, finds a pasted selector, and tells the truth about a delete', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const node = await startTimbala({ directory: scratchFolder() });
  t.after(() => node.kill());
  const series = Array.from({ length: 51 }, (_, user) => oneSample({ __name__: 'x', user: `u${user}` }, Date.now(), 1));
  await postWrite(node.url, writeBody(series));
  const storedCount = async (): Promise<number> => (await dataAt<unknown[]>(node.url, 'series?match[]=x')).length;
  const site = await WatchedPage.open(browser, `${node.url}/cardinality?label.__name__=x`);
  const { page } = site;
  const values = page.getByRole('table', { name: 'Values' }).locator('tbody tr');
  const search = page.getByLabel('Find a metric, label or value');

  await page.getByText('There are more values than these 50').waitFor();
  assert.deepEqual([await values.count(), await page.getByRole('note').count()], [50, 1]);
  await site.takeScreenshots('cardinality-cut');
  await search.fill('x{user!="u0"}');
  await page.getByText('50 series', { exact: true }).waitFor();
  assert.deepEqual([await values.count(), await page.getByRole('note').count()], [50, 0]);

  await page.goto(`${node.url}/cardinality`);
  await search.fill('nowhere');
  await page.getByText('No metric, label or value in the last 1h contains "nowhere"').waitFor();
  await search.fill('u50');
  await page.getByText('No labels found').waitFor();
  await site.takeScreenshots('cardinality-search', page.getByRole('main'));
  await search.fill('x{user="u5"}');
  await eventually(async () => assert.match((await values.allInnerTexts()).join('|'), /^user="u5"[^|]*$/));

  await page.getByRole('button', { name: 'Delete …' }).click();
  const dialog = page.getByRole('dialog', { name: 'Delete series' });
  const confirm = dialog.getByRole('button', { name: 'Delete', exact: true });
  await dialog.getByLabel('These samples are not needed any more').check();
  site.expectOutageOf(node.url);
  await page.context().setOffline(true);
  await confirm.click();
  await dialog.getByText('Nothing was deleted').waitFor();
  assert.doesNotMatch(await dialog.innerText(), /retries/);
  await site.takeScreenshots('delete-offline');
  await page.context().setOffline(false);

  await page.route('**/delete_series', (route) => route.abort(), { times: 1 });
  await confirm.click();
  await dialog.getByText('The samples may or may not be deleted').waitFor();
  assert.equal(await storedCount(), 51);

  const held = Promise.withResolvers<void>();
  await page.route('**/delete_series', (route) => held.promise.then(() => route.continue()));
  await confirm.click();
  await dialog.getByText('It is too late to cancel').waitFor();
  for (const name of ['Cancel', 'Close']) assert.ok(await dialog.getByRole('button', { name }).isDisabled(), name);
  for (const key of ['Escape', 'Escape']) await page.keyboard.press(key);
  await dialog.waitFor();
  await site.takeScreenshots('delete-running');
  held.resolve();
  await page.getByRole('dialog', { name: 'Deleted' }).waitFor();
  assert.equal(await storedCount(), 50);
  await page.keyboard.press('Escape');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await site.close();
});

test('Cardinality finds and deletes a series of seven months ago, and says why a restart leaves no example', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = scratchFolder();
  let node = await startTimbala({ directory });
  t.after(() => node.kill());
  const spike = Array.from({ length: 3000 }, (_, id) => oneSample({ __name__: 'spike', id: `${id}` }, Date.now(), 1));
  await postWrite(
    node.url,
    writeBody([...spike, oneSample({ __name__: 'wrong', a: 'b' }, Date.now() - 210 * dayMs, 1)]),
  );
  await node.stop();
  node = await startTimbala({ directory });
  const site = await WatchedPage.open(browser, `${node.url}/cardinality`);
  const { page } = site;
  const row = page.getByRole('table', { name: 'Fastest growth' }).getByRole('row', { name: /^spike.*not known/ });
  await row.waitFor();
  await page.getByRole('note').getByText('It forgets them at a restart').waitFor();
  await site.takeScreenshots('cardinality-restarted');
  await row.getByRole('link', { name: 'Show its labels' }).click();
  await page
    .getByRole('table', { name: 'Labels' })
    .getByRole('row', { name: /^id 3,000/ })
    .waitFor();

  await page.goto(`${node.url}/cardinality?find=wrong{a="b"}`);
  await page.getByRole('button', { name: 'Search all time' }).click();
  await page.getByRole('status').getByText('1 series', { exact: true }).waitFor();
  await page.getByRole('button', { name: 'Delete …' }).click();
  await page.getByLabel('These samples are not needed any more').check();
  await site.takeScreenshots('cardinality-all-time');
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await page.getByRole('dialog', { name: 'Deleted' }).waitFor();
  assert.deepEqual(await dataAt<unknown[]>(node.url, 'series?match[]=wrong'), []);
  await site.close();
});

test('without the role admin, Cardinality shows how to get it, and the token leads back to the same series', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const node = await startTimbala({ directory: scratchFolder(), extraArguments: ['--allow-anonymous='] });
  t.after(() => node.kill());
  await postWrite(node.url, writeBody([oneSample({ __name__: 'x' }, Date.now(), 1)]));
  const site = await WatchedPage.open(browser, `${node.url}/cardinality?label.__name__=x`);
  const { page } = site;
  const hint = page.locator('p', { hasText: 'To delete these series' });
  const [, ...words] = (await hint.locator('code').innerText()).replace('NAME', 'me').split(' ');
  assert.equal(await page.getByRole('button', { name: 'Delete …' }).count(), 0);
  await site.takeScreenshots('admin-needed');
  const printed = await timbala([...words, `--http-addr=${node.url}`]);
  await hint.getByRole('link', { name: 'log in' }).click();
  await site.takeScreenshots('admin-needed-log-in');
  await page.locator('[type=password]').fill(/^\S{30,}$/m.exec(printed)?.[0] ?? assert.fail(printed));
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Delete …' }).click();
  await page.getByRole('dialog').getByText('1 series', { exact: true }).waitFor();
  assert.equal(await hint.count(), 0);
  await site.close();
});

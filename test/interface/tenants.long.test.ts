// A user of several tenants chooses among them, in a real browser.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Scratch } from '../rules/support.ts';
import { startTimbala } from '../support/servers.ts';
import { type CallerName, Client, webConfig } from '../tenants/support.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();

test('the choice of a tenant holds on every page, and does not outlast its user', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const extraArguments = ['--web-config-file', scratch.write('web.yml', webConfig)];
  const node = await startTimbala({ directory: join(scratch.directory, 'node'), extraArguments });
  t.after(() => node.stop());
  await new Client(node.url, 'shop').write({ __name__: 'meter' }, 41);
  await new Client(node.url, 'search').write({ __name__: 'meter' }, 42);
  await new Client(node.url, 'search').write({ __name__: 'clicks' }, 1);
  const table = `${node.url}/query?g0.expr=meter&g0.tab=table`;
  const site = await WatchedPage.open(browser, table);
  const { page } = site;
  const logIn = async (name: CallerName): Promise<void> => {
    await page.getByLabel('Name').fill(name);
    await page.getByLabel('Password').fill(name);
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name, exact: true }).waitFor();
  };
  const become = async (name: CallerName): Promise<void> => {
    await page.context().clearCookies();
    await page.goto(table);
    await logIn(name);
  };
  const cell = (value: string) => page.getByRole('cell', { name: value, exact: true });
  const links = (): Promise<string[]> =>
    page.getByRole('navigation', { name: 'Pages' }).getByRole('link').allInnerTexts();

  await logIn('both');
  await Promise.all([cell('41').waitFor(), cell('42').waitFor()]);
  assert.deepEqual(await links(), [
    'Query',
    'Alerts',
    'Metrics',
    'Cardinality',
    'Targets',
    'Rules',
    'Activity',
    'Status',
    'Docs',
  ]);
  await site.takeScreenshots('tenants');
  await Promise.all([page.waitForEvent('load'), page.getByLabel('Tenant', { exact: true }).selectOption('shop')]);
  await cell('41').waitFor();
  assert.equal(await cell('42').count(), 0);
  for (const name of ['Metrics', 'Cardinality']) {
    await page.getByRole('link', { name, exact: true }).click();
    await page.getByText('meter', { exact: true }).first().waitFor();
    assert.equal(await page.getByText('clicks').count(), 0, name);
  }
  await site.takeScreenshot('tenant-cardinality');

  await become('search');
  await cell('42').waitFor();
  await become('root');
  await page.getByRole('option', { name: 'shop' }).waitFor({ state: 'attached' });
  assert.deepEqual(await page.getByLabel('Tenant', { exact: true }).getByRole('option').allInnerTexts(), [
    'All tenants',
    'default',
    'search',
    'shop',
  ]);
  assert.ok((await links()).includes('Storage'));
  await site.close();
});

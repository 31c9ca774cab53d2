// The way of somebody who has to log in first, in a real browser.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { eventually } from '../scrape/support.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('an old link leads to the page to log in, then to where it was meant to lead, and out again', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  const directory = temporaryDirectory('log-in');
  const file = join(directory, 'web.yml');
  writeFileSync(
    file,
    `basic_auth_users:\n  alice: ${hashSync('correct horse', 4)}\ntimbala: {roles: {alice: [admin]}}\n`,
  );
  let node: ServerProcess | undefined;
  try {
    node = await startTimbala({ directory: join(directory, 'node'), extraArguments: ['--web-config-file', file] });
    for (const colorScheme of ['light', 'dark'] as const) {
      const site = await WatchedPage.open(browser, `${node.url}/graph?g0.expr=vector(42)&g0.tab=1`, { colorScheme });
      const { page } = site;
      const logIn = async (password: string): Promise<void> => {
        await page.getByLabel('Name').fill('alice');
        await page.getByLabel('Password').fill(password);
        await page.keyboard.press('Enter');
      };
      await logIn('wrong horse');
      await page.getByRole('alert').waitFor();
      await site.takeScreenshot(`log-in-${colorScheme}`);
      await page.setViewportSize({ width: 360, height: 640 });
      await site.takeScreenshot(`log-in-${colorScheme}-narrow`);
      await page.setViewportSize({ width: 1280, height: 800 });
      await logIn('correct horse');
      await page.getByRole('cell', { name: '42', exact: true }).waitFor();
      await page.getByRole('button', { name: 'alice' }).click();
      await site.takeScreenshot(`logged-in-${colorScheme}`);
      await page.getByRole('button', { name: 'Log out' }).click();
      await page.getByLabel('Name').waitFor();
      assert.equal((await page.context().cookies()).length, 0);
      await site.close();
    }
  } finally {
    await browser.close();
    await node?.stop();
    removeDirectory(directory);
  }
});

test('a logout leaves no result behind Back, says if it has failed, and a login works past the proxy that ends TLS', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = temporaryDirectory('log-out');
  const file = join(directory, 'web.yml');
  writeFileSync(file, `basic_auth_users: {alice: ${hashSync('correct horse', 4)}}`);
  const extraArguments = [
    '--web-config-file',
    file,
    '--web-external-url=https://timbala.example',
    '--http-host-names=node-1.example',
  ];
  const node = await startTimbala({ directory: join(directory, 'node'), extraArguments });
  t.after(() => node.stop().then(() => removeDirectory(directory)));
  const page = await browser.newPage({ locale: 'en-US' });
  // Unlike an address of loopback, this name counts as insecure. The address is too long for a redirect.
  const site = node.url.replace('127.0.0.1', 'node-1.example');
  await page.goto(`${site}/query?g0.expr=vector(42)${'%20'.repeat(1200)}&g0.tab=table`);
  await page.getByLabel('Name').fill('alice');
  await page.getByLabel('Password').fill('correct horse');
  await page.keyboard.press('Enter');
  await page.getByRole('cell', { name: '42', exact: true }).waitFor();

  await page.route('**/logout', (route) => route.abort(), { times: 1 });
  await page.getByRole('button', { name: 'alice' }).click();
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByRole('alert').getByText('You are still logged in').waitFor();

  await page.evaluate(`addEventListener('pageshow', () => (sessionStorage.shown = document.body.checkVisibility()))`);
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByLabel('Name').waitFor();
  // Playwright does not follow a page that comes from the cache, so this waits for the one that is loaded after it.
  await Promise.all([page.waitForURL(/query/), page.evaluate('history.back()')]);
  await page.getByLabel('Name').waitFor();
  assert.equal(await page.evaluate('sessionStorage.shown'), 'false');
});

test('the login page says why a login has ended, and is not added to the history', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = temporaryDirectory('revoked');
  const file = join(directory, 'web.yml');
  writeFileSync(file, `basic_auth_users: {alice: ${hashSync('horse', 4)}}\ntimbala: {roles: {alice: [admin]}}`);
  const node = await startTimbala({ directory: join(directory, 'node'), extraArguments: ['--web-config-file', file] });
  t.after(() => node.stop().then(() => removeDirectory(directory)));
  const tokens = async (action: string, form: Record<string, string>): Promise<void> => {
    const headers = { authorization: `Basic ${btoa('alice:horse')}` };
    const body = new URLSearchParams(form);
    assert.ok((await fetch(`${node.url}/api/v1/admin/tokens/${action}`, { method: 'POST', headers, body })).ok);
  };
  await tokens('create', { name: 'rita', role: 'read', sha256: hash('sha256', 'secret-of-rita') });
  const site = await WatchedPage.open(browser, `${node.url}/alerts`);
  const { page } = site;
  const logIn = async (name: string, password: string): Promise<void> => {
    await page.getByLabel('Name').fill(name);
    await page.getByLabel('Password').fill(password);
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name }).waitFor();
  };
  assert.equal(await page.getByRole('alert').count(), 0);
  await logIn('rita', 'secret-of-rita');
  const entriesCount = await page.evaluate('history.length');
  await tokens('revoke', { name: 'rita' });
  await page.getByRole('alert').getByText('Your login has ended: its token was revoked').waitFor();
  assert.equal(await page.evaluate('history.length'), entriesCount);
  await site.takeScreenshots('log-in-ended');

  await logIn('alice', 'horse');
  for (const name of ['Rules', 'Targets', 'Status'])
    await page.getByRole('navigation').getByRole('link', { name }).click();
  await page.getByRole('button', { name: 'alice' }).click();
  // A poll is refused before the page has the response to its logout.
  await page.route('**/logout', async (route) => {
    await page.context().clearCookies();
    await page.waitForResponse((response) => response.status() === 401);
    await route.continue();
  });
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByLabel('Name').waitFor();
  assert.deepEqual([page.url(), await page.getByRole('alert').count()], [`${node.url}/login`, 0]);
  // Each Back comes one page further.
  for (const path of ['status', 'targets', 'rules', 'alerts']) {
    await page.evaluate('history.back()');
    await eventually(() => assert.equal(page.url(), `${node.url}/login?to=${path}`));
    await page.getByLabel('Name').waitFor();
  }
  await site.close();
});

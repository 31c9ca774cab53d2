// The way of somebody who has to log in first, in a real browser.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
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

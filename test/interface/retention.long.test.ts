// What the page Storage shows of retention by selector.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const settings = `timbala:
  limits:
    retention: [{match: '{env="<b>test"}', keep: 30d}, {keep: 3y}]
    tenants: {shop: {retention: [{keep: 1y}]}}
`;

test('the page Storage shows the entries of the configuration file', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = temporaryDirectory('retention-page');
  const file = join(directory, 'node.yml');
  writeFileSync(file, settings);
  const node = await startTimbala({ directory: join(directory, 'node'), extraArguments: [`--config-file=${file}`] });
  t.after(async () => {
    await node.stop();
    removeDirectory(directory);
  });
  const site = await WatchedPage.open(browser, `${node.url}/storage`);
  for (const text of [/shop.*365 days/, /\{env="<b>test"\}.*30 days.*nothing yet/]) {
    await site.page.getByRole('row').filter({ hasText: text }).waitFor({ timeout: 60_000 });
  }
  await site.page.getByText(/^Retention period3 years.*shorter for some series$/).waitFor();
  await site.page.getByText('Disk forecast: available after one day').waitFor();
  await site.takeScreenshots('retention-period');
  await site.page.getByText('Deletes in effect').scrollIntoViewIfNeeded();
  await site.takeScreenshots('retention');
  await site.close();
});

// What the page Storage shows of a node's own backups.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { timbala } from '../backups/support.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('the page Storage shows a failed backup, then the last one and the next', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = temporaryDirectory('backups-page');
  const file = join(directory, 'node.yml');
  const saveTo = (url: string): void => writeFileSync(file, `timbala:\n  backup:\n    url: ${url}\n`);
  saveTo('node.yml/saved');
  const node = await startTimbala({ directory: join(directory, 'node'), extraArguments: [`--config-file=${file}`] });
  t.after(async () => {
    await node.stop();
    removeDirectory(directory);
  });
  await postWrite(node.url, writeBody([oneSample({ __name__: 'up' }, Date.now(), 1)]));
  const site = await WatchedPage.open(browser, `${node.url}/storage`);
  const shown = (text: RegExp): Promise<void> => site.page.getByText(text).first().waitFor({ timeout: 60_000 });

  await shown(/A backup has failed/);
  await site.page.getByText('Last backup').scrollIntoViewIfNeeded();
  await site.takeScreenshot('backup-failed');

  saveTo('"<b>saved"');
  await shown(/^All samples are backed up every 6 .* to .*<b>saved/);
  await site.page.getByText('Last backup').locator('..').getByText(/ ago$/).waitFor({ timeout: 60_000 });
  await shown(/Next backup/);
  await site.page.getByText('Last backup').scrollIntoViewIfNeeded();
  await site.takeScreenshots('backups');

  const list = ['backup', 'list', `--from=${join(directory, '<b>saved')}`];
  assert.match(await timbala(list), / complete /);
  removeDirectory(join(directory, '<b>saved', 'pieces'));
  assert.match(await timbala(list, 1), / damaged .*BACKUP_DAMAGED: the newest backup/s);
  // A changed schedule looks at once, which saves the wait of a minute.
  saveTo('"<b>saved"\n    every: 12h');
  await shown(/^The last backup, .* is damaged/);
  await site.page.getByText('Last backup', { exact: true }).scrollIntoViewIfNeeded();
  await site.takeScreenshots('backup-damaged');
  for (const path of ['storage', 'status']) {
    await site.page.goto(`${node.url}/${path}`);
    await site.page.locator('.notice code', { hasText: /^timbala backup$/ }).waitFor();
    assert.doesNotMatch(await site.page.getByRole('main').innerText(), /`/);
  }
  await site.close();
});

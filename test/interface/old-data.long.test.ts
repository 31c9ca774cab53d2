// A page of a node that has stalled says so, with the age of its data, and catches up at once when the node goes on.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchFolder, serve, textType } from '../scrape/support.ts';
import { freeAddress } from '../support/ports.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('Targets says how old its data is while the node does not respond, and then shows a new dead target', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end('orders_total 1\n'));
  const directory = scratchFolder();
  const hosts = join(directory, 'hosts.json');
  const list = (...targets: string[]): void => writeFileSync(hosts, JSON.stringify([{ targets }]));
  list(address);
  const job = {
    job_name: 'shop',
    scrape_interval: '1s',
    file_sd_configs: [{ files: [hosts], refresh_interval: '1s' }],
  };
  const config = JSON.stringify({ scrape_configs: [job] });
  const node = await startTimbala({ directory, config, extraArguments: ['--scrape=on'] });
  t.after(() => node.kill());
  const site = await WatchedPage.open(browser, `${node.url}/targets`);
  const { page } = site;
  await page.getByRole('button', { name: '1 up' }).waitFor();
  const age = page.getByRole('status').filter({ hasText: 'This page is not up to date' });
  assert.equal(await age.count(), 0);

  process.kill(node.pid, 'SIGSTOP');
  await page
    .getByRole('alert')
    .filter({ hasText: /No response.*retries automatically/ })
    .first()
    .waitFor();
  assert.match(await age.innerText(), /It shows data from 20\d\d-.*, [1-5]\ds ago\./);
  // The table of the job has given up by then too.
  await page.waitForEvent('requestfailed', (request) => request.url().includes('/api/v1/targets'));
  await page.getByRole('table', { name: 'Targets of shop' }).getByText(address).first().waitFor();
  assert.equal(await page.getByRole('main').getByRole('alert').count(), 1);
  await site.takeScreenshots('old-data');
  list(address, await freeAddress());
  process.kill(node.pid, 'SIGCONT');
  await page.getByRole('button', { name: '1 down' }).waitFor();
  assert.equal(await age.count(), 0);
  await site.close();
});

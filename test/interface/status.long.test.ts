// The status page in a real browser: of a node that is well, and of one that waits for its cluster.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { LocalNode } from '../support/local-cluster.ts';
import { freePort } from '../support/ports.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('a node tells what is wrong and how to mend it, and its options, those that were changed first', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  const directory = temporaryDirectory('status');
  const ownPort = await freePort();
  const absentPort = await freePort();
  const waiting = await LocalNode.prepare({
    label: 'waiting',
    directory: join(directory, 'waiting'),
    gossipPort: ownPort,
    peers: [`127.0.0.1:${ownPort}`, `127.0.0.1:${absentPort}`],
  });
  let well: ServerProcess | undefined;
  try {
    well = await startTimbala({ directory: join(directory, 'well'), extraArguments: ['--memory=2GiB'] });
    const site = await WatchedPage.open(browser, `${well.url}/flags`);
    const { page } = site;
    await page.getByText('Timbala itself has no problems.').waitFor();
    assert.equal(new URL(page.url()).pathname, '/status');
    const changed = page.getByRole('table', { name: 'Flags that differ from their defaults' });
    await changed.getByRole('row', { name: '--memory 2GiB' }).waitFor();
    assert.equal(await changed.getByText('--log-level').count(), 0);
    await page.getByText(/of its 2 GiB memory limit/).waitFor();
    await page.evaluate(() => window.scrollTo(0, 0));
    await site.takeScreenshots('status');
    await page.getByText(/at their defaults$/).click();
    await page.getByText('--log-level').waitFor();
    await page.getByRole('table', { name: 'Capacity' }).scrollIntoViewIfNeeded();
    await site.takeScreenshots('status-below');

    await waiting.spawn();
    await waiting.process.ready('/-/healthy');
    await page.goto(`${waiting.url}/status`);
    await page
      .getByRole('alert')
      .getByText('The node is not ready: it is not an active member of its cluster.')
      .waitFor();
    await site.takeScreenshots('status-problems');
    await page.goto(`${waiting.url}/cluster`);
    await page.getByText(/This node is looking for its cluster/).waitFor();
    await site.takeScreenshots('cluster-searching');
    await site.close();
  } finally {
    await browser.close();
    await waiting.kill();
    await well?.stop();
    removeDirectory(directory);
  }
});

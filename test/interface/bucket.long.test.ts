// The page Storage of a node with moved parts, in a real browser.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { dayMs } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();

test('the page Storage shows what lies in the bucket, and that it is away', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const extraArguments = ['--config-file', scratch.write('timbala.yml', { timbala: { bucket: { url: 'objects' } } })];
  const node = await startTimbala({ directory: join(scratch.directory, 'node'), extraArguments });
  t.after(() => node.stop());
  const samples = [200, 300].map((days) => oneSample({ __name__: 'old' }, Date.now() - days * dayMs, 1));
  assert.ok((await postWrite(node.url, writeBody(samples))).ok);
  for (const action of ['flush', 'compact']) await fetch(`${node.url}/internal/${action}`, { method: 'POST' });
  const site = await WatchedPage.open(browser, `${node.url}/storage`);
  await site.page.getByText(/^2 data files, of which .* stay on this disk$/).waitFor();
  await site.page.getByRole('columnheader', { name: 'In the bucket' }).waitFor();
  await site.takeScreenshots('bucket');
  scratch.write('timbala.yml', { timbala: {} });
  await site.page.getByText('the configuration file names no bucket').waitFor();
  await site.close();
});

// The page Status tells which samples stay behind, in a real browser.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { oneSample, postWrite, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { forwarding } from '../forward/site.ts';
import { eventually, scratchFolder, serve } from '../scrape/support.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('Status counts the samples that each entry leaves out, and names the key that would send them', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const url = `http://${await serve(t, (request, response) => request.resume().on('end', () => response.writeHead(204).end()))}`;
  const write_relabel_configs = [{ source_labels: ['__name__'], regex: 'dropped', action: 'drop' }];
  const config = JSON.stringify(forwarding({ hub: { url, pushed: true, write_relabel_configs }, plain: { url } }));
  const node = await startTimbala({ directory: scratchFolder(), config });
  t.after(() => node.kill());
  const bodyOf = (...names: string[]) => writeBody(names.map((name) => oneSample({ __name__: name }, Date.now(), 1)));
  await postWrite(node.url, bodyOf('kept', 'dropped'));
  await postWrite(node.url, bodyOf('returned'), { ...writeHeaders, 'user-agent': 'Timbala/0.9.0' });

  const site = await WatchedPage.open(browser, `${node.url}/status`);
  const rows = site.page.getByRole('table', { name: 'Samples that were not forwarded' }).locator('tbody tr');
  await eventually(async () =>
    assert.deepEqual(
      (await rows.allInnerTexts()).map((text) => text.replaceAll(/\s+/g, ' ').trim()),
      [
        'hub 1 from another Timbala or a command such as import; timbala forward sends them',
        'hub 1 dropped by write_relabel_configs',
        'plain 2 pushed; to send such samples, add pushed: true to the entry in timbala.forward',
        'plain 1 from another Timbala or a command such as import; timbala forward sends them',
      ],
    ),
  );
  await rows.last().scrollIntoViewIfNeeded();
  await site.takeScreenshots('forwarding');
  await site.close();
});

test("Status has the receiver's sentence for a wrong token, and on a phone how long the queue would last", async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const refusal = JSON.stringify({ status: 'error', errorType: 'unauthorized', error: 'the token "edge" is unknown' });
  const url = `http://${await serve(t, (request, response) => request.resume().on('end', () => response.writeHead(401).end(refusal)))}`;
  const config = JSON.stringify(forwarding({ hub: { url, pushed: true } }));
  const node = await startTimbala({ directory: scratchFolder(), config });
  t.after(() => node.kill());
  await postWrite(node.url, writeBody([oneSample({ __name__: 'kept' }, Date.now(), 1)]));
  const site = await WatchedPage.open(browser, `${node.url}/status`, { viewport: { width: 390, height: 800 } });
  const { page } = site;
  await page.getByText('("the token "edge" is unknown")').waitFor({ timeout: 120_000 });
  const table = page.getByRole('table', { name: 'Forwarding', exact: true });
  await table.getByText(/^Queue holds: /).waitFor();
  await site.takeScreenshot('forwarding-phone');
  await page.getByRole('button', { name: 'All columns' }).first().click();
  await table.getByRole('columnheader', { name: 'Rejected' }).waitFor();
  await site.takeScreenshots('forwarding-refused');
  await site.close();
});

// Which failed connections a watched page accepts. How a killed node breaks them is chance, so a server breaks them on demand.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('a broken connection fails a test, unless the test expects an outage of that node', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const server = createServer(({ url, socket }, response) => {
    if (url === '/reset') socket.resetAndDestroy();
    else if (url === '/empty') socket.end();
    else if (url === '/cut') socket.end('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{');
    else response.end('A page');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const ownUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  const breakConnections = async (endedUrl?: string): Promise<void> => {
    const site = await WatchedPage.open(browser, ownUrl);
    if (endedUrl) site.expectOutageOf(endedUrl);
    for (const path of ['/reset', '/empty', '/cut']) {
      await Promise.all([
        site.page.waitForEvent('console'),
        assert.rejects(
          site.page.evaluate(async (asked) => (await fetch(asked)).text(), path),
          /TypeError/,
        ),
      ]);
    }
    await site.close();
  };
  const allThree = /\/reset.*\/empty.*\/cut/s;
  await assert.rejects(breakConnections(), allThree);
  await assert.rejects(breakConnections('http://127.0.0.1:1'), allThree);
  await breakConnections(ownUrl);
});

// A command that pauses before it repeats a request has nothing else to do, and its process must not end meanwhile.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { startTestNode, type TestNode } from '../fixtures/server/node.ts';
import { Shell } from '../support/documented-commands.ts';

const shell = new Shell();
let running: TestNode;

before(async () => {
  running = await startTestNode();
  await running.node.ready;
  writeFileSync(join(shell.directory, 'meter.txt'), 'meter 1\n');
});

after(async () => {
  await running.node.close();
  shell.close();
});

for (const line of ['timbala import meter.txt --time=now', 'timbala backup --to=backups']) {
  test(`${line} goes on after the node was unavailable`, async (t) => {
    let postsCount = 0;
    const proxy = createServer((asked, answer) => {
      const { method, headers, url = '' } = asked;
      // A command gives up at once if its first request fails.
      if (method === 'POST' && ++postsCount === 2) return void answer.writeHead(503).end();
      asked.pipe(
        request(running.url + url, { method, headers }, (given) =>
          given.pipe(answer.writeHead(given.statusCode ?? 502, given.headers)),
        ),
      );
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    t.after(() => proxy.close());
    await shell.run(line, {}, { TIMBALA_HTTP_ADDR: `127.0.0.1:${(proxy.address() as AddressInfo).port}` });
    assert.ok(postsCount > 2);
  });
}

// A correction over HTTP on a single node whose flush outlasts the answer to the delete. It takes the ten seconds of that answer, and
// the ten until the flush is tried again.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, TimbalaError } from '../../src/base/index.ts';
import { oneSample, postWrite, startTestNode, until, writeBody } from '../fixtures/server/node.ts';

test('a correction after an acknowledged delete gets 503 until it can be stored', async (t) => {
  const { node, url, disk } = await startTestNode();
  t.after(() => node.close());
  await node.ready;
  const atMs = Date.now() - hourMs;
  const write = (value: number) => postWrite(url, writeBody([oneSample({ __name__: 'meter' }, atMs, value)]));
  assert.equal((await write(9999)).status, 204);
  const failing = t.mock.method(disk, 'makeDirectory', () => {
    throw new TimbalaError('DISK_IO', 'no part can be written');
  });
  assert.equal((await fetch(`${url}/api/v1/admin/tsdb/delete_series?match[]=meter`, { method: 'POST' })).status, 204);
  const refused = await write(10);
  assert.deepEqual([refused.status, refused.headers.has('retry-after')], [503, true]);
  assert.match(await refused.text(), /meter.* is in a deleted range/);
  failing.mock.restore();
  await until(async () => (await write(10)).status === 204, 'the correction is accepted');
  assert.match(await (await fetch(`${url}/api/v1/query?query=meter[2h]`)).text(), /"values":\[\[[\d.]+,"10"\]\]/);
});

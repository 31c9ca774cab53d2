// Snapshots and the cleaning of tombstones through Prometheus's admin API.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
import { oneSample, postWrite, startTestNode, writeBody } from '../fixtures/server/node.ts';

const admin = (url: string, call: string, method = 'POST'): Promise<Response> =>
  fetch(`${url}/api/v1/admin/tsdb/${call}`, { method });

async function metrics(url: string): Promise<string[]> {
  const answer = await fetch(`${url}/api/v1/query?query={job="web"}`);
  const { data } = (await answer.json()) as { data: { result: { metric: Record<string, string> }[] } };
  return data.result.map(({ metric }) => metric['__name__'] ?? '').sort();
}

test('a node can start from a snapshot of another node', async () => {
  const { node, url, disk } = await startTestNode();
  const nameOf = async (answer: Response): Promise<string> => {
    assert.equal(answer.status, 200);
    return ((await answer.json()) as { data: { name: string } }).data.name;
  };
  const restoredMetrics = async (name: string): Promise<string[]> => {
    const restored = await startTestNode(disk.below(`snapshots/${name}`));
    try {
      await restored.node.ready;
      return await metrics(restored.url);
    } finally {
      await restored.node.close();
    }
  };
  try {
    await node.ready;
    const write = (name: string): Promise<Response> =>
      postWrite(url, writeBody([oneSample({ __name__: name, job: 'web' }, Date.now() - secondMs, 1)]));
    await write('a');
    const first = await nameOf(await admin(url, 'snapshot'));
    await write('b');
    const withoutHead = await nameOf(await admin(url, 'snapshot?skip_head=true', 'PUT'));
    const deleted = await admin(url, `delete_series?match[]=a`);
    assert.equal(deleted.status, 204);
    assert.equal((await admin(url, 'clean_tombstones')).status, 204);
    assert.deepEqual(await metrics(url), ['b']);
    assert.deepEqual(await restoredMetrics(first), ['a']);
    assert.deepEqual(await restoredMetrics(withoutHead), ['a']);
    const refused = await admin(url, 'snapshot?skip_head=maybe');
    assert.equal(refused.status, 400);
    assert.match(await refused.text(), /invalid parameter \\"skip_head\\": unable to parse boolean/);
  } finally {
    await node.close();
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memoryBytesMin } from '../common/memory-plan.ts';
import type { NodeStatusPage } from '../../api/index.ts';
import { startTestNode } from '../../../test/fixtures/server/node.ts';

test('a node reports its options, memory and limits, and redirects Prometheus’s status pages to its own', async () => {
  const { node, url } = await startTestNode(undefined, {
    retention: '90d',
    memory: '384MiB',
    'trace-url': 'http://me:hidden@127.0.0.1:1/v1/traces?key=hidden',
  });
  try {
    await node.ready;
    const { data } = (await (await fetch(`${url}/api/v1/status/node`)).json()) as { data: NodeStatusPage };
    assert.deepEqual([data.version, data.hostName, data.isReady, data.problems], ['1.2.3', 'box', true, []]);
    const changed = data.options.filter(({ isDefault }) => !isDefault).map(({ name, value }) => [name, value]);
    assert.deepEqual(Object.fromEntries(changed), {
      'http-bind-addr': '127.0.0.1:0',
      'http-advertise-addr': 'test:1',
      'allow-anonymous': 'admin',
      retention: '90d',
      memory: '384MiB',
      'trace-url': 'http://127.0.0.1:1/v1/traces?key=<secret>',
    });
    assert.equal(data.options.find(({ name }) => name === 'retention')?.variable, 'TIMBALA_RETENTION');
    assert.equal(data.memory.limitBytes, memoryBytesMin);
    assert.ok(data.memory.headBytes > 0);
    assert.ok(data.limits.queryBytes < memoryBytesMin && data.limits.headsBytes < memoryBytesMin);
    for (const [path, place] of [
      ['flags', '/status#options'],
      ['config', '/settings'],
      ['tsdb-status', '/cardinality'],
    ]) {
      const { status, headers } = await fetch(`${url}/${path}`, { redirect: 'manual' });
      assert.equal(status, 302);
      assert.equal(new URL(headers.get('location') ?? '', `${url}/${path}`).href, url + place);
    }
  } finally {
    await node.close();
  }
});

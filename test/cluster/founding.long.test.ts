// Real nodes that start together. A load balancer sends writes to each as soon as it is ready.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';

async function writeWhenReady(node: LocalNode): Promise<string> {
  await node.ready();
  const sample = { labels: ['__name__', node.label], timestampsMs: [Date.now()], values: Float64Array.of(1) };
  const response = await fetch(`${node.url}/api/v1/write`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
    body: wrapSnappy(encodeWriteRequest([sample])),
  });
  return `${response.status}${await response.text()}`;
}

test('each node of a new cluster accepts a write as soon as it is ready', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'timbala-founding-'));
  const cluster = await LocalCluster.spawn({ directory, nodesCount: 2 });
  try {
    assert.deepEqual(await Promise.all(cluster.nodes.map(writeWhenReady)), ['204', '204']);
    for (const node of cluster.nodes) assert.doesNotMatch(node.process.logTail(1_000_000), /self-scrape-failed/);
  } finally {
    await cluster.kill();
    rmSync(directory, { recursive: true, force: true });
  }
});

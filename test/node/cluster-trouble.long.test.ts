// Whole nodes that can't do their work, and what they tell load balancers, senders and operators who restart them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimDisk } from '../../sim/disk.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import {
  clusterStatusOf,
  isReady,
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  until,
  writeBody,
} from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

async function withCluster(use: (cluster: TestCluster) => Promise<void>): Promise<void> {
  const cluster = new TestCluster(await freePorts(3));
  try {
    await cluster.start();
    await cluster.ready();
    await use(cluster);
  } finally {
    await cluster.close();
  }
}

const write = ({ url }: TestNode): Promise<Response> =>
  postWrite(url, writeBody([oneSample({ __name__: 'orders' }, Date.now(), 1)]));

function writeOtlp({ url }: TestNode): Promise<Response> {
  const gauge = { dataPoints: [{ timeUnixNano: `${Date.now()}000000`, asDouble: 1 }] };
  const body = JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics: [{ name: 'heat', gauge }] }] }] });
  return fetch(`${url}/api/v1/otlp/v1/metrics`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
}

const outcome = ({ status, headers }: Response): string => `${status} ${headers.get('connection')}`;

async function mayStop({ url }: TestNode): Promise<string> {
  const response = await fetch(`${url}/-/may-stop`);
  return `${response.status} ${await response.text()}`.trim();
}

/** No byte is left, not even of the reserve. */
function fill(disk: SimDisk): void {
  disk.removeFile('reserve');
  disk.capacityBytes = 0;
}

test('a member that is cut off ends the connection of a refused write, and still answers queries', () =>
  withCluster(async (cluster) => {
    const node = cluster.at(0);
    await until(async () => (await write(node)).ok, 'a write is stored');
    assert.equal(outcome(await write(node)), '204 keep-alive');
    await Promise.all([1, 2].map((index) => cluster.at(index).node.close()));
    assert.equal(outcome(await write(node)), '503 close');
    assert.equal(outcome(await writeOtlp(node)), '503 close');
    assert.equal(outcome(await fetch(`${node.url}/api/v1/query?query=orders`)), '200 keep-alive');
    await Promise.all([1, 2].map((index) => cluster.startAgain(index)));
    await cluster.ready();
  }));

test('a member that can not save the cluster state is not ready, names its own disk, and recovers', () =>
  withCluster(async (cluster) => {
    const full = cluster.at(0);
    const other = cluster.at(1);
    await until(async () => (await mayStop(other)) === '200 yes', 'the cluster has settled');
    const { capacityBytes } = full.disk;
    fill(full.disk);
    const deleteAt = ({ url }: TestNode): Promise<Response> =>
      fetch(`${url}/api/v1/admin/tsdb/delete_series?match[]=debug`, { method: 'POST' });
    assert.equal((await deleteAt(other)).status, 204);

    const trouble = `${cluster.names[0]} can't save the cluster state, because its disk is full`;
    const ready = await fetch(`${full.url}/-/ready`);
    assert.deepEqual([ready.status, await ready.text()], [503, `Not ready: ${trouble}.\n`]);
    const answer = await fetch(`${full.url}/api/v1/query?query=orders`);
    const { warnings } = (await answer.json()) as { warnings: string[] };
    assert.deepEqual([outcome(answer), warnings.map((text) => text.startsWith(trouble))], ['200 close', [true]]);
    assert.equal(outcome(await write(full)), '503 close');
    assert.equal((await deleteAt(full)).status, 503);
    await until(async () => (await mayStop(other)) === '503 no', 'the others are needed');
    assert.equal(await mayStop(full), '200 yes');
    for (const node of [full, other]) {
      const { members } = await clusterStatusOf(node);
      assert.deepEqual(
        members.flatMap(({ name, presence }) => (presence === 'here' ? [] : `${name} ${presence}`)),
        [`${cluster.names[0]} behind`],
      );
    }

    full.disk.capacityBytes = capacityBytes;
    await until(() => isReady(full), 'it is ready again');
    const events = full.log.lines.filter(({ event }) => event === 'cluster-state-not-saved');
    assert.equal(events.length, 1);
  }));

test('a member may not stop while another is away, although it is ready', () =>
  withCluster(async (cluster) => {
    const node = cluster.at(0);
    await until(async () => (await mayStop(node)) === '200 yes', 'the cluster has settled');
    await cluster.at(1).node.close();
    await until(async () => (await mayStop(node)) === '503 no', 'the node is needed');
    assert.ok(await isReady(node));
    await cluster.startAgain(1);
    await until(async () => (await mayStop(node)) === '200 yes', 'the other is back');
  }));

test('a single node may always stop, and keeps the connection of a refused write', async () => {
  const single = await startTestNode();
  try {
    await single.node.ready;
    fill(single.disk);
    await until(async () => (await write(single)).status === 503, 'writes are refused');
    assert.equal(outcome(await write(single)), '503 keep-alive');
    assert.equal(await mayStop(single), '200 yes');
  } finally {
    await single.node.close();
  }
});

// Type, help and unit of metrics in whole nodes: after a restart, in a snapshot, and on every member of a cluster.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { SimDisk } from '../../sim/disk.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { postWrite, startTestNode, type TestNode, until } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

async function send({ url }: TestNode, metric: string, help: string): Promise<void> {
  const body = wrapSnappy(encodeWriteRequest([], [{ metric, type: 'counter', help, unit: 'orders' }]));
  assert.equal((await postWrite(url, body)).status, 204);
}

/** Leaves out the node's own metrics. */
async function helpsOf({ url }: TestNode): Promise<string[]> {
  const { data } = (await (await fetch(`${url}/api/v1/metadata`)).json()) as {
    data: Record<string, { type: string; help: string; unit: string }[]>;
  };
  return Object.entries(data).flatMap(([metric, entries]) =>
    entries.flatMap(({ type, help, unit }) => (unit === 'orders' ? `${metric} ${type} ${help}` : [])),
  );
}

test('metadata is there after a restart and in a snapshot, although nobody sends it again', async (t) => {
  const first = await startTestNode();
  await first.node.ready;
  await send(first, 'paid_total', 'Paid.');
  const answer = await fetch(`${first.url}/api/v1/admin/tsdb/snapshot`, { method: 'POST' });
  const { data } = (await answer.json()) as { data: { name: string } };
  await send(first, 'lost_total', 'Lost.');
  await first.node.close();
  const again = await startTestNode(first.disk);
  t.after(() => again.node.close());
  assert.deepEqual(await helpsOf(again), ['lost_total counter Lost.', 'paid_total counter Paid.']);
  const restored = await startTestNode(first.disk.below(`snapshots/${data.name}`));
  t.after(() => restored.node.close());
  assert.deepEqual(await helpsOf(restored), ['paid_total counter Paid.']);
});

test('all members give the same metadata, also one that was away or has lost its disk', async (t) => {
  const cluster = new TestCluster(await freePorts(3));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  const allGive = (...expected: string[]): Promise<void> =>
    until(
      async () => (await Promise.all(cluster.nodes.map(helpsOf))).every((helps) => isDeepStrictEqual(helps, expected)),
      `all give ${expected.join()}`,
    );
  await send(cluster.at(0), 'paid_total', 'Paid.');
  await allGive('paid_total counter Paid.');

  await cluster.at(2).node.close();
  await send(cluster.at(1), 'paid_total', 'Paid in full.');
  await send(cluster.at(0), 'lost_total', 'Lost.');
  await cluster.startAgain(2);
  const expected = ['lost_total counter Lost.', 'paid_total counter Paid in full.'];
  await allGive(...expected);

  await cluster.at(2).node.close();
  await cluster.startAgain(2, new SimDisk());
  await allGive(...expected);
});

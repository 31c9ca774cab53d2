// Limits in a cluster of five, whose nodes estimate the counts and whose senders move.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { isReady, patiently, postWrite, type TestNode, until, writeBody } from '../fixtures/server/node.ts';
import type { WriteSeries } from '../../src/wire/index.ts';
import { freePorts } from '../support/ports.ts';
import { countOf, dataOf, limitsOf, many, setLimits, write } from './limits-support.ts';

/** A member that waits in vain for the others accepts the series, because it must always ingest. */
const writePatiently = (member: TestNode, series: readonly WriteSeries[]): Promise<number> =>
  patiently([member], () => write(member, series));

test('five nodes hold a limit together, and accept an active series wherever it arrives, also with one away', async (t) => {
  const cluster = new TestCluster(await freePorts(5));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  await until(
    async () =>
      (await dataOf<{ members: { state: string }[] }>(cluster.at(0), 'status/cluster')).members.every(
        ({ state }) => state === 'active',
      ),
    'all are active',
  );
  await setLimits(cluster.nodes, 'series_per_metric: 2000', 2000);
  await cluster.at(4).node.close();
  const acceptedCount = await write(cluster.at(0), many('flood', 3000));
  assert(Math.abs(acceptedCount - 2000) < 200, `${acceptedCount}`);
  const active = (): WriteSeries[] => many('flood', 1500);
  for (const index of [1, 2, 3]) {
    await write(cluster.at(index), many('flood', 3000, 10_000 * index));
    assert.equal(await write(cluster.at(index), active()), 1500);
  }

  // It has missed all these series, and gets the flood before repair has brought them.
  await cluster.startAgain(4);
  const flood = writeBody(many('flood', 3000, 50_000));
  await until(async () => (await postWrite(cluster.at(4).url, flood)).ok, 'the node takes writes');
  assert.equal(await write(cluster.at(4), active()), 1500);
  await until(() => isReady(cluster.at(4)), 'it is ready');
  const storedCount = await countOf(cluster.at(4), 'flood');
  assert(storedCount < 2200, `${storedCount}`);
  for (const node of cluster.nodes) {
    const [{ metric, label, sender, isClosed, refusedCount } = assert.fail()] = (await limitsOf(node)).growing;
    assert.deepEqual([metric, label, sender?.address, isClosed], ['flood', 'id', '127.0.0.1', true]);
    assert.equal(refusedCount, 5 * 3000 - storedCount);
  }
});

test('a leaving member applies the limits to what it and the others have accepted, also after a restart', async (t) => {
  const cluster = new TestCluster(await freePorts(5));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  await setLimits(cluster.nodes, 'series_per_metric: 1000\nseries: 4000', 1000);
  await write(cluster.at(0), many('early', 2000));
  // While an owner is away, the member can't finish.
  await cluster.at(3).node.close();
  const left = await fetch(`${cluster.at(4).url}/api/v1/admin/cluster/decommission`, { method: 'POST' });
  assert.equal(left.status, 204, await left.text());
  const assertNear = (count: number, expected: number): void => assert(Math.abs(count - expected) < 150, `${count}`);

  assertNear(await writePatiently(cluster.at(4), many('early', 2000, 10_000)), 0);
  assert.equal(await writePatiently(cluster.at(4), many('early', 500)), 500);
  assertNear(await writePatiently(cluster.at(4), many('here', 2000)), 1000);
  await write(cluster.at(0), many('elsewhere', 2000));
  assertNear(await writePatiently(cluster.at(4), many('elsewhere', 2000, 10_000)), 0);

  await cluster.at(4).node.close();
  await cluster.startAgain(4);
  await until(
    async () => (await postWrite(cluster.at(4).url, writeBody(many('early', 1)))).ok,
    'the node takes writes',
  );
  assertNear(await writePatiently(cluster.at(4), many('here', 2000, 10_000)), 0);
  const metrics = await (await fetch(`${cluster.at(4).url}/metrics`)).text();
  assert(Number(/^timbala_active_series (\S+)/m.exec(metrics)?.[1]) > 2700);
  assert(Number(/^timbala_series_limit_use_ratio (\S+)/m.exec(metrics)?.[1]) > 0.9);
  // Without the limit of the tenant, these would add 3,000 series.
  let acceptedCount = 0;
  for (const metric of ['x', 'y', 'z']) acceptedCount += await writePatiently(cluster.at(4), many(metric, 1000));
  assert(acceptedCount < 2000, `${acceptedCount}`);
  assert.equal((await dataOf<{ state: string }>(cluster.at(4), 'status/cluster')).state, 'leaving');
});

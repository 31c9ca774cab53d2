// What whole nodes say if their zone or their addresses keep them out of their cluster, and that the advice works.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { TestCluster } from '../../../test/fixtures/server/cluster.ts';
import {
  clusterStatusOf,
  isReady,
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  until,
  writeBody,
} from '../../../test/fixtures/server/node.ts';
import { freePorts } from '../../../test/support/ports.ts';

test('the only member of a new zone joins only if it is told to, and the cluster then says that the zones differ', async (t) => {
  const [port = 0, ...ports] = await freePorts(4);
  const cluster = new TestCluster(ports);
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  const given = { 'gossip-bind-addr': `127.0.0.1:${port}`, peers: cluster.names.join(), zone: 'b' };
  const disk = new SimDisk();
  const refused = await startTestNode(disk, given);
  await assert.rejects(
    refused.node.failed,
    /CLUSTER_ZONE_UNEVEN: .*"b".* 100 % .* 67 % .*3 without a zone.*--uneven-zone=on/,
  );
  await refused.node.close();
  assert.equal((await clusterStatusOf(cluster.at(0))).members.length, 3);

  cluster.nodes.push(await startTestNode(disk, { ...given, 'uneven-zone': 'on' }));
  await cluster.ready();
  const isTold = async (): Promise<boolean> =>
    /different sizes \((?=.*3 without a zone)(?=.*1 in "b")/.test(
      (await clusterStatusOf(cluster.at(0))).events?.map(({ what }) => what).join() ?? '',
    );
  await until(isTold, 'an event names the zones');
});

test('the first nodes of a cluster join in any order, whatever their zones', async (t) => {
  const cluster = new TestCluster(await freePorts(5), [], (index) => ({ zone: index < 4 ? 'a' : 'b' }));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  assert.equal((await clusterStatusOf(cluster.at(4))).state, 'active');
});

test('members that all have new addresses say so, and have their samples after the remedy', async (t) => {
  const ports = await freePorts(6);
  const before = new TestCluster(ports.slice(0, 3));
  const after = new TestCluster(ports.slice(3));
  t.after(() => after.close());
  await before.start();
  await before.ready();
  assert.equal(
    (await postWrite(before.at(0).url, writeBody([oneSample({ __name__: 'orders' }, Date.now(), 7)]))).status,
    204,
  );
  await before.close();
  const startAll = () => Promise.all(before.nodes.map(({ disk }, index) => after.startAgain(index, disk)));
  const textOf = async ({ url }: TestNode, path: string): Promise<string> => (await fetch(url + path)).text();

  await startAll();
  for (const node of after.nodes) {
    await until(
      async () => (await textOf(node, '/api/v1/status/problems')).includes('has a new address too'),
      'it knows of the others',
    );
    assert.match(
      await textOf(node, '/-/ready'),
      /If all members have new addresses, stop them all, remove the file cluster\/store/,
    );
    assert.ok(!(await isReady(node)));
  }

  await Promise.all(after.nodes.map(({ node }) => node.close()));
  for (const { disk } of after.nodes) disk.removeFile('cluster/store');
  await startAll();
  await after.ready();
  await until(
    async () => (await textOf(after.at(1), '/api/v1/query?query=orders')).includes('"7"'),
    'the sample is there',
  );
});

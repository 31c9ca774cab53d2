// What operators do to whole nodes over real sockets: clones of a disk, changes of address, leaves, deletes in parallel, and new
// nodes from a template.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { dayMs, errorMessage, hourMs } from '../../src/base/index.ts';
import type { OptionName } from '../../src/server/common/options.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import {
  clusterStatusOf,
  isReady,
  oneSample,
  patiently,
  postWrite,
  startTestNode,
  type TestNode,
  until,
  writeBody,
} from '../fixtures/server/node.ts';
import { freeAddress, freePorts } from '../support/ports.ts';

type Given = Readonly<Partial<Record<OptionName, string>>>;

async function formed(t: TestContext, nodesCount: number, given: Given = {}): Promise<TestCluster> {
  const cluster = new TestCluster(await freePorts(nodesCount), [], given);
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  await until(async () => {
    const statuses = await Promise.all(cluster.nodes.map(clusterStatusOf));
    return statuses.every(
      ({ tolerance, recordHash }) => tolerance?.level === 'full' && recordHash === statuses[0]?.recordHash,
    );
  }, 'the cluster is at rest');
  return cluster;
}

/** Starts a node at a new address, with the cluster in `--peers`. */
async function startBeside(t: TestContext, cluster: TestCluster, disk: SimDisk, given: Given = {}): Promise<TestNode> {
  const address = { 'gossip-bind-addr': await freeAddress(), peers: cluster.names.join() };
  const started = await startTestNode(disk, { ...address, ...given });
  t.after(() => started.node.close());
  return started;
}

/** Why a node ends, during its start or afterwards. */
async function failureOf(starting: Promise<TestNode>): Promise<string> {
  const failing = starting.then(({ node }) => node.failed.finally(() => node.close()));
  return failing.catch(errorMessage);
}

async function post({ url }: TestNode, path: string): Promise<string> {
  const response = await fetch(`${url}/api/v1/admin/${path}`, { method: 'POST' });
  return `${response.status} ${await response.text()}`.trim();
}

const membersAt = async (node: TestNode): Promise<string[]> =>
  (await clusterStatusOf(node)).members.map(
    ({ name, address, state, store }) => `${name} ${address} ${state} ${store}`,
  );

test('a clone of a disk stays out, also while its original is down; the original may move', async (t) => {
  const cluster = await formed(t, 3);
  const before = await membersAt(cluster.at(1));
  const disk = cluster.at(0).disk.afterCrash(undefined);
  assert.match(await failureOf(startBeside(t, cluster, disk)), /CLUSTER_CLONE: .* is still running at its old address/);
  await cluster.at(0).node.close();
  assert.match(await failureOf(startBeside(t, cluster, disk)), /CLUSTER_CLONE: .* at an earlier start.*cluster\/store/);
  assert.deepEqual(await membersAt(cluster.at(1)), before);

  disk.removeFile('cluster/store');
  const opened = await startBeside(t, cluster, disk, { peers: '' });
  await until(() => isReady(opened), 'the clone is open as a copy');
  assert.deepEqual(await membersAt(cluster.at(1)), before);

  const moved = await startBeside(t, cluster, cluster.at(0).disk, { peers: '' });
  await until(() => isReady(moved), 'the original is ready at its new address');
  const { name, members, losses } = await clusterStatusOf(moved);
  assert.deepEqual([name, members.length, losses], [cluster.names[0], 3, []]);
});

test('a node does not take the name of a member that is running', async (t) => {
  const cluster = await formed(t, 3);
  const before = await membersAt(cluster.at(1));
  for (const disk of [new SimDisk(), cluster.at(0).disk.afterCrash(undefined)]) {
    const namesake = startBeside(t, cluster, disk, { 'gossip-advertise-addr': cluster.names[0] ?? '' });
    assert.match(await failureOf(namesake), /CLUSTER_NAME_IN_USE/);
  }
  assert.deepEqual(await membersAt(cluster.at(1)), before);
});

test('leaves in parallel keep three nodes, a node that is down does not count, and a leave can be taken back', async (t) => {
  const cluster = await formed(t, 4);
  const answers = await Promise.all(cluster.nodes.map((node) => post(node, 'cluster/decommission')));
  const refusals = answers.filter((answer) => /^422 .*CLUSTER_TOO_SMALL/.test(answer));
  assert.ok(refusals.length >= 3, answers.join('\n'));
  for (const node of cluster.nodes) assert.equal(await post(node, 'cluster/recommission'), '204');
  await cluster.ready();

  await cluster.at(3).node.close();
  assert.match(await post(cluster.at(0), 'cluster/decommission'), /^422 .*2 active nodes .* does not respond/);
  // It can't finish while an owner of its samples is down.
  const sample = oneSample({ __name__: 'up' }, Date.now() - 5 * hourMs, 1);
  assert.equal((await postWrite(cluster.at(0).url, writeBody([sample]))).status, 204);
  assert.equal(await post(cluster.at(0), 'cluster/decommission?force=true'), '204');
  assert.equal(await isReady(cluster.at(0)), false);
  assert.equal(await post(cluster.at(0), 'cluster/recommission'), '204');
  assert.equal(await isReady(cluster.at(0)), true);
  assert.equal((await membersAt(cluster.at(1))).filter((member) => member.includes(' active ')).length, 4);
});

test('deletes at several nodes at once are all acknowledged, also while a node is down', async (t) => {
  const cluster = await formed(t, 4);
  for (const round of [0, 1]) {
    if (round === 1) await cluster.at(3).node.close();
    const paths = Array.from({ length: 12 }, (_, index) => `tsdb/delete_series?match[]=metric_${round}_${index}`);
    const answers = await patiently(cluster.nodes, () =>
      Promise.all(paths.map((path, index) => post(cluster.at(index % 3), path))),
    );
    assert.deepEqual(new Set(answers), new Set(['204']));
    for (const index of [0, 1, 2])
      assert.equal((await clusterStatusOf(cluster.at(index))).deletesCount, 12 * (round + 1));
  }
});

test('a node that joins does not shorten the retention, not even at its next start', async (t) => {
  const cluster = await formed(t, 3, { retention: '30d' });
  const disk = new SimDisk();
  const address = { 'gossip-bind-addr': await freeAddress() };
  for (const retention of ['3d', '3d', '20d']) {
    const added = await startBeside(t, cluster, disk, { ...address, retention });
    await until(() => isReady(added), 'the new node is ready');
    const { retentionMs, underWay } = await clusterStatusOf(added);
    const isIgnored = retention === '3d';
    assert.equal(retentionMs, (isIgnored ? 30 : 20) * dayMs);
    assert.equal(/--retention of 3 days, which is ignored: the cluster keeps 30 days/.test(underWay.join()), isIgnored);
    assert.equal(
      added.log.lines.some(({ event }) => event === 'cluster-retention-ignored'),
      isIgnored,
    );
    const status = await (await fetch(`${added.url}/api/v1/status/node`)).text();
    assert.equal(status.includes('has a --retention of 3 days, but the cluster keeps 30 days'), isIgnored);
    await added.node.close();
  }
});

// Tests gossip in virtual time, on a network that loses, duplicates and delays datagrams, and whose links are cut. Two promises
// are checked: all nodes know each other as soon as the network allows it, and no node that others can reach is reported dead.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { testSeeds } from '../test/support/seeds.ts';
import { GossipCluster, measureCluster } from './membership.ts';

async function clusterOf(size: number, seed: number): Promise<GossipCluster> {
  const cluster = new GossipCluster(seed);
  for (let index = 0; index < size; index++) {
    await cluster.start(index, [0]);
    cluster.world.run(20);
  }
  assert.ok(
    cluster.world.runUntil(() => cluster.isConverged(), 120_000),
    `${size} nodes find together`,
  );
  return cluster;
}

const died = (cluster: GossipCluster): Set<string> =>
  new Set(cluster.sightings.filter(({ change }) => change === 'died').map(({ of }) => of));

suite('membership in virtual time', () => {
  test('50 nodes find each other despite lost, duplicated and late datagrams, and report only the node dead that is', async () => {
    for (const seed of testSeeds(3)) {
      const cluster = new GossipCluster(seed);
      Object.assign(cluster.network.conditions, {
        lossFraction: 0.1,
        duplicateFraction: 0.05,
        delayMsMin: 1,
        delayMsMax: 60,
      });
      for (let index = 0; index < 50; index++) await cluster.start(index, [0]);
      assert.ok(
        cluster.world.runUntil(() => cluster.isConverged(), 120_000),
        `seed ${seed} converges`,
      );
      cluster.world.run(30_000);
      assert.deepEqual([...died(cluster)], [], `seed ${seed}: nobody is thought dead`);
      cluster.crash(17);
      assert.ok(
        cluster.world.runUntil(() => cluster.isConverged(), 60_000),
        `seed ${seed}: all know of the death`,
      );
      assert.deepEqual([...died(cluster)], ['n17']);
    }
  });

  test('the same seed gives the same events, and another seed gives others', async () => {
    const first = await measureCluster(10, 7, 0.05);
    const again = await measureCluster(10, 7, 0.05);
    const other = await measureCluster(10, 8, 0.05);
    assert.deepEqual(first, again);
    assert.notEqual(first.traceHash, other.traceHash);
  });

  test('a cluster that was split in two becomes one again when the links are back', async () => {
    const cluster = await clusterOf(12, 4);
    const hosts = Array.from({ length: 12 }, (_, index) => cluster.hostOf(index));
    cluster.network.split(hosts.slice(0, 5), hosts.slice(5));
    const sees = (name: string): number => cluster.nodes.get(name)?.members().length ?? 0;
    // Long enough for each side to forget the other nodes, except for their addresses.
    cluster.world.run(180_000);
    assert.deepEqual([sees('n0'), sees('n11')], [5, 7]);
    cluster.network.heal();
    assert.ok(
      cluster.world.runUntil(() => cluster.isConverged(), 120_000),
      'they find together unattended',
    );
  });

  test('nodes find each other if the only address that they know responds later', async () => {
    const cluster = new GossipCluster(5);
    await cluster.start(1, [0]);
    await cluster.start(2, [0]);
    cluster.world.run(60_000);
    assert.equal(cluster.isConverged(), false);
    await cluster.start(0, []);
    assert.ok(cluster.world.runUntil(() => cluster.isConverged(), 30_000));
  });

  test('a restarted node is a member again with its new metadata, whether its death was noticed or not', async () => {
    for (const absenceMs of [300, 60_000]) {
      const cluster = await clusterOf(8, 6);
      cluster.crash(3);
      cluster.world.run(absenceMs);
      await cluster.start(3, [0], { metadata: Uint8Array.of(9) });
      const isKnown = (): boolean =>
        cluster.isConverged() &&
        [...cluster.nodes.values()].every((node) =>
          node.members().some(({ name, metadata }) => name === 'n3' && metadata[0] === 9),
        );
      assert.ok(cluster.world.runUntil(isKnown, 60_000), `back after ${absenceMs} ms`);
      cluster.world.run(60_000);
      assert.ok(isKnown(), 'and stays');
    }
  });

  test('a node is not reported dead because of one cut link, since other nodes still reach it', async () => {
    const cluster = await clusterOf(8, 9);
    cluster.network.cut(cluster.hostOf(1), cluster.hostOf(2));
    cluster.network.split([cluster.hostOf(3)], [cluster.hostOf(4)]);
    cluster.world.run(120_000);
    assert.deepEqual([...died(cluster)], []);
    assert.ok(cluster.isConverged());
  });

  test('a node that receives nothing waits longer before it reports others dead', async () => {
    const cluster = await clusterOf(8, 10);
    const others = Array.from({ length: 7 }, (_, index) => cluster.hostOf(index + 1));
    for (const other of others) cluster.network.cut(other, cluster.hostOf(0));
    cluster.world.run(10_000);
    const deaf = cluster.nodes.get('n0');
    assert.ok((deaf?.awareness ?? 0) >= 3, 'silence all around lowers its trust in itself');
    const deadToTheDeaf = cluster.sightings.filter(({ by, change }) => by === 'n0' && change === 'died');
    assert.ok(deadToTheDeaf.length <= 1, `it takes ${deadToTheDeaf.length} for dead so soon`);
    cluster.network.heal();
    assert.ok(cluster.world.runUntil(() => cluster.isConverged(), 120_000));
  });

  test('all nodes learn of a leave at once, and do not take it for a death', async () => {
    const cluster = await clusterOf(20, 11);
    cluster.sightings.length = 0;
    const leaving = cluster.nodes.get('n5')?.leave(5_000);
    cluster.world.run(2_000);
    await leaving;
    cluster.crash(5);
    cluster.world.run(60_000);
    assert.deepEqual([...died(cluster)], []);
    const left = cluster.sightings.filter(({ change, of }) => change === 'left' && of === 'n5');
    assert.equal(new Set(left.map(({ by }) => by)).size, 20);
    assert.ok(cluster.isConverged());
  });
});

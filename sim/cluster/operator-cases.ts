// What operators do in good faith, in sequences that random simulations hit too rarely. Like those of cases.ts, each ends with a
// violation under the planted bug for which it was made.
import { hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import type { NodeName } from '../../src/cluster/index.ts';
import { SimCluster } from './cluster.ts';
import { partitionsCount, seriesCount } from './data.ts';
import { Outsiders } from './outsiders.ts';
import { type Case, lastWindow, series, Stage } from './stage.ts';

/** Writes wrong values. Returns the steps of their correction. */
async function wrongValues(stage: Stage) {
  const { cluster } = stage;
  const { range, samples } = lastWindow(stage);
  for (const sample of samples.slice(0, 20)) stage.write(stage.owner(0), sample);
  await stage.pass(5 * secondMs);
  const remove = (at: NodeName): Promise<boolean> => cluster.delete([series], stage.node(at), range);
  const correct = async (at: NodeName): Promise<void> => {
    if (!(await stage.finish(remove(at)))) throw new Error(`${at} has refused the repeated delete`);
    for (const sample of samples.slice(0, 20)) cluster.write([cluster.corrected(sample)], 3, stage.node(at));
    await stage.pass(5 * secondMs);
  };
  return { remove, correct };
}

/** Of three nodes, `a` is cut off and has refused a delete. `b` has repeated it, and the values are corrected. */
async function correctedWithoutFirst(...[seed, plant]: Parameters<Case>) {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const { remove, correct } = await wrongValues(stage);
  stage.split(a);
  await stage.finish(remove(a));
  await correct(b);
  return { stage, cluster, a, b, c };
}

/**
 * A delete reaches a node that is cut off, and is repeated at another one. After the correction the first node is back, and a
 * further delete misses another node.
 */
export const refusedAndRepeated: Case = async (seed, plant) => {
  const { stage, cluster, b, c } = await correctedWithoutFirst(seed, plant);
  cluster.network.heal();
  stage.split(c);
  await stage.finish(cluster.delete([series + 1], stage.node(b)));
  cluster.network.heal();
  await stage.readAtRest();
  return stage.end();
};

/** The same, and the node that has repeated the delete gets an empty disk before the first one is back. */
const repeatedThenWiped: Case = async (seed, plant) => {
  const { stage, cluster, b, c } = await correctedWithoutFirst(seed, plant);
  cluster.wipe(b, [c]);
  await stage.pass(5 * secondMs);
  cluster.network.heal();
  stage.split(b);
  await stage.finish(cluster.delete([series + 1], stage.node(c)));
  cluster.network.heal();
  await stage.readAtRest();
  return stage.end();
};

/** The same, but the empty disk joins through the first node, which has not heard of the repeated delete. */
export const wipedAndJoinedUninformed: Case = async (seed, plant) => {
  const { stage, cluster, a, b, c } = await correctedWithoutFirst(seed, plant);
  cluster.crash(b);
  cluster.network.heal();
  stage.split(c);
  cluster.wipe(b, [a]);
  await stage.pass(5 * secondMs);
  // The first node hears of the rest only through the new disk, or only from the third node.
  cluster.network.heal();
  stage.cut(c, seed % 2 === 0 ? a : b);
  await stage.pass(5 * secondMs);
  cluster.network.heal();
  const [missed, asked] = seed % 4 < 2 ? [b, c] : [c, a];
  stage.split(missed);
  await stage.finish(cluster.delete([series + 1], stage.node(asked)));
  cluster.network.heal();
  await stage.readAtRest();
  return stage.end();
};

/** A delete reaches one other node, which fails before it answers. It is repeated while that node is away. */
export const refusedButHeard: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const { remove, correct } = await wrongValues(stage);
  stage.split(c);
  cluster.network.cut(b, a);
  await stage.finish(remove(a));
  cluster.crash(b);
  cluster.network.heal();
  await correct(c);
  cluster.start(b, [a]);
  await stage.pass(5 * secondMs);
  await stage.readAtRest();
  return stage.end();
};

/** A node stops between saving a delete and telling others. */
export const savedAndUntold: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const { remove, correct } = await wrongValues(stage);
  stage.split(a);
  void remove(a);
  await stage.pass(100);
  cluster.crash(a);
  cluster.network.heal();
  await correct(b);
  cluster.start(a, [b]);
  await stage.pass(5 * secondMs);
  await stage.readAtRest();
  return stage.end();
};

/** All of four nodes are asked to leave at once. */
export const leftTogether: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 4);
  const { cluster } = stage;
  await stage.finish(Promise.all(cluster.nodes.map((node) => cluster.decommission(node, false))));
  return stage.end();
};

/** A leave is taken back after the node has dropped partitions. Another node is cut off during both steps. */
export const leftAndReturned: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 5);
  const { cluster } = stage;
  const leaving = stage.node(stage.owner(0));
  for (let each = 0; each < partitionsCount; each++) stage.write(stage.owner(0), cluster.newSample(each));
  await stage.pass(10 * secondMs);
  stage.split(stage.other());
  await stage.finish(leaving.decommission());
  await cluster.world.runSettledUntil(() => leaving.dropper.partitionsDropped > 0, minuteMs);
  await stage.finish(leaving.recommission());
  cluster.network.heal();
  await stage.readAtRest();
  if (cluster.actives.length < 5) cluster.checker.fail('too-few', cluster.world.nowMs, 'the node has not returned');
  return stage.end();
};

/** Three nodes with samples of seven hours ago get a retention of three hours. */
async function shortened(stage: Stage): Promise<void> {
  const { cluster } = stage;
  for (let each = 0; each < seriesCount; each++) {
    stage.write(stage.owner(0), { ...cluster.newSample(each), timestampMs: cluster.nowMs - 7 * hourMs });
    stage.write(stage.owner(0), { ...cluster.newSample(each), timestampMs: cluster.nowMs - hourMs });
  }
  await stage.pass(15 * secondMs);
  await stage.finish(stage.node(stage.owner(0)).setRetention(3 * hourMs));
}

/** While samples rest, so many nodes join that some partitions get only new owners. Then the retention is long again. */
export const grownWhileResting: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  cluster.replaysFirst = true;
  const added = ['n3', 'n4', 'n5', 'n6', 'n7', 'n8'];
  await shortened(stage);
  for (const name of added) cluster.add(name, stage.owners);
  await stage.pass(9 * secondMs);
  await stage.finish(stage.node(stage.owner(0)).setRetention(12 * hourMs));
  await stage.pass(5 * secondMs);
  await stage.readAtRest();
  return stage.end();
};

/** A node joins after the rest of expired samples is over, but they are still on disk. */
export const grownAfterRest: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  for (const { disk } of cluster.machines.values()) disk.keepsExpired = true;
  await shortened(stage);
  await stage.pass(20 * secondMs);
  cluster.add('n3', stage.owners);
  await stage.pass(10 * secondMs);
  return stage.end();
};

/** Two nodes list each other. A third lists one of them, and may found the cluster: neither of the two lists it. */
export const foundedByUnlisted: Case = async (seed, plant) => {
  const cluster = new SimCluster(seed, plant);
  cluster.replaysFirst = false;
  // The third one has the smallest store id, and is asking already when the others start.
  cluster.add('n0', ['n1'], 1);
  for (const { disk } of cluster.machines.values()) disk.storeId = '1'.padStart(32, '0');
  cluster.add('n1', ['n2'], 100);
  cluster.add('n2', ['n1'], 480 + cluster.random.below(40));
  await cluster.world.runSettledUntil(() => cluster.nodes.length === 3, minuteMs);
  const { checker, clusterIds, world, nodes } = cluster;
  if (clusterIds.size !== 1 || nodes.length < 3) {
    checker.fail('not-healed', world.nowMs, `${nodes.length} nodes are in ${clusterIds.size} clusters`);
  }
  for (const node of nodes) node.stop();
  return checker.violations;
};

/** Somebody starts a clone of a member's disk at another address, while the member runs. */
export const clonedWhileRunning: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const outsiders = new Outsiders(stage.cluster);
  outsiders.startClone(stage.owner(0));
  await stage.pass(10 * secondMs);
  outsiders.stopAll();
  return stage.end();
};

export const operatorCases: Readonly<Record<string, Case>> = {
  refusedAndRepeated,
  repeatedThenWiped,
  wipedAndJoinedUninformed,
  refusedButHeard,
  savedAndUntold,
  leftTogether,
  leftAndReturned,
  grownWhileResting,
  grownAfterRest,
  foundedByUnlisted,
  clonedWhileRunning,
};

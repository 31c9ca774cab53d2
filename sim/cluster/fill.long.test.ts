// Nodes are filled with pieces in simulated clusters: who sends what, and when repair waits.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, secondMs, windowMs } from '../../src/base/index.ts';
import type { ClusterNode } from '../../src/cluster/index.ts';
import { testSeeds } from '../../test/support/seeds.ts';
import { partitionOf, seriesCount } from './data.ts';
import { fillCases, stageOfFill } from './fill-cases.ts';
import { series, Stage } from './stage.ts';

const repairedCount = (node: ClusterNode | undefined): number | undefined =>
  node?.counters().repair.handoverSamplesReceived;
const pieceSamplesCount = (node: ClusterNode | undefined): number | undefined =>
  node?.counters().fill.pieceSamplesStored;

/** A cluster in which each series has one sample in each of some windows of pieces. */
async function aged(seed: number, nodesCount: number, windowsCount = 12): Promise<Stage> {
  const stage = await Stage.set(seed, undefined, nodesCount);
  const { cluster } = stage;
  // The nodes that have just joined would otherwise fetch these samples as their past.
  await stage.pass(5 * secondMs);
  for (let age = 1; age <= windowsCount; age++) {
    const timestampMs = cluster.nowMs - 2 * age * windowMs;
    const samples = Array.from({ length: seriesCount }, (_, each) => ({ ...cluster.newSample(each), timestampMs }));
    cluster.write(samples, 3, stage.node('n0'));
  }
  await stage.pass(secondMs);
  await untilHealed(stage);
  return stage;
}

async function untilHealed({ cluster }: Stage): Promise<void> {
  await cluster.world.runSettledUntil(() => cluster.unhealed() === undefined, 5 * minuteMs);
  assert.equal(cluster.unhealed(), undefined);
}

const samplesOf = ({ cluster }: Stage, name: string) => [...(cluster.machines.get(name)?.disk.samples.values() ?? [])];

for (const [name, run] of Object.entries(fillCases)) {
  test(`promises are kept: ${name}`, async () => {
    for (const seed of testSeeds(3)) assert.deepEqual(await run(seed), [], `seed ${seed}`);
  });
}

test('a node that joins gets each sample once, in pieces from several senders, and repair sends nothing', async () => {
  const stage = await aged(1, 3);
  stage.cluster.add('n3', ['n0']);
  await untilHealed(stage);
  assert.ok(samplesOf(stage, 'n3').length > 0);
  assert.equal(pieceSamplesCount(stage.node('n3')), samplesOf(stage, 'n3').length);
  assert.equal(repairedCount(stage.node('n3')), 0);
  assert.equal(stage.node('n3').counters().fill.piecesStored, 12);
  for (const name of stage.owners) assert.ok(stage.node(name).counters().fill.pieceBytesSent > 0, name);
  assert.deepEqual(stage.end(), []);
});

test('a single node that grows into a cluster founds it, whatever its store id, and the others get pieces', async () => {
  for (const seed of testSeeds(8)) {
    const stage = await aged(seed, 1);
    const { cluster } = stage;
    const names = ['n0', 'n1', 'n2'];
    cluster.crash('n0');
    // A single node keeps no state of a cluster.
    cluster.machines.get('n0')?.disk.states.clear();
    for (const name of ['n1', 'n2']) cluster.add(name, names);
    await stage.pass(secondMs);
    cluster.start('n0', names);
    await cluster.world.runSettledUntil(() => cluster.actives.length === 3, minuteMs);
    await untilHealed(stage);
    for (const node of [stage.node('n1'), stage.node('n2')])
      assert.deepEqual([pieceSamplesCount(node), repairedCount(node)], [12 * seriesCount, 0], `seed ${seed}`);
    await stage.readAtRest();
    assert.deepEqual(stage.end(), []);
  }
});

test('all senders that a window needs make their pieces at once', async (t) => {
  const stage = await aged(8, 5, 1);
  const { cluster } = stage;
  const opened = cluster.actives.map(({ state }) => t.mock.method(state.store.pieces, 'open'));
  for (const { disk } of cluster.machines.values()) disk.pieceMsMax = 1000 * minuteMs;
  cluster.add('n5', ['n0']);
  await stage.pass(20 * secondMs);
  assert.equal(stage.node('n5').counters().fill.pieceBytesReceived, 0);
  assert.ok(opened.filter(({ mock }) => mock.callCount() > 0).length > 1);
  assert.deepEqual(stage.end(), []);
});

test('the nodes that take over from one that leaves are filled with pieces', async () => {
  const stage = await aged(2, 5);
  await stage.finish(stage.node(stage.owner(0)).decommission());
  await untilHealed(stage);
  const staying = stage.cluster.actives;
  assert.equal(staying.length, 4);
  assert.ok(staying.some((node) => (pieceSamplesCount(node) ?? 0) > 0));
  assert.deepEqual(staying.map(repairedCount), [0, 0, 0, 0]);
  assert.deepEqual(stage.end(), []);
});

/** How many bytes of pieces these nodes have received. */
const receivedBy = (stage: Stage, names: readonly string[]): number =>
  names.reduce((sum, name) => sum + stage.node(name).counters().fill.pieceBytesReceived, 0);

/** Wipes n0, and cuts it off as soon as the others know its new store, which then can't become active. */
async function heldInJoining(stage: Stage): Promise<string[]> {
  const { cluster } = stage;
  const others = ['n1', 'n2', 'n3', 'n4'];
  cluster.wipe('n0', ['n1']);
  const stateOfNew = (name: string) => stage.node(name).state.clusterState.member('n0')?.state;
  assert.ok(await cluster.world.runSettledUntil(() => others.some((name) => stateOfNew(name) === 'joining'), minuteMs));
  stage.split('n0');
  await stage.pass(20 * secondMs);
  assert.deepEqual(others.map(stateOfNew), ['joining', 'joining', 'joining', 'joining']);
  return others;
}

test('while the replacement of a lost store joins, the other nodes fetch nothing', async () => {
  const stage = await aged(9, 5);
  const others = await heldInJoining(stage);
  stage.cluster.network.heal();
  await untilHealed(stage);
  assert.equal(receivedBy(stage, others), 0);
  assert.deepEqual(
    others.map((name) => repairedCount(stage.node(name))),
    [0, 0, 0, 0],
  );
  assert.equal(pieceSamplesCount(stage.node('n0')), samplesOf(stage, 'n0').length);
  assert.deepEqual(stage.end(), []);
});

test('if the replacement never becomes active, the other nodes fetch its partitions after all', async () => {
  const stage = await aged(9, 5);
  const others = await heldInJoining(stage);
  await stage.pass(2 * minuteMs);
  for (let each = 0; each < seriesCount; each++) {
    const counts = others.map((name) => samplesOf(stage, name).filter((sample) => sample.series === each).length);
    assert.equal(counts.filter((count) => count === 12).length, 3, `series ${each}`);
  }
  assert.deepEqual(stage.end(), []);
});

test('if a decommission is cancelled, the other nodes store no piece that was under way', async () => {
  const stage = await aged(10, 5);
  const { cluster } = stage;
  const leaving = stage.node('n0');
  const others = ['n1', 'n2', 'n3', 'n4'];
  for (const { disk } of cluster.machines.values()) disk.pieceMsMax = 100 * minuteMs;
  await stage.finish(leaving.decommission());
  await stage.pass(5 * secondMs);
  assert.ok(others.some((name) => stage.node(name).status().fill));
  await stage.finish(leaving.recommission());
  await stage.pass(minuteMs);
  for (const node of cluster.actives) {
    const { piecesStored, piecesFailed } = node.counters().fill;
    assert.deepEqual([piecesStored, piecesFailed, node.status().fill], [0, 0, undefined]);
  }
  // A round that still waited for its pieces would keep this one from beginning.
  for (const { disk } of cluster.machines.values()) disk.pieceMsMax = 200;
  await stage.finish(leaving.decommission());
  await untilHealed(stage);
  assert.ok(receivedBy(stage, others) > 0);
  assert.deepEqual(stage.end(), []);
});

test('the newest windows come first, and a restart continues with those that are missing', async () => {
  const stage = await aged(3, 3);
  const { cluster } = stage;
  cluster.replaysFirst = true;
  cluster.wipe('n2', ['n0']);
  await cluster.world.runSettledUntil(() => samplesOf(stage, 'n2').length >= 5 * seriesCount, minuteMs);
  const status = stage.node('n2').status().fill;
  assert.deepEqual([status?.windowsCount, (status?.leftMs ?? 0) > 0], [12, true]);
  cluster.crash('n2');
  const before = samplesOf(stage, 'n2');
  assert.ok(before.every(({ timestampMs }) => timestampMs > cluster.nowMs - 17 * windowMs));
  cluster.start('n2', ['n0']);
  await untilHealed(stage);
  assert.equal(pieceSamplesCount(stage.node('n2')), 12 * seriesCount - before.length);
  assert.equal(repairedCount(stage.node('n2')), 0);
  assert.equal(stage.node('n2').status().fill, undefined);
  assert.deepEqual(stage.end(), []);
});

test('if a sender dies, the other one sends its pieces', async () => {
  const stage = await aged(4, 3);
  const { cluster } = stage;
  cluster.wipe('n2', ['n0']);
  await cluster.world.runSettledUntil(() => samplesOf(stage, 'n2').length > 0, minuteMs);
  cluster.crash('n1');
  await stage.pass(20 * secondMs);
  assert.equal(pieceSamplesCount(stage.node('n2')), 12 * seriesCount);
  assert.equal(repairedCount(stage.node('n2')), 0);
  assert.deepEqual(stage.end(), []);
});

test('senders stop waiting for a receiver that has died', async () => {
  const fill = await stageOfFill(5);
  const { stage, replaced } = fill;
  const waits = (): boolean => stage.node(stage.owner(0)).filler.isFilling(replaced, partitionOf(series));
  fill.wipe().pieceMsMax = 10 * minuteMs;
  await fill.untilReceiving();
  await stage.pass(10 * secondMs);
  assert.equal(waits(), true);
  const receiver = stage.node(replaced);
  const { underWay } = await stage.finish(receiver.assessment(receiver.status()));
  assert.match(underWay[0] ?? '', /^n\d is receiving its copies of older samples: 0 of 1 windows, 0 %$/);
  stage.cluster.crash(replaced);
  await stage.pass(4 * secondMs);
  assert.equal(waits(), false);
  assert.deepEqual(stage.end(), []);
});

test('a full disk is reported, and the filling continues when there is room', async () => {
  const fill = await stageOfFill(6);
  const disk = fill.wipe();
  disk.isFull = true;
  await fill.stage.cluster.world.runSettledUntil(() => fill.node()?.status().fill?.trouble !== undefined, minuteMs);
  assert.match(fill.node()?.status().fill?.trouble ?? '', /DISK_FULL/);
  disk.isFull = false;
  assert.deepEqual(await fill.end(), []);
  assert.equal(pieceSamplesCount(fill.node()), 40);
});

test('a replacement reports its filling from the moment that it is active, until pieces or repair have brought all', async () => {
  for (const damagesPieces of [false, true]) {
    const fill = await stageOfFill(1, undefined);
    const { world, machines } = fill.stage.cluster;
    for (const { disk } of machines.values()) disk.damagesPieces = damagesPieces;
    fill.wipe();
    await world.runSettledUntil(() => fill.node()?.state.self?.state === 'active', minuteMs);
    assert.ok(fill.node()?.status().fill);
    assert.ok(await world.runSettledUntil(() => !fill.node()?.status().fill, 30 * minuteMs));
    assert.deepEqual(await fill.end(), []);
  }
});

// What becomes of operators' actions, beyond the promises that the checker holds.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorMessage, minuteMs, secondMs } from '../../src/base/index.ts';
import { decodeSamples, seriesCount } from './data.ts';
import { Outsiders } from './outsiders.ts';
import { lastWindow, series, Stage } from './stage.ts';

test('a refused delete that no other node has heard of never takes effect', async () => {
  const stage = await Stage.set(1, undefined, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  stage.split(a);
  assert.equal(await stage.finish(cluster.delete([series], stage.node(a), lastWindow(stage).range)), false);
  cluster.network.heal();
  await stage.pass(5 * secondMs);
  // Not even with a later delete that misses a member.
  stage.split(stage.owner(2));
  assert.equal(await stage.finish(cluster.delete([series + 1], stage.node(b))), true);
  assert.deepEqual(
    stage.node(a).state.clusterState.deletes.map(({ id }) => id),
    ['2'],
  );
  assert.deepEqual(stage.end(), []);
});

test('copies of all members but one have every sample, also those that an owner had missed', async () => {
  const stage = await Stage.set(2, undefined, 5);
  const { cluster } = stage;
  const names = [...cluster.machines.keys()];
  for (const away of names) {
    stage.split(away);
    const at = names.find((name) => name !== away) ?? '';
    for (let each = 0; each < seriesCount; each++) stage.write(at, cluster.newSample(each));
    await stage.pass(secondMs);
    if (away !== names.at(-1)) cluster.network.heal();
  }
  const outsiders = new Outsiders(cluster);
  const copies = outsiders.startCopies(names.slice(1));
  assert.ok(await cluster.world.runSettledUntil(() => copies.every(({ node }) => node?.state.isServing), minuteMs));
  for (const { node } of copies) {
    const read = node?.read({ fromMs: 0, toMs: cluster.nowMs, wanted: new Uint8Array(0) }) ?? assert.fail();
    const { frames, warnings } = await stage.finish(read);
    assert.deepEqual(warnings, []);
    const samples = frames.flatMap(({ frame }) => decodeSamples(frame));
    cluster.checker.answered(samples, 0, cluster.nowMs, cluster.world.nowMs, cluster.world.nowMs, 'a copy');
  }
  assert.ok(cluster.checker.samplesChecked > 400);
  outsiders.stopAll();
  assert.deepEqual(stage.end(), []);
});

test('a clone that reaches neither its original nor a member waits, and stays out when it does', async () => {
  const stage = await Stage.set(3, undefined, 3);
  const { cluster } = stage;
  const outsiders = new Outsiders(cluster);
  const clone = outsiders.startClone('n0') ?? assert.fail();
  cluster.isolate(clone.endpoint.name);
  await stage.pass(10 * secondMs);
  assert.match(
    errorMessage(clone.failure),
    /waits until a member that is in the cluster responds.*remove the file cluster\/store/,
  );
  cluster.network.heal();
  await stage.pass(5 * secondMs);
  assert.match(errorMessage(clone.failure), /^CLUSTER_CLONE/);
  outsiders.stopAll();
  assert.deepEqual(stage.end(), []);
});

test('a cluster of copies keeps its id, also if the first copy is that of a node that has left', async () => {
  const stage = await Stage.set(1, undefined, 4);
  const { cluster } = stage;
  const ids = cluster.clusterIds;
  const leaving = stage.node('n0');
  await stage.finish(leaving.decommission());
  assert.ok(await cluster.world.runSettledUntil(() => leaving.state.self?.state === 'left', minuteMs));
  const names = [...cluster.machines.keys()];
  for (const name of names) cluster.crash(name);
  for (const [index, { name, disk }] of [...cluster.machines.values()].entries()) {
    disk.storeId = `${index}`.repeat(32);
    cluster.start(name, names);
  }
  assert.ok(await cluster.world.runSettledUntil(() => cluster.actives.length === names.length, minuteMs));
  assert.deepEqual(cluster.clusterIds, ids);
  assert.deepEqual(stage.end(), []);
});

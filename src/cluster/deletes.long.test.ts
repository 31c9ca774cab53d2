// Deletes are kept in the cluster state, which travels whole: there is an end to them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hasCode, mib, minuteMs } from '../base/index.ts';
import { SimCluster } from '../../sim/cluster/cluster.ts';

async function threeNodes() {
  const cluster = new SimCluster(1);
  const names = ['n0', 'n1', 'n2'];
  for (const name of names) cluster.add(name, names);
  await cluster.world.runSettledUntil(() => cluster.actives.length === names.length, minuteMs);
  const [node] = cluster.nodes;
  assert(node);
  let count = 0;
  /** Its error, where it was refused. */
  const remove = async (matchersBytes: number, toMs = 1): Promise<unknown> => {
    const request = { id: `${count++}`, matchers: new Uint8Array(matchersBytes), fromMs: 0, toMs };
    let outcome: { readonly error: unknown } | undefined;
    void node.delete(request).then(
      () => (outcome = { error: undefined }),
      (error: unknown) => (outcome = { error }),
    );
    await cluster.world.runSettledUntil(() => outcome !== undefined, minuteMs);
    return outcome?.error;
  };
  return { cluster, node, remove };
}

test('a delete that would be forgotten at once is refused if samples can lie in its range', async () => {
  const { cluster, node, remove } = await threeNodes();
  const { state } = node;
  const prunedMs = state.clock.nowMs() - 10 * dayMs;
  void state.change((current) => current.withRetention(30 * dayMs, 'n0').withPruned(prunedMs));
  await cluster.world.runSettledUntil(() => state.clusterState.prunedBeforeMs === prunedMs, minuteMs);
  assert.ok(hasCode(await remove(0, prunedMs - 1), 'DELETE_TOO_OLD'));
  assert.equal(await remove(0, prunedMs - 30 * dayMs), undefined);
  assert.equal(await remove(0, prunedMs), undefined);
  assert.deepEqual(
    state.clusterState.deletes.map(({ toMs }) => toMs),
    [prunedMs],
  );
  for (const each of cluster.nodes) each.stop();
});

test('what all deletes take has a limit, within which they go on', async () => {
  const { cluster, node, remove } = await threeNodes();
  for (let i = 0; i < 8; i++) assert.equal(await remove(mib), undefined);
  const { hash } = node.state.clusterState;
  assert.ok(hasCode(await remove(1), 'DELETE_TOO_MANY'));
  assert.equal(node.state.clusterState.hash, hash);
  assert.equal(await remove(0), undefined);
  for (const each of cluster.nodes) each.stop();
});

// Retention that is shortened and extended again while a node is away: what this node still has is valid again, and every node
// must return it. Clocks that are wrong on all nodes. And retention by selector.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, secondMs, windowMs, yearMs } from '../../src/base/index.ts';
import { SimCluster } from './cluster.ts';
import { relaxedWhileAway, undoneAfterGrowth, undoneInMinority } from './horizon-cases.ts';
import { addUp, runScenario, type Totals } from './run.ts';

/** With these seeds, no clock is hours wrong. */
const seeds = [1, 2, 3];
const names = ['n0', 'n1', 'n2'];

for (const seed of seeds) {
  test(`all nodes find a sample that only one node has kept during a shorter retention, seed ${seed}`, async () => {
    const cluster = new SimCluster(seed);
    const pass = (durationMs: number): Promise<unknown> => cluster.world.runSettledUntil(() => false, durationMs);
    const untilWhole = (): Promise<unknown> =>
      cluster.world.runSettledUntil(() => cluster.actives.length === names.length && !cluster.unhealed(), minuteMs);
    for (const name of names) cluster.add(name, names);
    await untilWhole();
    const [lowering, , away] = cluster.nodes;
    assert.ok(lowering && away);
    const sample = { ...cluster.newSample(0), timestampMs: cluster.nowMs - 3 * windowMs };
    cluster.write([sample], 0, lowering);
    await pass(20 * secondMs);

    for (const name of names.filter((each) => each !== away.state.name)) {
      cluster.network.cut(name, away.state.name);
      cluster.network.cut(away.state.name, name);
    }
    void lowering.setRetention(3 * hourMs);
    await pass(20 * secondMs);
    void lowering.setRetention(10 * yearMs);
    await pass(secondMs);
    cluster.network.heal();
    await pass(2 * secondMs);
    // Since the shorter retention, the cluster does not promise this sample any more. But one node has it, so reads must find it.
    cluster.checker.limits.length = 0;
    for (const node of cluster.nodes) {
      let isOver = false;
      void cluster.readAt(node, false, true).finally(() => {
        isOver = true;
      });
      await cluster.world.runSettledUntil(() => isOver, minuteMs);
    }
    await untilWhole();
    assert.equal(cluster.unhealed(), undefined);
    for (const node of cluster.nodes) node.stop();
    assert.deepEqual(cluster.checker.violations, []);
    assert.ok(cluster.checker.samplesChecked >= names.length);
  });
}

test('if all clocks are ahead, no samples expire, and those with the right time are accepted', async () => {
  const cluster = new SimCluster(1);
  const pass = (durationMs: number): Promise<unknown> => cluster.world.runSettledUntil(() => false, durationMs);
  for (const name of names) cluster.add(name, names);
  await cluster.world.runSettledUntil(() => cluster.actives.length === names.length, minuteMs);
  const [node] = cluster.nodes;
  assert.ok(node);
  void node.setRetention(12 * hourMs);
  const write = (): void => cluster.write([{ ...cluster.newSample(0), timestampMs: cluster.nowMs - hourMs }], 0, node);
  write();
  await pass(5 * secondMs);
  for (const machine of cluster.machines.values()) machine.skewMs += 400 * dayMs;
  await pass(20 * secondMs);
  write();
  await pass(2 * secondMs);
  let readsCount = 0;
  for (const each of cluster.nodes) void cluster.readAt(each, false, true).finally(() => readsCount++);
  await cluster.world.runSettledUntil(() => readsCount === names.length, minuteMs);
  for (const each of cluster.nodes) each.stop();
  assert.deepEqual(cluster.checker.violations, []);
  assert.equal(cluster.checker.samplesAcked, 2);
  assert.equal(cluster.checker.samplesChecked, 2 * names.length);
});

test('retention by selector changes under faults: no expired sample returns, and no other is lost', async () => {
  const totals: Totals = {};
  for (const seed of [1, 2]) {
    const outcome = await runScenario(seed, { changesEntries: true, durationMs: 12_000 });
    assert.deepEqual(outcome.violations, [], `seed ${seed}`);
    addUp(totals, outcome);
  }
  for (const checked of ['expiredChecked', 'removalsChecked']) assert.ok((totals[checked] ?? 0) > 0, checked);
});

test('an entry is taken back while an owner is away, on the small side of a split, and after all owners have changed', async () => {
  for (const run of [relaxedWhileAway, undoneInMinority, undoneAfterGrowth])
    assert.deepEqual(await run(1), [], run.name);
});

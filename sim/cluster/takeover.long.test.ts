// Nodes take over the objects of their lost stores in simulated clusters: what they still fetch from members, and under random faults.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSeeds } from '../../test/support/seeds.ts';
import { partitionsCount } from './data.ts';
import { addUp, runScenario, type Totals } from './run.ts';
import { stageOfTakeover, takeoverCases } from './takeover-cases.ts';

type TakeoverStage = Awaited<ReturnType<typeof stageOfTakeover>>;

/** Replaces the node, and says how it has got its samples. */
async function replace(takeover: TakeoverStage): Promise<{ taken: number; inPieces: number; repaired: number }> {
  takeover.wipe();
  assert.deepEqual(await takeover.end(), []);
  const { fill, repair } = takeover.node()?.counters() ?? assert.fail();
  return { taken: fill.windowsTakenOver, inPieces: fill.pieceSamplesStored, repaired: repair.handoverSamplesReceived };
}

for (const [name, run] of Object.entries(takeoverCases)) {
  test(`promises are kept: ${name}`, async () => {
    for (const seed of testSeeds(4)) assert.deepEqual(await run(seed), [], `seed ${seed}`);
  });
}

test('objects that have the corrected values are taken over, and members send nothing', async () => {
  const takeover = await stageOfTakeover(1);
  await takeover.correct();
  await takeover.settle();
  takeover.move();
  assert.deepEqual(await replace(takeover), { taken: 1, inPieces: 0, repaired: 0 });
});

test('members send only the partition that was corrected after the move', async () => {
  const takeover = await stageOfTakeover(2);
  takeover.move();
  await takeover.correct();
  await takeover.settle();
  const inPieces = takeover.samples.length / partitionsCount - 2;
  assert.deepEqual(await replace(takeover), { taken: 1, inPieces, repaired: 0 });
});

test('a window is filled as usual if most of its partitions differ', async () => {
  const takeover = await stageOfTakeover(3);
  const { stage, samples, replaced } = takeover;
  stage.cluster.bucket?.set(stage.node(replaced).state.store.id, samples.slice(5));
  assert.deepEqual(await replace(takeover), { taken: 0, inPieces: samples.length, repaired: 0 });
});

test('clusters with a bucket keep every promise under faults', async () => {
  const totals: Totals = {};
  for (const seed of testSeeds(12)) {
    const outcome = await runScenario(seed, { plant: { hasBucket: true }, durationMs: 12_000 });
    addUp(totals, outcome);
    assert.deepEqual(outcome.violations, [], `seed ${seed}`);
  }
  assert.ok((totals.windowsTakenOver ?? 0) > 0, JSON.stringify(totals));
});

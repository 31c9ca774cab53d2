// Nodes take over the objects of their lost stores in simulated clusters: what they still fetch from members, and under random faults.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, TimbalaError } from '../../src/base/index.ts';
import { testSeeds } from '../../test/support/seeds.ts';
import { partitionsCount } from './data.ts';
import { runScenario } from './run.ts';
import { stageOfTakeover, takeoverCases } from './takeover-cases.ts';

type TakeoverStage = Awaited<ReturnType<typeof stageOfTakeover>>;

/** While the model settles the deletes of a new store, it also removes corrected values that arrive. They would be sent again. */
const afterSettling = { timing: { repairIntervalMs: 2000 } };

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
  const takeover = await stageOfTakeover(1, afterSettling);
  await takeover.correct();
  await takeover.settle();
  takeover.move();
  assert.deepEqual(await replace(takeover), { taken: 1, inPieces: 0, repaired: 0 });
});

test('members send only the partition that was corrected after the move', async () => {
  const takeover = await stageOfTakeover(3, afterSettling);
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

test('if a member has damage, another one proves the objects', async (t) => {
  const takeover = await stageOfTakeover(4);
  const { stage, replaced, node } = takeover;
  const [first] = stage.node(replaced).state.otherMembers;
  const damage = new TimbalaError('PART_CORRUPT', 'its index is damaged');
  const digestsOf = t.mock.method(stage.node(first?.name ?? '').state.store, 'digestsOf', () => Promise.reject(damage));
  takeover.move();
  takeover.wipe();
  assert.ok(await stage.cluster.world.runSettledUntil(() => node()?.counters().fill.windowsTakenOver === 1, minuteMs));
  digestsOf.mock.restore();
  assert.deepEqual(await takeover.end(), []);
});

test('clusters with a bucket keep every promise under faults, up to the first that takes a window over', async () => {
  for (const seed of testSeeds(200)) {
    const outcome = await runScenario(seed, { plant: { hasBucket: true }, durationMs: 12_000 });
    assert.deepEqual(outcome.violations, [], `npm run sim -- bucket ${seed} 1`);
    if (outcome.windowsTakenOver > 0) return;
  }
  assert.fail('no window was taken over');
});

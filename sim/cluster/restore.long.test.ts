// Pieces from outside in simulated clusters: their marks outlast a kill, and cost an undisturbed command no repair.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { sleep } from '../../src/ports/index.ts';
import { testSeeds } from '../../test/support/seeds.ts';
import { killedBetweenCommits, stageOfRestore } from './restore-cases.ts';
import type { Stage } from './stage.ts';

const isMarked = (stage: Stage, name: string): boolean => stage.node(name).state.marks.kinds().partitionsCount > 0;
const repairedCountOf = ({ cluster }: Stage): number =>
  cluster.nodes.reduce((sum, node) => sum + node.counters().repair.handoverSamplesReceived, 0);

test('a member that dies between the commits of a piece answers with it', async () => {
  for (const seed of testSeeds(12)) assert.deepEqual(await killedBetweenCommits(seed), [], `seed ${seed}`);
});

test('without the mark, it does not', async () => {
  assert.notDeepEqual(await killedBetweenCommits(3, { decisions: { marksOutsidePieces: () => false } }), []);
});

test('repair waits for a slow member while the command is at work, and the marks then go without it', async () => {
  const { stage, commitAt } = await stageOfRestore(1);
  const repairedCount = repairedCountOf(stage);
  const pieces = [await commitAt(stage.owner(0)), await commitAt(stage.owner(1))];
  for (let i = 0; i < 12; i++) {
    await stage.pass(10 * secondMs);
    for (const piece of pieces) piece.touch();
  }
  pieces.push(await commitAt(stage.owner(2)));
  for (const piece of pieces) piece.end(true);
  assert.equal(stage.cluster.unhealed(), undefined);
  assert.equal(repairedCountOf(stage), repairedCount);
  assert.deepEqual(stage.end(), []);
});

test('repair does not clear the mark of a piece whose commit takes long', async () => {
  const { stage, commitAt } = await stageOfRestore(1);
  const name = stage.owner(0);
  await commitAt(name, () => sleep(stage.node(name).state.clock, 50 * secondMs));
  assert.ok(isMarked(stage, name));
  await stage.cluster.world.runSettledUntil(() => stage.cluster.unhealed() === undefined, 5 * minuteMs);
  assert.equal(stage.cluster.unhealed(), undefined);
  assert.deepEqual(stage.end(), []);
});

test('a piece that all have committed leaves the marks that something else needs', async () => {
  const { stage, commitAt } = await stageOfRestore(1);
  const [name, other] = stage.owners as [string, string];
  const failed = await commitAt(name);
  (await commitAt(name)).end(true);
  assert.ok(isMarked(stage, name), 'another piece is open');
  failed.end(false);
  (await commitAt(name)).end(true);
  assert.ok(isMarked(stage, name), 'another piece has failed');

  const piece = await commitAt(other);
  await stage.finish(stage.node(other).backups.markAll());
  piece.end(true);
  assert.ok(isMarked(stage, other), 'the partition was marked meanwhile');
  stage.end();
});

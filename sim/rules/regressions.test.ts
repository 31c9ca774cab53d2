// The faults that the simulator of rules has found, each as a short history. stage.ts explains the times and the ranks.
import assert from 'node:assert/strict';
import { scenariosWith } from '../../test/support/old-bugs.ts';

const scenario = scenariosWith({
  'a pause that goes unnoticed': ['rules/runner.ts', 'this.#heartbeat.wasStepPaused()', 'false'],
  'an early slot that hides its outage': ['rules/failover/gaps.ts', 'slotMs === firstEarlyMs', 'false'],
  'a claim for a held slot': ['rules/runner.ts', "when === 'at-once'", "when === 'at-once' || phase === 'hold'"],
  'long work without a sign of life': ['rules/failover/heartbeat.ts', 'signsOfLife.extendTo(turn.slotAt(nowMs))', '0'],
  'a late sign of life': ['rules/failover/heartbeat.ts', 'wasHealthyAt(this.health, currentMs)', 'false'],
  'an acknowledged claim that counts as failed': [
    'rules/progress.ts',
    "isAcknowledged ? 'left' : 'failed'",
    "'failed'",
  ],
  'a poll with a read': ['rules/runner.ts', "chooseSlot(turn, awaited.view).kind === 'claimed-by-other'", 'false'],
  'completions in the write of the progress': ['rules/runner.ts', 'ownersCount > 1', 'false'],
  'owners that disagree about a slot': ['rules/evaluator.ts', 'agreed(group, rule, next, slotMs, this.#ports)', 'next'],
});

const { completionName } = await import('../../src/rules/index.ts');
const { RuleStage } = await import('./stage.ts');

scenario('a pause during a read of the progress is an outage', ['a pause that goes unnoticed'], async () => {
  const stage = await RuleStage.start({ highUntil: 0 });
  stage.hang(2);
  await stage.at(100, 'kill', 0);
  stage.beforeNext(1, 'read', () => stage.now('pause', 1, 2));
  stage.delaySamples(130, 250);
  await stage.at(250, 'resume', 1, 2);
  await stage.finish(590);
  assert.deepEqual(stage.notifications, []);
});

/** All owners are down from second 115 to 170. Then the first one reads the progress before the others do. */
async function afterShortOutage() {
  const stage = await RuleStage.start();
  await stage.at(115, 'kill', 0, 1, 2);
  stage.delaySamples(115, 170);
  for (const rank of [1, 2]) stage.beforeNext(rank, 'duty', () => stage.sleep(2));
  await stage.at(170, 'start', 0, 1, 2);
  return stage;
}

scenario('the next owner goes on with the hold of one that dies', ['an early slot that hides its outage'], async () => {
  const stage = await afterShortOutage();
  await stage.at(175, 'kill', 0);
  await stage.finish(470);
  assert.deepEqual(stage.notifications, ['60 firing', '170 firing', '190 firing', '310 firing', '430 firing']);
});

scenario('an owner that dies in its first held slot hides no outage', ['a claim for a held slot'], async () => {
  const stage = await afterShortOutage();
  stage.beforeNext(0, 'notify', () => stage.sleep(1).then(() => stage.now('kill', 0)));
  await stage.finish(470);
  assert.deepEqual(stage.notifications, ['60 firing', '172 firing', '172 firing', '250 firing', '370 firing']);
});

scenario('a restart during a slow catch-up holds no alert', ['long work without a sign of life'], async () => {
  const stage = await RuleStage.start({ machinesCount: 1, highUntil: 250 });
  // The slots 60 and 180, and then the skipped one between them.
  stage.slowDown(0, 130, 0, 150);
  await stage.at(315, 'kill', 0);
  stage.now('start', 0);
  await stage.finish(350);
  assert.deepEqual(stage.notifications, ['190 firing', '302 firing', '315 resolved']);
});

scenario('a catch-up that outlasts the turn of a standby is no outage', ['a late sign of life'], async () => {
  const stage = await RuleStage.start({ highUntil: 250 });
  stage.now('kill', 0);
  stage.hang(2);
  // The slots 60 and 240, and then the two between them. The last begins just after the slot 300, and before its turn.
  stage.slowDown(1, 190, 0, 40, 50);
  await stage.at(345, 'start', 0);
  await stage.finish(350);
  assert.deepEqual(stage.notifications, ['260 firing', '345 resolved']);
});

scenario('a slow query that fails is no outage', ['an acknowledged claim that counts as failed'], async () => {
  const stage = await RuleStage.start({ highUntil: 100 });
  stage.hang(1, 2);
  await stage.until(100);
  stage.beforeNext(0, 'query', () => stage.sleep(40).then(() => Promise.reject(new Error('the worker has ended'))));
  await stage.finish(175);
  assert.deepEqual(stage.notifications, ['60 firing', '170 resolved']);
});

scenario('a slot is done only with its completions', ['completions in the write of the progress'], async () => {
  const stage = await RuleStage.start({ highUntil: 0 });
  stage.beforeNext(0, 'finish', (writeProgress) => writeProgress().then(() => stage.now('kill', 0)));
  await stage.finish(170);
  assert.deepEqual([stage.secondsOf(completionName), stage.notifications], [[0, 0, 60, 60, 120, 120], []]);
});

scenario('a repeated slot does not fire a resolved alert again', ['owners that disagree about a slot'], async () => {
  const stage = await RuleStage.start({ machinesCount: 5, highUntil: 100 });
  await stage.until(100);
  // With two members away, the second owner's results may lack samples. By itself it would hold the alert.
  stage.beforeNext(0, 'finish', () => stage.now('kill', 0, 3));
  await stage.finish(170);
  assert.deepEqual(stage.notifications, ['60 firing', '120 resolved', '130 resolved']);
});

scenario(
  'a standby reads once in a turn while it waits, and still replaces a dead claimant',
  ['a poll with a read'],
  async () => {
    const stage = await RuleStage.start({ highUntil: 0 });
    stage.slowDown(0, 50);
    await stage.until(75);
    let isRead = false;
    stage.beforeNext(1, 'read', () => (isRead = true));
    await stage.until(79);
    assert.equal(isRead, false);
    await stage.at(81, 'kill', 0);
    await stage.finish(110);
  },
);

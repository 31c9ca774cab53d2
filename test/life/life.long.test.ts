// The first lives of `npm run life`, and a short one around a lost disk, with and without a planted bug.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mutants } from '../../sim/cluster/mutants.ts';
import { testSeeds } from '../support/seeds.ts';
import { type LifePlan, planOf, play, report } from './run.ts';

for (const seed of testSeeds(6)) {
  test(`the life of seed ${seed} keeps every promise`, async () => {
    const plan = planOf(seed);
    const played = await play(plan);
    assert.ok(!played.violation, report(plan, played));
  });
}

const aroundLostDisk: LifePlan = {
  birth: {
    seed: 1,
    nodesCount: 3,
    hasTenants: false,
    retentionDays: 3650,
    settings: { bucket: 'on', hasSchedule: false, hasRules: false, entry: undefined },
    secondSite: undefined,
  },
  steps: [
    { name: 'replaceNode', seed: 56 },
    { name: 'returnLostNode', seed: 1 },
    { name: 'removeLostStores', seed: 1 },
  ],
};

test('a disk is lost, replaced after a delete, found again, and removed from the bucket', async () => {
  const lines: string[] = [];
  const played = await play(aroundLostDisk, (line) => lines.push(line));
  assert.ok(!played.violation, report(aroundLostDisk, played));
  assert.match(played.story.join('\n'), /is lost; delete .*\n.* with its lost disk .*\n.* 1 lost stores are removed/);
  assert.ok(lines.some((line) => line.includes('window-taken-over')));
});

test('catches taken-over objects that bring deleted samples back', async () => {
  const planted = mutants['taken-over objects that bring deleted samples back']?.decisions;
  const { violation, begunCount } = await play({ ...aroundLostDisk, planted });
  assert.deepEqual([violation?.promise, begunCount], ['delete', 1], violation?.message);
});

// The first lives of `npm run trial -- life`, and short ones around a lost and a damaged disk, with and without a planted bug.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { casesCount, testSeeds } from '../support/seeds.ts';
import { type LifePlan, planOf, play, report } from './run.ts';

for (const seed of testSeeds(casesCount(2, 6))) {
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
  const planted = 'taken-over objects that bring deleted samples back';
  const { violation, begunCount } = await play({ ...aroundLostDisk, planted });
  assert.deepEqual([violation?.promise, begunCount], ['delete', 1], violation?.message);
});

const besideDamage = (nodesCount: number): LifePlan => ({
  birth: { ...aroundLostDisk.birth, nodesCount, settings: { ...aroundLostDisk.birth.settings, bucket: 'off' } },
  steps: [{ name: 'fillBesideDamage', seed: 1 }],
});

// Three nodes send their parts whole. Of four, each picks pages out of them.
for (const nodesCount of [3, 4]) {
  test(`one of ${nodesCount} nodes is filled while another has damaged pages`, async () => {
    const plan = besideDamage(nodesCount);
    const lines = new Array<string>();
    const played = await play(plan, (line) => lines.push(line));
    assert.ok(!played.violation, report(plan, played));
    assert.ok(lines.some((line) => line.includes('PART_CORRUPT')));
  });
}

test('catches a damaged page that is copied on', async () => {
  const { violation } = await play({ ...besideDamage(3), planted: 'a damaged page that is copied on' });
  assert.equal(violation?.promise, 'damage', violation?.message);
});

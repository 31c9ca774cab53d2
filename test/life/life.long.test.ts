// The first lives of `npm run life`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planOf, play, report } from './run.ts';

for (const seed of [1, 2, 3, 4, 5, 6]) {
  test(`the life of seed ${seed} keeps every promise`, async () => {
    const plan = planOf(seed);
    const played = await play(plan);
    assert.ok(!played.violation, report(plan, played));
  });
}

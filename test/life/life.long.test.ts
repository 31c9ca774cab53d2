// The first lives of `npm run life`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSeeds } from '../support/seeds.ts';
import { planOf, play, report } from './run.ts';

for (const seed of testSeeds(6)) {
  test(`the life of seed ${seed} keeps every promise`, async () => {
    const plan = planOf(seed);
    const played = await play(plan);
    assert.ok(!played.violation, report(plan, played));
  });
}

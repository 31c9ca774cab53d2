// Simulated clusters as in cluster.long.test.ts, but with the real peer connections and frames between the nodes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { casesCount, testSeeds } from '../../test/support/seeds.ts';
import { FramedNetwork } from './framed-links.ts';
import { addUp, runScenario, type Totals } from './run.ts';

const seedsCount = casesCount(4, 16);
const run = (seed: number) =>
  runScenario(seed, { durationMs: 20_000, plant: { network: (world) => new FramedNetwork(world) } });

test('clusters keep every promise with real peer connections, too', async (t) => {
  const totals: Totals = {};
  for (const seed of testSeeds(seedsCount)) {
    const outcome = await run(seed);
    addUp(totals, outcome);
    assert.deepEqual(outcome.violations, [], `seed ${seed} over frames`);
  }
  t.diagnostic(`${seedsCount} seeds: ${JSON.stringify(totals)}`);
  assert.ok((totals.samplesChecked ?? 0) > 1_000 * seedsCount);
  assert.ok((totals.framesCount ?? 0) > 1_000 * seedsCount);
});

test('the same seed gives the same trace, including every byte on the streams', async () => {
  assert.deepEqual(await run(2), await run(2));
});

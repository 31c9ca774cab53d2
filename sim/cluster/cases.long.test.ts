// Some simulated clusters under faults, and all cases. cluster.long.test.ts runs many more.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { agreementCases } from './agreement-cases.ts';
import { casesCount, testSeeds } from '../../test/support/seeds.ts';
import { cases } from './cases.ts';
import { takenForDeadByOne } from './gossip-cases.ts';
import { operatorCases } from './operator-cases.ts';
import { runScenario } from './run.ts';
import { voucherCases } from './voucher-cases.ts';

test('clusters keep every promise under faults', async () => {
  let samplesCount = 0;
  for (const seed of testSeeds(casesCount(4, 10))) {
    const { violations, samplesChecked } = await runScenario(seed, { durationMs: 12_000 });
    assert.deepEqual(violations, [], `npm run sim -- ${seed} 12`);
    samplesCount += samplesChecked;
  }
  // A simulation that checks hardly any samples proves nothing.
  assert.ok(samplesCount > 1000, `${samplesCount} samples`);
});

test('large reads that ask one owner keep them too, between bursts of faults', async () => {
  let readsCount = 0;
  for (const seed of testSeeds(20)) {
    const { violations, readsOfOneOwner } = await runScenario(seed, { hasCalmStretches: true });
    assert.deepEqual(violations, [], `npm run sim -- calm ${seed} 1`);
    readsCount += readsOfOneOwner;
    if (readsCount > casesCount(50, 300)) return;
  }
  assert.fail(`only ${readsCount} reads have asked one owner`);
});

test('the same seed gives the same trace', async () => {
  const run = (seed: number): ReturnType<typeof runScenario> => runScenario(seed, { durationMs: 8000 });
  const first = await run(3);
  assert.deepEqual(await run(3), first);
  assert.notEqual((await run(4)).traceHash, first.traceHash);
});

test('all written cases end without a violation', async () => {
  for (const [name, run] of Object.entries({
    ...cases,
    ...operatorCases,
    ...agreementCases,
    ...voucherCases,
    takenForDeadByOne,
  })) {
    for (const seed of testSeeds(casesCount(1, 3))) assert.deepEqual(await run(seed), [], `${name}, seed ${seed}`);
  }
});

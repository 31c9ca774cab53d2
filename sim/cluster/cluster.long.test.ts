// Many simulated clusters under faults, and all planted bugs, which the simulator must catch. Part of `npm run test:long`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSeeds } from '../../test/support/seeds.ts';
import { mutants } from './mutants.ts';
import { addUp, catchMutant, runScenario, type Totals } from './run.ts';

const seedsCount = 100;
const catchingSeedsMax = 80;

test('a hundred clusters keep every promise under faults', async (t) => {
  const totals: Totals = {};
  for (const seed of testSeeds(seedsCount).map((each) => 10_000 + each)) {
    const outcome = await runScenario(seed, { durationMs: 12_000 });
    addUp(totals, outcome);
    assert.deepEqual(outcome.violations, [], `npm run sim -- ${seed} 12`);
  }
  t.diagnostic(`${seedsCount} seeds: ${JSON.stringify(totals)}`);
  // A simulation that checks hardly any samples proves nothing.
  assert.ok((totals.samplesChecked ?? 0) > 300 * seedsCount);
  assert.ok((totals.correctionsChecked ?? 0) > seedsCount, 'what was written anew into deleted ranges was looked for');
  for (const event of [
    'crash',
    'join',
    'wipe',
    'remove',
    'decommission',
    'cut',
    'delete',
    'correction',
    'retention',
    'retention raised',
    'power loss',
    'copies started',
    'clone started',
    'delete refused',
    'delete repeated',
    'leaves in parallel',
    'leave taken back',
    'retention changed during growth',
    'older member',
    'readsEarly',
    'piecesStored',
    'piecesFailed',
    'delete during a fill',
    'crash during a fill',
    'owners changed during a fill',
  ]) {
    assert.ok((totals[event] ?? 0) > 0, `${event} happened`);
  }
});

for (const [name, mutant] of Object.entries(mutants)) {
  test(`catches ${name}`, async (t) => {
    const caught = await catchMutant(mutant, catchingSeedsMax);
    assert.ok(caught, `not caught within ${catchingSeedsMax} seeds`);
    t.diagnostic(caught);
  });
}

// A few of the edits that `npm run trial -- edit` compares with a real Prometheus: each kind at least once.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSeed } from '../../support/seeds.ts';
import { findPrometheus } from '../../support/servers.ts';
import { compareEdits } from './comparison.ts';

const kindsCount = 15;
const skip = !findPrometheus(3, false) && 'SKIPPED, NOT PROVED: no Prometheus 3 on PATH';

test('after edits of rule files, series and notifications agree with those of Prometheus', { skip }, async () => {
  const { differences, counts, courses } = await compareEdits({
    seed: testSeed,
    teamsCount: 20,
    roundsCount: 1,
    kindsCount,
    shortSeconds: 1,
  });
  assert.deepEqual(differences, []);
  assert.equal(counts.size, kindsCount, [...counts.keys()].join());
  assert.ok(courses.agreed > 0 && courses.interrupted > 0);
});

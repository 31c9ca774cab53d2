// The scenarios of cost with eight members. `npm run sim -- cost` also runs them with 30.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { figuresOf, isMissed } from './report.ts';
import { costScenarios } from './scenarios.ts';

for (const [name, scenario] of Object.entries(costScenarios)) {
  test(`eight members stay within their limits: ${name}`, async () => {
    assert.deepEqual((await figuresOf(scenario, 8)).filter(isMissed), []);
  });
}

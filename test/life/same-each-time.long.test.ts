// One short life, which also shows that a seed always gives the same life. `life.long.test.ts` has more.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planOf, play, report } from './run.ts';

test('a life of a single node keeps every promise, and is the same each time', async () => {
  const plan = planOf(34);
  const logs: string[][] = [[], []];
  for (const lines of logs) {
    const played = await play(plan, (line) => lines.push(line));
    assert.ok(!played.violation, report(plan, played));
  }
  assert.ok(logs[0]?.some((line) => line.includes('$ timbala restore')));
  assert.deepEqual(logs[0], logs[1]);
});

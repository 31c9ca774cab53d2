import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Steps } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import { runWithPauses } from './merge-pauses.ts';

test('a merge pauses every 250 ms, and after a longer pause it runs for as long as that took', async () => {
  let elapsedMs = 0;
  const pausesMs = [0, 1000];
  const pausedAtMs: number[] = [];
  const clock: Clock = {
    nowMs: () => elapsedMs,
    monotonicMs: () => elapsedMs,
    setTimer: (_delayMs, resume) => {
      pausedAtMs.push(elapsedMs);
      elapsedMs += pausesMs.shift() ?? 0;
      resume();
      return { cancel: () => {} };
    },
  };
  function* merge(): Steps<string> {
    for (let series = 0; series < 36; series++) {
      elapsedMs += 50;
      yield;
    }
    return 'merged';
  }
  assert.equal(await runWithPauses(clock, merge()), 'merged');
  assert.deepEqual(pausedAtMs, [250, 500, 2500, 2750]);
});

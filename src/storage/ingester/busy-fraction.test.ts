import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BusyFraction } from './busy-fraction.ts';

test('the share follows the work of the last seconds, and one long request does not make a half', () => {
  let nowMs = 1000;
  const busy = new BusyFraction({ monotonicMs: () => nowMs });
  const percentAfter = (times: number, workMs: number, pauseMs: number): number => {
    for (let i = 0; i < times; i++) {
      busy.measure(() => (nowMs += workMs));
      nowMs += pauseMs;
    }
    return Math.round(100 * busy.share);
  };
  assert.equal(percentAfter(1, 1000, 0), 28);
  assert.equal(percentAfter(3000, 7, 3), 70);
  assert.equal(percentAfter(3000, 1, 9), 10);
  assert.equal(percentAfter(1, 0, 10_000), 0);
});

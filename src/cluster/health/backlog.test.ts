import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Backlog } from './backlog.ts';

test('the time left follows from the pace of the last minute, and is not told without one', () => {
  const backlog = new Backlog();
  assert.deepEqual(backlog.status(0, 0, 500), { dueCount: 0, doneCount: 0, leftMs: undefined });
  assert.equal(backlog.status(1_000, 1_000, 500).leftMs, undefined, 'nothing is known of its pace');
  assert.deepEqual(backlog.status(11_000, 900, 600), { dueCount: 900, doneCount: 100, leftMs: 90_000 });
  // It stands still: after a minute nothing is left of the old pace.
  assert.equal(backlog.status(50_000, 900, 600).doneCount, 100);
  assert.equal(backlog.status(111_000, 900, 600).leftMs, undefined);
  assert.equal(backlog.status(112_000, 0, 1_500).doneCount, 0);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentSyncs } from './recent-syncs.ts';

test('an agreement is with one member, and ends with a change or with its time', () => {
  let nowMs = 0;
  const syncs = new RecentSyncs({ monotonicMs: () => nowMs }, 1000);
  syncs.note('a', 'old');
  nowMs = 999;
  assert.deepEqual([syncs.holds('a', 'old'), syncs.holds('a', 'new'), syncs.holds('b', 'old')], [true, false, false]);
  nowMs = 1000;
  assert.equal(syncs.holds('a', 'old'), false);
});

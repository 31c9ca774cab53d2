import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RowBoard } from './row-board.ts';

/** The owner's board, the same one as a helper sees it, and some offers in the order of the reads. */
function offered(count: number): { owner: RowBoard; helper: RowBoard; slots: number[] } {
  const owner = RowBoard.withSlots(count);
  const slots = Array.from({ length: count }, () => owner.claim() as number);
  for (const slot of slots) owner.offer(slot);
  return { owner, helper: new RowBoard(owner.memory), slots };
}

test('a helper takes the newest offer, and the owner takes back those that nobody has taken', () => {
  const { owner, helper } = offered(3);
  assert.equal(owner.claim(), undefined);
  assert.equal(helper.take(0), 2);
  assert.equal(owner.collect(0, 0), 'missing');
  assert.equal(helper.take(0), 1);
  assert.equal(helper.take(0), undefined);
  helper.bytesOf(2)[0] = 7;
  assert.deepEqual([helper.deliver(1, false), helper.deliver(2, true)], [true, true]);
  assert.deepEqual([owner.collect(1, 0), owner.collect(2, 0), owner.bytesOf(2)[0]], ['refused', 'delivered', 7]);
});

test('the slot of a late helper is not used again before that helper has let go of it', () => {
  const { owner, helper } = offered(1);
  assert.equal(helper.take(0), 0);
  assert.equal(owner.collect(0, 1), 'missing');
  owner.release(0);
  assert.deepEqual([helper.isAbandoned(0), owner.abandonedCount, owner.claim()], [true, 1, undefined]);
  assert.equal(helper.deliver(0, true), false);
  assert.deepEqual([owner.abandonedCount, owner.claim()], [0, 0]);
});

test('an offer that is released cannot be taken', () => {
  const { owner, helper, slots } = offered(2);
  for (const slot of slots) owner.release(slot);
  assert.equal(helper.take(0), undefined);
});

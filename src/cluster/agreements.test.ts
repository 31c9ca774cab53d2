import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Agreements } from './agreements.ts';

test('an agreement is with one member, and ends with a change or with its time', () => {
  let nowMs = 0;
  const agreements = new Agreements({ monotonicMs: () => nowMs }, 1000);
  agreements.note('a', 'old');
  nowMs = 999;
  assert.deepEqual(
    [agreements.holds('a', 'old'), agreements.holds('a', 'new'), agreements.holds('b', 'old')],
    [true, false, false],
  );
  nowMs = 1000;
  assert.equal(agreements.holds('a', 'old'), false);
});

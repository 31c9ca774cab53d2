import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { decideRetention, horizonOf, type RetentionDecision, type RetentionInput, sizeFloorMs } from './retention.ts';

const part = (id: number, maxTimeMs: number, sizeBytes: number): PartEntry => {
  const window = { level: 0, startMs: maxTimeMs - 10, endMs: maxTimeMs + 10, minTimeMs: maxTimeMs - 5 };
  return { id, ...window, maxTimeMs, seriesCount: 1, samplesCount: 1, sizeBytes, tombstoneSeq: 0 };
};
const never = Number.MIN_SAFE_INTEGER;
const input: RetentionInput = {
  parts: [part(3, 90 * dayMs, 10), part(1, 10 * dayMs, 10), part(2, 50 * dayMs, 10)],
  horizonMs: never,
  removableMs: never,
  mayShorten: true,
  presentMs: 100 * dayMs,
  lackedBytes: 0,
};
const idsOf = ({ obsolete }: RetentionDecision): number[] => obsolete.map(({ id }) => id);

test('the horizon follows the clock, but never passes what senders have stored or falls below the size horizon', () => {
  const limit = { retentionMs: 30 * dayMs, sizeHorizonMs: never, storedUntilMs: Number.POSITIVE_INFINITY };
  assert.equal(horizonOf(limit, 100 * dayMs), 70 * dayMs);
  assert.equal(horizonOf({ ...limit, storedUntilMs: 99 * dayMs }, 500 * dayMs), 69 * dayMs);
  assert.equal(horizonOf({ ...limit, storedUntilMs: 500 * dayMs }, 100 * dayMs), 70 * dayMs);
  assert.equal(horizonOf({ ...limit, sizeHorizonMs: 80 * dayMs }, 100 * dayMs), 80 * dayMs);
});

test('a part is removed when its last sample has rested, and stays hidden until then', () => {
  const hidden = { ...input, horizonMs: 60 * dayMs };
  assert.deepEqual(idsOf(decideRetention(hidden)), []);
  assert.deepEqual(idsOf(decideRetention({ ...hidden, removableMs: 50 * dayMs })), [1], 'a part at the edge stays');
  assert.equal(decideRetention({ ...hidden, removableMs: 60 * dayMs }).sizeHorizonMs, undefined);
});

test('the size limit removes the oldest parts and moves the horizon after them', () => {
  const decision = decideRetention({ ...input, sizeBytes: 15 });
  assert.deepEqual(idsOf(decision), [1, 2]);
  assert.equal(decision.sizeHorizonMs, 50 * dayMs + 1);
});

test('the size limit never moves the horizon into the future', () => {
  const decision = decideRetention({ ...input, sizeBytes: 5, presentMs: 60 * dayMs });
  assert.deepEqual([idsOf(decision), decision.sizeHorizonMs], [[1, 2], 50 * dayMs + 1]);
});

test('hidden parts make room for the size limit and for a full disk without moving the horizon', () => {
  const hidden = { ...input, horizonMs: 60 * dayMs };
  for (const need of [{ sizeBytes: 20 }, { lackedBytes: 1 }]) {
    const decision = decideRetention({ ...hidden, ...need });
    assert.deepEqual(idsOf(decision), [1]);
    assert.equal(decision.sizeHorizonMs, undefined);
  }
  assert.deepEqual(idsOf(decideRetention({ ...hidden, lackedBytes: 1000 })), [1, 2], 'the disk takes nothing else');
});

test('in a cluster, the size limit removes only hidden parts and reports how much more it would remove', () => {
  const hidden = { ...input, horizonMs: 20 * dayMs, sizeBytes: 15, mayShorten: false };
  assert.deepEqual(idsOf(decideRetention(hidden)), [1]);
  assert.ok(sizeFloorMs(hidden, never) > 50 * dayMs);
  assert.equal(sizeFloorMs({ ...hidden, sizeBytes: 20 }, never), Number.NEGATIVE_INFINITY);
});

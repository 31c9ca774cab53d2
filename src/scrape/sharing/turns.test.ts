// The target has an interval of 15 s, so turns are 2 s apart.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDiscarded, moveIfUnreached, nextMove, timingOf } from './turns.ts';

const intervalMs = 15_000;

test('an owner scrapes an open slot from its turn on, until half of the interval has passed', () => {
  for (const row of [
    [0, 0, 'open', 'scrape'],
    [1, 1999, 'open', 'wait-for-turn'],
    [1, 2000, 'open', 'scrape'],
    [2, 3999, 'begun', 'wait-for-turn'],
    [2, 4000, 'begun', 'wait-for-note'],
    [0, 0, 'begun', 'wait-for-note'],
    [1, 500, 'stored', 'leave'],
    [undefined, 7000, 'open', 'leave'],
    [0, 7500, 'open', 'scrape'],
    [0, 7501, 'open', 'missed'],
    [0, 7501, 'begun', 'leave'],
    [1, 7501, 'open', 'leave'],
    [0, -2000, 'open', 'wait-for-turn'],
    [0, -2001, 'open', 'leave'],
  ] as const) {
    const [rank, lateMs, stage, move] = row;
    assert.equal(nextMove({ intervalMs, rank, lateMs, stage }, false), move, row.join());
  }
});

test('a deputy does not wait for its turn, but for a scrape that has begun', () => {
  const moves = (['open', 'begun', 'stored'] as const).map((stage) =>
    nextMove({ intervalMs, rank: 2, lateMs: 0, stage }, true),
  );
  assert.deepEqual(moves, ['scrape', 'wait-for-note', 'leave']);
});

test('a target is down only after all owners have tried, and before its next slot', () => {
  for (const row of [
    [0, 5, 5999, 'open', 'wait-for-note'],
    [0, 5, 6000, 'open', 'store-down'],
    [1, 2005, 7499, 'open', 'wait-for-note'],
    [1, 2005, 7500, 'open', 'store-down'],
    [0, 10_000, 10_000, 'open', 'store-down'],
    [1, 12_000, 13_499, 'open', 'wait-for-note'],
    [0, 5, 3000, 'stored', 'leave'],
    [0, 5, 14_499, 'begun', 'wait-for-note'],
    [0, 5, 14_500, 'begun', 'store-down'],
    [0, 5, -1, 'open', 'store-down'],
  ] as const) {
    const [rank, failedLateMs, lateMs, stage, move] = row;
    assert.equal(moveIfUnreached({ intervalMs, rank, lateMs, stage }, failedLateMs), move, row.join());
  }
});

test('a timeout of 10 s is fair if the target had nine of them', () => {
  for (const row of [
    [false, 8000, 0, 8000, 'fair'],
    [false, 8001, 8000, 8000, 'too-late'],
    [true, 9000, 0, 9000, 'fair'],
    [true, 8999, 0, 8999, 'cut-short'],
    [true, 20_000, 12_000, 14_700, 'cut-short'],
  ] as const) {
    const [isTimedOut, durationMs, stalledMs, leftMs, timing] = row;
    assert.equal(timingOf({ isTimedOut, durationMs, stalledMs, leftMs, timeoutMs: 10_000 }), timing, row.join());
  }
});

test('every late answer is discarded, but only the first of the requests that are cut short', () => {
  for (const [previous, timing, expected] of [
    ['too-late', 'fair', false],
    ['too-late', 'too-late', true],
    ['fair', 'cut-short', true],
    ['cut-short', 'cut-short', false],
  ] as const)
    assert.equal(isDiscarded(timing, previous), expected, `${timing} after ${previous}`);
});

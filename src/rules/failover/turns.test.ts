// The group has a slot each minute, so turns are 10 s apart. All times are in seconds.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { begun, done, type ProgressRows, progressOf } from '../../../test/fixtures/rules/progress.ts';
import { AssertionFailure, minuteMs, secondMs } from '../../base/index.ts';
import { newestStoredIn, noRank } from '../progress.ts';
import {
  chooseSlot,
  finalStage,
  nextAction,
  type OwnerTurn,
  paceOf,
  turnOf,
  unknownPosition,
  whenToClaim,
} from './turns.ts';

const slots = { intervalMs: minuteMs, slotAt: (timeMs: number) => timeMs - (timeMs % minuteMs) };
const turnAt = (rank: number, now: number, areDead = [false, false, false]): OwnerTurn =>
  turnOf(slots, { rank, areDead }, now * secondMs);

test('a slot becomes due for one owner after the other', () => {
  for (const [rank, now, due, nextTurn] of [
    [0, 600, 600, 660],
    [1, 609, 540, 610],
    [1, 610, 600, 670],
    [2, 619, 540, 620],
    [2, 620, 600, 680],
  ] as const) {
    const { dueMs, nextTurnMs } = turnAt(rank, now, [true, true, true].with(rank, false));
    assert.deepEqual([dueMs / secondMs, nextTurnMs / secondMs], [due, nextTurn], `rank ${rank} at ${now}`);
  }
  assert.throws(() => turnAt(3, 600), AssertionFailure);
});

test('only the first owner evaluates without reading the progress, and only if it is in time', () => {
  for (const row of [
    ['handled', 540, 0, 609, 'normal', 'evaluate-due-slot'],
    ['handled', 540, 0, 610, 'normal', 'read-progress'],
    ['handled', 480, 0, 600, 'normal', 'read-progress'],
    ['handled', 540, 1, 610, 'normal', 'read-progress'],
    ['handled', 600, 0, 601, 'normal', 'catch-up'],
    ['handled', 600, 1, 601, 'normal', 'catch-up'],
    ['held', 600, 0, 630, 'hold', 'wait-for-hold'],
    ['held', 600, 1, 630, 'recovery', 'evaluate-due-slot'],
    ['held', 540, 1, 610, 'recovery', 'read-progress'],
  ] as const) {
    const [state, slot, rank, now, phase, action] = row;
    assert.equal(nextAction({ state, slotMs: slot * secondMs }, turnAt(rank, now), phase), action, row.join());
  }
  assert.equal(nextAction(unknownPosition, turnAt(0, 600), 'normal'), 'read-progress');
});

const unsent = (rank: number) => ({ stage: 'unsent', rank }) as const;
const claimed = { 540: done, 600: begun(0) };

/** An evaluation is written as its first open slot and its slot. */
const choices: Record<string, readonly [OwnerTurn, ProgressRows, string]> = {
  'a group that has never run begins with the due slot': [turnAt(0, 645), {}, '600 600'],
  'a slot that is done is left alone': [turnAt(1, 610), { 600: done }, 'nothing-due'],
  'a slot without an entry is taken over': [turnAt(1, 610), { 540: done }, '600 600'],
  'a claim makes the next owner wait': [turnAt(1, 610), claimed, 'claimed-by-other'],
  'a claim makes an earlier owner wait too': [turnAt(0, 660), { 540: done, 600: begun(2) }, 'claimed-by-other'],
  'the claim of a dead owner does not count': [turnAt(1, 610, [true, false, false]), claimed, '600 600'],
  'an owner does not wait for its own claim': [turnAt(0, 615), claimed, '600 600'],
  'a claim counts until it expires': [turnAt(1, 689), claimed, 'claimed-by-other'],
  'after an expired claim, the old slot is skipped': [turnAt(1, 690), claimed, '600 660'],
  'a claim expires later for a later owner': [turnAt(2, 690), claimed, 'claimed-by-other'],
  'a claim that was given up does not count': [turnAt(1, 610), { 600: { stage: 'left', rank: 0 } }, '600 600'],
  'a sign of life makes nobody wait': [turnAt(1, 610), { 540: done, 600: begun(noRank) }, '600 600'],
  'a sign of life ends no claim': [turnAt(1, 670), { ...claimed, 660: begun(noRank) }, 'claimed-by-other'],
  'the next owner repeats an unsent slot': [turnAt(1, 610), { 600: unsent(0) }, '600 600'],
  'an earlier owner does not repeat an unsent slot': [turnAt(0, 615), { 600: unsent(1) }, 'nothing-due'],
  'an owner that cannot send keeps no claim': [turnAt(1, 610), { 540: unsent(0), 600: begun(0) }, '600 600'],
};

for (const [name, [turn, rows, expected]] of Object.entries(choices)) {
  test(name, () => {
    const progress = progressOf(rows);
    const choice = chooseSlot(turn, { progress, storedMs: newestStoredIn(progress), last: undefined });
    const text =
      choice.kind === 'evaluate' ? `${choice.firstOpenMs / secondMs} ${choice.slotMs / secondMs}` : choice.kind;
    assert.equal(text, expected);
  });
}

test('slots of a short interval are taken in order, unless the owner is far behind or too slow', () => {
  const short = { intervalMs: 10_000, slotAt: (timeMs: number) => timeMs - (timeMs % 10_000) };
  for (const [now, duration, slot] of [
    [640, 10, 610],
    [641, 10, 640],
    [625, 11, 620],
  ] as const) {
    const turn = turnOf(short, { rank: 0, areDead: [false] }, now * secondMs);
    const last = { slotMs: 600_000, durationMs: duration * secondMs };
    const choice = chooseSlot(turn, { progress: new Map(), storedMs: last.slotMs, last });
    assert.deepEqual(choice, { kind: 'evaluate', slotMs: slot * secondMs, firstOpenMs: 610_000 });
  }
});

test('only a quick evaluation of the first owner delays its claim', () => {
  for (const [turn, phase, lateMs, usualMs, when] of [
    [turnAt(0, 600), 'normal', 50, 100, 1200],
    [turnAt(0, 600), 'normal', 50, 1200, 'at-once'],
    [turnAt(0, 602), 'recovery', 2000, 0, 'at-once'],
    [turnAt(1, 610), 'normal', 10_000, 100, 'at-once'],
    [turnAt(1, 610), 'hold', 10_000, 100, 'never'],
    [turnAt(0, 600, [false]), 'normal', 50, 5000, 'never'],
  ] as const)
    assert.equal(whenToClaim(turn, { phase, lateMs, usualMs }), when);
});

test('a slot is unsent only if a later owner can repeat it, and done only in the normal phase', () => {
  for (const [rank, phase, isSent, stage] of [
    [0, 'normal', true, 'done'],
    [0, 'hold', true, 'early'],
    [1, 'recovery', false, 'unsent'],
    [2, 'recovery', false, 'early'],
    [2, 'normal', false, 'done'],
  ] as const)
    assert.equal(finalStage(turnAt(rank, 620), phase, isSent), stage);
});

test('a group that is usually slow is overdue later, but stuck at the same time', () => {
  for (const [elapsed, usual, pace] of [
    [120, 1, 'in-time'],
    [121, 1, 'overdue'],
    [300, 100, 'in-time'],
    [600, 100, 'overdue'],
    [601, 500, 'stuck'],
  ] as const)
    assert.equal(paceOf(elapsed * secondMs, minuteMs, usual * secondMs), pace);
});

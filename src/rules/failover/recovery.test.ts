import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, secondMs } from '../../base/index.ts';
import {
  afterMissed,
  afterOutage,
  afterOwnEarlySlot,
  afterReadingEarlySlot,
  isOfWrongClock,
  mayCatchUp,
  oldestOwedMs,
  phaseAt,
} from './recovery.ts';

const endMs = 10 * dayMs;
const gapOf = (lengthMs: number) => ({ fromMs: endMs - lengthMs, untilMs: endMs });

test('the hold and the recovery grow with the outage, up to a limit', () => {
  for (const [outage, sourcesDelay, hold, recovery] of [
    [40, 0, 20, 80],
    [40, 30, 50, 80],
    [300, 0, 150, 600],
    [86_400, 0, 300, 600],
  ] as const) {
    const state = afterOutage({}, gapOf(outage * secondMs), sourcesDelay * secondMs);
    const phases = [hold - 1, hold, recovery - 1, recovery].map((second) => phaseAt(state, endMs + second * secondMs));
    assert.deepEqual(phases, ['hold', 'recovery', 'recovery', 'normal'], `${outage} s`);
  }
});

test('slow sources do not prolong the recovery, and a shorter outage does not shorten it', () => {
  const state = afterOutage({}, gapOf(minuteMs), hourMs);
  assert.equal(phaseAt(state, endMs + 2 * minuteMs), 'normal');
  assert.deepEqual(afterOutage(state, gapOf(40 * secondMs), 0), state);
});

test('a recovery that is joined counts from its first slot, and has no hold', () => {
  const state = afterReadingEarlySlot(afterReadingEarlySlot({}, endMs), endMs + minuteMs);
  const phases = [0, 269, 270].map((second) => phaseAt(state, endMs + second * secondMs));
  assert.deepEqual(phases, ['recovery', 'recovery', 'normal']);
});

test('missed slots are owed up to a limit, and so are early ones', () => {
  for (const [state, owedMs] of [
    [{}, undefined],
    [afterMissed({}, gapOf(minuteMs), hourMs), endMs - minuteMs],
    [afterMissed({}, gapOf(dayMs), hourMs), endMs - hourMs],
    [afterOwnEarlySlot({}, endMs), endMs],
    [afterMissed(afterOwnEarlySlot({}, endMs - hourMs), gapOf(minuteMs), hourMs), endMs - hourMs],
  ] as const)
    assert.deepEqual([oldestOwedMs(state), phaseAt(state, endMs)], [owedMs, 'normal']);
});

test('an owner leaves the catch-up to each living owner before it for a minute', () => {
  for (const [rank, areDead, minutes] of [
    [0, [false, false, false], 0],
    [2, [false, false, false], 2],
    [2, [true, false, false], 1],
    [1, [true, false, false], 0],
  ] as const) {
    const may = (lateMs: number) =>
      mayCatchUp({ normalFromMs: endMs }, { rank, areDead }, endMs + minutes * minuteMs + lateMs);
    assert.deepEqual([may(-1), may(0)], [false, true]);
  }
});

test('only a clock that was set back sees more than the longest recovery ahead', () => {
  const state = afterOutage({}, gapOf(dayMs), 0);
  assert.deepEqual([isOfWrongClock(state, endMs), isOfWrongClock(state, endMs - 1)], [false, true]);
});

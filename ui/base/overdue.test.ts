import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overdueAgeMs } from './overdue.ts';

test('work is overdue a minute after its interval, unless it has never run', () => {
  const last = '2026-03-01T12:00:00Z';
  const after = (seconds: number, intervalS: number) =>
    overdueAgeMs(last, intervalS, Date.parse(last) + seconds * 1000);
  assert.deepEqual([after(90, 30), after(91, 30), after(3_600, 3_600)], [undefined, 91_000, undefined]);
  assert.equal(overdueAgeMs('0001-01-01T00:00:00Z', 30, Date.parse(last)), undefined);
});

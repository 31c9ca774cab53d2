// The group has a slot each minute, and the runner has handled the one at second 600.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { begun, done, type ProgressRows, progressOf } from '../../../test/fixtures/rules/progress.ts';
import { minuteMs, secondMs } from '../../base/index.ts';
import { noRank } from '../progress.ts';
import { missedIn, outagesIn, type ProgressGap } from './gaps.ts';
import { afterPause, afterRead, type RunnerHealth, unproven } from './health.ts';

const since = (second: number): RunnerHealth => ({ state: 'healthy', sinceMs: second * secondMs });
const unbroken: RunnerHealth = { state: 'unbroken' };
const failed = { stage: 'failed', rank: 0 } as const;
const left = { stage: 'left', rank: 0 } as const;
const early = { stage: 'early', rank: 0 } as const;
const textOf = (gaps: readonly ProgressGap[]): string =>
  gaps.map(({ fromMs, untilMs }) => `${fromMs / secondMs}-${untilMs / secondMs}`).join();

const rows: Record<string, readonly [ProgressRows, now: number, RunnerHealth, missed: string, outages: string]> = {
  'slots that others have done are no gap': [{ 660: done, 720: done }, 730, since(730), '', ''],
  'a slot that is 30 s late is no outage': [{}, 690, since(690), '', ''],
  'a slot that is later is one': [{}, 691, since(691), '', '660-691'],
  'a node that was healthy sees no outage': [{ 780: done }, 790, since(0), '660-780', ''],
  'a group that was added has no outage': [{}, 900, unbroken, '', ''],
  'an outage ends when the node became healthy': [{}, 900, since(800), '', '660-800'],
  'an outage ends at a slot that is done': [{ 780: done }, 800, since(800), '660-780', '660-780'],
  'a claim may have been written an interval late': [{ 780: begun(1) }, 860, since(860), '', '660-850'],
  'a slow group has no outage': [{ 660: begun(0), 720: begun(noRank), 780: done }, 790, since(790), '660-780', ''],
  'a claim that was acknowledged shows work': [{ 660: left, 720: left }, 790, since(790), '', ''],
  'a claim that was not acknowledged shows none': [{ 660: failed, 720: failed }, 790, since(790), '', '660-790'],
  'a recovery shows an outage within one interval': [{ 660: early }, 710, since(710), '', '660-710'],
  'its later slots show no further one': [{ 660: early, 720: early }, 770, since(770), '', '660-720'],
};

for (const [name, [entries, now, health, missed, outages]] of Object.entries(rows)) {
  test(name, () => {
    const reading = { progress: progressOf(entries), handledMs: 600_000, intervalMs: minuteMs, nowMs: now * secondMs };
    assert.deepEqual([textOf(missedIn(reading)), textOf(outagesIn(reading, health))], [missed, outages]);
  });
}

test('without a position, nothing before the oldest entry is a gap', () => {
  const progress = progressOf({ 660: begun(0), 720: done });
  const reading = { progress, handledMs: undefined, intervalMs: minuteMs, nowMs: 730_000 };
  assert.deepEqual([textOf(missedIn(reading)), outagesIn(reading, since(730))], ['660-720', []]);
});

test('a read proves health, and a pause ends it', () => {
  for (const [health, read, paused] of [
    [unproven, since(9), unproven],
    [since(5), since(5), since(9)],
    [unbroken, unbroken, since(9)],
  ] as const)
    assert.deepEqual([afterRead(health, 9000), afterPause(health, 9000)], [read, paused]);
});

// What keeps repair from harm: its patience, and that nothing is sent twice.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { type ErrorCode, minuteMs, secondMs, TimbalaError, windowMs } from '../../base/index.ts';
import { cellKey } from '../contracts.ts';
import { MarksTable } from '../marks/index.ts';
import type { ClusterTiming } from '../timing.ts';
import { Backoff } from './backoff.ts';
import { LateWrites } from './late-writes.ts';
import { Leases } from './leases.ts';

test('an owner that does not respond is asked less and less often, one that answered soon again', async () => {
  const clock = new SimClock(0);
  const backoff = new Backoff(clock, 10 * secondMs, (name) => (name === 'dead' ? false : undefined));
  const restOf = async (name: string, code: ErrorCode): Promise<number> => {
    backoff.failed(name, new TimbalaError(code, ''));
    const startedMs = clock.monotonicMs();
    while (backoff.isWaiting(name)) await clock.advance(100);
    return clock.monotonicMs() - startedMs;
  };
  assert.equal(await restOf('a', 'PEER_CHANGED'), 500);
  assert.equal(await restOf('a', 'PEER_TIMEOUT'), 10_000);
  assert.equal(await restOf('a', 'PEER_TIMEOUT'), 20_000);
  assert.equal(await restOf('a', 'PEER_BUSY'), 500);
  for (let times = 0; times < 5; times++) await restOf('a', 'PEER_TIMEOUT');
  assert.equal(await restOf('a', 'PEER_TIMEOUT'), 160_000);
  assert.equal(await restOf('dead', 'PEER_TIMEOUT'), 160_000);
  backoff.failed('a', new TimbalaError('PEER_TIMEOUT', ''));
  backoff.succeeded('a');
  assert.ok(!backoff.isWaiting('a'));
});

test('a partition is filled by one node at a time, until it has ended, sends nothing or owners change', async () => {
  const clock = new SimClock(0);
  const leases = new Leases(clock, minuteMs);
  const grant = (): void => {
    leases.heard('a');
    leases.grant(7, 'a', 'view');
  };
  grant();
  assert.equal(leases.holder(7, 'b', 'view'), 'a');
  assert.equal(leases.holder(7, 'a', 'view'), undefined);
  assert.equal(leases.holder(8, 'b', 'view'), undefined);
  leases.end(7, 'b');
  assert.equal(leases.holder(7, 'b', 'view'), 'a');
  leases.end(7, 'a');
  assert.equal(leases.holder(7, 'b', 'view'), undefined);
  grant();
  assert.equal(leases.holder(7, 'b', 'another view'), undefined);
  grant();
  await clock.advance(minuteMs + 1);
  assert.equal(leases.holder(7, 'b', 'view'), undefined, 'it was silent');
  grant();
  for (let minutes = 0; minutes < 11; minutes++) {
    await clock.advance(minuteMs);
    leases.heard('a');
    assert.equal(leases.holder(7, 'b', 'view'), 'a');
  }
  await clock.advance(minuteMs);
  leases.heard('a');
  assert.equal(leases.holder(7, 'b', 'view'), undefined, 'busy with others for too long');
});

test('marks of whole partitions rest while an import renews them, but not for ever', async () => {
  const clock = new SimClock(0);
  const marks = new MarksTable();
  const late = new LateWrites(clock, {
    lateWritePauseMs: 5 * secondMs,
    lateWritePauseMsMax: minuteMs,
  } as ClusterTiming);
  const importFor = async (seconds: number): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      marks.markWritten(Float64Array.from({ length: 40 }, (_, index) => cellKey(7, index * windowMs)));
      late.look(marks.layers());
      await clock.advance(secondMs);
    }
  };
  await importFor(120);
  assert.ok(late.rests(undefined));
  await clock.advance(5 * secondMs);
  assert.ok(!late.rests(undefined), 'the import has paused');
  await importFor(601);
  assert.ok(!late.rests(undefined), 'ten minutes have passed');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { silentLog } from '../../../sim/silent-log.ts';
import { minuteMs, secondMs, TimbalaError } from '../../base/index.ts';
import type { Log } from '../../ports/index.ts';
import { RepairFailures } from './failures.ts';

test('a failure that repeats is logged once a minute, and forgotten when it has not come for five', async () => {
  const clock = new SimClock(0);
  const warnings: unknown[] = [];
  const ignore = (): void => {};
  const warn: Log['warn'] = (event, fields) => void warnings.push([event, fields]);
  const log: Log = { debug: ignore, info: ignore, warn, error: ignore, child: () => log };
  const failures = new RepairFailures(clock, log);
  const error = new TimbalaError('DISK_IO', 'a read has failed');
  for (let second = 0; second < 330; second++) {
    failures.note('b', error);
    await clock.advance(secondMs);
  }
  const failure = { owner: 'b', reason: error.message };
  assert.deepEqual(warnings, Array(5).fill(['repair-failed', failure]));
  assert.deepEqual(failures.lasting(), [failure]);

  await clock.advance(5 * minuteMs);
  failures.note('b', error);
  assert.deepEqual(failures.lasting(), []);
});

test('timeouts last only while no comparison with that owner succeeds', async () => {
  const clock = new SimClock(0);
  const failures = new RepairFailures(clock, silentLog);
  const error = new TimbalaError('PEER_TIMEOUT', 'no answer');
  for (let minute = 0; minute < 6; minute++) {
    await clock.advance(minuteMs);
    for (const owner of ['b', 'c']) failures.note(owner, error);
    if (minute === 3) failures.succeeded('c');
  }
  assert.deepEqual(failures.lasting(), [{ owner: 'b', reason: error.message }]);
});

test('a stop that interrupts repair is no warning, but a thread that keeps dying is a lasting failure', async () => {
  const clock = new SimClock(0);
  const warnings: string[] = [];
  const failures = new RepairFailures(clock, { ...silentLog, warn: (event) => void warnings.push(event) });
  const error = new TimbalaError('RPC_CLOSED', 'the replica worker has ended');
  failures.note(undefined, error);
  assert.equal(warnings.length, 0);
  for (let minute = 0; minute < 5; minute++) {
    await clock.advance(minuteMs);
    failures.note(undefined, error);
  }
  assert.equal(warnings.length, 5);
  assert.deepEqual(failures.lasting(), [{ owner: undefined, reason: error.message }]);
});

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { minuteMs, secondMs } from '../../base/index.ts';
import type { LogFields } from '../../ports/index.ts';
import { FailingWork, watchedWork } from './failing-work.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';

function watch() {
  const clock = new SimClock(1_700_000_000_000);
  const work = new FailingWork(clock);
  const log = work.watching(new TestLog()).child({});
  const fail = async (event: string, fields: LogFields, count: number, pauseMs: number): Promise<void> => {
    for (let index = 0; index < count; index++) {
      if (index > 0) await clock.advance(pauseMs);
      log.debug(event, fields);
    }
  };
  return { clock, fail, shown: () => work.problems().map(({ what }) => what) };
}

test('work is a problem from its third failure on, until it has not failed for a while', async () => {
  const { clock, fail, shown } = watch();
  await fail('log-write-failed', { reason: 'DISK_IO: an old reason' }, 2, 10 * secondMs);
  assert.deepEqual(shown(), []);
  await clock.advance(10 * secondMs);
  await fail('log-write-failed', { reason: 'DISK_IO: größe' }, 1, 0);
  assert.match(shown().join(), /keeps failing: DISK_IO: größe\.$/);
  await clock.advance(minuteMs);
  assert.deepEqual(shown(), []);
  await fail('log-write-failed', { reason: 'once more' }, 1, 0);
  assert.deepEqual(shown(), []);
});

test('a flush that fails and a wrong rewrite are problems at once', async () => {
  const { clock, fail, shown } = watch();
  await fail('flush-failed', { reason: 'DISK_IO: größe' }, 1, 0);
  assert.deepEqual(shown(), ['Writing recent samples to data files has failed: DISK_IO: größe.']);
  await fail('rewrite-mismatch', { reason: 'a series' }, 1, 0);
  await clock.advance(60 * minuteMs);
  assert.match(shown().join(), /^Rewritten samples failed verification.*: a series\.$/);
});

test('a burst, failures now and then, and a member that is away are no such problem', async () => {
  const { fail, shown } = watch();
  await fail('log-write-failed', { reason: 'DISK_IO: a burst' }, 100, 10);
  assert.deepEqual(shown(), []);
  await fail('self-scrape-failed', { reason: 'LANE_BUSY: now and then' }, 10, 2 * minuteMs);
  assert.deepEqual(shown(), []);
  await fail('hello-failed', { peer: 'b', reason: 'PEER_UNREACHABLE: refused' }, 60, secondMs);
  assert.deepEqual(shown(), []);
  await fail('hello-failed', { peer: 'b', reason: `PEER_FAILED: ${'long '.repeat(500)}` }, 60, secondMs);
  assert.match(shown().join(), /^Exchanging the cluster state keeps failing: with b, PEER_FAILED: long long/);
});

test('the program logs each event that is watched', () => {
  const files = globSync(join(import.meta.dirname, '../../**/*.ts')).filter(
    (file) => !/failing-work|\.test\./.test(file),
  );
  const sources = files.map((file) => readFileSync(file, 'utf8')).join('');
  for (const event of watchedWork.keys()) assert.ok(sources.includes(`('${event}'`), event);
});

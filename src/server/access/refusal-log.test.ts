import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { minuteMs } from '../../base/index.ts';
import type { HttpRequest } from '../../ports/index.ts';
import { RefusalLog } from './refusal-log.ts';

test('a flood of refusals has a bounded number of lines, which count all of it and hide no other client', async () => {
  const clock = new SimClock(0);
  const log = new TestLog();
  const refusals = new RefusalLog(clock, log);
  const refuse = (clientAddress: string): void =>
    refusals.note({ clientAddress, path: '/login', header: () => undefined } as unknown as HttpRequest, {
      user: '',
      reason: 'wrong',
    });
  const counts = (): unknown[] => log.lines.splice(0).map(({ fields }) => fields['requestsCount']);
  for (let i = 0; i < 1000; i++) refuse('flood');
  refuse('other');
  assert.deepEqual(counts(), [1, 1]);
  await clock.advance(minuteMs);
  assert.deepEqual(counts(), [999]);
  await clock.advance(minuteMs);
  for (let i = 0; i < 1000; i++) refuse(`${i}`);
  assert.equal(counts().length, 61);
  refusals.close();
  assert.deepEqual(counts(), [939]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../sim/clock.ts';
import { minuteMs } from '../base/index.ts';
import { AnonymousClients } from './anonymous-clients.ts';

test('closing is called safe only after ten minutes without an anonymous program', async () => {
  const clock = new SimClock(0);
  const clients = new AnonymousClients(clock);
  const text = (): string => JSON.stringify(clients.problem());
  assert.doesNotMatch(text(), /safe/);
  await clock.advance(9 * minuteMs);
  for (let host = 1; host <= 30; host++) clients.note(`10.0.0.${host}`, 'write');
  await clock.advance(9 * minuteMs);
  assert.match(text(), /10\.0\.0\.30 \(write\) and others/);
  assert.doesNotMatch(text(), /safe/);
  await clock.advance(2 * minuteMs);
  assert.match(text(), /safe to remove --allow-anonymous/);
});

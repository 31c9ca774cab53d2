import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { kib, minuteMs } from '../../base/index.ts';
import type { ResultOrder } from '../../rules/index.ts';
import { HeldResults } from './held-results.ts';

function start(bytesMax = 100 * kib) {
  const clock = new SimClock(0);
  const passed = [] as string[];
  const held = new HeldResults(clock, bytesMax, ({ order }) => passed.push(`${order?.kind} ${order?.timeMs}`));
  const write = (kind: ResultOrder['kind'], timesMs: readonly number[], group = 'a'): void => {
    for (const timeMs of timesMs) {
      const order = { group, kind, timeMs, patienceMs: minuteMs };
      held.take({ tenant: 'default', isOfRules: true, packed: [new Uint8Array(kib)], order });
    }
  };
  return { clock, held, passed, write };
}

test('newer results wait for the owed ones, which also replace those of their own slot', () => {
  const { passed, write } = start();
  write('ahead', [2, 3, 5]);
  write('in-order', [9], 'other');
  write('owed', [1, 2, 4]);
  write('in-order', [6]);
  assert.deepEqual(passed, ['in-order 9', 'owed 1', 'owed 2', 'ahead 2', 'ahead 3', 'owed 4', 'ahead 5', 'in-order 6']);
});

test('a group that never catches up waits only once', async () => {
  const { clock, passed, write } = start();
  write('ahead', [1, 2]);
  await clock.advance(minuteMs);
  write('ahead', [3]);
  write('in-order', [4]);
  write('ahead', [6]);
  assert.deepEqual(passed, ['ahead 1', 'ahead 2', 'ahead 3', 'in-order 4']);
});

test('neither a lack of room nor a stop loses a result', () => {
  const { held, passed, write } = start(3 * kib);
  write('ahead', [1, 2, 3]);
  write('ahead', [7], 'other');
  assert.deepEqual(passed, ['ahead 1', 'ahead 2', 'ahead 3']);
  held.releaseAll();
  assert.equal(passed.at(-1), 'ahead 7');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../../sim/world.ts';
import { queriesWaitingMax } from '../bounds.ts';
import { QueryGate } from './gate.ts';
import { Places } from './places.ts';

test('a free place goes to the tenant that has the fewest, and equal ones take turns', () => {
  const order = (countMax: number): string => {
    const places = new Places(countMax);
    const inside: string[] = [];
    for (const tenant of 'aaaaaabbc') {
      if (places.take(tenant)) inside.push(tenant);
      else places.wait({ tenant, admit: () => void inside.push(tenant) });
    }
    for (const tenant of inside) places.free(tenant);
    assert.deepEqual([places.takenCount, places.waitingCount], [0, 0]);
    return inside.join('');
  };
  assert.equal(order(1), 'aabcabaaa');
  assert.equal(order(3), 'aaabcabaa');
});

test('a tenant that has filled the queue gives way to another, but not to itself', async () => {
  const gate = new QueryGate(new SimWorld(1).clock, 1);
  const never = new Promise<void>(() => {});
  const leave = await gate.enter(never, 'a');
  const flood = Array.from({ length: queriesWaitingMax }, () => gate.enter(never, 'a'));
  await assert.rejects(gate.enter(never, 'a'), /QUERY_QUEUE_FULL/);
  const other = gate.enter(never, 'b');
  await assert.rejects(flood.at(-1) ?? never, /QUERY_QUEUE_FULL/);
  leave();
  (await flood[0])?.();
  await other;
  assert.equal(gate.waitingCount, queriesWaitingMax - 2);
});

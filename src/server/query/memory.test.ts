// The budget of a member with both its sides. The workers run in this thread.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { mib, present, secondMs } from '../../base/index.ts';
import { createInlineChannel, type Workers } from '../../ports/index.ts';
import type { QueryBudgetPlan } from '../memory-plan.ts';
import { QueryBudget } from './budget.ts';
import type { MemoryUse } from './ledger.ts';
import { QueryMemory, SharedQueryControl } from './memory.ts';
import type { Allowance } from './protocol.ts';

/** Large queries of clients have 750 MiB together. */
const queryBudget: QueryBudgetPlan = {
  bytesMax: 1000 * mib,
  reservedBytes: { client: 50 * mib, rule: 100 * mib, read: 100 * mib },
  forSmallBytes: 50 * mib,
  queryBytesMax: 700 * mib,
  answerBytesMax: 700 * mib,
  threadBytesMax: 800 * mib,
  shareBytesMax: 200 * mib,
};
const crowded = /QUERY_TOO_MUCH_MEMORY: this query and the other running queries/;
const never = new Promise<void>(() => {});

class Thread {
  readonly memory: QueryMemory;
  readonly unread: SharedQueryControl[] = [];
  readonly death = Promise.withResolvers<void>();
  collectionsCount = 0;

  constructor(budget: QueryBudget) {
    const ports = { collectGarbage: () => void this.collectionsCount++ };
    const giveUp = (): boolean => {
      this.unread[0]?.release();
      return this.unread.shift() !== undefined;
    };
    let memory: QueryMemory | undefined;
    const spawn: Workers['spawn'] = (_role, start, channels = {}) => {
      memory = new QueryMemory({ start, channels, ports }, giveUp);
      return { channel: createInlineChannel()[0], ended: this.death.promise, interrupt() {}, async terminate() {} };
    };
    budget.sharedBy({ spawn, createChannel: createInlineChannel }).spawn('query', { memory: { queryBudget } });
    this.memory = present(memory, 'the memory of the worker');
  }

  take(countMib: number, use: MemoryUse = 'client', allowance: Allowance = 'all'): SharedQueryControl {
    const control = new SharedQueryControl({ use, allowance }, this.memory);
    control.addBytes(countMib * mib);
    return control;
  }
}

function stage() {
  const clock = new SimClock(0);
  const budget = new QueryBudget(clock, queryBudget);
  return { clock, budget, one: new Thread(budget), other: new Thread(budget) };
}

test('large queries of all threads share the budget, and leave room for small ones, rules and other members', () => {
  const { one, other } = stage();
  one.take(700);
  other.take(50);
  assert.throws(() => other.take(5), crowded);
  for (let i = 0; i < 25; i++) other.take(2);
  assert.throws(() => other.take(1), crowded);
  other.take(100, 'rule');
  const read = other.memory.forAnswer('all');
  read.addBytes(100 * mib);
  assert.throws(() => read.addBytes(mib), { code: 'STORE_BUSY' });
  assert.throws(() => read.addBytes(601 * mib), { code: 'READ_TOO_LARGE' });
});

test('a refused request counts nothing, so a query can go on with less', () => {
  const { one, other } = stage();
  other.take(400);
  const control = one.take(0);
  assert.throws(() => control.addBytes(701 * mib), /more than 700 MiB for intermediate results/);
  assert.equal(control.wasCrowded, false);
  assert.throws(() => control.addBytes(351 * mib), crowded);
  assert.equal(control.wasCrowded, true);
  control.addBytes(350 * mib);
});

test('a thread takes no more than its heap holds, and a further worker only its share', () => {
  const { one, other } = stage();
  assert.throws(() => other.take(201, 'client', 'share'), crowded);
  one.take(700);
  assert.throws(() => one.take(101, 'rule'), crowded);
  other.take(101, 'rule');
});

test('released memory counts until it is collected, which happens if the budget runs short', async () => {
  const { one, other, clock } = stage();
  one.take(400).release();
  await clock.advance(1);
  assert.throws(() => other.take(400), crowded);
  other.take(200).release();
  await clock.advance(1);
  assert.deepEqual([one.collectionsCount, other.collectionsCount], [1, 1]);
  other.take(700);
});

test('a long query may use the budget many times over, and small queries cause no collection', () => {
  const { one, other } = stage();
  for (let i = 0; i < 1000; i++) other.take(4).release();
  const control = one.take(0);
  for (let i = 0; i < 100; i++) for (const count of [75 * mib, -75 * mib]) control.addBytes(count);
  assert.deepEqual([one.collectionsCount, other.collectionsCount], [9, 0]);
});

test('what a query counts after its end does not stay in the budget', () => {
  const { one, other } = stage();
  const ended = one.take(1);
  ended.release();
  ended.addBytes(100 * mib);
  other.take(700);
});

test('the memory of a thread that has died is free', async () => {
  const { one, other, clock } = stage();
  one.take(700);
  one.death.resolve();
  await clock.advance(1);
  other.take(700);
});

test('unread answers give way as far as necessary, also to a query that waits in another thread', async () => {
  const { one, other, budget, clock } = stage();
  one.unread.push(one.take(240), one.take(240), one.take(240));
  one.take(200).release();
  assert.equal(one.unread.length, 2);
  const waiting = budget.inTurn('shop', never, async () => other.take(700, 'client', 'turn'));
  await clock.runUntil(waiting);
});

test('rules go first, tenants take turns, and only small queries overtake those that wait', async () => {
  const { one, other, budget, clock } = stage();
  const running = one.take(300);
  const order: string[] = [];
  const work = (name: string, use: MemoryUse) => async (): Promise<void> => {
    other.take(700, use, 'turn').release();
    order.push(name);
  };
  for (const tenant of ['shop', 'shop', 'shop', 'shop', 'search'])
    void budget.inTurn(tenant, never, work(tenant, 'client'));
  await clock.advance(secondMs);
  assert.throws(() => other.take(100), crowded);
  other.take(4).release();
  void budget.inUrgentTurn('quick', 'shop', work('rule', 'rule'));
  running.release();
  await clock.advance(secondMs);
  assert.deepEqual(order, ['rule', 'shop', 'shop', 'search', 'shop', 'shop']);
  one.take(700);
});

test('reads of other members do not wait for the end of a query, which may be waiting for those members', async () => {
  const { one, budget, clock } = stage();
  one.take(700);
  let begunCount = 0;
  for (let i = 0; i < 10; i++) void budget.inUrgentTurn('read', '', async () => begunCount++);
  await clock.advance(secondMs);
  assert.equal(begunCount, 0);
  await clock.advance(3 * secondMs);
  assert.equal(begunCount, 10);
});

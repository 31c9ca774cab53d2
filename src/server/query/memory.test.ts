// The budget of a member with both its sides. The workers run in this thread.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { schedulerOver } from '../../../test/fixtures/server/scheduler.ts';
import { mib, present, secondMs } from '../../base/index.ts';
import { createInlineChannel, type Workers } from '../../ports/index.ts';
import type { Job, MemoryLimit, MemoryUse } from '../../scheduler/index.ts';
import type { QueryBudgetPlan } from '../common/memory-plan.ts';
import type { QueryBudget } from './budget.ts';
import { QueryMemory, SharedQueryControl } from './memory.ts';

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
const refused = /QUERY_TOO_MUCH_MEMORY: this query and the other running queries/;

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

  take(countMib: number, use: MemoryUse = 'client', memoryLimit: MemoryLimit = 'free'): SharedQueryControl {
    const control = new SharedQueryControl({ use, memoryLimit }, this.memory);
    control.addBytes(countMib * mib);
    return control;
  }
}

function stage() {
  const clock = new SimClock(0);
  const { budget, scheduler } = schedulerOver(clock, queryBudget);
  /** The first attempt of the job finds too little memory, and `work` is its second. */
  const retry = async (job: Job, work: () => unknown): Promise<void> => {
    const ticket = scheduler.submit(job);
    await ticket.decision;
    assert.equal((await ticket.outOfMemory()).kind, 'start');
    work();
    ticket.end();
  };
  return { clock, retry, one: new Thread(budget), other: new Thread(budget) };
}

test('large queries of all threads share the budget, and leave room for small ones, rules and other members', () => {
  const { one, other } = stage();
  one.take(700);
  other.take(50);
  assert.throws(() => other.take(5), refused);
  for (let i = 0; i < 25; i++) other.take(2);
  assert.throws(() => other.take(1), refused);
  other.take(100, 'rule');
  const read = other.memory.forAnswer('free');
  read.addBytes(100 * mib);
  assert.throws(() => read.addBytes(mib), { code: 'MEMORY_REFUSED' });
  assert.throws(() => read.addBytes(601 * mib), { code: 'READ_TOO_LARGE' });
});

test('a refused request counts nothing, so a query can go on with less', () => {
  const { one, other } = stage();
  other.take(400);
  const control = one.take(0);
  assert.throws(() => control.addBytes(701 * mib), /more than 700 MiB for intermediate results/);
  assert.equal(control.wasRefused, false);
  assert.throws(() => control.addBytes(351 * mib), refused);
  assert.equal(control.wasRefused, true);
  control.addBytes(350 * mib);
});

test('a thread takes no more than its heap holds, and a further worker only its share', () => {
  const { one, other } = stage();
  assert.throws(() => other.take(201, 'client', 'share'), refused);
  one.take(700);
  assert.throws(() => one.take(101, 'rule'), refused);
  other.take(101, 'rule');
});

test('released memory counts until it is collected, which happens if the budget runs short', async () => {
  const { one, other, clock } = stage();
  one.take(400).release();
  await clock.advance(1);
  assert.throws(() => other.take(400), refused);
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
  const { one, other, retry, clock } = stage();
  one.unread.push(one.take(240), one.take(240), one.take(240));
  one.take(200).release();
  assert.equal(one.unread.length, 2);
  const waiting = retry({ kind: 'query', tenant: 'shop' }, () => other.take(700, 'client', 'reserved'));
  await clock.runUntil(waiting);
});

test('rules go first, tenants take turns, and only small queries overtake those that wait', async () => {
  const { one, other, retry, clock } = stage();
  const running = one.take(300);
  const order: string[] = [];
  const work = (name: string, use: MemoryUse) => (): void => {
    other.take(700, use, 'reserved').release();
    order.push(name);
  };
  for (const tenant of ['shop', 'shop', 'shop', 'shop', 'search'])
    void retry({ kind: 'query', tenant }, work(tenant, 'client'));
  await clock.advance(0);
  await clock.advance(secondMs);
  assert.throws(() => other.take(100), refused);
  other.take(4).release();
  void retry({ kind: 'quick-rule', tenant: 'shop' }, work('rule', 'rule'));
  await clock.advance(0);
  running.release();
  await clock.advance(secondMs);
  assert.deepEqual(order, ['rule', 'shop', 'shop', 'search', 'shop', 'shop']);
  one.take(700);
});

test('reads of other members do not wait for the end of a query, which may be waiting for those members', async () => {
  const { one, retry, clock } = stage();
  one.take(700);
  let begunCount = 0;
  for (let i = 0; i < 10; i++) void retry({ kind: 'read', replicaBusyMs: 0 }, () => begunCount++);
  await clock.advance(0);
  await clock.advance(secondMs);
  assert.equal(begunCount, 0);
  await clock.advance(3 * secondMs);
  assert.equal(begunCount, 10);
});

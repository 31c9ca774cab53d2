import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { RpcPeer } from '../../base/index.ts';
import { createInlineChannel } from '../../ports/index.ts';
import { HelpDispatch } from './help-dispatch.ts';
import { QueryProgress } from './progress.ts';
import type { HelpCall, QueryHandlers } from './protocol.ts';

/** It helps until the test lets it deliver. */
class ScriptedWorker {
  readonly peer: RpcPeer<QueryHandlers>;
  readonly delivered = Promise.withResolvers<number>();
  #recall: QueryProgress | undefined;

  constructor() {
    const [ownEnd, workerEnd] = createInlineChannel();
    this.peer = new RpcPeer(ownEnd);
    void new RpcPeer(workerEnd, {
      help: ({ recall }: HelpCall) => ((this.#recall = new QueryProgress(recall)), this.delivered.promise),
    });
  }

  get state(): string {
    return this.#recall ? (this.#recall.isCancelled ? 'recalled' : 'helps') : 'idle';
  }
}

const wanted = (count: number) => ({ board: new SharedArrayBuffer(0), round: 0, count });
const workers = (count: number): ScriptedWorker[] => Array.from({ length: count }, () => new ScriptedWorker());
const statesOf = (all: readonly ScriptedWorker[]): string => all.map(({ state }) => state).join();

test('a query gets the helpers that it lacks, and all queries no more than there are unused processors', async () => {
  const [dispatch, owner, other, idle] = [
    new HelpDispatch(() => 3),
    new ScriptedWorker(),
    new ScriptedWorker(),
    workers(4),
  ];
  for (const count of [2, 2]) dispatch.send(owner, wanted(count), idle);
  await settle();
  assert.equal(statesOf(idle), 'helps,helps,idle,idle');
  dispatch.send(other, wanted(2), idle);
  await settle();
  assert.equal(statesOf(idle), 'helps,helps,helps,idle');
  for (const [index, { delivered }] of idle.entries()) delivered.resolve(index);
  await settle();
  assert.deepEqual([dispatch.helpsCount, idle.some((worker) => dispatch.isHelping(worker))], [2, false]);
});

test('a helper is recalled when it gets a query, and when a rule needs its processor', async () => {
  let unusedCount = 3;
  const [dispatch, idle] = [new HelpDispatch(() => unusedCount), workers(3)];
  dispatch.send(new ScriptedWorker(), wanted(3), idle);
  await settle();
  unusedCount = 2;
  dispatch.makeWayFor(idle[1] as ScriptedWorker);
  assert.equal(statesOf(idle), 'helps,recalled,helps');
  unusedCount = 1;
  dispatch.makeWayFor(new ScriptedWorker());
  assert.equal(statesOf(idle), 'helps,recalled,recalled');
});

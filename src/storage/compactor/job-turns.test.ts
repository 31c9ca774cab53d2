import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { JobTurns } from './job-turns.ts';

/** Asks for turns in this order. Jobs are named by their kind's first letter. Ending one returns the names of those that run then. */
async function ask(writersCount: number, names: string): Promise<(ended?: string) => Promise<string>> {
  const turns = new JobTurns(writersCount);
  const running = new Map<string, Disposable>();
  for (const name of names.split(' '))
    void turns.take(name.startsWith('f') ? 'flush' : 'merge').then((turn) => running.set(name, turn));
  await setImmediate();
  return async (ended = '') => {
    running.get(ended)?.[Symbol.dispose]();
    running.delete(ended);
    await setImmediate();
    return [...running.keys()].join(' ');
  };
}

test('merges leave one writer to flushes, and a flush gets the next free one', async () => {
  const end = await ask(3, 'm1 m2 m3 f1 f2 f3');
  assert.equal(await end(), 'm1 m2 f1');
  assert.equal(await end('m1'), 'm2 f1 f2');
  assert.equal(await end('m2'), 'f1 f2 f3');
  assert.equal(await end('f1'), 'f2 f3 m3');
});

test('with one writer or none, one flush runs beside one merge', async () => {
  for (const writersCount of [0, 1]) {
    const end = await ask(writersCount, 'm1 m2 f1 f2');
    assert.equal(await end(), 'm1 f1');
    assert.equal(await end('m1'), 'f1 m2');
  }
});

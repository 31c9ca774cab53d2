import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PieceTurn, PieceTurns, type TurnNeeds } from './piece-turns.ts';

function stage(threadsCount: number) {
  const turns = new PieceTurns(threadsCount, 100);
  const running = new Map<string, PieceTurn>();
  return {
    ask: (name: string, needs: Partial<TurnNeeds> = {}, signal = new AbortController().signal) =>
      turns
        .take({ rank: 0, indexBytes: 0, mayUseHelper: true, ...needs }, signal)
        .then((turn) => running.set(name, turn)),
    /** Ends these jobs, and returns the others that run, with their threads. */
    async after(...names: string[]): Promise<string> {
      for (const name of names) {
        running.get(name)?.[Symbol.dispose]();
        running.delete(name);
      }
      await new Promise(setImmediate);
      return Array.from(running, ([name, { thread }]) => `${name}${thread}`).join(' ');
    },
  };
}

test('a job gets the first free thread, the oldest piece goes first, and a small job starts no helper', async () => {
  const { ask, after } = stage(2);
  void ask('a', { rank: 1 });
  void ask('small', { rank: 1, mayUseHelper: false });
  assert.equal(await after(), 'a0');
  for (const [name, rank] of Object.entries({ b: 2, c: 2, d: 1 })) void ask(name, { rank });
  assert.equal(await after(), 'a0 b1');
  assert.equal(await after('b'), 'a0 d1');
  assert.equal(await after('a', 'd'), 'small0 c1');
});

test('jobs share the memory of one index, and one that needs all of it is overtaken only by those that need none', async () => {
  const { ask, after } = stage(8);
  for (const [name, indexBytes] of Object.entries({ a: 40, b: 40, all: 100, c: 10, check: 0 }))
    void ask(name, { indexBytes });
  assert.equal(await after(), 'a0 b1 check2');
  assert.equal(await after('a'), 'b1 check2');
  assert.equal(await after('b'), 'check2 all0');
  assert.equal(await after('all'), 'check2 c0');
});

test('a job that is given up while it waits fails at once, and holds no other one up', async () => {
  const { ask, after } = stage(8);
  const abort = new AbortController();
  void ask('a', { indexBytes: 40 });
  const givenUp = ask('all', { indexBytes: 100 }, abort.signal);
  void ask('b', { indexBytes: 40 });
  abort.abort(new Error('released'));
  await assert.rejects(givenUp, /released/);
  assert.equal(await after(), 'a0 b1');
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { collectStartGarbage } from './start-garbage.ts';

test('garbage is collected when the thread has become idle, and not while it works', async () => {
  const isCollected = Promise.withResolvers<void>();
  let hasWorked = false;
  const registry = new FinalizationRegistry(() => isCollected.resolve());
  registry.register({}, undefined);
  collectStartGarbage();
  const working = setTimeout(() => (hasWorked = true), 900);
  // Blocks the thread without making garbage.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
  // V8's own timer for idle heaps fires after eight seconds.
  const giveUp = new AbortController();
  const outcome = await Promise.race([isCollected.promise, sleep(6000, 'never', { signal: giveUp.signal })]);
  giveUp.abort();
  clearTimeout(working);
  assert.equal(outcome, undefined);
  assert.ok(hasWorked);
  assert.ok(registry);
});

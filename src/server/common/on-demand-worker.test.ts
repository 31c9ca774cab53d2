import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createChannel } from '../../node/workers.ts';
import type { Clock } from '../../ports/index.ts';
import { OnDemandWorker } from './on-demand-worker.ts';

test('a worker that is still reading at a stop keeps its pins until its thread has ended', async (t) => {
  const [channel] = createChannel();
  t.after(() => channel.close());
  const { promise: ended, resolve: endThread } = Promise.withResolvers<undefined>();
  const disconnect = t.mock.fn();
  const worker = new OnDemandWorker({
    name: 'reader',
    // A worker that is never idle sets no timer.
    clock: {} as Clock,
    idleMsMax: 0,
    start: () => ({ worker: { channel, ended, interrupt() {}, terminate: () => ended }, disconnect }),
  });
  worker.peer();

  const closed = worker.close();
  await nextTurn();
  assert.equal(disconnect.mock.callCount(), 0);
  endThread(undefined);
  await closed;
  assert.equal(disconnect.mock.callCount(), 1);
});

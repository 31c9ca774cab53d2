// When the replica worker is started and ended. Its work is a stand-in; test/engine/replica-threads.long.test.ts has the real one.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { dayMs, minuteMs, RpcPeer } from '../../base/index.ts';
import type { Extent } from '../../model/index.ts';
import { createInlineChannel, type Workers } from '../../ports/index.ts';
import type { ReadStorage } from './reading-worker.ts';
import { ReplicaWorker } from './replica-worker.ts';

function stage() {
  const running = new Set<(cause: unknown) => void>();
  const workers: Workers = {
    createChannel: createInlineChannel,
    spawn() {
      const [channel, there] = createInlineChannel();
      const handlers = { heldPartitions: () => [7], openScan: () => ({}), nextOfScan: () => ({}), closeScan: () => {} };
      void new RpcPeer(there, handlers);
      const { promise: ended, resolve: end } = Promise.withResolvers<unknown>();
      running.add(end);
      const terminate = async (): Promise<void> => {
        running.delete(end);
        end(undefined);
      };
      return { channel, ended, interrupt: () => {}, terminate };
    },
  };
  const deaf = new RpcPeer(createInlineChannel()[0]);
  const clock = new SimClock(0);
  const replica = new ReplicaWorker({ ingester: deaf, compactor: deaf, workers } as ReadStorage, clock);
  return { replica, clock, running };
}

test('a member that is alone runs the worker only while it reads', async () => {
  const { replica, clock, running } = stage();
  replica.setAlone(true);
  await clock.advance(minuteMs);
  assert.equal(running.size, 0);
  for await (const _ of replica.reader.scan({} as Extent)) {
    assert.deepEqual(await replica.reader.heldPartitions(), [7]);
    await clock.advance(minuteMs);
    assert.equal(running.size, 1);
    break;
  }
  await clock.advance(minuteMs);
  assert.equal(running.size, 0);
  assert.equal(await Promise.race([replica.died, Promise.resolve('alive')]), 'alive');
});

test('beside another member the worker starts at once and stays, and its death is reported', async () => {
  const { replica, clock, running } = stage();
  replica.setAlone(true);
  await clock.advance(minuteMs);
  replica.setAlone(false);
  assert.equal(running.size, 1);
  await replica.reader.heldPartitions();
  await clock.advance(dayMs);
  assert.equal(running.size, 1);
  for (const die of running) die('out of memory');
  assert.equal(await replica.died, 'out of memory');
});

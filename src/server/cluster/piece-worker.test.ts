// When the piece worker is started and ended. Its work is a stand-in; test/engine/pieces.long.test.ts has the real one.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { minuteMs, RpcPeer } from '../../base/index.ts';
import { createInlineChannel, type Log, type Workers } from '../../ports/index.ts';
import type { StorageStart } from '../common/role.ts';
import { PieceWorker } from './piece-worker.ts';
import { pieceFilesOf } from './store.ts';

function stage() {
  const events: string[] = [];
  const log: Log = {
    debug: () => {},
    info: () => {},
    warn: () => {},
    error: (event) => events.push(event),
    child: () => log,
  };
  let die: (cause: unknown) => void = assert.ifError;
  const workers: Workers = {
    createChannel: createInlineChannel,
    spawn() {
      events.push('started');
      const [channel, there] = createInlineChannel();
      void new RpcPeer(there, { receive: () => {}, release: () => {}, read: () => new Promise(() => {}) });
      const { promise: ended, resolve } = Promise.withResolvers<unknown>();
      die = resolve;
      const terminate = async (): Promise<void> => {
        events.push('ended');
        resolve(undefined);
      };
      return { channel, ended, interrupt: () => {}, terminate };
    },
  };
  const [here, there] = createInlineChannel();
  let readersCount = 0;
  void new RpcPeer(there, { connectReader: () => readersCount++, disconnectReader: () => readersCount-- });
  const clock = new SimClock(0);
  const storage = { ingester: new RpcPeer(createInlineChannel()[0]), compactor: new RpcPeer(here), workers };
  const files = pieceFilesOf(new PieceWorker('pieces', { ...storage, start: {} as StorageStart }, clock, log));
  return { files, clock, events, readersCount: () => readersCount, die: () => die(new Error('out of memory')) };
}

test('the worker runs from the first piece until a while after the last', async () => {
  const { files, clock, events, readersCount } = stage();
  await clock.advance(minuteMs);
  assert.equal(events.length, 0);
  await Promise.all([files.receive(1, []), files.receive(2, [])]);
  await files.release(1);
  await clock.advance(minuteMs);
  assert.deepEqual([events, readersCount()], [['started'], 1]);
  await files.release(2);
  await clock.advance(minuteMs);
  assert.deepEqual([events, readersCount()], [['started', 'ended'], 0]);
});

test('if the worker dies, its calls fail, and another one removes its files', async () => {
  const { files, events, readersCount, die } = stage();
  await files.receive(1, []);
  const reading = Promise.resolve(files.read(1, { file: 0, offset: 0, sizeBytes: 1 }));
  die();
  await assert.rejects(reading, { code: 'RPC_CLOSED' });
  await files.release(1);
  assert.deepEqual([events, readersCount()], [['started', 'piece-worker-died', 'ended', 'started'], 1]);
});

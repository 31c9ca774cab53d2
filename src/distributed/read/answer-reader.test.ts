// Cancelled answers. test/differential/cluster.long.test.ts checks the content of answers, over whole nodes.
import { createInlineChannel } from '../../ports/index.ts';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RpcPeer } from '../../base/index.ts';
import type { Reader } from '../../storage/index.ts';
import { connectReplicaReader, serveReplicaReader } from '../store/channels.ts';
import type { ReplicaReader } from '../store/replica-store.ts';
import { AnswerReader, type FragmentEvaluator } from './answer-reader.ts';

const selection = { fromMs: 0, toMs: 9, wanted: Uint8Array.of(2) };

/** A reader that evaluates fragments with `evaluate`, and the number of its open sessions. */
function readerOver(evaluate: FragmentEvaluator) {
  const opened = { count: 0 };
  const sessions = {
    openSession: () => {
      opened.count++;
      return { close: () => opened.count-- };
    },
  };
  const [here, there] = createInlineChannel();
  const answers = new AnswerReader(sessions as unknown as Reader, evaluate);
  const read: ReplicaReader['read'] = (...asked) => answers.read(...asked);
  serveReplicaReader(there, { read } as ReplicaReader);
  let lastId = 0;
  return { reader: connectReplicaReader(new RpcPeer(here), () => ++lastId), opened };
}

test('a cancelled fragment soon stops its evaluation', async () => {
  const { promise: hasBegun, resolve: begin } = Promise.withResolvers<void>();
  let slicesCount = 0;
  const { reader, opened } = readerOver(async (_encoded, _range, _session, control) => {
    for (; slicesCount < 1000; slicesCount++) {
      control.check();
      if (slicesCount === 3) begin();
      await sleep(1);
    }
    return new Uint8Array(1);
  });
  const stop = new AbortController();
  const frames = reader.read(selection, [], stop.signal)[Symbol.asyncIterator]();
  const first = frames.next();
  const ended = assert.rejects(first, { code: 'READ_CANCELLED' });
  await hasBegun;
  stop.abort();
  await ended;
  assert.ok(slicesCount < 1000);
  assert.equal(opened.count, 0);
  assert.equal((await frames.next()).done, true);
});

test('a read that was cancelled before it began does not look complete', async () => {
  const { reader, opened } = readerOver(async () => new Uint8Array(1));
  const frames = reader.read(selection, [], AbortSignal.abort())[Symbol.asyncIterator]();
  await assert.rejects(frames.next(), { code: 'READ_CANCELLED' });
  assert.equal(opened.count, 0);
});

test('a read that is not cancelled is complete', async () => {
  const { reader, opened } = readerOver(async () => Uint8Array.of(7));
  const frames: Uint8Array[] = [];
  for await (const frame of reader.read(selection, [], new AbortController().signal)) frames.push(frame);
  assert.deepEqual(frames, [Uint8Array.of(7)]);
  assert.equal(opened.count, 0);
});

test('a read is cancelled even in a loop that lets no message through', async () => {
  const stop = new AbortController();
  let stepsCount = 0;
  const { reader } = readerOver(async (_encoded, _range, _session, control) => {
    for (; stepsCount < 1000; stepsCount++) {
      if (stepsCount === 3) stop.abort();
      control.check();
    }
    return new Uint8Array(1);
  });
  await assert.rejects(reader.read(selection, [], stop.signal)[Symbol.asyncIterator]().next(), {
    code: 'READ_CANCELLED',
  });
  assert.equal(stepsCount, 3);
});

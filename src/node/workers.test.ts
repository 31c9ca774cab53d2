import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Channel } from '../ports/index.ts';
import { ThreadWorkers } from './workers.ts';

const workers = new ThreadWorkers(new URL('../../test/fixtures/node/worker.ts', import.meta.url));

const nextMessage = (channel: Channel): Promise<unknown> => new Promise((resolve) => channel.onMessage(resolve));

test('a worker gets its role, its start data, and messages from before it listened', async () => {
  const worker = workers.spawn('ingester', { a: 1 });
  worker.channel.post('hello');
  assert.deepEqual(await nextMessage(worker.channel), { role: 'ingester', start: { a: 1 }, message: 'hello' });
  await worker.terminate();
  assert.equal(await worker.ended, undefined);
});

test('further channels can be passed at the start and in messages', async () => {
  const [mine, theirs] = workers.createChannel();
  const worker = workers.spawn('query', undefined, { other: theirs });
  mine.post(7);
  assert.deepEqual(await nextMessage(mine), ['echo', 7]);
  const [here, there] = workers.createChannel();
  worker.channel.post({ reply: there }, [there]);
  assert.equal(await nextMessage(here), 'by the channel in the message');
  for (const channel of [mine, here]) channel.close();
  await worker.terminate();
});

test('a worker that throws ends with its error', async () => {
  const worker = workers.spawn('ingester', undefined);
  worker.channel.post('throw');
  const reason = await worker.ended;
  assert.ok(reason instanceof Error);
  assert.equal(reason.message, 'as told');
});

test('a worker stays when its channels close, until it is told to end', async () => {
  const worker = workers.spawn('ingester', undefined);
  worker.channel.post('close');
  assert.equal(await Promise.race([worker.ended, sleep(200, 'there')]), 'there');
  await worker.terminate();
  assert.equal(await worker.ended, undefined);
});

test('threads that are compressing end by themselves, and the process survives', async () => {
  for (let round = 0; round < 20; round++) {
    const worker = workers.spawn('ingester', undefined);
    worker.channel.post('compress');
    await nextMessage(worker.channel);
    await sleep(round % 5);
    await workers.terminateAll();
  }
});

test('only the receiver can use a transferred buffer', async () => {
  const worker = workers.spawn('ingester', undefined);
  const bytes = Uint8Array.of(1, 2, 3);
  worker.channel.post(bytes, [bytes.buffer]);
  assert.equal(bytes.length, 0);
  const { message } = (await nextMessage(worker.channel)) as { message: Uint8Array };
  assert.deepEqual([...message], [1, 2, 3]);
  await worker.terminate();
});

test('a channel that gathers sends the messages of a tick as one, in order and with their buffers', async (context) => {
  const [sender, receiver] = new ThreadWorkers(new URL(import.meta.url)).createChannel();
  context.after(() => receiver.close());
  const posts = context.mock.method(MessagePort.prototype, 'postMessage');
  const received: unknown[] = [];
  const receive = (count: number): Promise<void> =>
    new Promise((resolve) => receiver.onMessage((message) => received.push(message) === count && resolve()));

  const bytes = Uint8Array.of(1, 2);
  sender.gather?.();
  sender.post('first');
  await Promise.resolve();
  sender.post(bytes, [bytes.buffer]);
  await receive(2);
  assert.equal(posts.mock.callCount(), 1);
  assert.equal(bytes.length, 0);

  sender.post('last');
  sender.close();
  await receive(3);
  assert.deepEqual(received, ['first', Uint8Array.of(1, 2), 'last']);
});

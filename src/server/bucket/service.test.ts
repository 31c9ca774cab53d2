import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { SimObjectStore } from '../../../sim/object-store.ts';
import { RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import { type Channel, createInlineChannel, type Log, type WorkerHandle } from '../../ports/index.ts';
import { answerHeaderBytes, answerStates, answerViews, type BucketHandlers } from '../storage/bucket-protocol.ts';
import { BucketService } from './service.ts';

const log: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => log };
const section = (url: string) => ({ place: { url }, afterMs: 1 });

async function connected() {
  const clock = new SimClock(0);
  const store = new SimObjectStore(clock);
  await store.put('a', Uint8Array.of(1, 2, 3, 4));
  const openObjects = async ({ url }: { url: string }): Promise<SimObjectStore> => {
    if (url === 'wrong') throw new TimbalaError('OBJECTS_INVALID', url);
    return store;
  };
  const service = new BucketService({ clock, log, openObjects }, () => assert.fail('it has not started'));
  let channel: Channel | undefined;
  const spawn = (_role: string, _start: unknown, channels?: Readonly<Record<string, Channel>>): WorkerHandle => {
    channel = channels?.['bucket'];
    return {} as WorkerHandle;
  };
  service.serving({ spawn, createChannel: createInlineChannel }).spawn('query', {});
  const main = new RpcPeer<BucketHandlers>(channel ?? assert.fail());
  /** Asks for two bytes of each key, and returns what has come after this time. */
  const fill = async (waitMs: number, ...keys: string[]): Promise<[state: number, ...first: number[]]> => {
    const answer = new SharedArrayBuffer(answerHeaderBytes + 1000);
    main.notify('fill', { ranges: keys.map((key) => ({ key, offset: 1, sizeBytes: 2 })), answer });
    await clock.advance(0);
    await clock.advance(waitMs);
    const { state, lengths } = answerViews(answer);
    return [state[0] as number, ...(state[0] === answerStates.filled ? lengths.subarray(0, keys.length) : [])];
  };
  return { clock, store, service, fill };
}

test('a silent bucket holds up one read for five seconds, and no further one until it is back', async () => {
  const { clock, store, service, fill } = await connected();
  await service.apply(section('right'));
  assert.deepEqual(await fill(0, 'a', 'missing', 'a'), [answerStates.filled, 2, 0, 2]);
  assert.deepEqual([await fill(0, 'missing'), service.status().awayReason], [[answerStates.notFound], '']);
  store.onOperation = () => new Promise(() => {});
  assert.deepEqual(await fill(4 * secondMs, 'a'), [answerStates.waiting]);
  await clock.advance(secondMs);
  assert.match(service.status().awayReason, /has not responded for 5 s/);
  assert.deepEqual(await fill(0, 'a'), [answerStates.failed]);
  store.onOperation = () => undefined;
  await clock.advance(5 * secondMs);
  assert.deepEqual(await fill(0, 'a'), [answerStates.filled, 2]);
  const { get } = service.status().requests;
  await clock.advance(60 * secondMs);
  assert.equal(service.status().requests.get, get, 'the probes have ended');
});

test('wrong settings do not stop a start, and do not replace a bucket that works', async () => {
  const { service, fill } = await connected();
  assert.deepEqual(await fill(0, 'a'), [answerStates.failed]);
  await service.apply(section('wrong'));
  await fill(0, 'a');
  assert.match(service.status().awayReason, /OBJECTS_INVALID/);
  await service.apply(section('right'));
  assert.deepEqual(await fill(0, 'a'), [answerStates.filled, 2]);
  await assert.rejects(service.apply(section('wrong')), { code: 'OBJECTS_INVALID' });
  assert.deepEqual(await fill(0, 'a'), [answerStates.filled, 2]);
});

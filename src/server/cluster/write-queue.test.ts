import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import type { WriteBody } from '../../api/index.ts';
import { writeQueueBytesMax } from '../common/bounds.ts';
import { scrapeSender } from '../write/body-queue.ts';
import type { ClusterMember } from './member.ts';
import { WriteAdmission } from './write-admission.ts';
import { ClusterWriteQueue } from './write-queue.ts';

test('scrapes and results of rules are stored while clients have all places and all memory', async () => {
  const clock = new SimClock(0);
  const client = { user: '', address: '127.0.0.1' };
  let begunCount = 0;
  const write = async ({ sender }: WriteBody): Promise<unknown> => {
    begunCount++;
    return sender === client ? new Promise(() => {}) : { rejections: [] };
  };
  const member = { write } as unknown as ClusterMember;
  const queue = new ClusterWriteQueue(clock, () => member, new WriteAdmission(clock), { variableOptions: [] });
  queue.room.enter(0).take(writeQueueBytesMax);
  for (let i = 0; i < 20; i++) void queue.write({ buffer: queue.takeBuffer(1), lengthBytes: 1, sender: client });
  assert.equal(begunCount, 16);
  await clock.runUntil(Promise.all([queue.append(Uint8Array.of(0)), queue.appendFor(scrapeSender, Uint8Array.of(0))]));
  assert.deepEqual([begunCount, queue.room.heldBytes], [18, writeQueueBytesMax]);
});

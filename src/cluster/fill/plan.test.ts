import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PartitionSet } from '../partition-set.ts';
import { chooseSender, planWindows, type Sender } from './plan.ts';

const senderOf = (name: string, partitions: readonly number[], ...windows: readonly [number, number][]): Sender => ({
  name,
  partitions: new PartitionSet(partitions),
  windows: windows.map(([startMs, endMs]) => ({ startMs, endMs, sizeBytes: 100 * (endMs - startMs) })),
});

const planned = (senders: readonly Sender[], lacking: readonly number[]): string[] =>
  planWindows(senders, lacking).map(
    ({ startMs, endMs, sizeBytes, senders: of }) =>
      `${startMs}-${endMs} ${sizeBytes} ${of.map(({ name }) => name).join()}`,
  );

test('windows come from the newest to the oldest, and one that a sender has merged takes in the smaller ones of another', () => {
  const senders = [senderOf('a', [1, 2], [0, 8], [8, 9], [10, 11], [16, 17]), senderOf('b', [1, 2], [8, 16])];
  assert.deepEqual(planned(senders, [1]), ['16-17 50 a', '8-16 400 a,b', '0-8 400 a']);
});

test('a wide window takes in smaller ones that end before it', () => {
  assert.deepEqual(planned([senderOf('a', [1], [2, 3], [7, 8]), senderOf('b', [1], [0, 8])], [1]), ['0-8 800 a,b']);
});

test('the windows of a sender without a lacking partition are left out', () => {
  assert.deepEqual(planned([senderOf('a', [3], [0, 8])], [1, 2]), []);
});

test('the sender with the most partitions is asked, and of equal ones that with the least load', () => {
  const senders = [senderOf('a', [1, 2]), senderOf('b', [1, 2, 3]), senderOf('c', [2, 3, 4])];
  const chosen = (...partitions: readonly number[]): string | undefined => {
    const share = chooseSender(senders, Uint32Array.from(partitions), (name) => (name === 'b' ? 1 : 0));
    return share && `${share.sender.name} ${share.partitions.join()}`;
  };
  assert.deepEqual([chosen(1, 2, 3), chosen(1, 2, 3, 4), chosen(5)], ['b 1,2,3', 'c 2,3,4', undefined]);
});

test('senders whose offers differ a little take turns', () => {
  const all = Array.from({ length: 100 }, (_, partition) => partition);
  const senders = [senderOf('a', all), senderOf('b', all.slice(3))];
  assert.equal(chooseSender(senders, Uint32Array.from(all), (name) => (name === 'a' ? 1 : 0))?.sender.name, 'b');
});

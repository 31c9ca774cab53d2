import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { SimClock } from '../../../sim/clock.ts';
import { mib } from '../../base/index.ts';
import { LineFile } from './line-file.ts';

const lineOf = (text: string) => ({ length: text.length, text: () => text });

function fileWith(write: (bytes: Uint8Array) => Promise<number>) {
  const lost = { count: 0 };
  const clock = new SimClock(0);
  const openAppended = async () => ({ write, close: async () => {} });
  return {
    lost,
    clock,
    file: new LineFile({ clock, openAppended, onLoss: (count) => (lost.count += count) }),
  };
}

test('a disk that fills within a line loses that line and the next, and later ones are whole', async () => {
  let text = '';
  let room = 6;
  const { file, lost } = fileWith(async (bytes) => {
    if (room === 0) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    const taken = bytes.subarray(0, room);
    text = text + Buffer.from(taken).toString();
    room = room - taken.length;
    return taken.length;
  });
  await file.reopen('log');
  for (const line of ['one', 'two', 'three']) file.add(lineOf(line));
  await file.reopen('log');
  room = 100;
  file.add(lineOf('four'));
  await file.reopen(undefined);
  assert.deepEqual([text, lost.count], ['one\ntw\nfour\n', 2]);
});

test('a disk that hangs gets one write, and what exceeds the memory is counted', async () => {
  let writesCount = 0;
  const { file, lost, clock } = fileWith(() => (writesCount++, new Promise(() => {})));
  await file.reopen('log');
  file.add(lineOf('first'));
  void file.reopen('log');
  await clock.advance(2000);
  for (let i = 0; i < 20; i++) file.add(lineOf('x'.repeat(2 ** 20)));
  void file.reopen('log');
  assert.deepEqual([writesCount, lost.count, file.isFailing], [1, 12, true]);
});

test('a file that works loses no line, although large ones come while it is written', async () => {
  let linesCount = 0;
  const { file, lost } = fileWith(async (bytes) => {
    await settle();
    linesCount += Buffer.from(bytes).toString().split('\n').length - 1;
    return bytes.length;
  });
  await file.reopen('log');
  for (const length of [9 * mib, 10, 9 * mib, 10, ...Array<number>(11).fill(0.8 * mib), 10])
    file.add(lineOf('x'.repeat(length)));
  for (let i = 0; i < 20_000; i++) file.add({ length: 1000, text: () => 'a rule' });
  await file.reopen(undefined);
  assert.deepEqual([linesCount, lost.count], [20_016, 0]);
});

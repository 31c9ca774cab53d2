import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SystemClock } from '../../node/index.ts';
import { LineFile } from './line-file.ts';

const lineOf = (text: string) => ({ length: text.length, text: () => text });

function fileWith(write: (bytes: Uint8Array) => Promise<number>) {
  const lost = { count: 0 };
  const openAppended = async () => ({ write, close: async () => {} });
  return {
    lost,
    file: new LineFile({ clock: new SystemClock(), openAppended, onLoss: (count) => (lost.count += count) }),
  };
}

test('a disk that fills within a line loses that line and the next, and later ones are whole', async () => {
  let [text, room] = ['', 6];
  const { file, lost } = fileWith(async (bytes) => {
    if (room === 0) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    const taken = bytes.subarray(0, room);
    [text, room] = [text + Buffer.from(taken).toString(), room - taken.length];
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
  const { file, lost } = fileWith(() => (writesCount++, new Promise(() => {})));
  await file.reopen('log');
  file.add(lineOf('first'));
  void file.reopen('log');
  for (let i = 0; i < 20; i++) file.add(lineOf('x'.repeat(2 ** 20)));
  void file.reopen('log');
  assert.deepEqual([writesCount, lost.count, file.isFailing], [1, 12, true]);
});

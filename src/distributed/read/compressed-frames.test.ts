import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { askCompressed, compressFrame, expandFrame, wrappedIn } from './compressed-frames.ts';

const uncounted = (): void => undefined;

test('a frame comes back whole and aligned, and is compressed only if that makes it smaller', () => {
  const frames = [new Uint8Array(100).fill(7), new Uint8Array(randomBytes(5000)), new Uint8Array(2001).fill(7)];
  const sizes = frames.map((frame) => {
    const sent = compressFrame(frame.slice());
    const counted = [] as number[];
    const plain = expandFrame(sent, (count) => counted.push(count));
    assert.deepEqual([plain, plain.byteOffset % 8, counted], [frame, 0, [frame.length]]);
    return Math.sign(sent.length - frame.length);
  });
  assert.deepEqual(sizes, [1, 1, -1]);
});

test('the bytes are those of docs/formats/answer.md', () => {
  assert.deepEqual(
    [askCompressed(Uint8Array.of(0, 9)), wrappedIn(Uint8Array.of(0, 9))],
    [Uint8Array.of(5, 0, 9), undefined],
  );
  // One block of zstd that repeats the byte 7 three times.
  const repeated = Buffer.from(['0300000000000000', '28b52ffd', '2003', '1b0000', '07'].join(''), 'hex');
  assert.deepEqual(expandFrame(repeated, uncounted), Uint8Array.of(7, 7, 7));
  for (const damaged of [
    repeated.subarray(0, 5),
    repeated.subarray(0, 14),
    repeated.with(0, 2),
    repeated.with(0, 4),
    repeated.with(3, 9),
  ])
    assert.throws(() => expandFrame(damaged, uncounted), { code: 'ANSWER_CORRUPT' });
});

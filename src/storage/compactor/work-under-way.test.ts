import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SampleBuffer } from '../../model/index.ts';
import type { SeriesSource } from '../part/index.ts';
import { WorkUnderWay } from './work-under-way.ts';

test('work is reported before it begins, about once a second, and when it ends, also with an error', () => {
  let elapsedMs = 0;
  const clock = { nowMs: () => elapsedMs, monotonicMs: () => elapsedMs, setTimer: () => ({ cancel: () => {} }) };
  const work = new WorkUnderWay(clock);
  const told: (number | undefined)[] = [];
  work.onChange = () => told.push(work.current?.samplesDoneCount);
  const samples = new SampleBuffer();
  samples.count = 10;
  let left = 5;
  // Each series takes 400 ms.
  const source: SeriesSource = {
    next: () => {
      elapsedMs += 400;
      return left-- > 0 ? { labelBytes: new Uint8Array(), fingerprint: new Uint8Array(), samples } : undefined;
    },
  };
  const write = (): void => {
    using _report = work.begin({ kind: 'merge', fromMs: 0, toMs: 1, samplesCount: 50 });
    const followed = work.following(source);
    while (followed.next());
    throw new Error('the disk is full');
  };
  assert.throws(write, /the disk is full/);
  assert.deepEqual(told, [0, 30, 50, undefined]);
});

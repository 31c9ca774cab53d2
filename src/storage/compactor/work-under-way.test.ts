import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { WorkUnderWay } from './work-under-way.ts';

const sizes = { fromMs: 0, toMs: 1, samplesCount: 50 };

test('work is reported before it begins, about once a second, and when it ends, also with an error', async () => {
  const clock = new SimClock(0);
  const work = new WorkUnderWay(clock);
  const told: (number | undefined)[] = [];
  work.onChange = () => told.push(work.current?.samplesDoneCount);
  const write = async (): Promise<void> => {
    using report = work.begin({ kind: 'merge', ...sizes });
    for (let step = 0; step < 7; step++) {
      await clock.advance(400);
      report.advance(5);
    }
    throw new Error('the disk is full');
  };
  await assert.rejects(write, /the disk is full/);
  assert.deepEqual(told, [0, 15, 30, undefined]);
});

test('a flush is shown before merges, in whatever order they begin and end', () => {
  const work = new WorkUnderWay(new SimClock(0));
  const first = work.begin({ kind: 'merge', ...sizes });
  const flush = work.begin({ kind: 'flush', ...sizes });
  work.begin({ kind: 'merge', ...sizes }).advance(7);
  first[Symbol.dispose]();
  assert.equal(work.current?.kind, 'flush');
  flush[Symbol.dispose]();
  assert.deepEqual([work.current.kind, work.current.samplesDoneCount], ['merge', 7]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs } from '../base/index.ts';
import { type ForwardGap, GapList } from './gaps.ts';

const gap = (fromMs: number, toMs: number, more: Partial<ForwardGap> = {}): ForwardGap => ({
  entry: 'central',
  reason: 'rejected',
  fromMs,
  toMs,
  notedMs: 0,
  ...more,
});
const rangesOf = (list: GapList): number[][] => list.recent(0).map(({ fromMs, toMs }) => [fromMs, toMs]);

test('small gaps are joined, and neither push out nor widen a large one', () => {
  const list = new GapList([gap(0, dayMs)]);
  const timesMs = Array.from({ length: 50 }, (_, index) => dayMs + (index + 1) * hourMs);
  for (const timeMs of timesMs) list.add(gap(timeMs, timeMs));
  const [large, ...small] = rangesOf(list);
  assert.deepEqual([large, small.length], [[0, dayMs], 19]);
  for (const timeMs of timesMs) assert.ok(small.some(([from = 0, to = 0]) => timeMs >= from && timeMs <= to));
});

test('closing a part of a gap leaves the rest, and the gaps of other entries', () => {
  const list = new GapList([gap(100, 200), gap(100, 200, { entry: 'other' })]);
  assert.equal(list.close('central', { fromMs: 120, toMs: 150 }), 1);
  assert.deepEqual(rangesOf(list), [
    [100, 119],
    [151, 200],
    [100, 200],
  ]);
  assert.equal(list.close('central', { fromMs: 100, toMs: 200 }), 2);
  assert.deepEqual(rangesOf(list), [[100, 200]]);
});

test('selectors close only a gap that has no others', () => {
  const list = new GapList([gap(0, 9, { reason: 'crash' }), gap(0, 9, { selectors: ['a'] })]);
  list.add(gap(0, 9, { selectors: ['b'] }));
  assert.equal(list.close('central', { fromMs: 0, toMs: 9, selectors: ['a'] }), 0);
  assert.equal(list.close('central', { fromMs: 0, toMs: 9, selectors: ['b', 'a'] }), 1);
  assert.deepEqual(
    list.recent(0).map(({ reason }) => reason),
    ['crash'],
  );
});

test('a gap with too many targets for a command line is one of all series', () => {
  const list = new GapList([]);
  for (let index = 0; index < 100; index++) list.add(gap(0, 9, { selectors: [`{instance="host-${index}"}`] }));
  assert.deepEqual(
    list.recent(0).map(({ selectors }) => selectors),
    [undefined],
  );
});

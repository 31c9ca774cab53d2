import assert from 'node:assert/strict';
import { test } from 'node:test';
import { figuresOf, orderBy } from './figures.ts';

test('figures leave gaps out, and say where a line ends early', () => {
  assert.deepEqual(figuresOf([null, 8, null, -2, 6, 4]), { last: 4, min: -2, mean: 4, max: 8, endIndex: undefined });
  assert.equal(figuresOf([1, 0, null])?.endIndex, 1);
  assert.equal(figuresOf([1e308, 1e308])?.mean, 1e308);
  assert.equal(figuresOf([null]), undefined);
});

test('the largest line is first, but by the last value not one that has ended', () => {
  const all = [
    [null, null],
    [1, -1],
    [90, null],
    [1, 5],
  ].map(figuresOf);
  assert.deepEqual(orderBy('last', all), [3, 1, 2, 0]);
  assert.deepEqual(orderBy('max', all), [2, 3, 1, 0]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { figuresOf, orderBy, stopIndexOf } from './figures.ts';

const ofValues = (values: readonly (number | null)[]) => figuresOf({ values });

test('figures leave gaps out, and say where a line ends early', () => {
  assert.deepEqual(ofValues([null, 8, null, -2, 6, 4]), { last: 4, min: -2, mean: 4, max: 8, endIndex: undefined });
  assert.equal(ofValues([1, 0, null])?.endIndex, 1);
  assert.equal(ofValues([1e308, 1e308])?.mean, 1e308);
  assert.equal(ofValues([null]), undefined);
});

test('the largest line is first, but by the last value not one that has ended', () => {
  const all = [
    [null, null],
    [1, -1],
    [90, null],
    [1, 5],
  ].map(ofValues);
  assert.deepEqual(orderBy('last', all), [3, 1, 2, 0]);
  assert.deepEqual(orderBy('max', all), [2, 3, 1, 0]);
});

test('with a band, the figures are those of all samples in the range', () => {
  const band = { mins: [4, 1, null], maxes: [6, 33, null], mean: 20 };
  assert.deepEqual(figuresOf({ values: [-9, 10, 40], band }), {
    last: 40,
    min: 1,
    mean: 20,
    max: 40,
    endIndex: undefined,
  });
});

test('a line has stopped only if its silence is long for its own gaps', () => {
  const stopOf = (picture: string) => stopIndexOf(Array.from(picture, (each) => (each === 'x' ? 1 : null)));
  const pictures = ['xxx...', 'xxx..', 'x...x...x....', 'x.x.....', '....'];
  assert.deepEqual(pictures.map(stopOf), [2, undefined, undefined, 2, undefined]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { episodesOf, withCurrent } from './episodes.ts';

const text = (timesS: number[], forS: number, keepFiringForS = 0): string =>
  episodesOf(timesS, { stepS: 1, forS, keepFiringForS })
    .map(({ fromS, toS }) => `${fromS}-${toS}`)
    .join(' ');

test('an alert fires after `for`, and a gap begins it again unless the alert keeps firing', () => {
  assert.equal(text([1, 2, 4], 0), '1-3 4-5');
  assert.equal(text([1, 2, 4, 5, 6, 7, 9], 2), '6-8');
  assert.equal(text([1, 2, 3, 6, 10], 2, 2), '3-9');
  assert.equal(text([1, 2, 4, 5], 2, 5), '');
});

test('an alert that fires now is an episode, once, also if no step has seen it', () => {
  const old = { fromS: 0, toS: 60 };
  const current = { fromS: 590, toS: 600 };
  assert.deepEqual(withCurrent([old], current), [old, current]);
  assert.deepEqual(withCurrent([old, { fromS: 540, toS: 660 }], current), [old, { fromS: 540, toS: 660 }]);
});

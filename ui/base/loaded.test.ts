import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restAfter } from './loaded.ts';
import { ApiFailure } from './node-api.ts';

const failed = (type: string): ApiFailure => new ApiFailure(type, '');

test('a slow request lengthens the rest after it, but never to minutes', () => {
  assert.deepEqual(
    [10, 800, 45_000].map((tookMs) => restAfter(undefined, 5_000, tookMs, 10, tookMs)),
    [5_000, 8_000, 30_000],
  );
  assert.equal(restAfter(undefined, 60_000, 45_000, 10, 45_000), 60_000);
  assert.equal(restAfter(failed('unavailable'), undefined, 45_000, 10, 45_000), 30_000);
});

test('a node that has not responded is asked again soon, but not for a query that a proxy has given up on', () => {
  assert.equal(restAfter(failed('unreachable'), undefined, 15_000, 10, 15_000), 2_000);
  assert.equal(restAfter(failed('unreachable'), undefined, 60_000, 10, 60_000), 30_000);
});

test('a request is repeated only if the page refreshes or the failure may pass', () => {
  assert.equal(restAfter(undefined, undefined, 1, 10, 1), undefined);
  assert.equal(restAfter(failed('internal'), undefined, 1, 10, 1), undefined);
  assert.equal(restAfter(failed('internal'), 5_000, 1, 10, 1), 5_000);
  assert.equal(restAfter(failed('bad_data'), 5_000, 1, 10, 1), undefined);
});

test('one slow response does not lengthen the rest', () => {
  assert.equal(restAfter(undefined, 5_000, 14_000, 10, 20), 5_000);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitedText } from './waits.ts';

test('only noticeable waits are told', () => {
  const textOf = (concurrency: number, memory: number, worker: number): string =>
    waitedText({ concurrency, memory, worker }, (seconds) => `${seconds} s`);
  assert.equal(textOf(0, 0, 0.002), '');
  assert.equal(textOf(2, 0, 0.5), 'waited 2 s for other queries to end and 0.5 s for a busy worker');
  assert.equal(waitedText(undefined, String), '');
});

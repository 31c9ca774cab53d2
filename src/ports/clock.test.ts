import assert from 'node:assert/strict';
import { test } from 'node:test';
import { untilTickMs } from './clock.ts';

test('loops wake at the same tick, and one that has woken a little early does not wake twice', () => {
  const wakingsMs = [5000, 5001, 5875, 5999].map((nowMs) => nowMs + untilTickMs({ nowMs: () => nowMs }, 1000));
  assert.deepEqual(wakingsMs, [6000, 6000, 6000, 7000]);
});

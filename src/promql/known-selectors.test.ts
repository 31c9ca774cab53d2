import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kib } from '../base/index.ts';
import { Hints } from './known-selectors.ts';

test('hints keep thousands of short selectors, but few long ones', () => {
  const keptOf = (count: number, length: number): number => {
    const hints = new Hints<true>();
    const keys = Array.from({ length: count }, (_, i) => String(i).padEnd(length));
    for (const key of keys) hints.set(key, true);
    return keys.filter((key) => hints.get(key)).length;
  };
  assert.equal(keptOf(5000, 100), 5000);
  assert.ok(keptOf(50, 400 * kib) <= 2);
});

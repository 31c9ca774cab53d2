import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kib } from '../base/index.ts';
import { BoundedMap } from './known-selectors.ts';

test('a bounded map keeps thousands of short selectors, but few long ones', () => {
  const keptOf = (count: number, length: number): number => {
    const map = new BoundedMap<true>();
    const keys = Array.from({ length: count }, (_, i) => String(i).padEnd(length));
    for (const key of keys) map.set(key, true);
    return keys.filter((key) => map.get(key)).length;
  };
  assert.equal(keptOf(5000, 100), 5000);
  assert.ok(keptOf(50, 400 * kib) <= 2);
});

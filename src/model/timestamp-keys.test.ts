import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimestampKeys } from './timestamp-keys.ts';

for (const count of [5, 1000]) {
  test(`columns of ${count} timestamps share a key wherever they lie, unless one timestamp differs`, () => {
    const keys = new TimestampKeys();
    const column = Float64Array.from({ length: count }, (_, index) => 15_000 * index);
    assert.equal(keys.ofColumn(column, 0, count), undefined, 'a column that only one series has is not copied');
    const key = keys.ofColumn(column, 0, count);
    assert.ok(key);
    const shifted = Float64Array.of(-2, -1, ...column, 1e9).subarray(1);
    assert.equal(keys.ofColumn(shifted, 1, count + 1), key);
    for (const index of [1, count - 2]) assert.notEqual(keys.ofColumn(column.with(index, 7), 0, count), key);
  });
}

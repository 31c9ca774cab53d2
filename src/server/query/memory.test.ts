import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib } from '../../base/index.ts';
import { QueryMemory, SharedQueryControl } from './memory.ts';

test('queries share the memory of their worker, and free it when they end', () => {
  const memory = new QueryMemory(10 * mib);
  const first = new SharedQueryControl({}, memory);
  const second = new SharedQueryControl({}, memory);
  first.addBytes(7 * mib);
  first.addBytes(-mib);
  second.addBytes(4 * mib);
  assert.throws(
    () => second.addBytes(1),
    /QUERY_TOO_MUCH_MEMORY: this query and the other running queries .* more than 10 MiB/,
  );
  second.release();
  first.addBytes(4 * mib);
  first.release();
  first.release();
  assert.equal(memory.bytes, 0);
});

test('the limits of a single query still apply', () => {
  const memory = new QueryMemory(10 * mib);
  const control = new SharedQueryControl({ bytesMax: mib, samplesMax: 5, state: () => 'cancelled' }, memory);
  assert.throws(() => control.addBytes(2 * mib), /QUERY_TOO_MUCH_MEMORY: query processing would take more than 1 MiB/);
  assert.throws(() => control.addSamples(6), /QUERY_TOO_MANY_SAMPLES/);
  assert.throws(() => control.check(), /QUERY_CANCELLED/);
  control.release();
  assert.equal(memory.bytes, 0);
});

test('a refused request adds nothing to its query or to the shared memory', () => {
  const memory = new QueryMemory(10 * mib);
  const other = new SharedQueryControl({}, memory);
  other.addBytes(8 * mib);
  const control = new SharedQueryControl({ bytesMax: 4 * mib }, memory);
  assert.throws(() => control.addBytes(5 * mib), /more than 4 MiB/);
  assert.throws(() => control.addBytes(3 * mib), /other running queries/);
  control.addBytes(2 * mib);
  other.release();
  control.addBytes(2 * mib);
  assert.throws(() => control.addBytes(1), /more than 4 MiB/);
  control.release();
  assert.equal(memory.bytes, 0);
});

test('memory that is not strictly needed is freed for a query, but only as much as necessary', () => {
  const unread = [3 * mib, 3 * mib, 3 * mib];
  const memory = new QueryMemory(10 * mib, () => {
    const bytes = unread.shift();
    if (bytes !== undefined) memory.add(-bytes);
    return bytes !== undefined;
  });
  memory.add(9 * mib);
  memory.add(4 * mib);
  assert.equal(unread.length, 2);
  assert.throws(() => memory.add(11 * mib), /QUERY_TOO_MUCH_MEMORY/);
});

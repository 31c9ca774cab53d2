import assert from 'node:assert/strict';
import { test } from 'node:test';
import { batchBytesMax, batchesOf } from './frame-batches.ts';
import { frameTypes } from './frame.ts';
import type { LogFrame } from './log-reader.ts';

const { series, samples, copiedSamples, end } = frameTypes;

/** The numbers of the frames in each batch. They are read from the payloads, whose buffer the reader uses again. */
function batched(types: readonly number[], sizes = types.map(() => 1)): (number | undefined)[][] {
  const window = new Uint8Array(Math.max(0, ...sizes));
  let sequence = -1;
  const next = (): LogFrame | undefined => {
    const type = types[++sequence];
    const payload = window.subarray(0, sizes[sequence]).fill(sequence);
    return type === undefined ? undefined : { type, sequence, payload, place: { path: '', offset: 0, seed: 0 } };
  };
  return Array.from(batchesOf({ next }), (batch) => batch.map(({ payload }) => payload[0]));
}

test('written and copied samples never share a batch, but series do not end one', () => {
  const types = [series, samples, series, samples, series, copiedSamples, samples, end];
  assert.deepEqual(batched(types), [[0, 1, 2, 3, 4], [5], [6, 7]]);
  assert.deepEqual(batched([]), []);
});

test('only a single frame exceeds the size of a batch', () => {
  const sizes = [batchBytesMax + 1, batchBytesMax - 8, 8, 1, batchBytesMax];
  assert.deepEqual(batched([samples, samples, series, samples, samples], sizes), [[0], [1, 2], [3], [4]]);
});

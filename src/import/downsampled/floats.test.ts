import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SampleBuffer } from '../../model/index.ts';
import type { TestSample } from '../../../test/fixtures/import/sources.ts';
import { AggregateReader, type FloatAggregates } from './aggregates.ts';
import { appendFloats } from './floats.ts';
import { downsampledFloats, increasesOf } from '../../../test/fixtures/import/downsampling.ts';

const reader = new AggregateReader();

/** Three raw values make a window. */
function imported(chunks: readonly (readonly number[])[], isCounter = true): { timesMs: number[]; values: number[] } {
  const into = new SampleBuffer();
  let timeMs = -100_000;
  for (const values of chunks) {
    const { data } = downsampledFloats(values.map((value): TestSample => [(timeMs += 100_000), value]));
    appendFloats(reader.read(data) as FloatAggregates, isCounter, into);
  }
  return { timesMs: [...into.timestampsMs.subarray(0, into.count)], values: [...into.values.subarray(0, into.count)] };
}

test('a counter has the increase of the raw one, across resets and the ends of chunks, and never exceeds it', async () => {
  const step = fc.record({ isReset: fc.integer({ min: 0, max: 7 }), tenths: fc.oneof(fc.constant(0), fc.nat(10_000)) });
  const chunks = fc.array(fc.array(step, { minLength: 1, maxLength: 20 }), { minLength: 1, maxLength: 4 });
  const property = fc.property(chunks, (stepsOfChunks) => {
    let value = 0;
    const raw = stepsOfChunks.map((steps) =>
      steps.map(({ isReset, tenths }) => (value = (isReset === 7 ? 0 : value) + tenths / 10)),
    );
    const { timesMs, values } = imported(raw);
    assert.ok(timesMs.every((timeMs, i) => timeMs > (timesMs[i - 1] ?? -1)));
    const [found = 0, expected = 0] = [increasesOf(values).at(-1), increasesOf(raw.flat()).at(-1)];
    assert.ok(Math.abs(found - expected) < 1e-6, `${found} is not ${expected}`);
    assert.ok(Math.max(...values) < Math.max(...raw.flat()) + 1e-6);
    assert.equal(values.at(-1), value, 'so that a raw block can follow');
  });
  await fc.assert(property, { numRuns: 2000 });
});

test('a gauge that is taken for a counter does not climb', async () => {
  const property = fc.property(fc.array(fc.nat(5), { minLength: 1, maxLength: 30 }), (raw) => {
    const { values } = imported([raw]);
    assert.ok(Math.min(...values) >= 0 && Math.max(...values) < Math.max(...raw) + 1e-6);
    assert.ok(Math.abs((increasesOf(values).at(-1) ?? 0) - (increasesOf(raw).at(-1) ?? 0)) < 1e-6);
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('a counter gets the raw values at the ends of windows, and those before its resets', () => {
  const twice = [100, 110, 120, 130, 1, 2, 3, 4, 5, 6, 7, 8, 9, 0, 0, 0, 0, 0];
  assert.deepEqual(imported([twice]).values, [100, 120, 130, 2, 5, 8, 9, 0, 0]);
  assert.deepEqual(imported([[0, 1, 2, 0, 1, 2]]).values, [0, 2, 0, 2]);
});

test('a gauge gets averages, and so do values that no counter has', () => {
  assert.deepEqual(imported([[1, 2, 6, 5, 1]], false), { timesMs: [299_999, 400_000], values: [3, 3] });
  assert.deepEqual(imported([[1, -2, 7, 5, 1]]).values, [2, 3]);
  assert.deepEqual(imported([[1, Infinity, 7, 5, 1]]).values, [Infinity, 3]);
});

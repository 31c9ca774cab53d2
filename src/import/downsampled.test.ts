import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { type NativeHistogram, SampleBuffer } from '../model/index.ts';
import { encodeHistogramChunks, type PrometheusChunk } from '../wire/prometheus-chunks/index.ts';
import { DownsampledDecoder } from './downsampled.ts';
import { downsampledChunk, floatChunk, type TestSample } from './test-sources.ts';

/** As PromQL adds it up: after a fall, the whole value counts. */
const increaseOf = (values: readonly number[]): number =>
  values.reduce(
    (sum, value, i) => sum + (value < (values[i - 1] ?? value) ? value : value - (values[i - 1] ?? value)),
    0,
  );

/** The first raw value, the counter at every third sample and at the last one, and the last raw value. */
function counterAggregate(raw: readonly TestSample[]): TestSample[] {
  const values = raw.map(([, value]) => value);
  const windows = raw.flatMap(([timeMs], i): TestSample[] =>
    i % 3 === 2 || i === raw.length - 1 ? [[timeMs, (values[0] ?? 0) + increaseOf(values.slice(0, i + 1))]] : [],
  );
  return [...raw.slice(0, 1), ...windows, ...raw.slice(-1)];
}

test('a downsampled counter has the increase of the raw one, across resets and the ends of chunks', () => {
  const step = fc.record({ isReset: fc.integer({ min: 0, max: 7 }), tenths: fc.oneof(fc.constant(0), fc.nat(10_000)) });
  const chunks = fc.array(fc.array(step, { minLength: 1, maxLength: 20 }), { minLength: 1, maxLength: 4 });
  const property = fc.property(chunks, (stepsOfChunks) => {
    const into = new SampleBuffer();
    const rawValues: number[] = [];
    for (const steps of stepsOfChunks) {
      const raw = steps.map(({ isReset, tenths }): TestSample => {
        const value = (isReset === 7 ? 0 : (rawValues.at(-1) ?? 0)) + tenths / 10;
        return [100_000 * rawValues.push(value), value];
      });
      const counter = floatChunk(counterAggregate(raw));
      new DownsampledDecoder().decode(downsampledChunk(counter, counter, counter).data, true, into);
      assert.equal(into.values[into.count - 1], rawValues.at(-1), 'so that a raw block can follow');
    }
    const timesMs = [...into.timestampsMs.subarray(0, into.count)];
    assert.ok(timesMs.every((timeMs, i) => timeMs > (timesMs[i - 1] ?? 0)));
    const [found, expected] = [increaseOf([...into.values.subarray(0, into.count)]), increaseOf(rawValues)];
    assert.ok(Math.abs(found - expected) < 1e-6, `${found} is not ${expected}`);
  });
  fc.assert(property, { numRuns: 2000 });
});

test('native histograms get the counter aggregate, and gauges sum ÷ count', () => {
  const histogramOf = (count: number, isGauge: boolean): NativeHistogram => ({
    schema: 0,
    hasFloatCounts: true,
    isGauge,
    isReset: false,
    count,
    sum: count,
    zeroThreshold: 0,
    zeroCount: 0,
    customBounds: [],
    positive: { indexes: [1], counts: [count] },
    negative: { indexes: [], counts: [] },
  });
  for (const isGauge of [false, true]) {
    const chunkOf = (count: number): PrometheusChunk =>
      [...encodeHistogramChunks([{ timeMs: 5, histogram: histogramOf(count, isGauge) }])][0] as PrometheusChunk;
    const { data } = downsampledChunk(floatChunk([[5, 4]]), chunkOf(12), chunkOf(100));
    const [found, ...others] = new DownsampledDecoder().decode(data, false, new SampleBuffer());
    assert.deepEqual([found?.histogram, others], [histogramOf(isGauge ? 3 : 100, isGauge), []]);
  }
});

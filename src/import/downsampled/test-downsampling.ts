// Downsamples raw samples by the rules of Thanos. Test-only.
import { ByteWriter, hourMs, minuteMs } from '../../base/index.ts';
import type { NativeHistogram } from '../../model/index.ts';
import { encodeHistogramChunks, type PrometheusChunk } from '../../wire/prometheus-chunks/index.ts';
import { floatChunk, type TestSample } from '../test-sources.ts';

/** The counts of the buckets 1, 2, … */
export type TestHistogram = readonly [timeMs: number, counts: readonly number[]];

export const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);

/** The increase from the first value to each, as PromQL adds it up: after a fall, the whole value counts. */
export function increasesOf(values: readonly number[]): number[] {
  let sum = 0;
  return values.map((value, i) => (sum += value < (values[i - 1] ?? value) ? value : value - (values[i - 1] ?? value)));
}

/** A window has the time of its last millisecond, or that of the last sample of all. */
function windowsOf<Value>(samples: readonly (readonly [number, Value])[], windowMs: number): [number, Value[]][] {
  const lastMs = samples.at(-1)?.[0] ?? 0;
  const groups = Map.groupBy(samples, ([timeMs]) => Math.min(lastMs, timeMs - (timeMs % windowMs) + windowMs - 1));
  return [...groups].map(([timeMs, group]) => [timeMs, group.map(([, value]) => value)]);
}

function joined(aggregates: readonly (PrometheusChunk | undefined)[]): PrometheusChunk {
  const writer = new ByteWriter();
  for (const chunk of aggregates) {
    writer.uvarint(chunk?.data.length ?? 0);
    if (chunk) writer.bytes(Uint8Array.of(chunk.encoding, ...chunk.data));
  }
  return { ...(aggregates[0] as PrometheusChunk), encoding: 255, data: writer.copy() };
}

export function downsampledFloats(raw: readonly TestSample[], windowMs = 5 * minuteMs): PrometheusChunk {
  const column = (samples: readonly TestSample[], of: (values: number[]) => number): TestSample[] =>
    windowsOf(samples, windowMs).map(([timeMs, values]) => [timeMs, of(values)]);
  const increases = increasesOf(raw.map(([, value]) => value));
  const totals = raw.map(([timeMs], i): TestSample => [timeMs, (raw[0]?.[1] ?? 0) + (increases[i] ?? 0)]);
  const columns = [
    column(raw, ({ length }) => length),
    column(raw, sumOf),
    column(raw, (values) => Math.min(...values)),
    column(raw, (values) => Math.max(...values)),
    [...raw.slice(0, 1), ...column(totals, (values) => values.at(-1) ?? 0), ...raw.slice(-1)],
  ];
  return joined(columns.map(floatChunk));
}

export function histogramOf(counts: readonly number[], isGauge: boolean): NativeHistogram {
  const indexes = counts.flatMap((count, i) => (count > 0 ? i + 1 : []));
  return {
    schema: 0,
    hasFloatCounts: true,
    isGauge,
    isReset: false,
    count: sumOf(counts),
    sum: 2 * sumOf(counts),
    zeroThreshold: 0,
    zeroCount: 0,
    customBounds: [],
    positive: { indexes, counts: counts.filter((count) => count > 0) },
    negative: { indexes: [], counts: [] },
  };
}

/** Each histogram with all that resets have taken from it. A fall in one bucket is a reset of all. */
export function withoutResets(histograms: readonly TestHistogram[]): TestHistogram[] {
  let lost: readonly number[] = [];
  return histograms.map(([timeMs, counts], i) => {
    const before = histograms[i - 1]?.[1] ?? counts;
    if (counts.some((count, k) => count < (before[k] ?? 0))) lost = before.map((count, k) => count + (lost[k] ?? 0));
    return [timeMs, counts.map((count, k) => count + (lost[k] ?? 0))];
  });
}

const counterOf = (histograms: readonly TestHistogram[], windowMs: number): TestHistogram[] =>
  windowsOf(withoutResets(histograms), windowMs).map(([timeMs, values]) => [timeMs, values.at(-1) ?? []]);

function histogramAggregates(
  raw: readonly TestHistogram[],
  counter: readonly TestHistogram[],
  windowMs: number,
  isGauge: boolean,
): PrometheusChunk {
  const encoded = (samples: readonly TestHistogram[], isMarked: boolean): PrometheusChunk | undefined =>
    [
      ...encodeHistogramChunks(samples.map(([timeMs, each]) => ({ timeMs, histogram: histogramOf(each, isMarked) }))),
    ][0];
  const windows = windowsOf(raw, windowMs);
  const counts = floatChunk(windows.map(([timeMs, { length }]) => [timeMs, length]));
  const sums = windows.map(([timeMs, all]): TestHistogram => [
    timeMs,
    (all[0] ?? []).map((_, k) => sumOf(all.map((each) => each[k] ?? 0))),
  ]);
  return joined([counts, encoded(sums, true), undefined, undefined, encoded(counter, isGauge)]);
}

export const downsampledHistograms = (raw: readonly TestHistogram[], isGauge = false): PrometheusChunk =>
  histogramAggregates(raw, counterOf(raw, 5 * minuteMs), 5 * minuteMs, isGauge);

/** An hourly chunk is made of the counters of chunks for five minutes, and not of the raw samples. */
export function hourlyHistograms(rawOfChunks: readonly (readonly TestHistogram[])[]): PrometheusChunk {
  const finer = rawOfChunks.flatMap((raw) => counterOf(raw, 5 * minuteMs));
  return histogramAggregates(rawOfChunks.flat(), counterOf(finer, hourMs), hourMs, false);
}

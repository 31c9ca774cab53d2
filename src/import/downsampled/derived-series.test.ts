import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  downsampledFloats,
  downsampledHistograms,
  increasesOf,
  sumOf,
  type TestHistogram,
} from '../../../test/fixtures/import/downsampling.ts';
import { floatChunk, type TestSample } from '../../../test/fixtures/import/sources.ts';
import { hourMs, minuteMs, SeededRandom } from '../../base/index.ts';
import { SampleBuffer } from '../../model/index.ts';
import { allTime, type SourceRange } from '../time-ranges.ts';
import { AggregateReader } from './aggregates.ts';
import { DerivedSeries } from './derived-series.ts';

const reader = new AggregateReader();
const windowMs = 5 * minuteMs;

interface Server {
  readonly chunks: readonly (readonly TestSample[])[];
  readonly resolutionMs?: number;
}

const sourceOf = (server: number, resolutionMs = windowMs) => ({
  server: `${server}`,
  resolutionMs,
  deleted: [],
  onSamples() {},
});

function samplesOf(series: DerivedSeries, range: SourceRange = allTime): TestSample[] {
  const into = new SampleBuffer();
  series.expand(range, into);
  const samples = Array.from({ length: into.count }, (_, i): TestSample => [
    into.timestampsMs[i] ?? 0,
    into.values[i] ?? 0,
  ]);
  assert.ok(samples.every(([timeMs], i) => Number.isInteger(timeMs) && timeMs > (samples[i - 1]?.[0] ?? -1)));
  return samples;
}

function derived(servers: readonly Server[], isCounter: boolean, range?: SourceRange): TestSample[] {
  const series = new DerivedSeries();
  for (const [server, { chunks, resolutionMs }] of servers.entries()) {
    const source = sourceOf(server, resolutionMs);
    for (const raw of chunks)
      series.add(source, reader.read(downsampledFloats(raw, source.resolutionMs).data), isCounter);
  }
  return samplesOf(series, range);
}

const valuesOf = (samples: readonly TestSample[]): number[] => samples.map(([, value]) => value);
const increaseOf = (samples: readonly TestSample[]): number => increasesOf(valuesOf(samples)).at(-1) ?? 0;
const resetsIn = (samples: readonly TestSample[]): number =>
  samples.filter(([, value], i) => value < (samples[i - 1]?.[1] ?? value)).length;
const scraped = (values: readonly number[], fromMs = 7000): TestSample[] =>
  values.map((value, i) => [fromMs + 15_000 * i, value]);

/** The count and the extremes of each window. */
const shapeOf = (samples: readonly TestSample[], widthMs = windowMs): string[] =>
  Array.from(
    Map.groupBy(samples, ([timeMs]) => Math.floor(timeMs / widthMs)),
    ([window, own]) => [window, own.length, Math.min(...valuesOf(own)), Math.max(...valuesOf(own))].join(),
  );

test('a gauge keeps the count, the sum and the extremes of each window, its first and last time, and whole numbers', async () => {
  const values = fc.array(fc.integer({ min: -50, max: 50 }), { minLength: 1, maxLength: 90 });
  const property = fc.property(values, fc.constantFrom(1, 7), fc.nat(40), (numbers, divisor, cut) => {
    const raw = scraped(numbers.map((number) => number / divisor));
    // A chunk of hourly windows may end in the middle of one.
    const made = derived([{ chunks: [raw.slice(0, cut), raw.slice(cut)].filter(({ length }) => length > 0) }], false);
    assert.deepEqual(shapeOf(made), shapeOf(raw));
    assert.ok(Math.abs(sumOf(valuesOf(made)) - sumOf(valuesOf(raw))) < 1e-9);
    assert.deepEqual([made[0]?.[0], made.at(-1)?.[0]], [raw[0]?.[0], raw.at(-1)?.[0]]);
    if (divisor === 1) assert.ok(valuesOf(made).every(Number.isInteger));
  });
  await fc.assert(property, { numRuns: 500 });
});

test('an outage keeps its duration', () => {
  const raw = scraped(Array.from({ length: 240 }, (_, i) => Number(i < 50 || i >= 73)));
  const made = derived([{ chunks: [raw], resolutionMs: hourMs }], false);
  assert.equal(valuesOf(made).filter((value) => value === 0).length, 23);
});

test('values that are no numbers, or infinite, give no others', () => {
  assert.deepEqual(valuesOf(derived([{ chunks: [scraped([NaN, NaN, NaN])] }], true)), [NaN, NaN, NaN]);
  assert.deepEqual(valuesOf(derived([{ chunks: [scraped([1, Infinity, 7])] }], true)), [1, Infinity, 1]);
});

test('a counter keeps its counts, its extremes and its increase, across resets and the ends of chunks', async () => {
  const steps = fc.array(fc.oneof(fc.constant(0), fc.nat(10_000)), { minLength: 100, maxLength: 100 });
  // At any place in a window. The aggregates do not tell where a window has ended if several in a row have resets.
  const resets = fc
    .array(fc.option(fc.nat(19), { freq: 2 }), { minLength: 5, maxLength: 5 })
    .map((places) =>
      places.map((place, w) => (w % 2 === 1 && (places[w - 1] ?? places[w + 1] ?? null) !== null ? null : place)),
    );
  const property = fc.property(steps, resets, fc.constantFrom(1, 100), (increases, places, divisor) => {
    let total = 1e6;
    const raw = scraped(
      increases.map((step, i) => (total = (places[Math.floor(i / 20)] === i % 20 ? 0 : total) + step) / divisor),
    );
    const made = derived([{ chunks: [raw.slice(0, 40), raw.slice(40)] }], true);
    assert.deepEqual(shapeOf(made), shapeOf(raw));
    assert.ok(Math.abs(increaseOf(made) - increaseOf(raw)) < 1e-6, `${increaseOf(made)} is not ${increaseOf(raw)}`);
    assert.equal(made.at(-1)?.[1], raw.at(-1)?.[1], 'so that a raw block can follow');
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('a counter that is reset in most windows keeps its increase within 5 %', () => {
  const random = new SeededRandom(1);
  for (const scrapesCount of [5, 20, 60]) {
    let total = 0;
    const raw = scraped(
      Array.from({ length: 2000 }, () => (total = (random.below(scrapesCount) === 0 ? 0 : total) + random.below(100))),
    );
    const made = derived([{ chunks: [raw] }], true);
    assert.deepEqual(shapeOf(made), shapeOf(raw));
    assert.ok(Math.abs(increaseOf(made) / increaseOf(raw) - 1) < 0.05);
  }
});

test('a gauge that is taken for a counter keeps its counts and extremes', async () => {
  const property = fc.property(fc.array(fc.nat(5), { minLength: 1, maxLength: 60 }), (values) => {
    assert.deepEqual(shapeOf(derived([{ chunks: [scraped(values)] }], true)), shapeOf(scraped(values)));
  });
  await fc.assert(property, { numRuns: 500 });
});

test('pairs with bursts, restarts and gaps get no false reset, and each hour is that of one server', () => {
  const random = new SeededRandom(1);
  for (let pair = 0; pair < 12; pair++) {
    let total = 1e7;
    let busy = 0;
    const truth = Array.from({ length: 24 * 360 }, (_, tick): TestSample => {
      if (random.below(90) === 0) busy = random.below(2) * random.below(50);
      return [10_000 * tick, (total = random.below(4000) === 0 ? 0 : total + random.below(busy + 1))];
    });
    const servers = [2, 13].map((hour) => {
      const offset = random.below(3);
      const gapStart = 360 * hour + random.below(1800);
      const gapEnd = gapStart + random.below(1400);
      return truth.filter((_, tick) => tick % 3 === offset && (tick < gapStart || tick > gapEnd));
    });
    const resolutionMs = pair % 2 === 0 ? hourMs : windowMs;
    const made = derived(
      servers.map((raw) => ({ chunks: [raw], resolutionMs })),
      true,
    );
    assert.ok(resetsIn(made) <= resetsIn(truth), `pair ${pair}`);
    assert.ok(Math.abs(increaseOf(made) / increaseOf(truth) - 1) < 0.01, `pair ${pair}`);
    const known = new Set(servers.flatMap((raw) => shapeOf(raw, hourMs)));
    assert.deepEqual(
      shapeOf(made, hourMs).filter((hour) => !known.has(hour)),
      [],
    );
    assert.equal(shapeOf(made, hourMs).length, 24);
  }
});

test('the finer resolution supplies an hour, and then the server with more samples; only whole hours are made', () => {
  const constant = (value: number, length: number): TestSample[] => scraped(Array.from({ length }, () => value));
  const servers = [
    { chunks: [constant(1, 720)], resolutionMs: hourMs },
    { chunks: [constant(2, 250)] },
    { chunks: [constant(3, 260)] },
  ];
  assert.deepEqual(shapeOf(derived(servers, false), hourMs), ['0,240,2,2', '1,20,3,3', '2,240,1,1']);
  assert.deepEqual(shapeOf(derived(servers, false, { startMs: 1, endMs: 3 * hourMs - 2 }), hourMs), ['1,20,3,3']);
});

test('a raw chunk in a downsampled block gives its values', () => {
  const series = new DerivedSeries();
  for (const raw of [[], scraped([4, 5, 6])]) series.add(sourceOf(0), reader.readRaw(1, floatChunk(raw).data), true);
  assert.deepEqual(valuesOf(samplesOf(series)), [4, 5, 6]);
});

test('histograms get a sample each minute, of the server that has the most hours', () => {
  const series = new DerivedSeries();
  for (const [server, length] of [60, 120].entries()) {
    const raw = Array.from({ length }, (_, minute): TestHistogram => [
      minute * minuteMs,
      [1000 * server + 10 * minute],
    ]);
    series.add(sourceOf(server), reader.read(downsampledHistograms(raw).data), false);
  }
  const counts = series.expand(allTime, new SampleBuffer()).map(({ histogram }) => Math.round(histogram.count));
  assert.deepEqual(
    counts.slice(0, 111),
    Array.from({ length: 111 }, (_, i) => 1040 + 10 * i),
  );
  assert.equal(counts.at(-1), 2190);
});

// What the tests of this folder share: a log that they can read, and histograms that release 0.4.0 stored wrongly.
import { dayMs, SeededRandom } from '../../src/base/index.ts';
import { customBoundsSchema, type NativeHistogram } from '../../src/model/index.ts';
import type { Log } from '../../src/ports/index.ts';
import { histogramSample, quietLog, type Sample, startMs } from '../crash/world.ts';

export const oldDayMs = Math.floor(startMs / dayMs - 3) * dayMs;

/** `lines` gets each warning and error. */
export function logInto(lines: string[]): Log {
  const note: Log['warn'] = (event, fields) => void lines.push(`${event} ${Object.values(fields ?? {}).join(' ')}`);
  const log = { ...quietLog, warn: note, error: note, child: () => log };
  return log;
}

export const modelOf = (samples: readonly Sample[]): Map<string, bigint> =>
  new Map(samples.map(({ series, timestampMs, bits }) => [`${series} ${timestampMs}`, bits]));

const oneObservation = (index: number): NativeHistogram => ({
  schema: 8,
  hasFloatCounts: true,
  isGauge: true,
  isReset: false,
  count: 1,
  sum: 1,
  zeroThreshold: 0,
  zeroCount: 0,
  customBounds: [],
  positive: { indexes: [index], counts: [1] },
  negative: { indexes: [], counts: [] },
});

/** A bound is −0 in the first ten, and 0 in the other ninety. */
export const changingZeros = (series: number): Sample[] =>
  Array.from({ length: 100 }, (_, i) =>
    histogramSample(series, oldDayMs + i * 15_000, {
      ...oneObservation(1),
      schema: customBoundsSchema,
      customBounds: [-1, i < 10 ? -0 : 0, 1],
    }),
  );

/** A day of histograms that have one bucket each, of thousands. */
export function scatteredBuckets(series: number): Sample[] {
  const random = new SeededRandom(1);
  return Array.from({ length: 5760 }, (_, i) =>
    histogramSample(series, oldDayMs + i * 15_000, oneObservation(random.below(3000) - 2000)),
  );
}

/** The times of the second series are the middle of those of the first. They fill one slot of the first, and a wider one of their own. */
export const borrowedTimes = (): Sample[] =>
  [
    { series: 0, from: 0, count: 24 * 240 },
    { series: 3, from: 8 * 240, count: 8 * 240 },
  ].flatMap(({ series, from, count }) =>
    Array.from({ length: count }, (_, i) => ({ series, timestampMs: oldDayMs + (from + i) * 15_000, bits: BigInt(i) })),
  );

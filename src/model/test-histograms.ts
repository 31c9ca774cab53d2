// Histograms for tests, as a client library would count the observations of a target.
import type { SeededRandom } from '../base/index.ts';
import { encodeHistogram } from './histogram-bytes.ts';
import type { NativeHistogram } from './histogram.ts';

const emptySide = { indexes: [], counts: [] };

/** Each histogram contains the observations of the one before, and up to `perScrape` more, with values around 1. */
export function countingHistograms(random: SeededRandom, count: number, perScrape: number): NativeHistogram[] {
  return Array.from({ length: count }, histogramScraper(random, perScrape));
}

/** Each call of the result gives the next of `countingHistograms`. */
export function histogramScraper(random: SeededRandom, perScrape: number): () => NativeHistogram {
  const counts = new Map<number, number>();
  let observations = 0;
  let sum = 0;
  return () => {
    for (let left = random.below(perScrape + 1); left > 0; left--) {
      const index = random.below(12) + random.below(12) - 12;
      counts.set(index, (counts.get(index) ?? 0) + 1);
      observations++;
      sum += 2 ** (index / 8);
    }
    const buckets = [...counts].sort(([a], [b]) => a - b);
    return {
      schema: 3,
      hasFloatCounts: false,
      isGauge: false,
      isReset: false,
      count: observations,
      sum,
      zeroThreshold: 2 ** -128,
      zeroCount: 0,
      customBounds: [],
      positive: { indexes: buckets.map(([index]) => index), counts: buckets.map(([, each]) => each) },
      negative: emptySide,
    };
  };
}

export function countingBytes(random: SeededRandom, count: number, perScrape: number): Uint8Array<ArrayBuffer>[] {
  return countingHistograms(random, count, perScrape).map(encodeHistogram);
}

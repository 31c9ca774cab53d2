// Makes samples of the aggregates of native histograms. A gauge gets the average of each window, a counter the counter aggregate.
//
// That aggregate goes on through resets, and the next chunk begins with a raw value again. `rate` would take this fall for a
// reset, and the whole value for an increase. So the resets are put back. No raw value tells where they were, but the averages
// do: a chunk keeps its increase, and ends a little below its last raw value: by at most one window's increase for each reset.
import { areEqualArrays } from '../../base/index.ts';
import type { Buckets, NativeHistogram } from '../../model/index.ts';
import { differentTimes, type HistogramAggregates } from './aggregates.ts';
import type { ImportedHistogram } from '../chunk-samples.ts';

/** Counts may be floats, whose sums are off by this fraction. */
const roundingFraction = 1e-9;

interface Window {
  readonly timeMs: number;
  readonly average: NativeHistogram;
  /** The counter aggregate. */
  readonly total: NativeHistogram;
}

export function histogramsOf({ counts, sums, histograms }: HistogramAggregates): readonly ImportedHistogram[] {
  // Thanos drops the first windows of an aggregate if the zero bucket changes, so the aggregates may differ in length.
  const countsByTime = new Map(Array.from(counts.timesMs, (timeMs, i) => [timeMs, counts.values[i]]));
  const averages = sums.map(({ timeMs, histogram }) => {
    const count = countsByTime.get(timeMs);
    if (count === undefined) throw differentTimes();
    return { timeMs, histogram: scaled(histogram, count) };
  });
  const first = histograms[0]?.histogram;
  if (!first || first.isGauge) return averages;
  const windows = histograms.flatMap(({ timeMs, histogram: total }, i) => {
    const { timeMs: averageMs, histogram: average } = averages.at(i - histograms.length) ?? {};
    const isComparable = average?.schema === first.schema && average.zeroThreshold === first.zeroThreshold;
    return averageMs === timeMs && isComparable ? { timeMs, total, average } : [];
  });
  return windows.length === histograms.length ? withResets(withoutJumps(windows)) : histograms;
}

/**
 * Thanos makes an hourly chunk of several finer ones, and itself takes the fall between them for a reset. Its counter then
 * jumps by the whole raw value, in a window around which the averages only rise, and by less. The averages fill that window.
 */
function withoutJumps(windows: readonly Window[]): Window[] {
  let excess: NativeHistogram | undefined;
  return windows.map((window, w) => {
    const earlier = windows[w - 2];
    const before = windows[w - 1];
    const after = windows[w + 1];
    if (earlier && before && after) {
      const low = before.average.count;
      const middle = window.average.count;
      const high = after.average.count;
      const increase = window.total.count - before.total.count;
      const isRising = earlier.average.count <= low && low <= middle && middle <= high;
      if (isRising && increase >= low && increase > high - low && increase <= 2 * high - low) {
        const likely = scaled(minus(after.average, before.average), 2);
        const jump = minus(minus(window.total, before.total), likely);
        excess = excess ? combined(excess, jump, (a, b) => a + b) : jump;
      }
    }
    return excess ? { ...window, total: minus(window.total, excess) } : window;
  });
}

function withResets(windows: readonly Window[]): ImportedHistogram[] {
  const samples: ImportedHistogram[] = [];
  /** What the aggregate has more than the raw counter, or a little more. */
  let offset: NativeHistogram | undefined;
  let previous: Window | undefined;
  for (const life of livesOf(windows)) {
    const first = life[0] as Window;
    const last = life.at(-1) as Window;
    if (previous) {
      // The average of the window with the reset has values from before it.
      const next = last === first ? first.total : greater(minus(last.total, last.average), previous.total);
      const peak = offset ? minus(next, offset) : next;
      if (first.timeMs - 2 > previous.timeMs) {
        samples.push({ timeMs: first.timeMs - 2, histogram: peak });
        const isFallSeen = minus(first.total, next).count < peak.count;
        if (!isFallSeen) samples.push({ timeMs: first.timeMs - 1, histogram: minus(peak, peak) });
      }
      offset = next;
    }
    for (const { timeMs, total } of life) samples.push({ timeMs, histogram: offset ? minus(total, offset) : total });
    previous = last;
  }
  return samples;
}

/** Cuts before each window whose average is lower than the raw counter must have been before it. */
function livesOf(windows: readonly Window[]): Window[][] {
  const lives: Window[][] = [];
  let atReset: NativeHistogram | undefined;
  for (const window of windows) {
    const before = lives.at(-1)?.at(-1)?.total;
    const isReset = before && exceeds(atReset ? minus(before, atReset) : before, window.average);
    if (isReset) atReset = window.total;
    if (isReset || !before) lives.push([]);
    lives.at(-1)?.push(window);
  }
  return lives;
}

/**
 * Gives the histogram at a fraction of the way between two that follow each other. A gauge keeps the average of its window. Undefined for a
 * counter that was reset between them, or whose buckets have other bounds.
 */
export function histogramBetween(
  a: NativeHistogram,
  b: NativeHistogram,
): ((fraction: number) => NativeHistogram) | undefined {
  if (b.isGauge) return () => b;
  const isComparable =
    a.schema === b.schema && a.zeroThreshold === b.zeroThreshold && areEqualArrays(a.customBounds, b.customBounds);
  if (!isComparable || a.isGauge || exceeds(a, b)) return undefined;
  return (fraction) => ({ ...combined(a, b, (x, y) => x + (y - x) * fraction), isReset: false });
}

/** Whether any bucket of `a` has more than that of `b`. */
function exceeds(a: NativeHistogram, b: NativeHistogram): boolean {
  const { zeroCount, positive, negative } = combined(a, b, (x, y) => Number(x > y * (1 + roundingFraction)));
  return zeroCount + positive.counts.length + negative.counts.length > 0;
}

/** No count gets negative. The sum of observations may. */
function minus(a: NativeHistogram, b: NativeHistogram): NativeHistogram {
  return { ...combined(a, b, (x, y) => Math.max(0, x - y)), sum: a.count > b.count ? a.sum - b.sum : 0 };
}

function greater(a: NativeHistogram, b: NativeHistogram): NativeHistogram {
  return { ...combined(a, b, Math.max), sum: a.count >= b.count ? a.sum : b.sum };
}

const scaled = (histogram: NativeHistogram, divisor: number): NativeHistogram =>
  combined(histogram, histogram, (value) => value / divisor);

/** Both have the same bounds of buckets. All that is no number of observations is taken from `a`. */
function combined(a: NativeHistogram, b: NativeHistogram, combine: (x: number, y: number) => number): NativeHistogram {
  const side = (ofA: Buckets, ofB: Buckets): Buckets => {
    const indexes: number[] = [];
    const counts: number[] = [];
    for (let i = 0, k = 0; i < ofA.indexes.length || k < ofB.indexes.length;) {
      const index = Math.min(ofA.indexes[i] ?? Infinity, ofB.indexes[k] ?? Infinity);
      const x = ofA.indexes[i] === index ? (ofA.counts[i++] as number) : 0;
      const count = combine(x, ofB.indexes[k] === index ? (ofB.counts[k++] as number) : 0);
      if (count === 0) continue;
      indexes.push(index);
      counts.push(count);
    }
    return { indexes, counts };
  };
  return {
    ...a,
    hasFloatCounts: true,
    count: combine(a.count, b.count),
    sum: combine(a.sum, b.sum),
    zeroCount: combine(a.zeroCount, b.zeroCount),
    positive: side(a.positive, b.positive),
    negative: side(a.negative, b.negative),
  };
}

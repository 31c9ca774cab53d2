// `rate`, `increase`, `delta`, `irate` and `idelta` over histograms, in Prometheus's order of operations.
import { hasStartedAfter, overlaps, type RangeWindow } from '../functions/index.ts';
import { durationSeconds } from '../numbers/index.ts';
import { addHistograms, subtractHistograms, withSchema } from './add.ts';
import { isReset } from './detect-reset.ts';
import {
  asGauge,
  divide,
  type FloatHistogram,
  hasCustomBounds,
  type HistogramAt,
  multiply,
  noBuckets,
  withoutEmptyBuckets,
} from './float-histogram.ts';
import { messages } from './messages.ts';
import { isRestart, type MixedFunction, type MixedWindow, samplesOf } from './mixed-window.ts';

export function extrapolatedHistogram(isCounter: boolean, isRate: boolean): MixedFunction {
  return (window) => {
    const { floats, histograms, metricName, tell } = window;
    if (floats.end > floats.first) {
      tell(messages.mixedRange(metricName));
      return undefined;
    }
    const { timeMs, histogram: first, startMs = 0 } = histograms[0] as HistogramAt;
    // The counter was 0 within the window, so one sample is enough.
    const hasBegun = isCounter && hasStartedAfter(floats.rangeStartMs, startMs, timeMs);
    if (histograms.length < 2 && !hasBegun) return undefined;
    let change = histograms.length < 2 ? first : changeOver(window, isCounter);
    if (hasBegun && histograms.length > 1) change = change && withFirst(change, first, window);
    if (!change) return undefined;
    const times = { firstMs: timeMs, lastMs: (histograms.at(-1) as HistogramAt).timeMs, count: histograms.length };
    const factor = hasBegun
      ? factorSince(startMs, window)
      : extrapolationFactor(floats, times, first.count, isCounter ? change.count : 0);
    return multiply(change, isRate ? factor / durationSeconds(floats.rangeEndMs - floats.rangeStartMs) : factor);
  };
}

function withFirst(
  change: FloatHistogram,
  first: FloatHistogram,
  { metricName, tell }: MixedWindow,
): FloatHistogram | undefined {
  const sum = addHistograms(change, first);
  if (!sum) tell(messages.mixedBuckets(metricName));
  else if (sum.hasOtherBounds) tell(messages.otherBounds('addition'));
  return sum?.histogram;
}

/** Extrapolates only to the end of the window, because the counter began within the window. */
function factorSince(beganMs: number, { floats, histograms }: MixedWindow): number {
  const first = histograms[0] as HistogramAt;
  const last = histograms.at(-1) as HistogramAt;
  const averageInterval = histograms.length > 1 ? (last.timeMs - first.timeMs) / 1000 / (histograms.length - 1) : 0;
  const sampled = (last.timeMs - beganMs) / 1000;
  let toEnd = (floats.rangeEndMs - last.timeMs) / 1000;
  if (toEnd >= averageInterval * 1.1) toEnd = averageInterval / 2;
  return (sampled + toEnd) / sampled;
}

/**
 * Extrapolates as functions/rate.ts does for floats. The count of the histogram is the counter: it has grown from `firstCount` by
 * `increase`, which is 0 for a gauge.
 */
export function extrapolationFactor(
  { rangeStartMs, rangeEndMs, omittedCount = 0 }: Pick<RangeWindow, 'rangeStartMs' | 'rangeEndMs' | 'omittedCount'>,
  { firstMs, lastMs, count }: { readonly firstMs: number; readonly lastMs: number; readonly count: number },
  firstCount: number,
  increase: number,
): number {
  const sampled = (lastMs - firstMs) / 1000;
  const averageInterval = sampled / (count + omittedCount - 1);
  const threshold = averageInterval * 1.1;
  let toStart = (firstMs - rangeStartMs) / 1000;
  let toEnd = (rangeEndMs - lastMs) / 1000;
  if (toStart >= threshold) toStart = averageInterval / 2;
  if (increase > 0 && firstCount >= 0) {
    const toZero = sampled * (firstCount / increase);
    if (toZero < toStart) toStart = toZero;
  }
  if (toEnd >= threshold) toEnd = averageInterval / 2;
  return sampled === 0 ? 1 : (sampled + toStart + toEnd) / sampled;
}

/** The last histogram minus the first. For counters, the histogram before each reset is added. */
function changeOver(window: MixedWindow, isCounter: boolean): FloatHistogram | undefined {
  const { histograms, metricName, tell } = window;
  if (isCounter && isSteady(histograms)) {
    const first = histograms[0] as HistogramAt;
    const last = histograms.at(-1) as HistogramAt;
    return changeBetween(first.histogram, last.histogram, window, { isCounter, isFromZero: false });
  }
  const all = histograms.map(({ histogram }) => histogram);
  const first = all[0] as FloatHistogram;
  const second = all[1] as FloatHistogram;
  const last = all.at(-1) as FloatHistogram;
  const isGauge = ({ hint }: FloatHistogram): boolean => hint === 'gauge';
  // By index of the later histogram.
  const hasRestartedAt = (index: number): boolean =>
    isRestart(histograms[index - 1] as HistogramAt, histograms[index] as HistogramAt);
  // If a reset follows the first histogram, the result does not depend on it, and it may have any kind of buckets.
  const start = isCounter && (hasRestartedAt(1) || isReset(second, first)) ? emptyLike(second) : first;
  const between = isCounter ? all.slice(1, -1) : [];
  const hasOtherBuckets = (each: FloatHistogram): boolean => hasCustomBounds(each) !== hasCustomBounds(start);
  if (hasOtherBuckets(last)) {
    if (isCounter && (isGauge(first) || isGauge(last))) tell(messages.notCounter(metricName));
    tell(messages.mixedBuckets(metricName));
    return undefined;
  }
  if (between.some(hasOtherBuckets)) {
    tell(messages.mixedBuckets(metricName));
    return undefined;
  }
  if (isCounter && all.some(isGauge)) tell(messages.notCounter(metricName));
  const schema = Math.min(start.schema, last.schema, ...between.map((each) => each.schema));
  const difference = subtractHistograms(withSchema(last, schema), start);
  if (!difference) return undefined;
  if (difference.hasOtherBounds) tell(messages.otherBounds('subtraction'));
  let change = difference.histogram;
  if (isCounter) {
    if (histograms.some(overlapsPrevious)) tell(messages.startOverlap(metricName));
    let previous = start;
    for (const [i, histogram] of all.slice(1).entries()) {
      const isFromZero = hasRestartedAt(i + 1) || isReset(histogram, previous);
      const sum = isFromZero ? addHistograms(change, previous) : undefined;
      if (sum?.hasOtherBounds) tell(messages.otherBounds('addition'));
      change = sum?.histogram ?? change;
      previous = histogram;
    }
  } else if (!isGauge(first) || !isGauge(last)) tell(messages.notGauge(metricName));
  return withoutEmptyBuckets(asGauge(change));
}

/** True if only the first and the last histogram matter, as in most windows: a counter without resets and of one resolution. */
function isSteady(histograms: readonly HistogramAt[]): boolean {
  const { histogram: first, startMs: firstStartMs = 0 } = histograms[0] as HistogramAt;
  if (first.hint === 'gauge' || firstStartMs !== 0) return false;
  for (let i = 1; i < histograms.length; i++) {
    const at = histograms[i] as HistogramAt;
    if ((at.startMs ?? 0) !== 0) return false;
    // Does not look at the histogram, which may not be decoded yet.
    if (at.hasOnlyGrown) continue;
    if (at.histogram.hint !== 'not-reset' || at.histogram.schema !== first.schema) return false;
  }
  return true;
}

function overlapsPrevious({ startMs = 0 }: HistogramAt, index: number, all: readonly HistogramAt[]): boolean {
  const previous = all[index - 1];
  return previous !== undefined && overlaps(previous.startMs ?? 0, previous.timeMs, startMs);
}

function emptyLike({ schema, customBounds }: FloatHistogram): FloatHistogram {
  const none = { count: 0, sum: 0, zeroThreshold: 0, zeroCount: 0, positive: noBuckets, negative: noBuckets };
  return { schema, customBounds, hint: 'unknown', ...none };
}

/** The change between the last two samples of either kind. */
export function lastChange(isRate: boolean): MixedFunction {
  return (window) => {
    const { metricName, tell } = window;
    const [before, last] = samplesOf(window).slice(-2);
    if (!before || !last) return undefined;
    if (typeof before.value === 'number' || typeof last.value === 'number') {
      if (typeof before.value !== typeof last.value) {
        tell(messages.mixedRange(metricName));
        return undefined;
      }
      return window.computeFloats();
    }
    const isFromZero = isRate && (isRestart(before, last) || isReset(last.value, before.value));
    const change = changeBetween(before.value, last.value, window, { isCounter: isRate, isFromZero });
    return change && isRate ? divide(change, (last.timeMs - before.timeMs) / 1000) : change;
  };
}

function changeBetween(
  before: FloatHistogram,
  last: FloatHistogram,
  { metricName, tell }: MixedWindow,
  { isCounter, isFromZero }: { readonly isCounter: boolean; readonly isFromZero: boolean },
): FloatHistogram | undefined {
  const gaugesCount = Number(before.hint === 'gauge') + Number(last.hint === 'gauge');
  if (isCounter && gaugesCount > 0) tell(messages.notCounter(metricName));
  if (!isCounter && gaugesCount < 2) tell(messages.notGauge(metricName));
  let change = last;
  if (!isFromZero) {
    const difference = subtractHistograms(last, before);
    if (!difference) {
      tell(messages.mixedBuckets(metricName));
      return undefined;
    }
    if (difference.hasOtherBounds) tell(messages.otherBounds('subtraction'));
    change = difference.histogram;
  }
  return withoutEmptyBuckets(asGauge(change));
}

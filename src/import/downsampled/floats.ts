// Finds out what a counter did in each window of a downsampled chunk: where it began and ended, and whether it was reset.
//
// The counter aggregate has no resets. They follow from: increase = last value − first value + the peaks before resets.
import { areSameTimes, type FloatAggregates } from './aggregates.ts';

/** Thanos adds up differences, so its counter may be off by this fraction of its value. */
const roundingFraction = 1e-12;

/** What a series did in a window, if it is read as a counter. */
export interface CounterWindow {
  /** The values before the window and at its end. Between two windows with falls, that is an estimate. */
  readonly from: number;
  readonly to: number;
  /** The sum of the values from which it fell. 0: it did not fall. */
  readonly peaksSum: number;
  readonly minimum: number;
  /** The greatest value from which it can have fallen. */
  readonly top: number;
  /** Values that differ by less are equal but for rounding. */
  readonly slack: number;
}

/** Undefined if no counter has such aggregates, because a value is negative or infinite. */
export function counterWindows(aggregates: FloatAggregates): CounterWindow[] | undefined {
  const { timesMs, counts, minima, maxima, counter } = aggregates;
  const { length } = timesMs;
  const hasLast = counter.values.length > length && counter.timesMs.at(-1) === counter.timesMs.at(-2);
  const end = counter.values.length - Number(hasLast);
  // Hourly blocks leave out the windows whose counter is not a number.
  if (end < length || !areSameTimes(counter.timesMs.subarray(end - length, end), timesMs)) return undefined;
  if (minima.some((value) => value < 0) || !counter.values.every(Number.isFinite)) return undefined;
  const first = (end > length ? counter.values[0] : minima[0]) as number;
  const total = (w: number): number => (w < 0 ? first : (counter.values[end - length + w] as number));
  const increase = (w: number): number => total(w) - total(w - 1);
  const minimum = (w: number): number => minima[w] ?? first;
  const maximum = (w: number): number => maxima[w] ?? first;
  const slack = roundingFraction * total(length - 1);
  const isNear = (a: number, b: number): boolean => Math.abs(a - b) <= slack;
  // After a fall, the whole value counts as an increase.
  const mostAfterFall = (w: number): number => Math.max(minimum(w), Math.min(maximum(w), increase(w)));

  // A window without a fall ends at its maximum, so its increase tells where the window before it has ended.
  const rising: boolean[] = [];
  const mayOnlyRise = (w: number): boolean => rising[w] ?? true;
  for (let w = 0; w < length; w++) {
    const from = maximum(w) - increase(w);
    const followsRise = mayOnlyRise(w - 1) && isNear(from, maximum(w - 1));
    const followsFall = from >= minimum(w - 1) - slack && from <= Math.min(maximum(w - 1), increase(w - 1)) + slack;
    rising.push(from <= minimum(w) + slack && (followsRise || followsFall));
  }

  // From the last raw value backwards.
  const likelyEnd = (w: number): number => (mayOnlyRise(w) ? maximum(w) : mostAfterFall(w));
  /** Where a window with a fall has ended, if the next one falls too. A single peak is the maximum of its window, or else lies below it. */
  const endBetweenFalls = (w: number, beganAt: number, nextEnd: number): number => {
    const most = likelyEnd(w);
    const belowNextPeak = maximum(w + 1) + beganAt;
    const isPossible = (value: number): boolean => value >= minimum(w) - slack && value <= most + slack;
    if (nextEnd < maximum(w + 1) - slack) return isPossible(belowNextPeak) ? belowNextPeak : most;
    const afterOwnPeak = likelyEnd(w - 1) + increase(w) - maximum(w);
    const limit = beganAt < -slack ? belowNextPeak : Infinity;
    return [afterOwnPeak, most, limit].find((value) => isPossible(value) && value <= limit + slack) ?? most;
  };
  const windows: CounterWindow[] = [];
  let to = hasLast ? (counter.values[end] as number) : likelyEnd(length - 1);
  for (let w = length - 1; w >= 0; w--) {
    const beganAt = to - increase(w);
    // An increase of the whole value is a fall in this window, or a rise from 0 after a fall in the window before.
    const hasRisen = mayOnlyRise(w) && isNear(to, maximum(w)) && (!mayOnlyRise(w - 1) || counts[w] === 1);
    const likely = likelyEnd(w - 1);
    const hasFallen = likely > beganAt + slack && (w === 0 || (beganAt <= slack && !hasRisen));
    const exact = w === 0 || isNear(beganAt, likely) ? likely : Math.max(beganAt, minimum(w - 1));
    // Rounding must not look like a fall, nor add a peak.
    const beforeFall = hasFallen && !mayOnlyRise(w - 1) ? endBetweenFalls(w - 1, beganAt, to) : likely;
    const from = hasFallen ? beforeFall : Math.min(exact, isNear(exact, minimum(w)) ? minimum(w) : to);
    const peaksSum = hasFallen ? from - (isNear(beganAt, 0) ? 0 : beganAt) : 0;
    const top = Math.max(from, maximum(w)) + slack;
    windows.push({ from, to, peaksSum, minimum: minimum(w), top, slack });
    to = from;
  }
  return windows.toReversed();
}

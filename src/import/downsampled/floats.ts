// Makes samples of the aggregates of floats. A gauge gets the average of each window. A counter gets the value that it had
// at the end of each window, and its resets. It then has the increase of the raw samples, begins and ends with raw values so
// that any chunk can follow, and stays among the raw values even if it is a gauge in truth.
//
// The counter aggregate has no resets. They follow from: increase = last value − first value + the peaks before resets.
import type { SampleBuffer } from '../../model/index.ts';
import { areSameTimes, type FloatAggregates } from './aggregates.ts';

/** Thanos adds up differences, so its counter may be off by this share of its value. */
const roundingShare = 1e-12;
/** More resets in a window are put back as fewer and higher ones. */
const peaksMax = 60;

/** What a series did in a window, if it is read as a counter. */
export interface CounterWindow {
  readonly timeMs: number;
  /** The values before the window and at its end. Between two windows with falls, that is an estimate. */
  readonly from: number;
  readonly to: number;
  /** The sum of the values from which it fell. 0: it did not fall. */
  readonly peaksSum: number;
  readonly minimum: number;
  /** The greatest value from which it can have fallen. */
  readonly top: number;
}

export function appendFloats(aggregates: FloatAggregates, isCounter: boolean, into: SampleBuffer): void {
  const windows = isCounter ? counterWindows(aggregates) : undefined;
  const { timesMs, counts, sums, counter } = aggregates;
  if (!windows?.[0]) {
    for (const [i, timeMs] of timesMs.entries()) append(into, timeMs, (sums[i] as number) / (counts[i] as number));
    return;
  }
  let previousMs = counter.timesMs[0] as number;
  if (previousMs < windows[0].timeMs) append(into, previousMs, windows[0].from);
  for (const window of windows) {
    const between = window.peaksSum > 0 ? resetsOf(window) : [];
    const startMs = window.timeMs - between.length;
    if (startMs > previousMs) for (const [i, value] of between.entries()) append(into, startMs + i, value);
    append(into, window.timeMs, window.to);
    previousMs = window.timeMs;
  }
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
  const [minimum, maximum] = [(w: number): number => minima[w] ?? first, (w: number): number => maxima[w] ?? first];
  const slack = roundingShare * total(length - 1);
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
    const from = hasFallen ? likely : Math.min(exact, to);
    const peaksSum = hasFallen ? from - (isNear(beganAt, 0) ? 0 : beganAt) : 0;
    const top = Math.max(from, maximum(w)) + slack;
    windows.push({ timeMs: timesMs[w] as number, from, to, peaksSum, minimum: minimum(w), top });
    to = from;
  }
  return windows.toReversed();
}

/** The values that must stand between `from` and `to`: the peaks, and a fall after each that is not followed by a lower value. */
function resetsOf({ from, to, peaksSum, minimum, top }: CounterWindow): number[] {
  const peaksCount = Math.min(peaksMax, Math.ceil(peaksSum / top));
  const highest = Math.max(from, peaksSum / peaksCount);
  const peaks = Array.from({ length: peaksCount }, (_, i) =>
    i === 0 ? highest : (peaksSum - highest) / (peaksCount - 1),
  );
  const values = peaks.flatMap((peak, i) =>
    (peaks[i + 1] ?? to) < peak ? peak : [peak, minimum < peak ? minimum : 0],
  );
  return highest === from ? values.slice(1) : values;
}

function append(into: SampleBuffer, timeMs: number, value: number): void {
  into.reserve(1);
  into.timestampsMs[into.count] = timeMs;
  into.values[into.count++] = value;
}

// Functions over the ranges of extended selectors. Such a range has a value at each end, which may come from samples outside, so functions
// need not extrapolate. `anchored`: the value of the last sample up to that end. `smoothed`: a value interpolated between the samples
// before and after it. If there is no sample outside, the nearest one inside is used. Operations have Prometheus's order (extendedRate
// upstream).
import type { SelectorExtension } from '../parse/ast.ts';
import { durationSeconds } from '../numbers/index.ts';
import { absent, type RangeFunction, type RangeWindow } from './range-window.ts';
import { increaseOfStarted } from './extended-starts.ts';
import { firstAfter, interpolate } from './neighbours.ts';
import { changes, resets } from './rate.ts';

/** Samples of one series, in time order, from `first` to before `end`; at least one. */
type Samples = Pick<RangeWindow, 'timestampsMs' | 'values' | 'first' | 'end'>;

export interface ExtendedRange {
  readonly leftValue: number;
  readonly rightValue: number;
  /** The samples between the ends: from `first` to before `end`. */
  readonly first: number;
  readonly end: number;
}

interface RangeEnds {
  readonly startMs: number;
  readonly endMs: number;
  readonly isSmoothed: boolean;
  /** True: a value below the one before it is a reset, and the interpolation begins at 0. */
  readonly isCounter: boolean;
}

/** Undefined if no sample is after the start of the range. For `anchored`, no sample may be after its end. */
export function extendRange(samples: Samples, ends: RangeEnds): ExtendedRange | undefined {
  const { timestampsMs, values } = samples;
  const { startMs, endMs, isSmoothed } = ends;
  const newest = samples.end - 1;
  const first = Math.max(samples.first, firstAfter(timestampsMs, samples.first, newest, startMs) - 1);
  // Finds the first sample at or after the end. Timestamps are integers, so this is the first one after the millisecond before the end.
  const last = isSmoothed ? firstAfter(timestampsMs, samples.first, newest, endMs - 1) : newest;
  const firstMs = timestampsMs[first] as number;
  const lastMs = timestampsMs[last] as number;
  if (lastMs <= startMs) return undefined;
  const between = (left: number, timeMs: number): number => {
    const valueBefore = values[left] as number;
    const value = values[left + 1] as number;
    const isReset = ends.isCounter && value < valueBefore;
    const leftMs = timestampsMs[left] as number;
    const rightMs = timestampsMs[left + 1] as number;
    return interpolate(leftMs, isReset ? 0 : valueBefore, rightMs, value, timeMs);
  };
  return {
    leftValue: isSmoothed && firstMs < startMs ? between(first, startMs) : (values[first] as number),
    rightValue: lastMs > endMs && last > samples.first ? between(last - 1, endMs) : (values[last] as number),
    first: firstMs <= startMs ? first + 1 : first,
    end: lastMs >= endMs ? last : last + 1,
  };
}

interface ChangeOptions {
  readonly lookbackDeltaMs: number;
  readonly isSmoothed: boolean;
  readonly isCounter: boolean;
  readonly isRate: boolean;
}

/** The window of these functions has all samples that the selector reads (plan/selectors.ts), which is more than its range. */
function changeOver({ lookbackDeltaMs, isSmoothed, isCounter, isRate }: ChangeOptions): RangeFunction {
  return (window) => {
    const startMs = window.rangeStartMs + lookbackDeltaMs;
    const endMs = window.rangeEndMs - (isSmoothed ? lookbackDeltaMs : 0);
    if (isCounter && window.startsMs) {
      const increase = increaseOfStarted(window, { startMs, endMs, isSmoothed });
      if (increase === undefined) return absent(window);
      return isRate ? increase / durationSeconds(endMs - startMs) : increase;
    }
    const isLater = (window.timestampsMs[window.first] as number) > endMs;
    const range = isLater ? undefined : extendRange(window, { startMs, endMs, isSmoothed, isCounter });
    if (!range) return absent(window);
    const { leftValue, rightValue } = range;
    const change = rightValue - leftValue;
    const increase = isCounter ? change + lostInResets(range, window.values) : change;
    return isRate ? increase / durationSeconds(endMs - startMs) : increase;
  };
}

/** The sum of the values before each reset. */
function lostInResets({ leftValue, rightValue, first, end }: ExtendedRange, values: Float64Array): number {
  let lost = 0;
  let previous = leftValue;
  for (let i = first; i < end; i++) {
    const value = values[i] as number;
    if (value < previous) lost += previous;
    previous = value;
  }
  return rightValue < previous ? lost + previous : lost;
}

/** Applies `compute` to the samples of an anchored range and the last sample up to its start. */
function anchored(compute: RangeFunction, lookbackDeltaMs: number): RangeFunction {
  return (window, parameters) => {
    const { timestampsMs, first, end, rangeStartMs } = window;
    const inside = firstAfter(timestampsMs, first, end, rangeStartMs + lookbackDeltaMs);
    return inside === end ? absent(window) : compute({ ...window, first: Math.max(first, inside - 1) }, parameters);
  };
}

const changeFunctions: ReadonlyMap<string, Pick<ChangeOptions, 'isCounter' | 'isRate'>> = new Map([
  ['delta', { isCounter: false, isRate: false }],
  ['increase', { isCounter: true, isRate: false }],
  ['rate', { isCounter: true, isRate: true }],
]);

const anchoredFunctions: ReadonlyMap<string, RangeFunction> = new Map([
  ['changes', changes],
  ['resets', resets],
]);

/** The sorted names of the functions that accept such a range. */
export function functionsOfExtended(word: SelectorExtension['word']): string[] {
  return [...changeFunctions.keys(), ...(word === 'anchored' ? anchoredFunctions.keys() : [])].sort();
}

/** Undefined if the function does not accept such a range. */
export function extendedFunction(
  name: string,
  word: SelectorExtension['word'],
  lookbackDeltaMs: number,
): RangeFunction | undefined {
  const change = changeFunctions.get(name);
  if (change) return changeOver({ ...change, lookbackDeltaMs, isSmoothed: word === 'smoothed' });
  const compute = word === 'anchored' ? anchoredFunctions.get(name) : undefined;
  return compute && anchored(compute, lookbackDeltaMs);
}

// Hands the kernel a series for `rate` or `increase` as a block of one. These are the series that kernel-rows.ts does not get: those of
// subqueries and rollups, and very long ones. The kernel gets as many steps at a time as it has room for. Of very long windows it
// gets only the samples on which a rate depends: those at their ends and around resets.
import { firstNotBefore } from '../../base/index.ts';
import type { SampleBuffer } from '../../model/index.ts';
import type { Row } from './operator.ts';
import type { RowFunction, Windows } from './row-function.ts';
import { evenWindows, outcomeAt, type RowKernel } from './row-kernel.ts';
import { copyValues } from './runs.ts';

/** Steps in one call of the kernel. Their ends leave most of its room for resets. */
const pieceStepsMax = 2048;

export function loneRates(name: 'rate' | 'increase', kernel: RowKernel): RowFunction {
  return fillRates.bind({ name, kernel });
}

function fillRates(
  this: { name: string; kernel: RowKernel },
  row: Row,
  samples: SampleBuffer,
  windows: Windows,
): boolean {
  const { name, kernel } = this;
  const { firstStep, endStep, references, rangeMs } = windows;
  const stepMs = (references[1] ?? NaN) - (references[0] as number);
  // For a single window, the plain function also reads each sample only once.
  if (!(stepMs > 0)) return false;
  let presentCount = 0;
  for (let first = firstStep, stepsCount = 0; first < endStep; first += stepsCount) {
    const end = Math.min(endStep, first + pieceStepsMax);
    const wholeCount = putAll(kernel, samples, windows, first, end);
    stepsCount = wholeCount || putDecisive(kernel, samples, windows, first, end);
    const even = evenWindows(name, { stepsCount, firstEndMs: references[first] as number, stepMs, rangeMs });
    if (!even || stepsCount === 0) return false;
    // Without intervals, the kernel keeps the timestamps for the next series, which helps only if they are all.
    const needsIntervals = wholeCount < endStep - firstStep || windows.omitted !== undefined;
    if (needsIntervals) putIntervals(kernel, windows, first, stepsCount);
    kernel.fillRows(1, even, needsIntervals ? 'rows by intervals' : 'rows');
    presentCount += takeSteps(kernel, row, first, stepsCount);
  }
  row.presentCount = presentCount;
  return true;
}

/** Returns the number of steps from `first` on for which there was room. 0 if the next call would get most of the samples again. */
function putAll(kernel: RowKernel, samples: SampleBuffer, { bounds }: Windows, first: number, end: number): number {
  const from = bounds[2 * first] as number;
  const limit = from + kernel.values.length;
  const fittingEnd = firstNotBefore(first, end, (step) => (bounds[2 * step + 1] as number) <= limit);
  if (fittingEnd < end && 2 * (bounds[2 * fittingEnd] as number) < from + limit) return 0;
  const count = (bounds[2 * fittingEnd - 1] as number) - from;
  copyValues(samples.timestampsMs, from, kernel.timestampsMs, 0, count);
  copyValues(samples.values, from, kernel.values, 0, count);
  kernel.starts[0] = 0;
  kernel.ends[0] = count;
  return fittingEnd - first;
}

/**
 * Puts in the first and the last sample of each window, and both samples wherever the counter does not rise or stay. The samples between
 * them then add no reset, and hide none. Returns the number of steps from `first` on for which there was room.
 */
function putDecisive(
  kernel: RowKernel,
  samples: SampleBuffer,
  { bounds }: Windows,
  first: number,
  end: number,
): number {
  const { timestampsMs, values } = samples;
  const to = bounds[2 * end - 1] as number;
  let begun = first;
  let ended = first;
  let count = 0;
  let fall = 0;
  for (let index = bounds[2 * first] as number; index < to && count < kernel.values.length;) {
    kernel.timestampsMs[count] = timestampsMs[index] as number;
    kernel.values[count++] = values[index] as number;
    while (begun < end && (bounds[2 * begun] as number) <= index) begun++;
    while (ended < end && (bounds[2 * ended + 1] as number) - 1 <= index) ended++;
    if (fall <= index) fall = endOfRise(values, index + 1, to);
    const nextFirst = begun < end ? (bounds[2 * begun] as number) : to;
    const nextLast = ended < end ? (bounds[2 * ended + 1] as number) - 1 : to;
    index = Math.min(nextFirst, nextLast, Math.max(index + 1, fall - 1));
  }
  kernel.starts[0] = 0;
  kernel.ends[0] = count;
  return ended - first;
}

function putIntervals({ intervals }: RowKernel, { bounds, omitted }: Windows, first: number, count: number): void {
  for (let step = first; step < first + count; step++) {
    const samplesCount = (bounds[2 * step + 1] as number) - (bounds[2 * step] as number) + (omitted?.[step] ?? 0);
    intervals[step - first] = samplesCount - 1;
  }
}

/** Copies the kernel's row to the steps from `first` on. Returns the number of its values. */
function takeSteps({ results, presence, outcomes }: RowKernel, row: Row, first: number, count: number): number {
  const presentCount = outcomes[outcomeAt.presentCount] as number;
  copyValues(results, 0, row.values, first, count);
  if (presentCount > 0 && presentCount < count) row.presence.set(presence.subarray(0, count), first);
  else row.presence.fill(presentCount > 0 ? 1 : 0, first, first + count);
  return presentCount;
}

/** The first index from `first` on whose value is lower than the one before, or beside a NaN; else `end`. It skips four at a time. */
export function endOfRise(values: Float64Array, first: number, end: number): number {
  let i = first;
  for (let previous = values[i - 1] as number; i + 4 <= end; i += 4) {
    const a = values[i] as number;
    const b = values[i + 1] as number;
    const c = values[i + 2] as number;
    const d = values[i + 3] as number;
    if (!(a >= previous && b >= a && c >= b && d >= c)) break;
    previous = d;
  }
  while (i < end && (values[i] as number) >= (values[i - 1] as number)) i++;
  return i;
}

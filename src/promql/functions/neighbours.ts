// Finds samples by their time, and interpolates between two samples.
import { firstNotBefore } from '../../base/index.ts';

/** The index of the first sample after a time; `end` if there is none. */
export function firstAfter(timestampsMs: Float64Array, first: number, end: number, timeMs: number): number {
  return firstNotBefore(first, end, (index) => (timestampsMs[index] as number) <= timeMs);
}

/** The value at a time on the line through two points. */
export function interpolate(
  leftMs: number,
  leftValue: number,
  rightMs: number,
  rightValue: number,
  timeMs: number,
): number {
  return leftValue + ((rightValue - leftValue) * (timeMs - leftMs)) / (rightMs - leftMs);
}

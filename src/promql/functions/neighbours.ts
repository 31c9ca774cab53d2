// Finds samples by their time, and interpolates between two samples.

/** The index of the first sample after a time; `end` if there is none. */
export function firstAfter(timestampsMs: Float64Array, first: number, end: number, timeMs: number): number {
  let low = first;
  let high = end;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((timestampsMs[middle] as number) > timeMs) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The index of the first timestamp that is not before `timeMs`. */
export function indexFrom(timesMs: Float64Array, timeMs: number): number {
  let low = 0;
  for (let high = timesMs.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((timesMs[middle] as number) < timeMs) low = middle + 1;
    else high = middle;
  }
  return low;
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

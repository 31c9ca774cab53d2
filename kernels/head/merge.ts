// The merge order decides which of two values at one timestamp is kept (docs/formats/samples.md; src/model/samples.ts has the same order).
// This file compares values and sorts decoded columns.
import { addLoser } from './sums';

export const STALE_MARKER: u64 = 0x7ff0000000000002;

/** Maps the bits of a value to an unsigned integer in the IEEE 754 total order. */
function rank(bits: u64): u64 {
  return <i64>bits < 0 ? ~bits : bits | 0x8000000000000000;
}

/**
 * Positive if `a` is kept instead of `b`, 0 if both have the same bits. Any other value is kept instead of a stale marker; otherwise, the
 * greater value is kept.
 */
export function compareValues(a: u64, b: u64): i32 {
  if (a == b) return 0;
  if (a == STALE_MARKER) return -1;
  if (b == STALE_MARKER) return 1;
  return rank(a) > rank(b) ? 1 : -1;
}

/**
 * Sorts columns of ascending runs by timestamp, in place. If a timestamp occurs more than once, the merge order decides which value stays.
 * This is a natural merge sort, so columns that are in order are only read once. The spare columns must be as large as the others. Returns
 * the number of remaining samples. `losers`: see sums.ts; 0 if they are of no interest.
 */
export function sortColumns(timestamps: usize, values: usize, count: u32, spareTimestamps: usize, spareValues: usize, losers: usize): u32 {
  let fromTimestamps = timestamps;
  let fromValues = values;
  let toTimestamps = spareTimestamps;
  let toValues = spareValues;
  let left = count;
  while (runEnd(fromTimestamps, 0, left) < left) {
    left = mergeRuns(fromTimestamps, fromValues, left, toTimestamps, toValues, losers);
    const swapTimestamps = fromTimestamps;
    const swapValues = fromValues;
    fromTimestamps = toTimestamps;
    fromValues = toValues;
    toTimestamps = swapTimestamps;
    toValues = swapValues;
  }
  if (fromTimestamps != timestamps) {
    memory.copy(timestamps, fromTimestamps, <usize>left << 3);
    memory.copy(values, fromValues, <usize>left << 3);
  }
  return left;
}

/** End of the strictly ascending run that begins at `start`. */
function runEnd(timestamps: usize, start: u32, count: u32): u32 {
  let index = start + 1;
  while (index < count && load<f64>(timestamps + (<usize>(index - 1) << 3)) < load<f64>(timestamps + (<usize>index << 3))) index++;
  return min(index, count);
}

/** Merges each pair of neighbouring runs. Returns the number of samples written. */
function mergeRuns(timestamps: usize, values: usize, count: u32, toTimestamps: usize, toValues: usize, losers: usize): u32 {
  let written: usize = 0;
  let start: u32 = 0;
  while (start < count) {
    const middle = runEnd(timestamps, start, count);
    const end = middle < count ? runEnd(timestamps, middle, count) : middle;
    let a = <usize>start << 3;
    let b = <usize>middle << 3;
    const aEnd = b;
    const bEnd = <usize>end << 3;
    while (a < aEnd || b < bEnd) {
      let takeFirst = b == bEnd;
      if (a < aEnd && b < bEnd) {
        const difference = load<f64>(timestamps + a) - load<f64>(timestamps + b);
        if (difference == 0) {
          // Skips the value that is not kept.
          const loser = compareValues(load<u64>(values + a), load<u64>(values + b)) > 0 ? b : a;
          if (losers != 0) addLoser(losers, <i64>load<f64>(timestamps + loser), load<u64>(values + loser));
          if (loser == b) b += 8;
          else a += 8;
          continue;
        }
        takeFirst = difference < 0;
      }
      const from = takeFirst ? a : b;
      store<u64>(toTimestamps + written, load<u64>(timestamps + from));
      store<u64>(toValues + written, load<u64>(values + from));
      written += 8;
      if (takeFirst) a += 8;
      else b += 8;
    }
    start = end;
  }
  return <u32>(written >> 3);
}

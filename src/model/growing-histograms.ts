// Finds out whether a counter has only grown from one encoded histogram to the next. A query compares all histograms of a range for resets,
// but `rate` computes with few of them. So this does not decode them.
import { signed } from '../base/index.ts';
import { countAt, floatCountsFlag, gaugeFlag, schemaAt, sumAt } from './histogram-bytes.ts';

/** The numbers of an encoded histogram from its count on. All of them are varints if the counts are integers. */
interface Numbers {
  encoded: Uint8Array;
  values: Float64Array<ArrayBuffer>;
}

// Positions in `Numbers.values`: the count and the zero count come first. A side has its number of buckets, and then an
// index and a count for each of them.
const customBoundsAt = 2;
const positiveAt = 3;

const newNumbers = (): Numbers => ({ encoded: new Uint8Array(), values: new Float64Array(128) });

export class GrowthDetector {
  #before = newNumbers();
  #now = newNumbers();

  /**
   * Compares a histogram with that of the call before. Returns the number of its buckets if both are counters of the same
   * resolution, and no count is lower. Returns undefined if the counter was reset, or if only the decoded histograms can
   * tell.
   */
  add(encoded: Uint8Array): number | undefined {
    const now = this.#before;
    const before = this.#now;
    this.#before = before;
    this.#now = now;
    read(encoded, now);
    return grownBucketsCount(before, now);
  }
}

function read(encoded: Uint8Array, into: Numbers): void {
  into.encoded = encoded;
  if (((encoded[0] as number) & floatCountsFlag) !== 0) return;
  if (into.values.length < encoded.length) into.values = new Float64Array(2 * encoded.length);
  const { values } = into;
  const { length } = encoded;
  for (let at = countAt, count = 0; at < length; count++) {
    let byte = encoded[at++] as number;
    // Nearly all numbers have one or two bytes, and need no arithmetic of doubles.
    if (byte < 128) {
      values[count] = byte;
      continue;
    }
    const low = byte & 127;
    byte = encoded[at++] ?? 0;
    let value = low | ((byte & 127) << 7);
    for (let scale = 128 * 128; byte >= 128; scale *= 128) {
      byte = encoded[at++] ?? 0;
      value += (byte & 127) * scale;
    }
    values[count] = value;
  }
}

function grownBucketsCount(before: Numbers, now: Numbers): number | undefined {
  if (before.encoded.length === 0) return undefined;
  const flags = (before.encoded[0] as number) | (now.encoded[0] as number);
  if ((flags & (floatCountsFlag | gaugeFlag)) !== 0) return undefined;
  for (let i = schemaAt; i < sumAt; i++) if (before.encoded[i] !== now.encoded[i]) return undefined;
  const old = before.values;
  const { values } = now;
  for (let i = 0; i < customBoundsAt; i++) if ((values[i] as number) < (old[i] as number)) return undefined;
  if (old[customBoundsAt] !== 0 || values[customBoundsAt] !== 0) return undefined;
  // `| 0` makes these doubles integers, which are faster as indexes.
  const positiveCount = (values[positiveAt] as number) | 0;
  if (!hasGrown(old, positiveAt, values, positiveAt)) return undefined;
  const negativeAtBefore = positiveAt + 1 + 2 * ((old[positiveAt] as number) | 0);
  const negativeAt = positiveAt + 1 + 2 * positiveCount;
  if (!hasGrown(old, negativeAtBefore, values, negativeAt)) return undefined;
  return positiveCount + (values[negativeAt] as number);
}

/**
 * True if a side has all buckets of the same side before, each with at least the same count. The first index of a side is
 * a zigzag number, and the others are distances less one.
 */
function hasGrown(before: Float64Array, beforeAt: number, now: Float64Array, nowAt: number): boolean {
  const beforeEnd = beforeAt + 1 + 2 * ((before[beforeAt] as number) | 0);
  const nowEnd = nowAt + 1 + 2 * (now[nowAt] as number);
  // With as many buckets as before, they must be the same.
  if (before[beforeAt] === now[nowAt]) {
    for (let j = beforeAt + 1, i = nowAt + 1; j < beforeEnd; j += 2, i += 2) {
      if (now[i] !== before[j] || (now[i + 1] as number) < (before[j + 1] as number)) return false;
    }
    return true;
  }
  let i = nowAt + 1;
  let index = i < nowEnd ? signed(now[i] as number) : Infinity;
  let wanted = 0;
  for (let j = beforeAt + 1; j < beforeEnd; j += 2) {
    wanted = j === beforeAt + 1 ? signed(before[j] as number) : wanted + 1 + (before[j] as number);
    while (index < wanted) {
      i += 2;
      index = i < nowEnd ? index + 1 + (now[i] as number) : Infinity;
    }
    if (index !== wanted || (now[i + 1] as number) < (before[j + 1] as number)) return false;
  }
  return true;
}

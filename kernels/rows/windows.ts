// All that depends only on timestamps: the samples in the window of each step, and the factor by which a rate is extrapolated. It is kept
// for as long as series have equal timestamps and queries equal windows. Samples and steps are given as offsets into columns of f64.
import { boundsAt, boundsBias, factorsAt, hasValueAt, intervalsAt, knownTimesAt, sampledAt, toEndAt, toStartAt } from './layout';

/** The binding has the same numbers. Any higher one is `rate` or `increase`. */
export const SELECTOR: u32 = 0;
export const LAST: u32 = 1;
export const IRATE: u32 = 2;

export let kind: u32 = 0;
export let stepsCount: usize = 0;
/** The seconds of `rate`, or 1. */
export let divisor: f64 = 0;
let firstEndMs: f64 = 0;
let stepMs: f64 = 0;
let rangeMs: f64 = 0;

/** The steps that the samples can reach. A pod often lives for a small part of a panel. `reachFrom` is an even step. */
export let reachFrom: usize = 0;
export let reachTo: usize = 0;
/** The number of steps whose window has enough samples. */
export let windowsCount: u32 = 0;
let knownAt: usize = 0;
let knownBytes: usize = 0;

export function setWindows(number: u32, count: usize, endMs: f64, everyMs: f64, widthMs: f64, seconds: f64): void {
  if (number != kind || count != stepsCount || endMs != firstEndMs || everyMs != stepMs || widthMs != rangeMs || seconds != divisor)
    knownBytes = 0;
  kind = number;
  stepsCount = count;
  firstEndMs = endMs;
  stepMs = everyMs;
  rangeMs = widthMs;
  divisor = seconds;
}

/** Prepares the columns for the timestamps at `times`, which are at least one. `hasIntervals`: `intervalsAt` is filled. */
export function useTimes(times: usize, bytes: usize, hasIntervals: bool): void {
  if (!hasIntervals && bytes == knownBytes && areKnown(times, bytes)) return;
  knownAt = times;
  knownBytes = hasIntervals ? 0 : bytes;
  findBounds(times, bytes);
  if (kind >= IRATE) noteSeconds(times, hasIntervals);
}

/** To be called at the end of a block, because the next one overwrites its timestamps. */
export function keepTimes(): void {
  if (knownAt != knownTimesAt) memory.copy(knownTimesAt, knownAt, knownBytes);
  knownAt = knownTimesAt;
}

function areKnown(times: usize, bytes: usize): bool {
  const known = knownAt;
  if (load<i64>(known + bytes - 8) != load<i64>(times + bytes - 8)) return false;
  let differing = i64x2.splat(0);
  for (let at: usize = 0; at + 16 <= bytes; at += 16)
    differing = v128.or(differing, v128.xor(v128.load(known + at), v128.load(times + at)));
  return !v128.any_true(differing);
}

/** The first steps whose start (lane 0 of u32) and whose end (lane 2) are not before a timestamp. */
function stepsOf(time: usize, origins: v128, scale: v128, limit: v128): v128 {
  const exact = f64x2.mul(f64x2.sub(v128.load64_splat(time), origins), scale);
  const clamped = f64x2.pmin(f64x2.pmax(f64x2.floor(exact), f64x2.splat(0)), limit);
  // Adding 2⁵² leaves a whole number in the low bits.
  return f64x2.add(clamped, f64x2.splat(4503599627370496));
}

/** First notes for each step the bytes of the timestamps up to the start of its window, and up to its end. */
function findBounds(times: usize, bytes: usize): void {
  // Times are whole, so half a millisecond keeps the product far from any bound between two steps.
  const origins = f64x2.replace_lane(f64x2.splat(firstEndMs - rangeMs - stepMs + 0.5), 1, firstEndMs - stepMs + 0.5);
  const scale = f64x2.splat(1 / stepMs);
  const limit = f64x2.splat(<f64>stepsCount);
  const from = <usize>(i32x4.extract_lane(inline.always(stepsOf(times, origins, scale, limit)), 2) & ~1) << 3;
  const to = <usize>i32x4.extract_lane(inline.always(stepsOf(times + bytes - 8, origins, scale, limit)), 0) << 3;
  reachFrom = from;
  reachTo = to;
  if (bytes > 2 * (to - from)) searchBounds(times, bytes);
  else {
    // Each sample tells its steps, so no branch depends on a timestamp. A step without a sample gets the bounds of the one before.
    for (let at = from; at <= to; at += 16) v128.store(at, i64x2.splat(0), boundsAt);
    for (let at: usize = 0; at < bytes; at += 8) {
      const steps = inline.always(stepsOf(times + at, origins, scale, limit));
      store<u32>(<usize>i32x4.extract_lane(steps, 0) << 3, <u32>at + 8, boundsAt);
      store<u32>(<usize>i32x4.extract_lane(steps, 2) << 3, <u32>at + 8, boundsAt + 4);
    }
  }
  finishBounds();
}

/** For many more samples than steps. A bound usually moves as far as it did at the step before, so the search begins there. */
function searchBounds(times: usize, bytes: usize): void {
  const everyMs = stepMs;
  const widthMs = rangeMs;
  const needsFirst = kind >= IRATE;
  let endMs = firstEndMs + <f64>(reachFrom >> 3) * everyMs;
  let first: usize = 0;
  let end: usize = 0;
  let firstBefore: usize = 0;
  let endBefore: usize = 0;
  for (let at = reachFrom, to = reachTo; at < to; at += 8, endMs += everyMs) {
    const firstGuess = first + (first - firstBefore);
    const endGuess = end + (end - endBefore);
    firstBefore = first;
    endBefore = end;
    end = inline.always(bytesUpTo(endMs, times, bytes, endGuess));
    if (needsFirst) first = inline.always(bytesUpTo(endMs - widthMs, times, bytes, firstGuess));
    else first = end > 0 && load<f64>(times + end - 8) > endMs - widthMs ? end - 8 : end;
    store<u32>(at, <u32>first, boundsAt);
    store<u32>(at, <u32>end, boundsAt + 4);
  }
}

function bytesUpTo(timeMs: f64, times: usize, bytes: usize, guess: usize): usize {
  let at = min(guess, bytes);
  while (at < bytes && load<f64>(times + at) <= timeMs) at += 8;
  while (at > 0 && load<f64>(times + at - 8) > timeMs) at -= 8;
  return at;
}

function finishBounds(): void {
  const to = reachTo;
  const isIrate = kind == IRATE;
  const bytesMin: u32 = kind >= IRATE ? 16 : 8;
  if (to - reachFrom < stepsCount << 3)
    for (let step: usize = 0; step < stepsCount; step += 16) v128.store(step, i64x2.splat(0), hasValueAt);
  let first: u32 = 0;
  let end: u32 = 0;
  let count: u32 = 0;
  for (let at = reachFrom; at < to; at += 8) {
    first = max(first, load<u32>(at, boundsAt));
    end = max(end, load<u32>(at, boundsAt + 4));
    const hasValue = <u32>(end - first >= bytesMin);
    store<u8>(at >> 3, hasValue, hasValueAt);
    count += hasValue;
    store<u32>(at, select<u32>(end - 16, first, isIrate) + boundsBias, boundsAt);
    store<u32>(at, end - 8 + boundsBias, boundsAt + 4);
  }
  // Steps are computed in twos, so the one after the last needs bounds too.
  store<u64>(to, 0, boundsAt);
  store<u8>(to >> 3, 0, hasValueAt);
  windowsCount = count;
}

export const FIRST_SIDE: usize = 0;
export const LAST_SIDE: usize = 4;

/** For the two steps from `at` on, the numbers of a column at one side of their windows. */
export function gather(column: usize, at: usize, side: usize): v128 {
  const one = v128.load64_zero(column - boundsBias + load<u32>(at + side, boundsAt));
  return v128.load64_lane(column - boundsBias + load<u32>(at + side, boundsAt + 8), one, 1);
}

function intervalsOf(at: usize): v128 {
  const both = v128.load(at, boundsAt);
  const bytes = i32x4.sub(v128.shuffle<u32>(both, both, 1, 3, 1, 3), v128.shuffle<u32>(both, both, 0, 2, 0, 2));
  return f64x2.convert_low_i32x4_s(i32x4.shr_s(bytes, 3));
}

export function factorOf(sampled: v128, toStart: v128, toEnd: v128, divisors: v128): v128 {
  return f64x2.div(f64x2.div(f64x2.add(f64x2.add(sampled, toStart), toEnd), sampled), divisors);
}

function noteSeconds(times: usize, hasIntervals: bool): void {
  const isIrate = kind == IRATE;
  const thousand = f64x2.splat(1000);
  const range = f64x2.splat(rangeMs);
  const stride = f64x2.splat(2 * stepMs);
  const divisors = f64x2.splat(divisor);
  const endMs = firstEndMs + <f64>(reachFrom >> 3) * stepMs;
  let endsMs = f64x2.replace_lane(f64x2.splat(endMs), 1, endMs + stepMs);
  for (let at = reachFrom, to = reachTo; at < to; at += 16) {
    const firstMs = inline.always(gather(times, at, FIRST_SIDE));
    const lastMs = inline.always(gather(times, at, LAST_SIDE));
    const sampled = f64x2.div(f64x2.sub(lastMs, firstMs), thousand);
    v128.store(at, sampled, sampledAt);
    if (isIrate) continue;
    const average = f64x2.div(sampled, hasIntervals ? v128.load(at, intervalsAt) : inline.always(intervalsOf(at)));
    const threshold = f64x2.mul(average, f64x2.splat(1.1));
    const half = f64x2.mul(average, f64x2.splat(0.5));
    let toStart = f64x2.div(f64x2.sub(firstMs, f64x2.sub(endsMs, range)), thousand);
    let toEnd = f64x2.div(f64x2.sub(endsMs, lastMs), thousand);
    toStart = v128.bitselect(half, toStart, f64x2.ge(toStart, threshold));
    toEnd = v128.bitselect(half, toEnd, f64x2.ge(toEnd, threshold));
    v128.store(at, toStart, toStartAt);
    v128.store(at, toEnd, toEndAt);
    v128.store(at, inline.always(factorOf(sampled, toStart, toEnd, divisors)), factorsAt);
    endsMs = f64x2.add(endsMs, stride);
  }
}

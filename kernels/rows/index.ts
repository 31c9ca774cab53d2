// The rows kernel: the row of a series of floats that shares its timestamps with no other. Each sample says which windows it enters and
// leaves, so no branch depends on a timestamp. The arithmetic is that of src/promql/functions/rate.ts, for two steps at a time. Steps
// without a value are computed too, from whatever lies beside the samples. The binding is src/wasm/rows.ts.

/** The binding has the same addresses. */
const columnBytes: usize = 8 * 2048 + 64;
const times: usize = 1024;
const values: usize = times + columnBytes;
const results: usize = values + columnBytes;
const presence: usize = results + columnBytes;
/** By step: {samples up to the start of the window u32, up to its end u32}. */
const bounds: usize = presence + columnBytes;
const firstTimes: usize = bounds + columnBytes;
const lastTimes: usize = firstTimes + columnBytes;
const firstValues: usize = lastTimes + columnBytes;
const intervals: usize = firstValues + columnBytes;

/** Any higher kind is `increase`. */
const LAST: u32 = 0;
const IRATE: u32 = 1;

/** Returns the number of steps with a value, or -1 for a counter that was reset. `divisor`: the seconds of `rate`, or 1. */
export function fillRow(kind: u32, count: u32, stepsCount: u32, endMs: f64, stepMs: f64, rangeMs: f64, divisor: f64): i32 {
  if (kind > IRATE && hasFall(count)) return -1;
  noteBounds(count, stepsCount, endMs, stepMs, rangeMs);
  const countMin: u32 = kind == LAST ? 1 : 2;
  let first: u32 = 0;
  let end: u32 = 0;
  let presentCount: u32 = 0;
  for (let step: usize = 0; step < <usize>stepsCount; step++) {
    const at = step << 3;
    first = max(first, load<u32>(at, bounds));
    end = max(end, load<u32>(at, bounds + 4));
    const isPresent = <u32>(end - first >= countMin);
    store<u8>(step, isPresent, presence);
    presentCount += isPresent;
    const last = <usize>end << 3;
    store<u64>(at, load<u64>(last, values - 8), results);
    if (kind == LAST) continue;
    const from = kind == IRATE ? last : <usize>(first + 2) << 3;
    store<u64>(at, load<u64>(last, times - 8), lastTimes);
    store<u64>(at, load<u64>(from, times - 16), firstTimes);
    store<u64>(at, load<u64>(from, values - 16), firstValues);
    store<f64>(at, <f64><i32>(end - first - 1), intervals);
  }
  if (kind == IRATE) divideLastTwo(stepsCount);
  else if (kind != LAST) extrapolate(stepsCount, endMs, stepMs, rangeMs, divisor);
  return presentCount;
}

function hasFall(count: u32): bool {
  const end = <usize>(count - 1) << 3;
  store<u64>(end, load<u64>(end, values), values + 8);
  let found = i64x2.splat(0);
  for (let at: usize = 0; at < end; at += 16) found = v128.or(found, f64x2.lt(v128.load(at, values + 8), v128.load(at, values)));
  return v128.any_true(found);
}

/** A sample counts for the first step whose start, or end, is not before it, and for all later ones. */
function noteBounds(count: u32, stepsCount: u32, endMs: f64, stepMs: f64, rangeMs: f64): void {
  for (let at: usize = 0; at <= <usize>stepsCount << 3; at += 16) v128.store(at, i64x2.splat(0), bounds);
  // Times are whole, so half a millisecond keeps the product far from any bound between two steps.
  const origins = f64x2.replace_lane(f64x2.splat(endMs - rangeMs - stepMs + 0.5), 1, endMs - stepMs + 0.5);
  const scale = f64x2.splat(1 / stepMs);
  const limit = f64x2.splat(<f64>stepsCount);
  for (let i: u32 = 0; i < count; i++) {
    const exact = f64x2.mul(f64x2.sub(v128.load64_splat(<usize>i << 3, times), origins), scale);
    const clamped = f64x2.pmin(f64x2.pmax(f64x2.floor(exact), f64x2.splat(0)), limit);
    // Adding 2⁵² leaves a whole number in the low bits.
    const steps = f64x2.add(clamped, f64x2.splat(4503599627370496));
    store<u32>(<usize>i32x4.extract_lane(steps, 0) << 3, i + 1, bounds);
    store<u32>(<usize>i32x4.extract_lane(steps, 2) << 3, i + 1, bounds + 4);
  }
}

function divideLastTwo(stepsCount: u32): void {
  for (let at: usize = 0; at < <usize>stepsCount << 3; at += 16) {
    const last = v128.load(at, results);
    const before = v128.load(at, firstValues);
    const seconds = f64x2.div(f64x2.sub(v128.load(at, lastTimes), v128.load(at, firstTimes)), f64x2.splat(1000));
    v128.store(at, f64x2.div(v128.bitselect(last, f64x2.sub(last, before), f64x2.lt(last, before)), seconds), results);
  }
}

function extrapolate(stepsCount: u32, endMs: f64, stepMs: f64, rangeMs: f64, divisor: f64): void {
  const thousand = f64x2.splat(1000);
  const zero = f64x2.splat(0);
  let ends = f64x2.replace_lane(f64x2.splat(endMs), 1, endMs + stepMs);
  for (let at: usize = 0; at < <usize>stepsCount << 3; at += 16) {
    const firstMs = v128.load(at, firstTimes);
    const lastMs = v128.load(at, lastTimes);
    const firstValue = v128.load(at, firstValues);
    const increase = f64x2.sub(v128.load(at, results), firstValue);
    const sampled = f64x2.div(f64x2.sub(lastMs, firstMs), thousand);
    const average = f64x2.div(sampled, v128.load(at, intervals));
    const threshold = f64x2.mul(average, f64x2.splat(1.1));
    const half = f64x2.mul(average, f64x2.splat(0.5));
    let toStart = f64x2.div(f64x2.sub(firstMs, f64x2.sub(ends, f64x2.splat(rangeMs))), thousand);
    let toEnd = f64x2.div(f64x2.sub(ends, lastMs), thousand);
    toStart = v128.bitselect(half, toStart, f64x2.ge(toStart, threshold));
    toEnd = v128.bitselect(half, toEnd, f64x2.ge(toEnd, threshold));
    const isLow = v128.and(f64x2.le(firstValue, f64x2.add(increase, increase)), f64x2.gt(increase, zero));
    if (v128.any_true(isLow)) {
      const toZero = f64x2.mul(sampled, f64x2.div(firstValue, increase));
      toStart = v128.bitselect(toZero, toStart, v128.and(v128.and(isLow, f64x2.ge(firstValue, zero)), f64x2.lt(toZero, toStart)));
    }
    const factor = f64x2.div(f64x2.div(f64x2.add(f64x2.add(sampled, toStart), toEnd), sampled), f64x2.splat(divisor));
    v128.store(at, f64x2.mul(increase, factor), results);
    ends = f64x2.add(ends, f64x2.splat(2 * stepMs));
  }
}

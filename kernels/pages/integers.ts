// Streams of 64-bit integers (docs/formats/pages.md, "Integer streams"). They store the differences from a predictor, as zigzag LEB128
// numbers. Writers trust their input. Readers never read past `end`, and return 0 if a stream is too short or a number too long. Sums wrap
// around, so an invalid stream gives wrong numbers but no trap.
import { readSigned, readVarint, unzigzag } from './varints.ts';

/** Predicts the previous value. */
export const predictDelta: u32 = 0;
/** Predicts the next point on the line through the two previous values. */
export const predictSlope: u32 = 1;
/** Predicts a line with a stored first value and step. */
export const predictLine: u32 = 2;

export function zigzag(value: i64): u64 {
  return (<u64>value << 1) ^ <u64>(value >> 63);
}

/** Approximate cost of a residual after entropy coding, in bits: 0 for the value 0, otherwise its bits and one for their number. */
export function residualCost(value: i64): u32 {
  return value === 0 ? 0 : 65 - <u32>clz<u64>(zigzag(value));
}

export function writeVarint(target: usize, value: u64): usize {
  let at = target;
  let rest = value;
  while (rest >= 128) {
    store<u8>(at++, <u8>(rest | 128));
    rest >>= 7;
  }
  store<u8>(at, <u8>rest);
  return at + 1;
}

export function varintBytes(value: u64): u32 {
  return (70 - <u32>clz<u64>(value | 1)) / 7;
}

/**
 * Writes the `count` integers at `source`. If `base` is not 0, first subtracts the integers there. The results must be multiples of
 * 2^shift, and are divided by it.
 */
export function writeIntegers(
  source: usize,
  base: usize,
  shift: u32,
  count: u32,
  predictor: u32,
  target: usize,
): usize {
  let previous = load<i64>(source);
  if (base) previous -= load<i64>(base);
  previous >>= shift;
  let at = writeVarint(target, zigzag(previous));
  if (count === 1) return at;
  let step: i64 = 0;
  if (predictor === predictLine) {
    step = lineStep(source, count);
    at = writeVarint(at, zigzag(step));
  }
  for (let i: u32 = 1; i < count; i++) {
    let value = load<i64>(source + (<usize>i << 3));
    if (base) value -= load<i64>(base + (<usize>i << 3));
    value >>= shift;
    const residual = value - previous - step;
    at = writeVarint(at, zigzag(residual));
    if (predictor === predictLine) previous += step;
    else previous = value;
    if (predictor === predictSlope) step += residual;
  }
  return at;
}

/** How many times all integers can be halved. If `base` is not 0, this applies to the differences from the integers there. */
export function commonShift(source: usize, base: usize, count: u32): u32 {
  let bits: u64 = 0;
  for (let i: usize = 0; i < <usize>count << 3; i += 8) {
    bits |= load<u64>(source + i) - (base ? load<u64>(base + i) : 0);
  }
  return bits === 0 ? 0 : <u32>ctz<u64>(bits);
}

/** The step of the line from the first to the last integer, rounded. */
export function lineStep(source: usize, count: u32): i64 {
  const first = load<i64>(source);
  const last = load<i64>(source + (<usize>(count - 1) << 3));
  return <i64>nearest<f64>(<f64>(last - first) / <f64>(count - 1));
}

/** Reads what `writeIntegers` has written. Returns the position after it, or 0. */
export function readIntegers(
  source: usize,
  end: usize,
  base: usize,
  shift: u32,
  count: u32,
  predictor: u32,
  target: usize,
  scratch: usize,
): usize {
  let at = readVarint(source, end, scratch);
  if (!at) return 0;
  const first = unzigzag(load<u64>(scratch));
  store<i64>(target, first);
  if (predictor === predictLine && count > 1) at = readVarint(at, end, scratch);
  if (at) at = readSigned(at, end, count - 1, target + 8);
  if (!at) return 0;
  const bytes = <usize>count << 3;
  if (predictor === predictDelta) addDeltas(target, bytes);
  else if (predictor === predictSlope) addSlopes(target, bytes);
  else addLine(target, bytes, unzigzag(load<u64>(scratch)));
  if (shift) {
    for (let i: usize = 0; i < bytes; i += 16) v128.store(target + i, i64x2.shl(v128.load(target + i), shift));
  }
  if (base) {
    for (let i: usize = 0; i < bytes; i += 16) v128.store(target + i, i64x2.add(v128.load(target + i), v128.load(base + i)));
  }
  return at;
}

// These replace the residuals after the first integer of a column by the integers themselves. They may go on into the slack of the column.

function addDeltas(column: usize, bytes: usize): void {
  let value: i64 = 0;
  for (let at = column; at < column + bytes; at += 32) {
    store<i64>(at, (value += load<i64>(at)));
    store<i64>(at, (value += load<i64>(at, 8)), 8);
    store<i64>(at, (value += load<i64>(at, 16)), 16);
    store<i64>(at, (value += load<i64>(at, 24)), 24);
  }
}

function addSlopes(column: usize, bytes: usize): void {
  let value = load<i64>(column);
  let step: i64 = 0;
  for (let at = column + 8; at < column + bytes; at += 32) {
    store<i64>(at, (value += step += load<i64>(at)));
    store<i64>(at, (value += step += load<i64>(at, 8)), 8);
    store<i64>(at, (value += step += load<i64>(at, 16)), 16);
    store<i64>(at, (value += step += load<i64>(at, 24)), 24);
  }
}

function addLine(column: usize, bytes: usize, step: i64): void {
  let onLine = load<i64>(column);
  for (let at = column + 8; at < column + bytes; at += 8) store<i64>(at, (onLine += step) + load<i64>(at));
}

/**
 * Reads a line without residuals (first value, then step, both zigzag varints) into `count` 64-bit integers at `target`. Returns the
 * position after it, or 0 if the source is too short. `scratch` needs eight bytes.
 */
export function readExactLine(source: usize, end: usize, count: u32, target: usize, scratch: usize): usize {
  let at = readVarint(source, end, scratch);
  if (!at) return 0;
  let value = unzigzag(load<u64>(scratch));
  at = readVarint(at, end, scratch);
  if (!at) return 0;
  const step = unzigzag(load<u64>(scratch));
  for (let i: usize = 0; i < <usize>count << 3; i += 8) {
    store<i64>(target + i, value);
    value += step;
  }
  return at;
}

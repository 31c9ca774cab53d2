// Finds the parts of a line of Prometheus's text formats. It judges nothing: the binding parses each series once, and all that is
// unusual. A line feed must follow the text, at which every search ends.
import { nearestDouble } from './host.ts';

export const lineFeed: u8 = 10;
export const space: u8 = 32;
export const numberSign: u8 = 35;
const tab: u8 = 9;
const quote: u8 = 34;
const plus: u8 = 43;
const minus: u8 = 45;
const point: u8 = 46;
const zero: u8 = 48;
const backslash: u8 = 92;
const letterE: u8 = 101;
const openBrace: u8 = 123;
const closeBrace: u8 = 125;

/** The first such byte of the line, or else its end. */
export function findInLine(start: usize, byte: u8): usize {
  let at = start - 16;
  let found = 0;
  while (found == 0) {
    at += 16;
    const bytes = v128.load(at);
    found = i8x16.bitmask(v128.or(i8x16.eq(bytes, i8x16.splat(byte)), i8x16.eq(bytes, i8x16.splat(lineFeed))));
  }
  return at + ctz(found);
}

export function afterBlanks(start: usize): usize {
  let at = start;
  while (load<u8>(at) == space || load<u8>(at) == tab) at++;
  return at;
}

/** The end of the name and its labels. Prometheus lets a value in quotes go on in the next line. */
export function findSeriesEnd(start: usize, textEnd: usize): usize {
  let nameEnd = start;
  while (load<u8>(nameEnd) > space && load<u8>(nameEnd) != openBrace) nameEnd++;
  let at = afterBlanks(nameEnd);
  if (load<u8>(at) != openBrace) return nameEnd;
  for (let isQuoted = false; at < textEnd; at++) {
    const byte = load<u8>(at);
    if (byte == quote) isQuoted = !isQuoted;
    else if (isQuoted) at += <usize>(byte == backslash);
    else if (byte == closeBrace) return at + 1;
    else if (byte == lineFeed) return at;
  }
  return findInLine(start, lineFeed);
}

const powersOfTen = memory.data<f64>([
  1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22,
]);

/** Where the last function that reads has stopped. */
export let position: usize = 0;

/** Appends the digits at `position` to a number, which may overflow. */
function readDigits(before: u64): u64 {
  let value = before;
  let at = position;
  for (; <u32>load<u8>(at) - zero < 10; at++) value = value * 10 + (load<u8>(at) - zero);
  position = at;
  return value;
}

/** True for a minus. */
function readSign(): bool {
  const byte = load<u8>(position);
  position += <usize>(byte == plus || byte == minus);
  return byte == minus;
}

/** NaN if no decimal number begins here. */
function readDecimal(start: usize): f64 {
  position = start;
  const isNegative = readSign();
  const first = position;
  let digits = readDigits(0);
  let digitsCount = <i32>(position - first);
  let exponent = 0;
  if (load<u8>(position) == point) {
    const fraction = ++position;
    digits = readDigits(digits);
    exponent = <i32>(fraction - position);
    digitsCount -= exponent;
  }
  if (digitsCount == 0 || digitsCount > 400) return NaN;
  if ((load<u8>(position) | 32) == letterE) {
    position++;
    const isDivisor = readSign();
    const powerStart = position;
    const power = <i32>readDigits(0);
    if (position == powerStart || position > powerStart + 4) return NaN;
    exponent += isDivisor ? -power : power;
  }
  // If both operands are exact, so is the rounding of the one operation (Clinger, "How to read floating point numbers accurately", 1990).
  if (digitsCount > 19 || digits > <u64>1 << 53 || abs(exponent) > 22) return nearestDouble(start, position);
  const scale = load<f64>(powersOfTen + 8 * abs(exponent));
  const size = exponent < 0 ? <f64>digits / scale : <f64>digits * scale;
  return isNegative ? -size : size;
}

export let tailValue: f64 = 0;
/** NaN if the line has none. */
export let tailTimeMs: f64 = 0;

/** Reads what follows a series. True if that is a finite value and perhaps a time, each after one space. */
export function readPlainTail(start: usize, isOpenMetrics: bool): bool {
  if (load<u8>(start) != space) return false;
  tailValue = readDecimal(start + 1);
  tailTimeMs = NaN;
  if (load<u8>(position) == space) {
    const timeStart = ++position;
    tailTimeMs = isOpenMetrics ? trunc(readDecimal(timeStart) * 1000) : <f64>readDigits(0);
    if (position == timeStart || position > timeStart + 18 || !isFinite(tailTimeMs)) return false;
  }
  return isFinite(tailValue) && load<u8>(position) == lineFeed;
}

// Encodes pages of values with the cheapest codec, and decodes them (docs/formats/pages.md, "Value pages").
import { distancesAt, exceptionsAt, exponentMax, mantissasAt, pageAt, resultAt, samplesMax, valuesAt } from './layout.ts';
import {
  addDistances,
  chooseExponent,
  chooseNearExponent,
  divideMantissas,
  exceptionCost,
  fillMantissas,
  fillNearMantissas,
  readExceptions,
  writeExceptions,
} from './decimals.ts';
import {
  commonShift,
  predictDelta,
  predictSlope,
  readExactLine,
  readIntegers,
  residualCost,
  writeIntegers,
  writeVarint,
  zigzag,
} from './integers.ts';
import { readVarint } from './varints.ts';

// The first byte of a page has its kind and flags. Kinds 8 to 15 are reserved (histograms, start timestamps).
const kindSame: u32 = 0;
const kindLine: u32 = 1;
const kindDelta: u32 = 2;
const kindSlope: u32 = 3;
const kindDifferenceDelta: u32 = 4;
const kindDifferenceSlope: u32 = 5;
const kindPlanes: u32 = 6;
const kindMask: u32 = 15;
const flagStale: u32 = 16;
const flagExceptions: u32 = 32;
const flagBase: u32 = 64;
/** Flags in the second byte, together with the exponent. */
const flagDistances: u32 = 32;
const flagShift: u32 = 64;
/** If all integers can be halved at least this many times (such as sizes in memory pages), they are stored shifted. */
const shiftMin: u32 = 3;

const staleMarker: u64 = 0x7ff0000000000002;

export function findStale(count: u32): bool {
  for (let i: usize = 0; i < <usize>count << 3; i += 8) if (load<u64>(valuesAt + i) === staleMarker) return true;
  return false;
}

/**
 * Encodes the `count` values at `valuesAt` to `pageAt`. Returns the length of the page. `base` is 0, or the address of the mantissas of an
 * earlier page with as many samples. That page has the exponent `baseExponent`, and is `baseDistance` pages before this one. If this page
 * has mantissas, they are at `mantissasAt` afterwards.
 */
export function encodePage(count: u32, base: usize, baseExponent: u32, baseDistance: u32): u32 {
  const first = load<u64>(valuesAt);
  let differing: u64 = 0;
  for (let i: usize = 0; i < <usize>count << 3; i += 8) differing |= load<u64>(valuesAt + i) ^ first;
  const stale = findStale(count) ? flagStale : 0;
  const planes = differing === 0 ? u64.MAX_VALUE : planesCost(count);
  let exponent = chooseExponent(count);
  let exceptions: u32 = 0;
  let distances: u32 = 0;
  let kind: u32 = 0;
  let cost = u64.MAX_VALUE;
  if (exponent >= 0) {
    exceptions = fillMantissas(count, exponent);
    kind = chooseKind(count, <u32>exponent === baseExponent ? base : 0);
    cost = load<u64>(resultAt) + <u64>exceptions * exceptionCost;
  }
  // Sums of decimals are only near decimals, with exact forms of many places. So if exact decimals save little, near ones may save more.
  if (differing !== 0 && cost > planes >> 1) {
    const near = chooseNearExponent(count);
    if (near >= 0) {
      const nearExceptions = fillNearMantissas(count, near);
      const nearKind = chooseKind(count, <u32>near === baseExponent ? base : 0);
      const nearCost = load<u64>(resultAt) + <u64>nearExceptions * exceptionCost + distancesCost(count);
      if (nearCost < cost) {
        exponent = near;
        exceptions = nearExceptions;
        kind = nearKind;
        cost = nearCost;
        distances = flagDistances;
      } else {
        fillMantissas(count, exponent);
      }
    }
  }
  if (exponent < 0 || cost > planes) return encodeRaw(differing, first, count, stale);

  const usedBase = kind >= kindDifferenceDelta ? base : 0;
  const shift = kind === kindLine ? 0 : usableShift(usedBase, count);
  store<u8>(pageAt, kind | stale | (exceptions ? flagExceptions : 0));
  store<u8>(pageAt, <u32>exponent | distances | (shift ? flagShift : 0), 1);
  let at = pageAt + 2;
  if (kind === kindLine) {
    const start = load<i64>(mantissasAt);
    at = writeVarint(at, zigzag(start));
    at = writeVarint(at, zigzag(count > 1 ? load<i64>(mantissasAt, 8) - start : 0));
  } else {
    if (usedBase) at = writeVarint(at, baseDistance);
    if (shift) at = writeVarint(at, shift);
    const predictor = kind === kindDelta || kind === kindDifferenceDelta ? predictDelta : predictSlope;
    at = writeIntegers(mantissasAt, usedBase, shift, count, predictor, at);
  }
  if (distances) at = writeIntegers(distancesAt, 0, 0, count, predictDelta, at);
  if (exceptions) at = writeExceptions(exceptions, at);
  // Costs are in bits, but varints take whole bytes, so the page may be longer than a raw one. A raw page is then used instead. The longest
  // result before that is 10 / 7 of a raw page and two bytes for each sample, and `pageAt` has room for it.
  const length = <u32>(at - pageAt);
  return length > 1 + (count << 3) ? encodeRaw(differing, first, count, stale) : length;
}

/** Like `encodePage`, but stores the bytes of the values as they are. */
export function encodePlainPage(count: u32): u32 {
  return encodePlanes(count, findStale(count) ? flagStale : 0);
}

function encodeRaw(differing: u64, first: u64, count: u32, stale: u32): u32 {
  return differing === 0 ? encodeSame(first, stale) : encodePlanes(count, stale);
}

function usableShift(base: usize, count: u32): u32 {
  const shift = commonShift(mantissasAt, base, count);
  return shift >= shiftMin ? shift : 0;
}

/** The kind with the smallest residuals. Writes their cost to `resultAt`. */
function chooseKind(count: u32, base: usize): u32 {
  residualCosts(count, 0);
  const deltaCost = load<u64>(resultAt);
  const slopeCost = load<u64>(resultAt, 8);
  if (load<u64>(resultAt, 16) === 0) {
    store<u64>(resultAt, 0);
    return kindLine;
  }
  const own = min(deltaCost, slopeCost);
  if (base) {
    residualCosts(count, base);
    const difference = min(load<u64>(resultAt), load<u64>(resultAt, 8));
    // A difference must save at least an eighth, because readers must decode its base too.
    if (difference + (difference >> 3) < own) {
      const kind = load<u64>(resultAt) <= load<u64>(resultAt, 8) ? kindDifferenceDelta : kindDifferenceSlope;
      store<u64>(resultAt, difference);
      return kind;
    }
  }
  store<u64>(resultAt, own);
  return deltaCost <= slopeCost ? kindDelta : kindSlope;
}

/** Writes the costs of residuals to `resultAt`: by delta, by slope, and by slope without the first step, which is 0 for a line. */
function residualCosts(count: u32, base: usize): void {
  const shift = usableShift(base, count);
  let deltaCost: u64 = 0;
  let slopeCost: u64 = 0;
  let previous = (load<i64>(mantissasAt) - (base ? load<i64>(base) : 0)) >> shift;
  let step: i64 = 0;
  let firstCost: u64 = 0;
  for (let i: usize = 8; i < <usize>count << 3; i += 8) {
    const value = (load<i64>(mantissasAt + i) - (base ? load<i64>(base + i) : 0)) >> shift;
    const delta = value - previous;
    deltaCost += residualCost(delta);
    slopeCost += residualCost(delta - step);
    if (i === 8) firstCost = slopeCost;
    previous = value;
    step = delta;
  }
  store<u64>(resultAt, deltaCost);
  store<u64>(resultAt, slopeCost, 8);
  store<u64>(resultAt, slopeCost - firstCost, 16);
}

function distancesCost(count: u32): u64 {
  let cost: u64 = 0;
  let previous: i64 = 0;
  for (let i: usize = 0; i < <usize>count << 3; i += 8) {
    const distance = load<i64>(distancesAt + i);
    cost += residualCost(distance - previous);
    previous = distance;
  }
  return cost;
}

/** Cost of raw storage, by changed bytes. These are stored as columns of bytes, so a byte that seldom changes takes almost no space. */
function planesCost(count: u32): u64 {
  let cost: u64 = 64;
  for (let i: usize = 8; i < <usize>count << 3; i += 8) {
    const changed = load<u64>(valuesAt + i) ^ load<u64>(valuesAt + i - 8);
    if (changed !== 0) cost += 8 * (8 - (clz<u64>(changed) >> 3) - (ctz<u64>(changed) >> 3));
  }
  return cost;
}

function encodeSame(bits: u64, stale: u32): u32 {
  store<u8>(pageAt, kindSame | stale);
  store<u64>(pageAt, bits, 1);
  return 9;
}

/** Stores each value XOR the previous one, as eight columns of bytes, most significant first. */
function encodePlanes(count: u32, stale: u32): u32 {
  store<u8>(pageAt, kindPlanes | stale);
  const planes = pageAt + 1;
  let previous: u64 = 0;
  for (let i: usize = 0; i < <usize>count; i++) {
    const bits = load<u64>(valuesAt + (i << 3));
    const changed = bits ^ previous;
    previous = bits;
    for (let plane: usize = 0; plane < 8; plane++) {
      store<u8>(planes + plane * <usize>count + i, <u8>(changed >> (56 - (plane << 3))));
    }
  }
  return 1 + (count << 3);
}

/**
 * Decodes the page at `pageAt` with `length` bytes to `valuesAt`. `base` is 0, or the address of the mantissas of the page from which this
 * one is a difference. `keep` is 0, or the address to which this page's mantissas go, for pages that depend on it. Returns 0, or the number
 * of a fault in src/wasm/pages.ts.
 */
export function decodePage(length: u32, count: u32, base: usize, keep: usize): u32 {
  if (count === 0 || count > samplesMax || length < 2) return 1;
  const head: u32 = load<u8>(pageAt);
  const kind = head & kindMask;
  const end = pageAt + length;
  if (kind === kindSame) return decodeSame(length, count);
  if (kind === kindPlanes) return decodePlanes(length, count);
  if (kind > kindPlanes) return 2;

  const second: u32 = load<u8>(pageAt, 1);
  const exponent = second & 31;
  if (exponent > exponentMax) return 3;
  let at = pageAt + 2;
  if (kind === kindLine) {
    at = readExactLine(at, end, count, mantissasAt, resultAt);
  } else {
    const isDifference = kind >= kindDifferenceDelta;
    if (isDifference) {
      if (!base) return 4;
      at = readVarint(at, end, resultAt);
      if (!at) return 5;
    }
    let shift: u32 = 0;
    if (second & flagShift) {
      at = readVarint(at, end, resultAt);
      if (!at || load<u64>(resultAt) > 63) return 11;
      shift = load<u32>(resultAt);
    }
    const predictor = kind === kindDelta || kind === kindDifferenceDelta ? predictDelta : predictSlope;
    at = readIntegers(at, end, isDifference ? base : 0, shift, count, predictor, mantissasAt, resultAt);
  }
  if (!at) return 6;
  // Copied at the end, because the slot may hold the base of this very page.
  if (head & flagBase && keep) memory.copy(keep, mantissasAt, <usize>count << 3);
  divideMantissas(count, exponent);
  if (second & flagDistances) {
    at = readIntegers(at, end, 0, 0, count, predictDelta, distancesAt, resultAt);
    if (!at) return 7;
    addDistances(count);
  }
  if (head & flagExceptions) {
    at = readExceptions(at, end, count, resultAt);
    if (!at) return 8;
  }
  return at === end ? 0 : 9;
}

function decodeSame(length: u32, count: u32): u32 {
  if (length !== 9) return 9;
  const bits = load<u64>(pageAt, 1);
  for (let i: usize = 0; i < <usize>count << 3; i += 8) store<u64>(valuesAt + i, bits);
  return 0;
}

function decodePlanes(length: u32, count: u32): u32 {
  if (length !== 1 + (count << 3)) return 9;
  const n = <usize>count;
  // Transposes eight values at a time. The last ones may go into the slack.
  for (let i: usize = 0; i < n; i += 8) {
    const from = pageAt + 1 + i;
    const bytes01 = zipPlanes(from + 6 * n, n);
    const bytes23 = zipPlanes(from + 4 * n, n);
    const bytes45 = zipPlanes(from + 2 * n, n);
    const bytes67 = zipPlanes(from, n);
    const to = valuesAt + (i << 3);
    storeHalves(to, zipFirst(bytes01, bytes23), zipFirst(bytes45, bytes67));
    storeHalves(to + 32, zipLast(bytes01, bytes23), zipLast(bytes45, bytes67));
  }
  let bits: u64 = 0;
  for (let at = valuesAt; at < valuesAt + (n << 3); at += 8) store<u64>(at, (bits ^= load<u64>(at)));
  return 0;
}

/** Eight pairs of bytes: the high ones from the plane at `high`, the low ones from the next plane. */
function zipPlanes(high: usize, planeBytes: usize): v128 {
  return v128.shuffle<u8>(v128.load(high + planeBytes), v128.load(high), 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
}

function zipFirst(low: v128, high: v128): v128 {
  return v128.shuffle<u16>(low, high, 0, 8, 1, 9, 2, 10, 3, 11);
}

function zipLast(low: v128, high: v128): v128 {
  return v128.shuffle<u16>(low, high, 4, 12, 5, 13, 6, 14, 7, 15);
}

/** Stores four values, given their low and their high halves. */
function storeHalves(target: usize, low: v128, high: v128): void {
  v128.store(target, v128.shuffle<u32>(low, high, 0, 4, 1, 5));
  v128.store(target, v128.shuffle<u32>(low, high, 2, 6, 3, 7), 16);
}

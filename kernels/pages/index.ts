// The pages kernel: the codecs of parts. Its only state is two tables and the base slots. The binding is src/wasm/pages.ts. Invalid
// input never causes a trap: the kernel returns a number, and the binding turns it into an error.
import { sipHash128 } from '../common/siphash.ts';
import { fillPowers } from './decimals.ts';
import { addDigest } from './digest.ts';
import {
  baseBytes,
  basesAt,
  baseSlots,
  fingerprintAt,
  hashInputAt,
  hashKeyAt,
  mantissasAt,
  pageAt,
  resultAt,
  timesAt,
  valuesAt,
} from './layout.ts';
import { decodeTimesPage, encodeTimesPage } from './times.ts';
import { decodePage, encodePage, encodePlainPage, findStale } from './values.ts';
import { fillShuffles } from './varints.ts';

export function initialize(): void {
  fillPowers();
  fillShuffles();
}

// Addresses of the views that the binding creates.
export function valuesAddress(): usize {
  return valuesAt;
}
export function timesAddress(): usize {
  return timesAt;
}
export function pageAddress(): usize {
  return pageAt;
}
export function resultAddress(): usize {
  return resultAt;
}
export function hashKeyAddress(): usize {
  return hashKeyAt;
}
export function fingerprintAddress(): usize {
  return fingerprintAt;
}
export function hashInputAddress(): usize {
  return hashInputAt;
}

function baseAddress(slot: i32): usize {
  return slot >= 0 && <u32>slot < baseSlots ? basesAt + <usize>slot * baseBytes : 0;
}

/** See encodePage; `baseSlot` is −1 if there is no base. */
export function encodeValues(count: u32, baseSlot: i32, baseExponent: u32, baseDistance: u32): u32 {
  return encodePage(count, baseAddress(baseSlot), baseExponent, baseDistance);
}

export function encodePlainValues(count: u32): u32 {
  return encodePlainPage(count);
}

/** Keeps the mantissas of the page that was just encoded, so that a later page can be stored as the difference from it. */
export function keepBase(slot: i32, count: u32): void {
  const target = baseAddress(slot);
  if (target) memory.copy(target, mantissasAt, <usize>count << 3);
}

/** Whether a slot has the mantissas of the page that was just encoded. */
export function isKept(slot: i32, count: u32): bool {
  const kept = baseAddress(slot);
  return kept !== 0 && memory.compare(kept, mantissasAt, <usize>count << 3) === 0;
}

/** See decodePage; a slot is −1 if it is not used. */
export function decodeValues(length: u32, count: u32, baseSlot: i32, keepSlot: i32): u32 {
  return decodePage(length, count, baseAddress(baseSlot), baseAddress(keepSlot));
}

/** Whether one of the `count` values at `valuesAt` is a stale marker. */
export function holdsStale(count: u32): bool {
  return findStale(count);
}

export function encodeTimes(count: u32, slotStartMs: f64): u32 {
  return encodeTimesPage(count, slotStartMs);
}

export function decodeTimes(length: u32, count: u32, slotStartMs: f64): u32 {
  return decodeTimesPage(length, count, slotStartMs);
}

/** Hashes the `count` values at `valuesAt` with the key at `hashKeyAt`. Writes 16 bytes to `resultAt`. */
export function hashValues(count: u32): void {
  sipHash128(valuesAt, count << 3, load<u64>(hashKeyAt), load<u64>(hashKeyAt, 8), resultAt);
}

/** Hashes `length` bytes at `hashInputAt`. */
export function hashBytes(length: u32, k0: u64, k1: u64): void {
  sipHash128(hashInputAt, length, k0, k1, resultAt);
}

export function digest(count: u32): void {
  addDigest(count);
}

// A layout: the series of a target's last answer, in their order. An answer nearly always repeats it, so a line is first compared with
// the entry after the last one found. Only if that fails is a table of all entries built.
//
// entry  {hash of its text u64, id of its series u64, next u32, flags u8, length u24, bytes}
//
// The bytes are the Label fields of the series. The id is their hash under a fixed key, so it is the same on every node, and for all
// texts that mean one series. `next` links the entries that this answer has met; it is 0 in a stored layout.
import { hashedBytesMax, hashLow, hashRaw } from '../common/raw-hash.ts';
import { sipHash128 } from '../common/siphash.ts';
import { takeOutput } from './host.ts';
import { allocate, digestAddress, keyAddress, longKeyAddress, outputAddress, outputBytesUsual, scratchAddress } from './memory.ts';
import { addKey, findKey, newTable } from './table.ts';

export const idOffset: usize = 8;
const nextOffset: usize = 16;
export const flagsOffset: usize = 20;
export const bytesOffset: usize = 24;

/** The entry stands for no series, and its bytes are the binding's own. src/wasm/scrape.ts has the same flags. */
export const isNote: u8 = 1;
/** The common labels of the target are left out of its bytes. */
export const hasCommon: u8 = 2;
/** The series needs a stale marker when it ends: as of the answer before, and as of this one. */
export const wasTracked: u8 = 4;
export const isTracked: u8 = 8;
/** The series lacks some common labels. Its bytes begin with {count u8, {start u32, end u32} of each gap in their fields}. */
export const hasGaps: u8 = 16;

export let oldStart: usize = 0;
export let oldEnd: usize = 0;
let expected: usize = 0;
let byHash: usize = 0;
let salt: u64 = 0;
/** The entries that were met form a ring with this one, which has no content. */
let anchor: usize = 0;
let lastMet: usize = 0;
export let metBytes: usize = 0;

function lengthOf(entry: usize): usize {
  return load<u32>(entry, flagsOffset) >> 8;
}

export function entryEnd(entry: usize): usize {
  return entry + bytesOffset + lengthOf(entry);
}

/** No text matches an entry that was made under another `edition`. */
export function openLayout(start: usize, bytesCount: usize, edition: u32): void {
  oldStart = expected = start;
  oldEnd = start + bytesCount;
  byHash = metBytes = 0;
  salt = edition;
  anchor = lastMet = allocate(bytesOffset);
  store<usize>(anchor, anchor, nextOffset);
}

export function hashOf(start: usize, end: usize): u64 {
  const length = <u32>(end - start);
  if (length <= hashedBytesMax) {
    hashRaw(start, length, keyAddress);
    return hashLow;
  }
  sipHash128(start, length, load<u64>(longKeyAddress), load<u64>(longKeyAddress, 8), digestAddress);
  return load<u64>(digestAddress);
}

/** The next entry in order if it has this hash; otherwise 0. */
export function findExpected(hash: u64): usize {
  const entry = expected;
  if (entry == oldEnd || load<u64>(entry) != (hash ^ salt)) return 0;
  expected = entryEnd(entry);
  return entry;
}

/** 0 if there is none. */
export function findEntry(hash: u64): usize {
  let entry = findExpected(hash);
  if (entry != 0) return entry;
  if (byHash == 0) {
    byHash = newTable(usualCount());
    for (entry = oldStart; entry < oldEnd; entry = entryEnd(entry)) addKey(byHash, entry);
  }
  entry = findKey(byHash, hash ^ salt);
  if (entry >= oldStart && entry < oldEnd) expected = entryEnd(entry);
  return entry;
}

/** A guess at the number of entries. */
export function usualCount(): u32 {
  return <u32>(oldEnd - oldStart) / 80;
}

/** For a hash that `findEntry` has not found. The bytes are in the scratch area. */
export function newEntry(hash: u64, length: u32, flags: u8): usize {
  const entry = allocate(bytesOffset + length);
  sipHash128(scratchAddress, length, flags, 0, digestAddress);
  store<u64>(entry, hash ^ salt);
  store<u64>(entry, load<u64>(digestAddress), idOffset);
  store<usize>(entry, 0, nextOffset);
  store<u32>(entry, (length << 8) | flags, flagsOffset);
  memory.copy(entry + bytesOffset, scratchAddress, length);
  addKey(byHash, entry);
  return entry;
}

/** Takes the entry into the next layout. False if this answer has met it before. */
export function meet(entry: usize): bool {
  if (load<usize>(entry, nextOffset) != 0) return false;
  store<usize>(lastMet, entry, nextOffset);
  store<usize>(entry, anchor, nextOffset);
  lastMet = entry;
  metBytes += entryEnd(entry) - entry;
  return true;
}

/** Whether the answer has met exactly the old entries, in their order. */
export function hasSameEntries(): bool {
  return byHash == 0 && metBytes == oldEnd - oldStart;
}

/** Hands over the next layout, which has `metBytes`, piece by piece. A copy of all of it would double the memory of a large answer. */
export function writeLayout(): void {
  let at = outputAddress;
  for (let entry = load<usize>(anchor, nextOffset); entry != anchor; entry = load<usize>(entry, nextOffset)) {
    if (at - outputAddress >= outputBytesUsual) {
      takeOutput(outputAddress, at);
      at = outputAddress;
    }
    const flags = load<u8>(entry, flagsOffset);
    memory.copy(at, entry, entryEnd(entry) - entry);
    store<usize>(at, 0, nextOffset);
    store<u8>(at, (flags & (isNote | hasCommon | hasGaps)) | (flags & isTracked ? wasTracked : 0), flagsOffset);
    at = entryEnd(at);
  }
  takeOutput(outputAddress, at);
}

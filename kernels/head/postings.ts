// Postings: for each label pair, the series that have it, in ascending order.
//
// The pair contains the first series. The others follow as LEB128 differences in slabs {next u32, size u16, used u16, bytes}, which become
// larger as the list grows. A difference may continue in the next slab. The pair's count is published after the bytes that it covers, so
// readers in other threads can follow the list.
//
// Readers turn postings into bitmaps, with one bit for each series, and combine those.
import { SLOTS_COUNT } from './layout';
import { stateOf } from './generation';
import { hasEndedBefore, overlapsRange } from './image';
import {
  PAIR_COUNT,
  PAIR_FIRST,
  PAIR_FIRST_SLAB,
  PAIR_LAST_REF,
  PAIR_NAME,
  PAIR_OLDER,
  PAIR_TAIL_SLAB,
  pairAt,
  registryAllocate,
  SERIES_LABELS_COUNT,
  SERIES_PAIRS,
  seriesAt,
} from './entries';

const SLAB_SIZE: usize = 4;
const SLAB_USED: usize = 6;
const SLAB_HEADER_BYTES: u32 = 8;
const SLAB_BYTES_MIN: u32 = 16;
const SLAB_BYTES_MAX: u32 = 1024;
/** The most that one more posting may allocate. */
export const POSTING_RESERVE_BYTES: u32 = 2 * SLAB_BYTES_MAX;

/** Adds a series to a pair's list. `ref` must be greater than all earlier ones. */
export function addPosting(pairId: u32, ref: u32): void {
  const pair = pairAt(pairId);
  const count = load<u32>(pair, PAIR_COUNT);
  if (count == 0) store<u32>(pair, ref, PAIR_FIRST);
  else appendDifference(pair, ref - load<u32>(pair, PAIR_LAST_REF));
  store<u32>(pair, ref, PAIR_LAST_REF);
  atomic.store<u32>(pair, count + 1, PAIR_COUNT);
}

function appendDifference(pair: usize, difference: u32): void {
  let slab = <usize>load<u32>(pair, PAIR_TAIL_SLAB);
  while (true) {
    if (slab == 0 || load<u16>(slab, SLAB_USED) == load<u16>(slab, SLAB_SIZE)) slab = addSlab(pair, slab);
    const used = load<u16>(slab, SLAB_USED);
    store<u8>(slab + used, <u8>(difference < 128 ? difference : (difference & 127) | 128));
    store<u16>(slab, used + 1, SLAB_USED);
    if (difference < 128) return;
    difference >>= 7;
  }
}

function addSlab(pair: usize, tail: usize): usize {
  const tailBytes: u32 = tail == 0 ? 0 : load<u16>(tail, SLAB_SIZE);
  const bytes = min(max((tailBytes + (tailBytes >> 1) + 7) & ~7, SLAB_BYTES_MIN), SLAB_BYTES_MAX);
  const slab = registryAllocate(bytes, 4);
  store<u16>(slab, <u16>bytes, SLAB_SIZE);
  store<u16>(slab, <u16>SLAB_HEADER_BYTES, SLAB_USED);
  if (tail == 0) store<u32>(pair, <u32>slab, PAIR_FIRST_SLAB);
  else store<u32>(tail, <u32>slab);
  store<u32>(pair, <u32>slab, PAIR_TAIL_SLAB);
  return slab;
}

// --- Bitmaps, for readers. They only cover series below `refsCount`; later ones are left out.

function setBit(bitmap: usize, ref: u32): void {
  const word = bitmap + <usize>((ref >> 5) << 2);
  store<u32>(word, load<u32>(word) | (1 << (ref & 31)));
}

function hasBit(bitmap: usize, ref: u32): bool {
  return ((load<u32>(bitmap + <usize>((ref >> 5) << 2)) >> (ref & 31)) & 1) != 0;
}

/** Adds all series of the pairs whose ids are at `pairIds`. */
export function bitmapAddPairs(bitmap: usize, refsCount: u32, pairIds: usize, pairsCount: u32): void {
  for (let i: u32 = 0; i < pairsCount; i++) followPostings(bitmap, refsCount, load<u32>(pairIds + (<usize>i << 2)), 0, 0, 0);
}

/**
 * Writes pairs of a name to `target`, up to `capacity`, and returns their number. They are those for which the set has a series with
 * samples, as `bitmapKeepSlots` sees them. The first such series is enough, so a large set is hardly read. `namePair` stands for the name.
 */
export function bitmapFindPairs(
  bitmap: usize,
  refsCount: u32,
  namePair: u32,
  slotsMask: u32,
  start: i64,
  end: i64,
  target: usize,
  capacity: u32,
): u32 {
  let count: u32 = 0;
  let link = slotsMask == 0 ? 0 : atomic.load<u32>(pairAt(namePair), PAIR_FIRST);
  for (; link != 0 && count < capacity; link = load<u32>(pairAt(link - 1), PAIR_OLDER)) {
    if (!followPostings(bitmap, refsCount, link - 1, slotsMask, start, end)) continue;
    store<u32>(target + (<usize>count << 2), link - 1);
    count++;
  }
  return count;
}

/** Without `slotsMask`, adds the series of a pair to the set. With it, returns whether one of them is in the set and has samples. */
function followPostings(bitmap: usize, refsCount: u32, pairId: u32, slotsMask: u32, start: i64, end: i64): bool {
  const pair = pairAt(pairId);
  let left = atomic.load<u32>(pair, PAIR_COUNT);
  if (left == 0) return false;
  let slab: usize = 0;
  let at: usize = 0;
  let slabEnd: usize = 0;
  for (let ref = load<u32>(pair, PAIR_FIRST); ref < refsCount; ) {
    if (slotsMask == 0) setBit(bitmap, ref);
    else if (hasBit(bitmap, ref) && hasSamples(ref, slotsMask, start, end)) return true;
    if (--left == 0) break;
    for (let shift: u32 = 0; ; shift += 7) {
      if (at == slabEnd) {
        slab = load<u32>(slab == 0 ? pair + PAIR_FIRST_SLAB : slab);
        at = slab + SLAB_HEADER_BYTES;
        slabEnd = slab + load<u16>(slab, SLAB_SIZE);
      }
      const byte: u32 = load<u8>(at++);
      ref += (byte & 127) << shift;
      if (byte < 128) break;
    }
  }
  return false;
}

/** Fills a bitmap with all series below `refsCount`, or with none. Always writes whole 64-bit words. */
export function bitmapFill(bitmap: usize, refsCount: u32, all: bool): void {
  const bytes = <usize>((refsCount + 63) >> 6) << 3;
  memory.fill(bitmap, all ? 0xff : 0, bytes);
  if (all && (refsCount & 63) != 0) store<u64>(bitmap + bytes - 8, ((<u64>1) << (refsCount & 63)) - 1);
}

/** Clears the bits from `refsCount` on in the last word of the bitmap. */
export function bitmapTruncate(bitmap: usize, refsCount: u32): void {
  if ((refsCount & 63) == 0) return;
  const word = bitmap + (<usize>(refsCount >> 6) << 3);
  store<u64>(word, load<u64>(word) & (((<u64>1) << (refsCount & 63)) - 1));
}

export function bitmapIntersect(target: usize, other: usize, refsCount: u32): void {
  const end = target + (<usize>((refsCount + 63) >> 6) << 3);
  for (; target < end; target += 8, other += 8) store<u64>(target, load<u64>(target) & load<u64>(other));
}

export function bitmapSubtract(target: usize, other: usize, refsCount: u32): void {
  const end = target + (<usize>((refsCount + 63) >> 6) << 3);
  for (; target < end; target += 8, other += 8) store<u64>(target, load<u64>(target) & ~load<u64>(other));
}

export function bitmapCount(bitmap: usize, refsCount: u32): u32 {
  let count: u32 = 0;
  const end = bitmap + (<usize>((refsCount + 63) >> 6) << 3);
  for (; bitmap < end; bitmap += 8) count += <u32>popcnt(load<u64>(bitmap));
  return count;
}

/** Writes the references in a bitmap to `target`, ascending. Returns their number. */
export function bitmapRefs(bitmap: usize, refsCount: u32, target: usize): u32 {
  const words = (refsCount + 63) >> 6;
  const first = target;
  for (let word: u32 = 0; word < words; word++) {
    let bits = load<u64>(bitmap + (<usize>word << 3));
    while (bits != 0) {
      store<u32>(target, (word << 6) | <u32>ctz(bits));
      target += 4;
      bits &= bits - 1;
    }
  }
  return <u32>(target - first) >> 2;
}

/** Keeps the series that have this pair (`isWanted`), or those that lack it. It reads their labels, and not the pair's postings. */
export function bitmapKeepByPair(bitmap: usize, refsCount: u32, pairId: u32, isWanted: bool): void {
  const words = (refsCount + 63) >> 6;
  for (let word: u32 = 0; word < words; word++) {
    const at = bitmap + (<usize>word << 3);
    let kept = load<u64>(at);
    for (let bits = kept; bits != 0; bits &= bits - 1) {
      const bit = ctz(bits);
      if (hasPair(seriesAt((word << 6) | <u32>bit), pairId) != isWanted) kept ^= (<u64>1) << bit;
    }
    store<u64>(at, kept);
  }
}

function hasPair(series: usize, pairId: u32): bool {
  const count = load<u32>(series, SERIES_LABELS_COUNT);
  for (let i: u32 = 0; i < count; i++) if (load<u32>(series + (<usize>i << 2), SERIES_PAIRS) == pairId) return true;
  return false;
}

/** Removes series without samples in the generations of `slotsMask`, or without samples there within [start, end]. */
export function bitmapKeepSlots(bitmap: usize, refsCount: u32, slotsMask: u32, start: i64, end: i64): void {
  const words = (refsCount + 63) >> 6;
  for (let word: u32 = 0; word < words; word++) {
    const at = bitmap + (<usize>word << 3);
    let bits = load<u64>(at);
    let kept = bits;
    while (bits != 0) {
      const bit = ctz(bits);
      if (!hasSamples((word << 6) | <u32>bit, slotsMask, start, end)) kept ^= (<u64>1) << bit;
      bits &= bits - 1;
    }
    store<u64>(at, kept);
  }
}

function hasSamples(ref: u32, slotsMask: u32, start: i64, end: i64): bool {
  const isWhole = start == i64.MIN_VALUE && end == i64.MAX_VALUE;
  for (let slot: u32 = 0; slot < SLOTS_COUNT; slot++) {
    if (((slotsMask >> slot) & 1) != 0 && (isWhole ? stateOf(slot, ref) != 0 : overlapsRange(slot, ref, start, end))) return true;
  }
  return false;
}

/** Removes series without samples in a generation, and those that `hasEndedBefore` finds. */
export function bitmapKeepUnended(bitmap: usize, refsCount: u32, slot: u32, start: i64): void {
  const words = (refsCount + 63) >> 6;
  for (let word: u32 = 0; word < words; word++) {
    const at = bitmap + (<usize>word << 3);
    let kept = load<u64>(at);
    for (let bits = kept; bits != 0; bits &= bits - 1) {
      const bit = ctz(bits);
      const state = stateOf(slot, (word << 6) | <u32>bit);
      if (state == 0 || hasEndedBefore(state, start)) kept ^= (<u64>1) << bit;
    }
    store<u64>(at, kept);
  }
}

/**
 * Marks the pairs of the set's series in `pairs`, a zeroed bitmap of the pairs below `pairsCount`. If `name` is not 0, marks only pairs
 * with that name.
 */
export function bitmapMarkPairs(bitmap: usize, refsCount: u32, name: u32, pairs: usize, pairsCount: u32): void {
  const words = (refsCount + 63) >> 6;
  for (let word: u32 = 0; word < words; word++) {
    let bits = load<u64>(bitmap + (<usize>word << 3));
    while (bits != 0) {
      const series = seriesAt((word << 6) | <u32>ctz(bits));
      bits &= bits - 1;
      const count = load<u32>(series, SERIES_LABELS_COUNT);
      for (let i: u32 = 0; i < count; i++) {
        const id = load<u32>(series + (<usize>i << 2), SERIES_PAIRS);
        if (id >= pairsCount) continue;
        if (name != 0 && load<u32>(pairAt(id), PAIR_NAME) != name) continue;
        setBit(pairs, id);
        if (name != 0) break;
      }
    }
  }
}

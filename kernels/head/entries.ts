// The entries of the registry in memory: where they lie, their fields, and their keys. registry.ts adds them.
//
// symbol   {hash u32, length u32, bytes}; identified by its address
// pair     32 bytes, identified by consecutive ids; fields below. A pair without a value stands for the label name itself
//          and heads the list of the name's pairs.
// series   {fingerprint 16, labels count u32, pair ids u32 each}, ids in canonical order of the names; identified by `ref`
import { bytesEqual, mix } from './bytes';
import {
  EXTENT_BITS,
  EXTENT_BYTES,
  EXTENT_SLACK_BYTES,
  HASH_SEED,
  PAIR_PAGES,
  REGISTRY_END,
  REGISTRY_NEXT,
  SERIES_PAGES,
} from './layout';
import { takeRegistryExtent } from './memory';

/** The kinds of entries. Each has a hash table. */
export const SYMBOLS: u32 = 0;
export const PAIRS: u32 = 1;
export const SERIES: u32 = 2;

export const SYMBOL_LENGTH: usize = 4;
export const SYMBOL_BYTES: usize = 8;

const PAIR_BYTES_BITS: u32 = 5;
export const PAIRS_PER_PAGE_BITS: u32 = EXTENT_BITS - PAIR_BYTES_BITS;
export const PAIR_NAME: usize = 0;
/** 0 in a pair that stands for a name. */
export const PAIR_VALUE: usize = 4;
/** Number of series with the pair; for a name, the number of its pairs. Published after the data that it counts. */
export const PAIR_COUNT: usize = 8;
/** The first series with the pair; for a name, its newest pair plus one. */
export const PAIR_FIRST: usize = 12;
export const PAIR_FIRST_SLAB: usize = 16;
export const PAIR_TAIL_SLAB: usize = 20;
export const PAIR_LAST_REF: usize = 24;
/** The next older pair of the same name, plus one; for a name, the next older name plus one. */
export const PAIR_OLDER: usize = 28;

export const SERIES_FINGERPRINT_BYTES: u32 = 16;
export const SERIES_LABELS_COUNT: usize = 16;
export const SERIES_PAIRS: usize = 20;
export const REFS_PER_PAGE_BITS: u32 = EXTENT_BITS - 2;

// --- Memory

/** Takes bytes from the registry's arena; they are never freed. Returns 0 if there is no memory or the request is larger than an extent. */
export function registryAllocate(bytes: u32, alignment: u32): usize {
  let at = (load<u32>(REGISTRY_NEXT) + alignment - 1) & ~(alignment - 1);
  // Compares with the space left instead of adding, because addresses may wrap at the end of the extent.
  const end = load<u32>(REGISTRY_END);
  if (at > end || end - at < bytes) {
    if (bytes > EXTENT_BYTES - EXTENT_SLACK_BYTES) return 0;
    const extent = <u32>takeRegistryExtent();
    if (extent == 0) return 0;
    store<u32>(REGISTRY_END, extent + EXTENT_BYTES - EXTENT_SLACK_BYTES);
    at = extent;
  }
  store<u32>(REGISTRY_NEXT, at + bytes);
  return at;
}

// --- Access by id

export function pairAt(id: u32): usize {
  const page = <usize>load<u32>(PAIR_PAGES + <usize>((id >> PAIRS_PER_PAGE_BITS) << 2));
  return page + (<usize>(id & ((1 << PAIRS_PER_PAGE_BITS) - 1)) << PAIR_BYTES_BITS);
}

export function seriesAt(ref: u32): usize {
  const page = <usize>load<u32>(SERIES_PAGES + <usize>((ref >> REFS_PER_PAGE_BITS) << 2));
  return load<u32>(page + (<usize>(ref & ((1 << REFS_PER_PAGE_BITS) - 1)) << 2));
}

export function symbolText(symbol: usize): usize {
  return symbol + SYMBOL_BYTES;
}

export function symbolLength(symbol: usize): u32 {
  return load<u32>(symbol, SYMBOL_LENGTH);
}

// --- Keys of the hash tables

export function hashPair(name: u32, value: u32): u64 {
  return mix(load<u64>(HASH_SEED), (<u64>name << 32) | value);
}

/** Fingerprints are public. The seed keeps senders from choosing some that all fall into one bucket. */
export function hashFingerprint(fingerprint: usize): u64 {
  return mix(load<u64>(HASH_SEED), load<u64>(fingerprint, 8));
}

/** The low half of an entry's hash. table.ts needs it to split a bucket. */
export function hashOf(kind: u32, id: u32): u32 {
  if (kind == SYMBOLS) return load<u32>(id);
  if (kind == SERIES) return <u32>hashFingerprint(seriesAt(id));
  const pair = pairAt(id);
  return <u32>hashPair(load<u32>(pair, PAIR_NAME), load<u32>(pair, PAIR_VALUE));
}

/**
 * Whether an entry has the given key. Symbols: text at `a`, length `b`. Pairs: name symbol `a`, value symbol `b`. Series: fingerprint at
 * `a`, canonical labels at `c` with length `b`.
 */
export function isKey(kind: u32, id: u32, a: usize, b: u32, c: usize): bool {
  if (kind == SYMBOLS) return symbolIs(id, a, b);
  if (kind == SERIES) return seriesIs(seriesAt(id), a, b, c);
  const pair = pairAt(id);
  return load<u32>(pair, PAIR_NAME) == <u32>a && load<u32>(pair, PAIR_VALUE) == b;
}

export function symbolIs(symbol: usize, text: usize, length: u32): bool {
  return symbolLength(symbol) == length && bytesEqual(symbolText(symbol), text, length);
}

function seriesIs(series: usize, fingerprint: usize, labelBytes: u32, labels: usize): bool {
  if (load<u64>(series) != load<u64>(fingerprint) || load<u64>(series, 8) != load<u64>(fingerprint, 8)) return false;
  const end = labels + labelBytes;
  const count = load<u32>(series, SERIES_LABELS_COUNT);
  for (let i: u32 = 0; i < count; i++) {
    const pair = pairAt(load<u32>(series + (<usize>i << 2), SERIES_PAIRS));
    labels = skipEqual(labels, end, load<u32>(pair, PAIR_NAME));
    if (labels == 0) return false;
    labels = skipEqual(labels, end, load<u32>(pair, PAIR_VALUE));
    if (labels == 0) return false;
  }
  return labels == end;
}

/**
 * If a length-prefixed string equals a symbol, returns the address after it, otherwise 0. The input was parsed before, so its lengths are
 * valid.
 */
function skipEqual(at: usize, end: usize, symbol: usize): usize {
  if (at >= end) return 0;
  let length: u32 = load<u8>(at++);
  for (let shift: u32 = 7; length >> shift == 1; shift += 7) {
    length = (length & ((1 << shift) - 1)) | (<u32>load<u8>(at++) << shift);
  }
  if (length != symbolLength(symbol) || !bytesEqual(at, symbolText(symbol), length)) return 0;
  return at + length;
}

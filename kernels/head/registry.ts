// The registry holds symbols (each distinct string once), label pairs (name and value), and series (their pairs and fingerprint). Entries
// are only added, so references stay valid as long as the head exists. A series is looked up by its fingerprint, and its labels are then
// compared, because fingerprints could collide.
//
// symbol   {hash u32, length u32, bytes}; identified by its address
// pair     32 bytes, identified by consecutive ids; fields below. A pair without a value stands for the label name itself
//          and heads the list of the name's pairs.
// series   {fingerprint 16, labels count u32, pair ids u32 each}, ids in canonical order of the names; identified by `ref`
import { compareBytes } from '../common/bytes';
import { bytesEqual, copyShort, hashBytes, mix } from './bytes';
import { ensureExtents, takeRegistryExtent } from './memory';
import {
  EXTENT_BITS,
  EXTENT_BYTES,
  EXTENT_SLACK_BYTES,
  HASH_SEED,
  INPUT,
  LABEL_BYTES_MAX,
  LABELS_MAX,
  NEWEST_NAME,
  NONE,
  PAIR_PAGES,
  PAIR_PAGES_COUNT,
  PAIRS_COUNT,
  PARSED_LABELS,
  REFS_MAX,
  REGISTRY_END,
  REGISTRY_NEXT,
  SERIES_COUNT,
  SERIES_PAGES,
  SYMBOLS_COUNT,
} from './layout';
import { addPosting, POSTING_RESERVE_BYTES } from './postings';
import { ABSENT, find, insert, PAIRS, SERIES, SYMBOLS } from './table';

const SYMBOL_LENGTH: usize = 4;
const SYMBOL_BYTES: usize = 8;

const PAIR_BYTES_BITS: u32 = 5;
const PAIRS_PER_PAGE_BITS: u32 = EXTENT_BITS - PAIR_BYTES_BITS;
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
const REFS_PER_PAGE_BITS: u32 = EXTENT_BITS - 2;

/** Results of `register` from here on are errors, not references. */
export const REGISTER_FULL: u32 = 0xffffffff;
export const REGISTER_BAD_LABELS: u32 = 0xfffffffe;
export const REGISTER_ERROR_MIN: u32 = REGISTER_BAD_LABELS;

/**
 * Extents that one registration may take besides those of the arena: for pages of series, of pairs and of the three tables, and some spare.
 */
const REGISTER_PAGES: u32 = 8;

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
function hashFingerprint(fingerprint: usize): u64 {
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
  if (kind == SYMBOLS) return symbolLength(id) == b && bytesEqual(symbolText(id), a, b);
  if (kind == SERIES) return seriesIs(seriesAt(id), a, b, c);
  const pair = pairAt(id);
  return load<u32>(pair, PAIR_NAME) == <u32>a && load<u32>(pair, PAIR_VALUE) == b;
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

// --- Registration

/**
 * Parses canonical label bytes into PARSED_LABELS as {name, length, value, length}. Returns the number of labels. Returns NONE if the bytes
 * are not canonical: they are cut off, a name or value is empty, or the names do not ascend.
 */
function parseLabels(at: usize, end: usize): u32 {
  let count: u32 = 0;
  let parsed = PARSED_LABELS;
  while (at < end) {
    if (count == LABELS_MAX) return NONE;
    for (let part = 0; part < 2; part++) {
      let length: u32 = 0;
      for (let shift: u32 = 0; ; shift += 7) {
        if (at >= end || shift > 21) return NONE;
        const byte: u32 = load<u8>(at++);
        length |= (byte & 127) << shift;
        if (byte < 128) break;
      }
      if (length == 0 || length > <u32>(end - at)) return NONE;
      store<u32>(parsed, <u32>at);
      store<u32>(parsed, length, 4);
      parsed += 8;
      at += length;
    }
    if (count > 0 && !ascending(parsed - 32, parsed - 16)) return NONE;
    count++;
  }
  return count;
}

/** Whether one parsed string sorts before another by its bytes. */
function ascending(left: usize, right: usize): bool {
  return compareBytes(load<u32>(left), load<u32>(left, 4), load<u32>(right), load<u32>(right, 4)) < 0;
}

/** Finds or creates a series. Its fingerprint and canonical labels are at INPUT. */
export function register(labelBytes: u32): u32 {
  const labels = INPUT + SERIES_FINGERPRINT_BYTES;
  if (labelBytes == 0 || labelBytes > LABEL_BYTES_MAX) return REGISTER_BAD_LABELS;
  const count = parseLabels(labels, labels + labelBytes);
  if (count == NONE) return REGISTER_BAD_LABELS;
  const hash = hashFingerprint(INPUT);
  const found = find(SERIES, hash, INPUT, labelBytes, labels);
  if (found != ABSENT) return found;
  const ref = load<u32>(SERIES_COUNT);
  if (ref == REFS_MAX || !reserve(labelBytes, count)) return REGISTER_FULL;
  internPairs(count, ref);
  const series = registryAllocate(<u32>SERIES_PAIRS + (count << 2), 4);
  copyShort(series, INPUT, <u32>SERIES_FINGERPRINT_BYTES);
  store<u32>(series, count, SERIES_LABELS_COUNT);
  copyShort(series + SERIES_PAIRS, PARSED_LABELS, count << 2);
  const page = SERIES_PAGES + <usize>((ref >> REFS_PER_PAGE_BITS) << 2);
  if (load<u32>(page) == 0) store<u32>(page, <u32>takeRegistryExtent());
  store<u32>(<usize>load<u32>(page) + (<usize>(ref & ((1 << REFS_PER_PAGE_BITS) - 1)) << 2), <u32>series);
  insert(SERIES, hash, ref);
  for (let i: u32 = 0; i < count; i++) addPosting(load<u32>(series + (<usize>i << 2), SERIES_PAIRS), ref);
  atomic.store<u32>(SERIES_COUNT, ref + 1);
  return ref;
}

/**
 * Registers `count` series, each {length of its labels u32, fingerprint, labels} and aligned to 4. Their results replace them, as a list of
 * u32 from `queue` on.
 */
export function registerQueued(queue: usize, count: u32): void {
  let at = queue;
  for (let i: u32 = 0; i < count; i++) {
    const labelBytes = load<u32>(at);
    copyShort(INPUT, at + 4, SERIES_FINGERPRINT_BYTES + labelBytes);
    store<u32>(queue + (<usize>i << 2), register(labelBytes));
    at += (4 + SERIES_FINGERPRINT_BYTES + labelBytes + 3) & ~3;
  }
}

/** Ensures enough memory for a registration, so that it cannot fail halfway. */
function reserve(labelBytes: u32, labelsCount: u32): bool {
  // For each label: two symbols, two pairs (one may stand for the name), their overflow buckets, and postings.
  const perLabel: u32 = 2 * 16 + 5 * 128 + POSTING_RESERVE_BYTES;
  if (load<u32>(PAIRS_COUNT) + 2 * labelsCount > PAIR_PAGES_COUNT << PAIRS_PER_PAGE_BITS) return false;
  return ensureExtents(REGISTER_PAGES + 2 * (labelBytes + labelsCount * perLabel) / EXTENT_BYTES);
}

/** Replaces the parsed labels with pair ids: {pair} each, from the start of PARSED_LABELS. */
function internPairs(count: u32, ref: u32): void {
  // Neighbouring series of a scrape share most labels, so this first tries the pair of the previous series at the same place.
  const last: usize = ref == 0 ? 0 : seriesAt(ref - 1);
  const lastCount: u32 = ref == 0 ? 0 : load<u32>(last, SERIES_LABELS_COUNT);
  for (let i: u32 = 0; i < count; i++) {
    const parsed = PARSED_LABELS + (<usize>i << 4);
    const name = <usize>load<u32>(parsed);
    const nameLength = load<u32>(parsed, 4);
    const value = <usize>load<u32>(parsed, 8);
    const valueLength = load<u32>(parsed, 12);
    let id = NONE;
    let nameSymbol: u32 = 0;
    if (i < lastCount) {
      const lastId = load<u32>(last + (<usize>i << 2), SERIES_PAIRS);
      const pair = pairAt(lastId);
      if (isKey(SYMBOLS, load<u32>(pair, PAIR_NAME), name, nameLength, 0)) {
        nameSymbol = load<u32>(pair, PAIR_NAME);
        if (isKey(SYMBOLS, load<u32>(pair, PAIR_VALUE), value, valueLength, 0)) id = lastId;
      }
    }
    if (id == NONE) {
      if (nameSymbol == 0) nameSymbol = internSymbol(name, nameLength);
      id = internPair(nameSymbol, internSymbol(value, valueLength));
    }
    store<u32>(PARSED_LABELS + (<usize>i << 2), id);
  }
}

function internSymbol(text: usize, length: u32): u32 {
  const hash = hashBytes(text, length);
  const found = find(SYMBOLS, hash, text, length, 0);
  if (found != ABSENT) return found;
  const symbol = registryAllocate(<u32>SYMBOL_BYTES + length, 4);
  store<u32>(symbol, <u32>hash);
  store<u32>(symbol, length, SYMBOL_LENGTH);
  copyShort(symbol + SYMBOL_BYTES, text, length);
  insert(SYMBOLS, hash, <u32>symbol);
  atomic.store<u32>(SYMBOLS_COUNT, load<u32>(SYMBOLS_COUNT) + 1);
  return <u32>symbol;
}

function internPair(name: u32, value: u32): u32 {
  const hash = hashPair(name, value);
  const found = find(PAIRS, hash, name, value, 0);
  if (found != ABSENT) return found;
  let head: usize = 0;
  if (value != 0) head = pairAt(internPair(name, 0));
  const id = load<u32>(PAIRS_COUNT);
  const page = PAIR_PAGES + <usize>((id >> PAIRS_PER_PAGE_BITS) << 2);
  if (load<u32>(page) == 0) store<u32>(page, <u32>takeRegistryExtent());
  const pair = pairAt(id);
  store<u32>(pair, name, PAIR_NAME);
  store<u32>(pair, value, PAIR_VALUE);
  if (value == 0) {
    store<u32>(pair, load<u32>(NEWEST_NAME), PAIR_OLDER);
    atomic.store<u32>(NEWEST_NAME, id + 1);
  } else {
    store<u32>(pair, load<u32>(head, PAIR_FIRST), PAIR_OLDER);
    atomic.store<u32>(head, id + 1, PAIR_FIRST);
    atomic.store<u32>(head, load<u32>(head, PAIR_COUNT) + 1, PAIR_COUNT);
  }
  atomic.store<u32>(PAIRS_COUNT, id + 1);
  insert(PAIRS, hash, id);
  return id;
}

// The registry holds symbols (each distinct string once), label pairs (name and value), and series (their pairs and fingerprint). Entries
// are only added, so references stay valid as long as the head exists. A series is looked up by its fingerprint, and its labels are then
// compared, because fingerprints could collide.
import { compareBytes } from '../common/bytes';
import { copyShort, hashBytes } from './bytes';
import {
  hashFingerprint,
  hashPair,
  PAIR_COUNT,
  PAIR_FIRST,
  PAIR_NAME,
  PAIR_OLDER,
  PAIR_VALUE,
  pairAt,
  PAIRS,
  PAIRS_PER_PAGE_BITS,
  REFS_PER_PAGE_BITS,
  registryAllocate,
  SERIES,
  SERIES_FINGERPRINT_BYTES,
  SERIES_LABELS_COUNT,
  SERIES_PAIRS,
  seriesAt,
  SYMBOL_BYTES,
  SYMBOL_LENGTH,
  symbolIs,
  SYMBOLS,
} from './entries';
import {
  EXTENT_BYTES,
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
  SERIES_COUNT,
  SERIES_PAGES,
  SYMBOLS_COUNT,
} from './layout';
import { ensureExtents, takeRegistryExtent } from './memory';
import { addPosting, POSTING_RESERVE_BYTES } from './postings';
import { ABSENT, find, insert, touch } from './table';

/** Results of `register` from here on are errors, not references. */
export const REGISTER_FULL: u32 = 0xffffffff;
export const REGISTER_BAD_LABELS: u32 = 0xfffffffe;
export const REGISTER_ERROR_MIN: u32 = REGISTER_BAD_LABELS;

/**
 * Extents that one registration may take besides those of the arena: for pages of series, of pairs and of the three tables, and some spare.
 */
const REGISTER_PAGES: u32 = 8;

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
  return registerAt(INPUT, INPUT + SERIES_FINGERPRINT_BYTES, labelBytes);
}

function registerAt(fingerprint: usize, labels: usize, labelBytes: u32): u32 {
  if (labelBytes == 0 || labelBytes > LABEL_BYTES_MAX) return REGISTER_BAD_LABELS;
  const count = parseLabels(labels, labels + labelBytes);
  if (count == NONE) return REGISTER_BAD_LABELS;
  const hash = hashFingerprint(fingerprint);
  const found = find(SERIES, hash, fingerprint, labelBytes, labels);
  if (found != ABSENT) return found;
  const ref = load<u32>(SERIES_COUNT);
  if (ref == REFS_MAX || !reserve(labelBytes, count)) return REGISTER_FULL;
  internPairs(count, ref);
  const series = registryAllocate(<u32>SERIES_PAIRS + (count << 2), 4);
  copyShort(series, fingerprint, <u32>SERIES_FINGERPRINT_BYTES);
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

/** The fields of an entry of a series record (docs/formats/log.md). */
const ENTRY_FINGERPRINT: usize = 4;
const ENTRY_LENGTH: usize = 20;
const ENTRY_LABELS: usize = 24;

/** Registers `count` entries of a series record. Their results replace them, as a list of u32 from `queue` on. */
export function registerQueued(queue: usize, count: u32): void {
  // In this short loop, the processor waits for many cache misses at once.
  let touched: u32 = 0;
  for (let i: u32 = 0, entry = queue; i < count; i++, entry += ENTRY_LABELS + load<u32>(entry, ENTRY_LENGTH)) {
    touched |= touch(SERIES, hashFingerprint(entry + ENTRY_FINGERPRINT));
  }
  store<u32>(INPUT, touched);
  let at = queue;
  for (let i: u32 = 0; i < count; i++) {
    const labelBytes = load<u32>(at, ENTRY_LENGTH);
    store<u32>(queue + (<usize>i << 2), registerAt(at + ENTRY_FINGERPRINT, at + ENTRY_LABELS, labelBytes));
    at += ENTRY_LABELS + labelBytes;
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
      if (symbolIs(load<u32>(pair, PAIR_NAME), name, nameLength)) {
        nameSymbol = load<u32>(pair, PAIR_NAME);
        if (symbolIs(load<u32>(pair, PAIR_VALUE), value, valueLength)) id = lastId;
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

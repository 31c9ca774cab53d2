// Bodies: the canonical bytes of histograms and exemplars, for which some samples stand (docs/formats/histograms.md). They are in the arena
// of their generation. The bodies of a series form a linked list, newest first. A generation without bodies uses no memory for them.
//
// body   {previous body u32, length u16, in order u16, timestamp i64, bytes, padded to 4}
// listed {timestamp f64, length u32, bytes, padded to 4}: the form for readers
import { bytesEqual } from './bytes';
import { allocate, generationAt, takePage } from './generation';
import { EXTENT_BITS, EXTENT_BYTES, EXTENT_SLACK_BYTES, REFS_MAX } from './layout';
import { ensureExtents } from './memory';

/** Address of the directory. Its pages hold the address of each series' newest body. 0: there are no bodies. */
export const GENERATION_BODIES: usize = 72;

const BODY_LENGTH: usize = 4;
/** 1 if this body and all earlier ones came in time order. A search can then end here, and each further body would miss the cache. */
const BODY_IN_ORDER: usize = 6;
const BODY_TIMESTAMP: usize = 8;
const BODY_HEADER_BYTES: u32 = 16;
const LISTED_HEADER_BYTES: u32 = 12;
/** Size including the header; src/wasm/head.ts has the same constant. */
const BODY_BYTES_MAX: u32 = 65536;
const REFS_PER_PAGE_BITS: u32 = EXTENT_BITS - 2;
const DIRECTORY_BYTES: u32 = (REFS_MAX >> REFS_PER_PAGE_BITS) << 2;
/** Number of bodies that are searched for a duplicate. A body that is sent again mostly comes soon. */
const COMPARED_COUNT: u32 = 8;

function padded(length: u32): u32 {
  return (length + 3) & ~3;
}

/** Address of the entry for a series' newest body; 0 if its page does not exist. */
function entryOf(generation: usize, ref: u32): usize {
  const directory = <usize>load<u32>(generation, GENERATION_BODIES);
  if (directory == 0) return 0;
  const page = <usize>load<u32>(directory + (<usize>(ref >> REFS_PER_PAGE_BITS) << 2));
  return page == 0 ? 0 : page + (<usize>(ref & ((1 << REFS_PER_PAGE_BITS) - 1)) << 2);
}

/**
 * Stores bodies before the samples that stand for them are appended. The source has `count` entries of the form {ref u32, length u32,
 * timestamp i64, bytes, padded to 4}. Returns false if there is not enough memory; nothing has changed then.
 */
export function keepBodies(slot: u32, count: u32, bytes: u32, source: usize): bool {
  const generation = generationAt(slot);
  // The largest body may not fit into the rest of a page, which then stays unused.
  const usable = EXTENT_BYTES - EXTENT_SLACK_BYTES - BODY_BYTES_MAX;
  if (!ensureExtents(bytes / usable + 2 + missingPages(generation, count, source))) return false;
  if (load<u32>(generation, GENERATION_BODIES) == 0) {
    atomic.store<u32>(generation, <u32>allocate(generation, DIRECTORY_BYTES), GENERATION_BODIES);
  }
  let at = source;
  for (let i: u32 = 0; i < count; i++) {
    const ref = load<u32>(at);
    const length = load<u32>(at, BODY_LENGTH);
    const size = BODY_HEADER_BYTES + padded(length);
    let entry = entryOf(generation, ref);
    if (entry == 0) {
      const pageEntry = <usize>load<u32>(generation, GENERATION_BODIES) + (<usize>(ref >> REFS_PER_PAGE_BITS) << 2);
      atomic.store<u32>(pageEntry, <u32>takePage(generation));
      entry = entryOf(generation, ref);
    }
    const newest = load<u32>(entry);
    const isInOrder = newest == 0 || endsBefore(newest, <f64>load<i64>(at, BODY_TIMESTAMP));
    if (isInOrder || !isKnown(newest, at, size)) {
      const body = allocate(generation, size);
      memory.copy(body, at, size);
      store<u32>(body, newest);
      store<u16>(body, isInOrder ? 1 : 0, BODY_IN_ORDER);
      // Published last, so that readers only find complete bodies.
      atomic.store<u32>(entry, <u32>body);
    }
    at += size;
  }
  return true;
}

/** True if this body and all earlier ones of its series are known to be older. */
function endsBefore(body: usize, timestamp: f64): bool {
  return load<u16>(body, BODY_IN_ORDER) != 0 && <f64>load<i64>(body, BODY_TIMESTAMP) < timestamp;
}

/** An upper limit for the number of pages to create. It may count a page again if series return to it. */
function missingPages(generation: usize, count: u32, source: usize): u32 {
  let missing: u32 = 0;
  let last: u32 = u32.MAX_VALUE;
  let at = source;
  for (let i: u32 = 0; i < count; i++) {
    const ref = load<u32>(at);
    if (ref >> REFS_PER_PAGE_BITS != last) {
      last = ref >> REFS_PER_PAGE_BITS;
      if (entryOf(generation, ref) == 0) missing++;
    }
    at += BODY_HEADER_BYTES + padded(load<u32>(at, BODY_LENGTH));
  }
  return min(missing, DIRECTORY_BYTES >> 2);
}

/** Whether one of the newest bodies of a series has the same timestamp, length and bytes. */
function isKnown(newest: u32, body: usize, size: u32): bool {
  let known = <usize>newest;
  for (let i: u32 = 0; i < COMPARED_COUNT && known != 0; i++) {
    const isSameLength = load<u16>(known, BODY_LENGTH) == load<u16>(body, BODY_LENGTH);
    if (isSameLength && bytesEqual(known + BODY_TIMESTAMP, body + BODY_TIMESTAMP, size - <u32>BODY_TIMESTAMP)) return true;
    known = load<u32>(known);
  }
  return false;
}

/**
 * Lists the bodies of a series within [start, end], newest first. Returns their size, and writes nothing past `capacity`. Any thread may
 * call it, also for an active generation. The list may then contain bodies whose samples have not been appended yet.
 */
export function listBodies(slot: u32, ref: u32, start: f64, end: f64, target: usize, capacity: u32): u32 {
  const entry = entryOf(generationAt(slot), ref);
  if (entry == 0) return 0;
  let bytes: u32 = 0;
  for (let body = <usize>atomic.load<u32>(entry); body != 0 && !endsBefore(body, start); body = load<u32>(body)) {
    const timestamp = <f64>load<i64>(body, BODY_TIMESTAMP);
    if (timestamp < start || timestamp > end) continue;
    const length: u32 = load<u16>(body, BODY_LENGTH);
    const size = LISTED_HEADER_BYTES + padded(length);
    if (bytes + size <= capacity) {
      store<f64>(target + bytes, timestamp);
      store<u32>(target + bytes, length, 8);
      memory.copy(target + bytes + LISTED_HEADER_BYTES, body + BODY_HEADER_BYTES, padded(length));
    }
    bytes += size;
  }
  return bytes;
}

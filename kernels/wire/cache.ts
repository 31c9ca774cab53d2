// The raw-hash cache: finds the head's reference and the partition of a series by the hash of its raw label bytes.
//
// It uses extendible hashing (Fagin, Nievergelt, Pippenger and Strong 1979), so that it grows by one page at a time. A directory of 2^depth
// entries refers to pages. A full page is split in two by one more bit of the hash. If nothing can grow any more, an entry without a place
// is dropped, and the next request registers its series again.
//
// A page has its depth (u32, padded to 64 bytes), then 80 buckets of 72 bytes. A bucket has 4 slots, stored as columns: 64 bits of the hash
// each (32 bytes), 32 more bits each (16 bytes), reference + 1 each or 0 for a free slot (16 bytes), partition each (8 bytes).
//
// The cache stores 96 bits of each hash. The low bits of the second column choose the page. The remaining 32 bits of the hash choose an
// entry's first bucket. Each of its two buckets can be computed from the other and the stored bits (cuckoo hashing, Pagh and Rodler 2001).
// So entries can move to make room for others, and a page fills to nine tenths. If a page is split, its entries keep their places.
import {
  cacheAddress, directoryAddress, directoryDepthMax, headerCacheBytes, headerCacheEntriesCount, reserveUpTo,
} from './layout.ts';

const bucketsCount: u32 = 80;
const bucketBytes: usize = 72;
const slotsCount: u32 = 4;
const bucketsOffset: usize = 64;
const pageBytes: usize = bucketsOffset + <usize>bucketsCount * bucketBytes;
const initialDepth: u32 = 4;
/** The most entries that may be moved for a new one before the page is split. */
const movesMax: u32 = 24;
/** Memory grows by at least this much at once, because growing invalidates the views in JavaScript. */
const growthBytes: u64 = 4 << 20;

let directoryMask: u32 = 0;
let directoryDepth: u32 = 0;
let pagesEnd: usize = 0;
let cacheEnd: u64 = 0;
let entriesCount: u32 = 0;

/** The partition for the last successful `lookUp`. */
export let foundPartition: u32 = 0;

/** Returns false if there is no memory for the smallest cache, which may be larger than `bytesMax`. */
export function initializeCache(bytesMax: u32): bool {
  const smallest: u64 = <u64>pageBytes << initialDepth;
  if (!reserveUpTo(<u64>cacheAddress + smallest)) return false;
  cacheEnd = <u64>cacheAddress + max<u64>(bytesMax, smallest);
  clearCache();
  return true;
}

export function clearCache(): void {
  const count: u32 = 1 << initialDepth;
  directoryDepth = initialDepth;
  directoryMask = count - 1;
  pagesEnd = cacheAddress + pageBytes * count;
  memory.fill(cacheAddress, 0, pagesEnd - cacheAddress);
  for (let i: u32 = 0; i < count; i++) {
    const page = cacheAddress + pageBytes * i;
    store<u32>(page, initialDepth);
    store<u32>(directoryAddress + (<usize>i << 2), page);
  }
  entriesCount = 0;
  publish();
}

/**
 * Loads the memory that `lookUp` will read for a hash. In a short loop of these calls, the processor waits for many cache misses at once.
 * WebAssembly has no prefetch, so the caller must store the result, or the compiler would remove the loads.
 */
export function touch(high: u64): u32 {
  const buckets = pageOf(<u32>high) + bucketsOffset;
  const bucket = firstBucket(<u32>(high >> 32));
  const first = buckets + <usize>bucket * bucketBytes;
  const second = buckets + <usize>otherBucket(bucket, <u32>high) * bucketBytes;
  return load<u32>(first) | load<u32>(first, bucketBytes - 4) | load<u32>(second) | load<u32>(second, bucketBytes - 4);
}

/** The reference for a hash, or 0xFFFFFFFF if it is unknown. Free slots store 0, and 0 − 1 gives the same number. */
export function lookUp(low: u64, high: u64): u32 {
  const page = pageOf(<u32>high);
  const first = firstBucket(<u32>(high >> 32));
  const second = otherBucket(first, <u32>high);
  // Checks both buckets at once. With a branch after the first, the memory of the second would only be loaded after that of the first.
  const firstMatches = matchesIn(page, first, low, <u32>high);
  const secondMatches = matchesIn(page, second, low, <u32>high);
  if ((firstMatches | secondMatches) == 0) return 0xffffffff;
  const match = ctz<u32>(firstMatches | (secondMatches << slotsCount));
  const bucket = first + (match / slotsCount) * (second - first);
  const slot = match % slotsCount;
  foundPartition = load<u16>(partitionAt(page, bucket, slot));
  return load<u32>(referenceAt(page, bucket, slot)) - 1;
}

/** Stores reference and partition for a hash, and replaces earlier ones. The reference must be below 0xFFFFFFFE. */
export function insert(low: u64, high: u64, reference: u32, partition: u32): void {
  insertAt(firstBucket(<u32>(high >> 32)), low, <u32>high, reference, partition);
}

/** An entry outside the cache: the 96 stored bits of its hash, reference u32, partition u16, one of its two buckets u16. */
export const entryBytes: usize = 20;
export const pageEntriesMax: usize = bucketsCount * slotsCount;

export function writeEntry(at: usize, low: u64, high: u64, reference: u32, partition: u32): void {
  storeEntry(at, firstBucket(<u32>(high >> 32)), low, <u32>high, reference, partition);
}

function storeEntry(at: usize, bucket: u32, low: u64, high: u32, reference: u32, partition: u32): void {
  store<u64>(at, low);
  store<u32>(at, high, 8);
  store<u32>(at, reference, 12);
  store<u16>(at, partition, 16);
  store<u16>(at, bucket, 18);
}

export function insertEntry(at: usize): void {
  insertAt(load<u16>(at, 18), load<u64>(at), load<u32>(at, 8), load<u32>(at, 12), load<u16>(at, 16));
}

export function pagesCount(): u32 {
  return <u32>((pagesEnd - cacheAddress) / pageBytes);
}

/** Writes all entries of a page, and returns their end. */
export function writePageEntries(index: u32, start: usize): usize {
  const page = cacheAddress + <usize>index * pageBytes;
  let at = start;
  for (let bucket: u32 = 0; bucket < bucketsCount; bucket++) {
    for (let slot: u32 = 0; slot < slotsCount; slot++) {
      const stored = load<u32>(referenceAt(page, bucket, slot));
      if (stored == 0) continue;
      const partition = load<u16>(partitionAt(page, bucket, slot));
      storeEntry(at, bucket, load<u64>(lowAt(page, bucket, slot)), load<u32>(highAt(page, bucket, slot)), stored - 1, partition);
      at += entryBytes;
    }
  }
  return at;
}

function insertAt(bucket: u32, low: u64, high: u32, reference: u32, partition: u32): void {
  if (replace(pageOf(high), bucket, low, high, reference, partition)) return;
  carriedBucket = bucket;
  carriedLow = low;
  carriedHigh = high;
  carriedReference = reference;
  carriedPartition = partition;
  entriesCount++;
  while (!placeCarried()) {
    if (split(pageOf(carriedHigh), carriedHigh)) continue;
    entriesCount--;
    break;
  }
  publish();
}

// The entry that needs a place, and one of its two buckets.
let carriedBucket: u32 = 0;
let carriedLow: u64 = 0;
let carriedHigh: u32 = 0;
let carriedReference: u32 = 0;
let carriedPartition: u32 = 0;

/** Puts the carried entry into a free slot of its buckets. If there is none, swaps it with another entry and continues with that one. */
function placeCarried(): bool {
  const page = pageOf(carriedHigh);
  for (let move: u32 = 0; move < movesMax; move++) {
    if (placeIn(page, carriedBucket)) return true;
    carriedBucket = otherBucket(carriedBucket, carriedHigh);
    if (placeIn(page, carriedBucket)) return true;
    swapCarried(page, ((carriedHigh >> 8) + move) & (slotsCount - 1));
  }
  return false;
}

function placeIn(page: usize, bucket: u32): bool {
  const at = page + bucketsOffset + <usize>bucket * bucketBytes;
  const free: u32 = i32x4.bitmask(i32x4.eq(v128.load(at, 48), i32x4(0, 0, 0, 0)));
  if (free == 0) return false;
  put(page, bucket, ctz<u32>(free), carriedLow, carriedHigh, carriedReference, carriedPartition);
  return true;
}

function swapCarried(page: usize, slot: u32): void {
  const bucket = carriedBucket;
  const low = load<u64>(lowAt(page, bucket, slot));
  const high = load<u32>(highAt(page, bucket, slot));
  const reference = load<u32>(referenceAt(page, bucket, slot)) - 1;
  const partition = load<u16>(partitionAt(page, bucket, slot));
  put(page, bucket, slot, carriedLow, carriedHigh, carriedReference, carriedPartition);
  carriedLow = low;
  carriedHigh = high;
  carriedReference = reference;
  carriedPartition = partition;
}

function replace(page: usize, first: u32, low: u64, high: u32, reference: u32, partition: u32): bool {
  let bucket = first;
  let matches = matchesIn(page, bucket, low, high);
  if (matches == 0) {
    bucket = otherBucket(bucket, high);
    matches = matchesIn(page, bucket, low, high);
  }
  if (matches == 0) return false;
  put(page, bucket, ctz<u32>(matches), low, high, reference, partition);
  return true;
}

/** Splits a page by the next bit of its entries' hashes. Returns false if nothing can grow. `prefix`: any hash that belongs to the page. */
function split(page: usize, prefix: u32): bool {
  const depth = load<u32>(page);
  if (depth == directoryDepthMax) return false;
  const created = pagesEnd;
  const createdEnd = <u64>created + pageBytes;
  if (createdEnd > cacheEnd || !reserve(createdEnd)) return false;
  if (depth == directoryDepth) {
    // Each entry in the upper half of the doubled directory refers to the same page as its counterpart in the lower half.
    const sizeBytes = <usize>4 << directoryDepth;
    memory.copy(directoryAddress + sizeBytes, directoryAddress, sizeBytes);
    directoryDepth++;
    directoryMask = (1 << directoryDepth) - 1;
  }
  pagesEnd += pageBytes;
  memory.fill(created, 0, pageBytes);
  store<u32>(page, depth + 1);
  store<u32>(created, depth + 1);
  for (let bucket: u32 = 0; bucket < bucketsCount; bucket++) {
    for (let slot: u32 = 0; slot < slotsCount; slot++) moveIfSet(page, created, bucket, slot, depth);
  }
  const step: u32 = 1 << (depth + 1);
  for (let i = (prefix & ((1 << depth) - 1)) | (1 << depth); i <= directoryMask; i += step) {
    store<u32>(directoryAddress + (<usize>i << 2), created);
  }
  return true;
}

function reserve(end: u64): bool {
  if (end <= <u64>memory.size() << 16) return true;
  return reserveUpTo(end + growthBytes) || reserveUpTo(end);
}

/** If bit `depth` of an entry's hash is set, moves it to the same place in another page. */
function moveIfSet(page: usize, created: usize, bucket: u32, slot: u32, depth: u32): void {
  const referenceAddress = referenceAt(page, bucket, slot);
  const stored = load<u32>(referenceAddress);
  const high = load<u32>(highAt(page, bucket, slot));
  if (stored == 0 || ((high >> depth) & 1) == 0) return;
  const partition = load<u16>(partitionAt(page, bucket, slot));
  put(created, bucket, slot, load<u64>(lowAt(page, bucket, slot)), high, stored - 1, partition);
  store<u32>(referenceAddress, 0);
}

function put(page: usize, bucket: u32, slot: u32, low: u64, high: u32, reference: u32, partition: u32): void {
  store<u64>(lowAt(page, bucket, slot), low);
  store<u32>(highAt(page, bucket, slot), high);
  store<u32>(referenceAt(page, bucket, slot), reference + 1);
  store<u16>(partitionAt(page, bucket, slot), partition);
}

function publish(): void {
  store<u32>(headerCacheEntriesCount, entriesCount);
  store<u32>(headerCacheBytes, pagesEnd - cacheAddress);
}

function pageOf(high: u32): usize {
  return load<u32>(directoryAddress + (<usize>(high & directoryMask) << 2));
}

function firstBucket(choice: u32): u32 {
  return <u32>((<u64>choice * bucketsCount) >> 32);
}

/** The other bucket of an entry, given one of its two. */
function otherBucket(bucket: u32, high: u32): u32 {
  const sum = ((high >> 16) * bucketsCount) >> 16;
  // Without a branch, which the processor would guess wrong half of the time.
  const difference = <i32>(sum - bucket);
  return difference + ((difference >> 31) & bucketsCount);
}

/** The slots of a bucket that have these 96 bits, one bit for each slot. */
function matchesIn(page: usize, bucket: u32, low: u64, high: u32): u32 {
  const at = page + bucketsOffset + <usize>bucket * bucketBytes;
  const lows = v128.splat<u64>(low);
  const lowMatches =
    i64x2.bitmask(i64x2.eq(v128.load(at), lows)) | (i64x2.bitmask(i64x2.eq(v128.load(at, 16), lows)) << 2);
  return lowMatches & i32x4.bitmask(i32x4.eq(v128.load(at, 32), v128.splat<u32>(high)));
}

function lowAt(page: usize, bucket: u32, slot: u32): usize {
  return page + bucketsOffset + <usize>bucket * bucketBytes + (<usize>slot << 3);
}

function highAt(page: usize, bucket: u32, slot: u32): usize {
  return page + bucketsOffset + <usize>bucket * bucketBytes + 32 + (<usize>slot << 2);
}

function referenceAt(page: usize, bucket: u32, slot: u32): usize {
  return page + bucketsOffset + <usize>bucket * bucketBytes + 48 + (<usize>slot << 2);
}

function partitionAt(page: usize, bucket: u32, slot: u32): usize {
  return page + bucketsOffset + <usize>bucket * bucketBytes + 64 + (<usize>slot << 1);
}

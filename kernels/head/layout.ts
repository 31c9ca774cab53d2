// The memory map of a head. All mutable data is at these addresses, so that every instance over the same memory sees the same head. There
// are no mutable globals and no static data. Extent 0 holds this map; the rest of the memory is allocated in extents (memory.ts). Addresses
// have 32 bits, and 0 means "none". All integers are little-endian.
//
// One instance writes at a time: the ingester's, or one that works for it. Readers in other threads may read the registry while it grows,
// frozen generations, and the parts of active generations that an outline covers (image.ts). Data is published after it is complete, by an
// atomic store or by a message.

export const EXTENT_BITS: u32 = 18;
export const EXTENT_BYTES: u32 = 1 << EXTENT_BITS;
/** Number of 64 KiB pages in an extent. Memory always grows by whole extents, so they stay aligned. */
export const EXTENT_PAGES: u32 = EXTENT_BYTES >> 16;
/** The last extent below 4 GiB is never used, so that no end address wraps to 0. */
export const EXTENTS_MAX: u32 = (1 << (32 - EXTENT_BITS)) - 1;
/** Bytes that stay free at the end of an extent. Bit writers store 8 bytes at once, up to 7 of them past the last byte. */
export const EXTENT_SLACK_BYTES: u32 = 16;

export const NONE: u32 = 0xffffffff;
/** References from here on mean unknown or rejected rows, which are in no head. */
export const REF_REJECTED: u32 = 0xfffffffe;
export const REFS_MAX: u32 = 1 << 25;
export const SLOTS_COUNT: u32 = 4;

// Header fields.
const HEADER: usize = 1024;
/** Limit for the extents that the writer may own, and the number that it owns, both including extent 0. Scratch has a separate limit. */
export const EXTENTS_LIMIT: usize = HEADER;
export const OWNED_EXTENTS: usize = HEADER + 20;
/** The first free extent (linked through EXTENT_NEXT), and the number of free extents. */
export const FREE_EXTENT: usize = HEADER + 4;
export const FREE_EXTENTS_COUNT: usize = HEADER + 8;
/** Extents [GROWN_NEXT, GROWN_END) came from the last growth and were never used. They are zero and take no physical memory yet. */
export const GROWN_NEXT: usize = HEADER + 12;
export const GROWN_END: usize = HEADER + 16;
/** Secret seed of this head's hash tables, 8 bytes. */
export const HASH_SEED: usize = HEADER + 24;
/**
 * Number of extents used by registry and generations, and by scratch regions. The second is atomic, because readers take scratch regions
 * too.
 */
export const USED_EXTENTS: usize = HEADER + 32;
export const SCRATCH_EXTENTS: usize = HEADER + 36;
export const SCRATCH_LIMIT: usize = HEADER + 40;

// Registry fields (registry.ts).
export const REGISTRY: usize = 1280;
export const SERIES_COUNT: usize = REGISTRY;
export const PAIRS_COUNT: usize = REGISTRY + 4;
export const SYMBOLS_COUNT: usize = REGISTRY + 8;
/** The newest label name: the id of its name pair plus one. */
export const NEWEST_NAME: usize = REGISTRY + 12;
/** The registry's arena: the next free byte, the end of its extent, and the number of its extents, including those of tables. */
export const REGISTRY_NEXT: usize = REGISTRY + 16;
export const REGISTRY_END: usize = REGISTRY + 20;
export const REGISTRY_EXTENTS: usize = REGISTRY + 24;
/** The first extent of the registry (linked through EXTENT_NEXT). */
export const REGISTRY_FIRST: usize = REGISTRY + 28;
export const REGISTRY_FIELDS_BYTES: usize = 32;

/** Hash tables (table.ts): symbols, pairs, series. 64 bytes each. */
export const TABLES: usize = 1536;
export const TABLE_BYTES: usize = 64;

/** Scratch regions: {address, extents << 1 | taken}. */
export const SCRATCH_REGIONS: usize = 2048;
export const SCRATCH_REGIONS_COUNT: u32 = 256;

/** Generations (generation.ts), one for each slot. */
export const GENERATIONS: usize = 4096;
export const GENERATION_BYTES: usize = 4096;

/** Directories of pages, with addresses of extents. They end at PARSED_LABELS. */
export const SERIES_PAGES: usize = 20480;
export const TABLE_PAGES: usize = 22528;
export const TABLE_PAGES_BYTES: usize = 4096;
export const PAIR_PAGES: usize = 34816;
export const PAIR_PAGES_COUNT: u32 = 4096;

/** Working memory of the writer for the labels of a series that is being registered: {name, length, value, length}, then {pair}. */
export const LABELS_MAX: u32 = 512;
export const PARSED_LABELS: usize = 51200;

/** For each extent, the next one in its list. */
export const EXTENT_NEXT: usize = 59392;

/** Input of the writer: 16 bytes of fingerprint, followed by canonical label bytes. */
export const INPUT: usize = 124928;
export const LABEL_BYTES_MAX: u32 = 131072;

/** Sizes of a run and of the first slab of a chunk. run.ts has their fields. */
export const RUN_BYTES: usize = 48;
export const CHUNK_BYTES: u32 = 48;

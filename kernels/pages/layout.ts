// The memory map of the kernel. Each call overwrites everything except two tables and the base slots. There are no static data and
// no mutable globals. Every region ends with some slack, because streams are read and written several numbers at a time.

/** Maximum number of samples in a page. */
export const samplesMax: u32 = 2048;

/** 10^0 to 10^22, the powers of ten that a double represents exactly. */
export const powersAt: usize = 1024;
export const exponentMax: u32 = 22;

/** Results that do not fit into a return value: hashes, digests, ranges. */
export const resultAt: usize = 2048;
/** The key for hashes of contents: 16 bytes. */
export const hashKeyAt: usize = 2112;
/** The fingerprint of the series whose samples a digest covers: 16 bytes. */
export const fingerprintAt: usize = 2128;
/** Number of samples by the decimal places that they need: 32 counters of u32. */
export const placesAt: usize = 2176;

/** The shuffles of varints.ts: 256 of 16 bytes. */
export const shufflesAt: usize = 4096;

const columnBytes: usize = 2048 * 8 + 64;
/** The bits of a page's values. */
export const valuesAt: usize = 8192;
/** The timestamps of a page, as f64 in ms. */
export const timesAt: usize = valuesAt + columnBytes;
/** The integers from which a page's values are computed: i64. */
export const mantissasAt: usize = timesAt + columnBytes;
/** For each sample, its distance from a near decimal: i64, in units in the last place. */
export const distancesAt: usize = mantissasAt + columnBytes;
/** Positions of exceptions: u16. */
export const exceptionsAt: usize = distancesAt + columnBytes;
/** An encoded page, for output or input. The largest page is a raw one: a header, and 8 bytes for each sample. */
export const pageAt: usize = exceptionsAt + 8192;
export const pageBytesMax: usize = 2048 * 8 + 64;
/** Mantissas of pages from which other pages are stored as differences: i64, one column for each slot. */
export const basesAt: usize = pageAt + 32768;
export const baseSlots: u32 = 256;
export const baseBytes: usize = 2048 * 8;
/** Bytes of any length to be hashed. The binding grows the memory for them. */
export const hashInputAt: usize = basesAt + <usize>baseSlots * baseBytes;

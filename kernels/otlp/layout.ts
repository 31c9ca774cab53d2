// The memory map of the kernel. The binding puts the table and the records after `fixedEnd`.

/** Larger points are left to the translator. All buffers for one point are sized by this. */
export const pointBytesMax: usize = 8192;
/** No byte of a point becomes more than so many in its series or its symbols. */
export const growthMax: usize = 16;
export const exemplarsMax: u32 = 64;
export const recordTextsMax: usize = 2048;
/** Points that are left in one turn. */
export const leftMax: u32 = 256;
/** Series of one turn, which a body's limit keeps below this. */
export const turnSeriesMax: usize = 4096;
export const outputBytes: usize = 1 << 20;
/** The part of the request that the kernel can see. */
export const windowBytes: usize = 4 << 20;

/** Keys of 16 bytes. Each is the hash of some bytes under another one, so they stand for all that went into them. */
export const secretAt: usize = 1024;
export const resourceKeyAt: usize = secretAt + 16;
export const labelsKeyAt: usize = resourceKeyAt + 16;
export const metricKeyAt: usize = labelsKeyAt + 16;
/** A few bytes that are hashed, or the text of a number. */
export const scratchAt: usize = metricKeyAt + 16;
/** The outcome of a turn, as f64 in the order of `TurnReport` in src/wasm/otlp.ts. */
export const reportAt: usize = scratchAt + 32;

/** For each point that is left: the keys of its labels and of its shape, and a word that is 1 if they are valid. */
export const leftAt: usize = 2048;
export const leftBytes: usize = 48;
/** The buffers of the present point: the value of each series, its exemplars, the references of its labels, and its native histogram. */
export const valuesAt: usize = leftAt + leftBytes * leftMax;
export const exemplarsAt: usize = valuesAt + pointBytesMax;
export const referencesAt: usize = exemplarsAt + 16 * exemplarsMax;
export const nativeAt: usize = referencesAt + 5 * recordTextsMax;
/** What a turn has written. */
export const deltasAt: usize = nativeAt + growthMax * pointBytesMax;
export const symbolsAt: usize = deltasAt + 8 * turnSeriesMax;
export const seriesAt: usize = symbolsAt + outputBytes;
export const resourceAt: usize = seriesAt + outputBytes;
export const resourceBytesMax: usize = 1 << 16;
export const windowAt: usize = resourceAt + resourceBytesMax;
/** Readers may load a few bytes beyond the window. */
export const fixedEnd: usize = windowAt + windowBytes + 64;

// The memory map of the kernel, which has twelve pages of 64 KiB. Those of deflate take no memory until they are used.

/** Maximum number of samples in one call. */
const samplesMax: usize = 512;

/** 10^e as 128 bits without leading zeros, rounded up, low half first. */
export const powersAt: usize = 1024;
/** Exponent of the first power; doubles need the powers up to 10^324. */
export const powerMin: i32 = -292;

export const timesAt: usize = 12288;
export const valuesAt: usize = timesAt + 8 * samplesMax;
/** The digits of the present number, one in each byte. */
export const digitsAt: usize = valuesAt + 8 * samplesMax;
/** The longest sample takes 48 bytes; each gets 64, because copies write past their end. */
export const textAt: usize = digitsAt + 64;

/** Huffman codes of 32 bits each: for bytes and the end of a block, for lengths up to 258, and for the symbols of distances. */
export const codesAt: usize = 65536;
export const lengthCodesAt: usize = codesAt + 4 * 257;
export const distanceCodesAt: usize = lengthCodesAt + 4 * 259;
/** Two hash tables with the last place of 4 bytes, and of 16. */
export const tableBits: u64 = 12;
export const nearAt: usize = codesAt + 4096;
export const farAt: usize = nearAt + (4 << <usize>tableBits);
/** Up to 256 KiB, and the few bytes that are read past them. */
export const inputAt: usize = farAt + (4 << <usize>tableBits);
/** The last region. No byte takes more than 12 bits. */
export const outputAt: usize = inputAt + 262144 + 64;

// The hash of a series' raw label bytes. With it, a cache or a layout recognizes a series without reading its labels. They are trusted,
// so no sender must be able to construct a collision, whatever it learns from earlier requests. The hash is therefore universal, with a key
// that is drawn when the process starts.
//   1. NH (Black, Halevi, Krawczyk, Krovetz and Rogaway, "UMAC", 1999) on words of 32 bits. Words that are four apart are
//      multiplied, as they lie in vectors. This is done three times with the same key, shifted by one pair each time (their
//      Toeplitz construction). Two different zero-padded inputs give the same three 64-bit sums with a probability of at most 2^-96.
//   2. Multilinear-HM (Lemire and Kaser, "Strongly universal string hashing is fast", 2014) of the sums and the length,
//      four times with independent keys: 128 bits, each half word strongly universal.
// The key does not cover inputs longer than hashedBytesMax, so their series are not cached.

export const hashedBytesMax: u32 = 4096;

// A key has 4096 + 64 bytes for NH, then nine words of 64 bits for each quarter of the result.
const outerKeyOffset: usize = 4096 + 64;
const outerKeyBytes: usize = 72;
export const rawHashKeyBytes: u32 = <u32>(outerKeyOffset + 4 * outerKeyBytes);

export let hashLow: u64 = 0;
export let hashHigh: u64 = 0;

/**
 * Hashes up to hashedBytesMax bytes with the key at `keyAddress`. The result is in (hashLow, hashHigh). Loads up to 31 bytes past the end
 * of the input.
 */
export function hashRaw(source: usize, bytesCount: u32, keyAddress: usize): void {
  let sum0 = i64x2(0, 0);
  let sum1 = i64x2(0, 0);
  let sum2 = i64x2(0, 0);
  let key = keyAddress;
  const wholeEnd = source + (bytesCount & ~31);
  const rest: usize = bytesCount & 31;
  let at = source;
  // Runs once for every 32 bytes, and once for the rest, which is padded with zeros.
  while (true) {
    const isRest = at == wholeEnd;
    if (isRest && rest == 0) break;
    let left = v128.load(at);
    let right = v128.load(at, 16);
    if (isRest) {
      const places = i8x16(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
      left = v128.and(left, i8x16.lt_s(places, i8x16.splat(<i8>rest)));
      right = v128.and(right, i8x16.lt_s(places, i8x16.splat(<i8>rest - 16)));
    }
    sum0 = i64x2.add(sum0, hashTerm(left, right, key));
    sum1 = i64x2.add(sum1, hashTerm(left, right, key + 32));
    sum2 = i64x2.add(sum2, hashTerm(left, right, key + 64));
    if (isRest) break;
    at += 32;
    key += 32;
  }
  finishHash(sumOf(sum0), sumOf(sum1), sumOf(sum2), bytesCount, keyAddress);
}

/**
 * Computes what 32 bytes, given as two halves, add to the three sums, and writes it to `target`. `key` must have the same offset in the key
 * as the bytes in the input.
 */
export function writeTerms(left: usize, right: usize, key: usize, target: usize): void {
  const first = v128.load(left);
  const second = v128.load(right);
  store<u64>(target, sumOf(hashTerm(first, second, key)));
  store<u64>(target, sumOf(hashTerm(first, second, key + 32)), 8);
  store<u64>(target, sumOf(hashTerm(first, second, key + 64)), 16);
}

function hashTerm(left: v128, right: v128, key: usize): v128 {
  const keyedLeft = i32x4.add(left, v128.load(key));
  const keyedRight = i32x4.add(right, v128.load(key, 16));
  return i64x2.add(i64x2.extmul_low_i32x4_u(keyedLeft, keyedRight), i64x2.extmul_high_i32x4_u(keyedLeft, keyedRight));
}

function sumOf(halves: v128): u64 {
  return i64x2.extract_lane(halves, 0) + i64x2.extract_lane(halves, 1);
}

/** The second step: computes (hashLow, hashHigh) from the three sums and the length of the input. */
export function finishHash(sum0: u64, sum1: u64, sum2: u64, bytesCount: u32, keyAddress: usize): void {
  const outerKeyAddress = keyAddress + outerKeyOffset;
  hashLow =
    outer(outerKeyAddress, sum0, sum1, sum2, bytesCount) |
    (outer(outerKeyAddress + outerKeyBytes, sum0, sum1, sum2, bytesCount) << 32);
  hashHigh =
    outer(outerKeyAddress + 2 * outerKeyBytes, sum0, sum1, sum2, bytesCount) |
    (outer(outerKeyAddress + 3 * outerKeyBytes, sum0, sum1, sum2, bytesCount) << 32);
}

/** Computes 32 bits of the result: the upper half of a 64-bit sum of products. */
function outer(key: usize, word0: u64, word1: u64, word2: u64, bytesCount: u32): u64 {
  const sum =
    load<u64>(key) +
    (load<u64>(key, 8) + (word0 & 0xffffffff)) * (load<u64>(key, 16) + (word0 >> 32)) +
    (load<u64>(key, 24) + (word1 & 0xffffffff)) * (load<u64>(key, 32) + (word1 >> 32)) +
    (load<u64>(key, 40) + (word2 & 0xffffffff)) * (load<u64>(key, 48) + (word2 >> 32)) +
    (load<u64>(key, 56) + <u64>bytesCount) * load<u64>(key, 64);
  return sum >> 32;
}

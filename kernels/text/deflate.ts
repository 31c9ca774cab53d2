// Deflate (RFC 1951) for the JSON of samples, several times as fast as zlib's fastest level. Any bytes come out right, but repeats are only
// looked for at quotes, and there is one fixed Huffman code, which the binding lays out.
//
// A quote ends a value, and the next timestamp follows. Most of it stands in the sample before, and all of it in the series before.
// Patterns within values are not found, so a fraction with a period takes up to twice the bytes that zlib needs.
import { codesAt, distanceCodesAt, farAt, inputAt, lengthCodesAt, nearAt, outputAt, tableBits } from './layout.ts';

const quote: u8 = 34;
const repeatBytesMin: usize = 4;
const repeatBytesMax: usize = 258;
const distanceBytesMax: usize = 32768;
/** A distance to the series before takes more bits, so its repeat must be longer by this much. */
const farLeadBytes: usize = 2;

/** Where the next byte goes, and the bits that fill none yet. */
let written: usize = 0;
let pending: u64 = 0;
let pendingBitsCount: u32 = 0;

/** Up to 56 bits. */
function put(bits: u64, count: u32): void {
  const all = pending | (bits << pendingBitsCount);
  const allCount = pendingBitsCount + count;
  store<u64>(written, all);
  written += allCount >> 3;
  pending = all >> (allCount & ~7);
  pendingBitsCount = allCount & 7;
}

/** A code has its bits above the lowest byte, and their number in it. */
function putCode(code: u32): void {
  put(code >> 8, code & 0xff);
}

function putLiterals(from: usize, to: usize): void {
  let at = from;
  for (; at + 2 <= to; at += 2) {
    const first = load<u32>(<usize>load<u8>(at) << 2, codesAt);
    const second = load<u32>(<usize>load<u8>(at, 1) << 2, codesAt);
    put((first >> 8) | ((second >> 8) << (first & 0xff)), (first + second) & 0xff);
  }
  if (at < to) putCode(load<u32>(<usize>load<u8>(at) << 2, codesAt));
}

function putRepeat(length: usize, distance: usize): void {
  putCode(load<u32>(length << 2, lengthCodesAt));
  // Two symbols for each power of two; the bits below them follow as they are.
  const rest = <u32>distance - 1;
  const extraCount = 30 - clz(rest | 2);
  const code = load<u32>(<usize>(2 * extraCount + (rest >> extraCount)) << 2, distanceCodesAt);
  put((code >> 8) | ((rest & ((1 << extraCount) - 1)) << (code & 0xff)), (code & 0xff) + extraCount);
}

/** At or after `end` if there is none. */
function nextQuote(from: usize, end: usize): usize {
  for (let at = from; at < end; at += 16) {
    const found = i8x16.bitmask(i8x16.eq(v128.load(at), i8x16.splat(quote)));
    if (found != 0) return at + ctz(found);
  }
  return end;
}

/** Notes `at` in a table, and returns the place that was there. */
function exchange(tableAt: usize, key: u64, at: usize): usize {
  const entry = tableAt + (<usize>((key * 0x9e3779b97f4a7c15) >> (64 - tableBits)) << 2);
  const earlier = load<u32>(entry);
  store<u32>(entry, at);
  return earlier;
}

/** Tables keep places of earlier calls, which may lie ahead. The distance is then very large. */
function repeatLength(earlier: usize, at: usize, limit: usize): usize {
  if (at - earlier - 1 >= distanceBytesMax) return 0;
  let length: usize = 0;
  for (; length < limit; length += 16) {
    const differing = i8x16.bitmask(i8x16.ne(v128.load(earlier + length), v128.load(at + length)));
    if (differing != 0) return min<usize>(limit, length + ctz(differing));
  }
  return limit;
}

/**
 * Writes a block for `count` bytes of input, after its header of `headerBits` bits, which is in the output already. An empty stored block
 * follows, so that the output ends with a whole byte. Returns its length in bytes.
 */
export function deflate(count: usize, headerBits: u32): usize {
  written = outputAt + (headerBits >> 3);
  pendingBitsCount = headerBits & 7;
  pending = load<u8>(written) & ((1 << <u8>pendingBitsCount) - 1);
  const end = inputAt + count;
  let done = inputAt;
  for (let at = nextQuote(done, end); at < end; ) {
    const limit = min(repeatBytesMax, end - at);
    const near = exchange(nearAt, load<u32>(at), at);
    const far = exchange(farAt, load<u64>(at) ^ rotl(load<u64>(at, 8), 5), at);
    const nearLength = repeatLength(near, at, limit);
    const farLength = repeatLength(far, at, limit);
    const isFar = farLength > nearLength + farLeadBytes;
    const earlier = isFar ? far : near;
    const length = isFar ? farLength : nearLength;
    if (length < repeatBytesMin) {
      at = nextQuote(at + 1, end);
      continue;
    }
    // The comma before a value would cost more as a literal.
    const hasRoom = at > done && earlier > inputAt && length < repeatBytesMax;
    const back = <usize>(hasRoom && load<u8>(at - 1) == load<u8>(earlier - 1));
    putLiterals(done, at - back);
    putRepeat(length + back, at - earlier);
    done = at + length;
    at = nextQuote(done, end);
  }
  putLiterals(done, end);
  putCode(load<u32>(256 << 2, codesAt));
  put(0, 3 + (-(pendingBitsCount + 3) & 7));
  put(0xffff0000, 32);
  return written - outputAt;
}

// Reads many zigzag LEB128 numbers in a row. This is the inner loop of every query.
//
// Most residuals have one or two bytes, in an order that the processor cannot predict. So the reader takes eight bytes at a time, and their
// continuation bits choose a shuffle that moves each number into a lane of 16 bits (Plaisance, Kurz and Lemire, "Vectorized VByte
// Decoding", 2015).
import { shufflesAt } from './layout.ts';

const continuationBits: u64 = 0x8080808080808080;

/** Makes a shuffle for each pattern of continuation bits. Those for numbers of more than two bytes are never used. */
export function fillShuffles(): void {
  // A shuffle writes a zero for an index of 0xff.
  memory.fill(shufflesAt, 0xff, 256 * 16);
  for (let pattern: u32 = 0; pattern < 256; pattern++) {
    let entry = shufflesAt + (<usize>pattern << 4);
    for (let byte: u32 = 0; byte < 8; byte++, entry += 2) {
      store<u8>(entry, byte);
      if ((pattern >> byte) & 1) store<u8>(entry, ++byte, 1);
    }
  }
}

export function unzigzag(value: u64): i64 {
  return <i64>(value >> 1) ^ -<i64>(value & 1);
}

/** Reads one number to `result`. Returns the position after it, or 0. */
export function readVarint(source: usize, end: usize, result: usize): usize {
  let at = source;
  let value: u64 = 0;
  for (let shift: u64 = 0; shift < 70; shift += 7) {
    if (at >= end) return 0;
    const byte: u64 = load<u8>(at++);
    value |= (byte & 127) << shift;
    if (byte < 128) {
      store<u64>(result, value);
      return at;
    }
  }
  return 0;
}

/** Reads `count` signed numbers to `target`, 64 bits each. Returns the position after them, or 0. Never reads past `end`. */
export function readSigned(source: usize, end: usize, count: u32, target: usize): usize {
  let at = source;
  let to = target;
  const targetEnd = target + (<usize>count << 3);
  while (to < targetEnd) {
    if (at + 8 <= end) {
      const bytes = v128.load64_zero(at);
      const pattern: u32 = i8x16.bitmask(bytes);
      if ((pattern & (pattern >> 1)) == 0 && to + 64 <= targetEnd) {
        storeShortNumbers(i8x16.swizzle(bytes, v128.load(<usize>pattern << 4, shufflesAt)), to);
        to += (8 - popcnt(pattern)) << 3;
        // If the last byte begins a number, the next turn reads it again.
        at += 8 - (pattern >> 7);
        continue;
      }
      if (pattern != 0xff) {
        store<i64>(to, unzigzag(firstNumber(load<u64>(at))));
        at += 1 + ctz(~pattern);
        to += 8;
        continue;
      }
    }
    at = readVarint(at, end, to);
    if (!at) return 0;
    store<i64>(to, unzigzag(load<u64>(to)));
    to += 8;
  }
  return at;
}

/** Decodes eight numbers, each from a pair of bytes. */
function storeShortNumbers(pairs: v128, target: usize): void {
  // The low byte has the sign in its first bit, then six bits of the magnitude. The high byte has seven more.
  const low = i16x8.shr_u(i16x8.shl(pairs, 9), 10);
  const high = i16x8.shl(i16x8.shr_u(pairs, 8), 6);
  const numbers = v128.xor(v128.or(low, high), i16x8.shr_s(i16x8.shl(pairs, 15), 15));
  const first = i32x4.extend_low_i16x8_s(numbers);
  const second = i32x4.extend_high_i16x8_s(numbers);
  v128.store(target, i64x2.extend_low_i32x4_s(first));
  v128.store(target, i64x2.extend_high_i32x4_s(first), 16);
  v128.store(target, i64x2.extend_low_i32x4_s(second), 32);
  v128.store(target, i64x2.extend_high_i32x4_s(second), 48);
}

/** The number at the start of eight bytes. It must end within them. */
function firstNumber(word: u64): u64 {
  const ends = ~word & continuationBits;
  let groups = word & (ends ^ (ends - 1));
  groups = (groups & 0x007f007f007f007f) | ((groups & 0x7f007f007f007f00) >> 1);
  groups = (groups & 0x00003fff00003fff) | ((groups & 0x3fff00003fff0000) >> 2);
  return (groups & 0x0fffffff) | ((groups >> 32) << 28);
}

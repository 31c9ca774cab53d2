// Comparison, hashing and copying of byte strings, and varints.
import { HASH_SEED } from './layout';

// These functions read eight bytes at a time, and therefore up to seven bytes past the end of a string. That is safe, because extents and
// lookup regions have at least that much space after their last string.

export function bytesEqual(a: usize, b: usize, length: u32): bool {
  const end = a + (length & ~7);
  for (; a < end; a += 8, b += 8) if (load<u64>(a) != load<u64>(b)) return false;
  const rest = length & 7;
  return rest == 0 || (load<u64>(a) ^ load<u64>(b)) << (64 - (rest << 3)) == 0;
}

/** Mixes a word into a hash. The mapping of the word is bijective, and two multiplications keep structured names from colliding. */
export function mix(hash: u64, word: u64): u64 {
  let mixed = (hash ^ word) * 0x9e3779b97f4a7c15;
  mixed ^= mixed >> 32;
  mixed *= 0xd6e8feb86659fd93;
  return mixed ^ (mixed >> 29);
}

/** Hashes a byte string with this head's seed. */
export function hashBytes(address: usize, length: u32): u64 {
  let hash = mix(load<u64>(HASH_SEED), length);
  const end = address + (length & ~7);
  for (; address < end; address += 8) hash = mix(hash, load<u64>(address));
  const rest = length & 7;
  return rest == 0 ? hash : mix(hash, load<u64>(address) << (64 - (rest << 3)));
}

/** Writes an unsigned LEB128 integer, and returns the address after it. */
export function writeVarint(address: usize, value: u64): usize {
  while (value >= 128) {
    store<u8>(address++, <u8>value | 128);
    value >>= 7;
  }
  store<u8>(address, <u8>value);
  return address + 1;
}

/** Copies a few dozen bytes between places that do not overlap. `memory.copy` calls into the runtime, which costs more than such a copy. */
export function copyShort(target: usize, source: usize, length: u32): void {
  if (length < 8) {
    for (let i: usize = 0; i < <usize>length; i++) store<u8>(target + i, load<u8>(source + i));
    return;
  }
  const last = <usize>length - 8;
  for (let i: usize = 0; i < last; i += 8) store<u64>(target + i, load<u64>(source + i));
  store<u64>(target + last, load<u64>(source + last));
}

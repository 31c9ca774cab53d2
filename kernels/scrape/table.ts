// A set of 64-bit keys that lie elsewhere in memory. It holds their addresses, with linear probing. A target can choose the ids of its
// series, so a secret factor decides their slots.
//
// table  {address of the slots u32, log2 of their number u32, keys u32}
import { allocate, tableKeyAddress } from './memory.ts';

export function newTable(expectedCount: u32): usize {
  const table = allocate(12);
  setSlots(table, 33 - clz(expectedCount | 15));
  return table;
}

function setSlots(table: usize, bits: u32): void {
  const slots = allocate(4 << bits);
  memory.fill(slots, 0, 4 << bits);
  store<usize>(table, slots);
  store<u32>(table, bits, 4);
  store<u32>(table, 0, 8);
}

/** The slot that has the key, or else the free one in which it belongs. */
function slotOf(table: usize, key: u64): usize {
  const slots = load<usize>(table);
  const bits = load<u32>(table, 4);
  let index = <u32>((key * (load<u64>(tableKeyAddress) | 1)) >> (64 - bits));
  let held = load<usize>(slots + 4 * index);
  while (held != 0 && load<u64>(held) != key) {
    index = (index + 1) & ((1 << bits) - 1);
    held = load<usize>(slots + 4 * index);
  }
  return slots + 4 * index;
}

/** The address of the key, or 0. */
export function findKey(table: usize, key: u64): usize {
  return load<usize>(slotOf(table, key));
}

/** False if an equal key is there already. */
export function addKey(table: usize, address: usize): bool {
  const slot = slotOf(table, load<u64>(address));
  if (load<usize>(slot) != 0) return false;
  store<usize>(slot, address);
  const count = load<u32>(table, 8) + 1;
  store<u32>(table, count, 8);
  if (count * 2 > <u32>1 << load<u32>(table, 4)) grow(table);
  return true;
}

function grow(table: usize): void {
  const slots = load<usize>(table);
  const bits = load<u32>(table, 4);
  setSlots(table, bits + 1);
  for (let slot = slots; slot < slots + (4 << bits); slot += 4) {
    if (load<usize>(slot) != 0) addKey(table, load<usize>(slot));
  }
}

// CRC-32 as zlib computes it, four bytes at a time ("slicing by four"). Table k has the remainder of each byte that k more bytes follow.
import { crcTablesAddress } from './layout.ts';

const polynomial: u32 = 0xedb88320;
const entriesCount: u32 = 256;

export function initializeCrc(): void {
  for (let i: u32 = 0; i < 4 * entriesCount; i++) {
    let remainder = i < entriesCount ? i : load<u32>(crcTablesAddress + (<usize>(i - entriesCount) << 2));
    for (let bit = 0; bit < 8; bit++) remainder = (remainder >> 1) ^ (polynomial & -(remainder & 1));
    store<u32>(crcTablesAddress + (<usize>i << 2), remainder);
  }
}

function entry(table: u32, byte: u32): u32 {
  return load<u32>(crcTablesAddress + (<usize>(table * entriesCount + (byte & 255)) << 2));
}

export function crc32(start: usize, end: usize): u32 {
  let crc: u32 = 0xffffffff;
  let at = start;
  for (; end - at >= 4; at += 4) {
    crc ^= load<u32>(at);
    crc = entry(3, crc) ^ entry(2, crc >> 8) ^ entry(1, crc >> 16) ^ entry(0, crc >> 24);
  }
  for (; at < end; at++) crc = (crc >> 8) ^ entry(0, crc ^ <u32>load<u8>(at));
  return ~crc;
}

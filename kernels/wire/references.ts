// Computes the hash of a remote write 2.0 series: the hash of raw-hash.ts, over the hashes of its symbols. It begins with three sums, to
// which each label adds a term that depends on its place. Most labels of a request belong to many series, at the same place, so their terms
// are kept in a table.
//
// A record of the table has one word with name (21 bits), value (21), place (7) and request number (15), followed by the three terms.
import { labelTermsAddress, labelTermsBytes, labelTermsCount, referencesKeyAddress } from './layout.ts';
import { finishHash, hashedBytesMax, writeTerms } from '../common/raw-hash.ts';
import { symbolHashAt, symbolsCount } from './symbols.ts';

/** Length of the hashes of a label's name and value. */
const labelBytes: u32 = 32;
const placeShift: u64 = 42;
const placesEnd: u64 = <u64>(hashedBytesMax / labelBytes) << placeShift;

let requestNumber: u64 = 0;

/** Call before each request, because references then mean other symbols. */
export function forgetLabelTerms(): void {
  requestNumber = (requestNumber + 1) & 0x7fff;
  if (requestNumber != 0) return;
  memory.fill(labelTermsAddress, 0, <usize>labelTermsCount * labelTermsBytes);
  requestNumber = 1;
}

let referenceEnd: usize = 0;

/**
 * Reads a reference of up to three bytes, which is enough for two million symbols. Longer ones give a number that is too large for a
 * symbol.
 */
function readReference(at: usize): u32 {
  let reference: u32 = load<u8>(at++);
  if (reference >= 128) {
    reference = (reference & 0x7f) | (<u32>load<u8>(at++) << 7);
    if (reference >= 1 << 14) {
      const last: u32 = load<u8>(at++);
      reference = last < 128 ? (reference & 0x3fff) | (last << 14) : u32.MAX_VALUE;
    }
  }
  referenceEnd = at;
  return reference;
}

/**
 * Hashes the symbols behind the packed references [start, end) into (hashLow, hashHigh). Returns false if a reference is invalid, if their
 * number is odd, or if there are more labels than the key covers.
 */
export function hashReferences(start: usize, end: usize): bool {
  let sum0: u64 = 0;
  let sum1: u64 = 0;
  let sum2: u64 = 0;
  const number = requestNumber << 49;
  let place: u64 = 0;
  let at = start;
  while (at < end) {
    // Label names have low numbers, so a label usually takes two or three bytes.
    const bytes: u32 = load<u32>(at);
    let name: u32 = bytes & 0x7f;
    let value: u32 = (bytes >> 8) & 0x7f;
    if ((bytes & 0x8080) == 0) {
      at += 2;
    } else if ((bytes & 0x808080) == 0x8000) {
      value |= (bytes >> 9) & 0x3f80;
      at += 3;
    } else {
      name = readReference(at);
      value = readReference(referenceEnd);
      at = referenceEnd;
      if ((name | value) >= 1 << 21) return false;
    }
    const record = labelTermsAddress + <usize>(value & (labelTermsCount - 1)) * labelTermsBytes;
    const label = <u64>name | (<u64>value << 21) | place | number;
    if (load<u64>(record) != label) {
      if (name >= symbolsCount || value >= symbolsCount || place == placesEnd) return false;
      store<u64>(record, label);
      const key = referencesKeyAddress + (<usize>(place >> placeShift) * labelBytes);
      writeTerms(symbolHashAt(name), symbolHashAt(value), key, record + 8);
    }
    sum0 += load<u64>(record, 8);
    sum1 += load<u64>(record, 16);
    sum2 += load<u64>(record, 24);
    place += <u64>1 << placeShift;
  }
  if (at != end) return false;
  finishHash(sum0, sum1, sum2, <u32>(place >> placeShift) * labelBytes, referencesKeyAddress);
  return true;
}

// The symbols of a remote write 2.0 request: each text occurs once, and series refer to it by its number. Each symbol is hashed when it is
// read. A series is then recognized by the hashes of its symbols, no matter how the request numbers them, and its texts need not be read
// again. For a text of up to 15 bytes, the hash is the text itself with its length in the last byte.
//
// A record has the address (u32), then the length in 30 bits, and two bits for whether the text is valid UTF-8. This is only checked for
// new series.
import { sipHash128 } from '../common/siphash.ts';
import { isUtf8 } from '../common/utf8.ts';
import {
  hashKeyAddress, headerSymbolsCount, longSymbolKeyAddress, maskTableAddress, symbolHashesAddress, symbolsAddress, symbolsCountMax,
} from './layout.ts';
import { hashedBytesMax, hashHigh, hashLow, hashRaw } from '../common/raw-hash.ts';
import { metricNameWord } from './series-labels.ts';

/** A reference that no request can have. */
export const noSymbol: u32 = 0xffffffff;

const lengthMask: u32 = 0x3fffffff;
const isValid: u32 = 0x40000000;
const isInvalid: u32 = 0x80000000;

export let symbolsCount: u32 = 0;
/** The reference to "__name__". */
export let metricNameSymbol: u32 = noSymbol;

export function clearSymbols(): void {
  symbolsCount = 0;
  metricNameSymbol = noSymbol;
  store<u32>(headerSymbolsCount, 0);
}

/** Returns false if there are too many. */
export function addSymbol(text: usize, end: usize): bool {
  if (symbolsCount == symbolsCountMax) return false;
  const bytesCount = <u32>(end - text);
  const record = symbolsAddress + (<usize>symbolsCount << 3);
  store<u32>(record, text);
  store<u32>(record, bytesCount, 4);
  const hash = symbolHashesAddress + (<usize>symbolsCount << 4);
  if (bytesCount < 16) {
    const padded = v128.and(v128.load(text), v128.load(maskTableAddress + 32 - <usize>bytesCount));
    v128.store(hash, i8x16.replace_lane(padded, 15, <i8>bytesCount));
  } else if (bytesCount <= hashedBytesMax) {
    hashRaw(text, bytesCount, hashKeyAddress);
    store<u64>(hash, hashLow);
    store<u64>(hash, hashHigh, 8);
  } else {
    sipHash128(text, bytesCount, load<u64>(longSymbolKeyAddress), load<u64>(longSymbolKeyAddress, 8), hash);
  }
  if (bytesCount == 8 && load<u64>(text) == metricNameWord) metricNameSymbol = symbolsCount;
  symbolsCount++;
  store<u32>(headerSymbolsCount, symbolsCount);
  return true;
}

export function symbolText(symbol: u32): usize {
  return load<u32>(symbolsAddress + (<usize>symbol << 3));
}

export function symbolBytes(symbol: u32): u32 {
  return load<u32>(symbolsAddress + (<usize>symbol << 3), 4) & lengthMask;
}

/** Checks each symbol only once, however many series have it. */
export function isSymbolUtf8(symbol: u32): bool {
  const record = symbolsAddress + (<usize>symbol << 3);
  let word = load<u32>(record, 4);
  if ((word & (isValid | isInvalid)) == 0) {
    word |= isUtf8(load<u32>(record), word) ? isValid : isInvalid;
    store<u32>(record, word, 4);
  }
  return (word & isValid) != 0;
}

/** Address of the 16 bytes of its hash. */
export function symbolHashAt(symbol: u32): usize {
  return symbolHashesAddress + (<usize>symbol << 4);
}

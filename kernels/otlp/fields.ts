// Writes the fields and the symbols of a body of remote write 2.0, in the same form as src/wire/otlp/series-writer.ts.
import { writeVarint } from '../common/protobuf.ts';
import { symbolsAt } from './layout.ts';
import { bytesOf, lengthOf, metricNameText } from './records.ts';

const symbolTag: u32 = 0x22;
const quietNan: u64 = 0x7ff8000000000000;

/** Counts all bodies, so that no mark of a text ever has to be cleared. */
let body: u64 = 0;
/** Includes the symbols that the translator has written to this body. */
export let symbolsCount: u32 = 0;
export let symbolsEnd: usize = 0;

export function beginBody(): void {
  body++;
  // This text keeps its symbol, and may also be the name of a metric.
  setDescriber(metricNameText, 0);
}

export function beginSymbols(count: u32): void {
  symbolsCount = count;
  symbolsEnd = symbolsAt;
}

export function writeInteger(at: usize, tag: u32, value: u64): usize {
  return writeVarint(writeVarint(at, tag), value);
}

/** All NaNs get the same bits, so that none becomes a stale marker. */
export function writeDouble(at: usize, tag: u8, value: f64): usize {
  store<u8>(at, tag);
  store<u64>(at, value == value ? reinterpret<u64>(value) : quietNan, 1);
  return at + 9;
}

/** Gives its tag and length to a message whose content begins two bytes after `start`. Returns its end, which may have moved. */
export function close(start: usize, tag: u8, end: usize): usize {
  const length = end - start - 2;
  const shiftBytes: usize = length < 1 << 7 ? 0 : length < 1 << 14 ? 1 : 2;
  if (shiftBytes > 0) memory.copy(start + 2 + shiftBytes, start + 2, length);
  store<u8>(start, tag);
  writeVarint(start + 1, length);
  return end + shiftBytes;
}

/** Adds a symbol, and returns where its bytes belong. */
export function addSymbol(length: usize): usize {
  const content = writeInteger(symbolsEnd, symbolTag, length);
  symbolsEnd = content + length;
  symbolsCount++;
  return content;
}

/** Writes the number of the text's symbol, which it adds unless the body has it. */
export function writeReference(at: usize, text: usize): usize {
  if (load<u64>(text) < body) {
    store<u64>(text, body);
    store<u32>(text, symbolsCount, 8);
    setDescriber(text, 0);
    memory.copy(addSymbol(lengthOf(text)), bytesOf(text), lengthOf(text));
  }
  return writeVarint(at, load<u32>(text, 8));
}

/** The shape whose metadata the series of this name were last written with. Valid after `writeReference`. */
export function describerOf(name: usize): usize {
  return load<u32>(name, 12);
}

export function setDescriber(name: usize, shape: usize): void {
  store<u32>(name, shape, 12);
}

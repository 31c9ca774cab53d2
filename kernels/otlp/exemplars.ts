// The exemplars of the present point, as src/wire/otlp/exemplars.ts makes them. Attributes may be ASCII texts, integers that are not
// negative, and booleans. A point with any other exemplar is left to the translator.
import { fieldContent, fieldNumber, fieldWireType, readField, readVarint, writeVarint } from '../common/protobuf.ts';
import { addSymbol, close, symbolsCount, writeDouble, writeInteger, writeReference } from './fields.ts';
import { exemplarsAt, exemplarsMax, scratchAt } from './layout.ts';
import { isText, lengthOf, metricNameText, spanText, traceText } from './records.ts';

const attributeTag: u32 = 0x3a;
const idBytesMax: usize = 16;
const digitsMax: usize = 20;

let charactersMax: u32 = 0;
/** An entry has the start and the end of the message, and the value. The start is 0 once the exemplar has been written. */
export let exemplarsCount: u32 = 0;

// The fields of the exemplar that was read last. An id is empty if it has only zeros.
let value: f64 = 0;
let timeMs: u64 = 0;
let trace: usize = 0;
let traceEnd: usize = 0;
let span: usize = 0;
let spanEnd: usize = 0;
let attributeCharacters: u32 = 0;
// The fields of the attribute that was read last.
let key: usize = 0;
let keyEnd: usize = 0;
let text: usize = 0;
let textEnd: usize = 0;

/** If the labels of an exemplar have more characters, only those of its trace are kept. */
export function setCharactersMax(count: u32): void {
  charactersMax = count;
}

export function clearExemplars(): void {
  exemplarsCount = 0;
}

export function addExemplar(start: usize, end: usize): bool {
  if (exemplarsCount == exemplarsMax || !readExemplar(start, end)) return false;
  const entry = exemplarsAt + (<usize>(exemplarsCount++) << 4);
  store<u32>(entry, start);
  store<u32>(entry, end, 4);
  store<f64>(entry, value, 8);
  return true;
}

function readExemplar(start: usize, end: usize): bool {
  let hasValue = false;
  timeMs = 0;
  trace = traceEnd = span = spanEnd = 0;
  attributeCharacters = 0;
  for (let at = start, next: usize = 0; at < end; at = next) {
    if ((next = readField(at, end)) == 0) return false;
    const tag = (fieldNumber << 3) | fieldWireType;
    const content = fieldContent;
    if (tag == 0x11) timeMs = load<u64>(content) / 1000000;
    else if (tag == 0x19 || tag == 0x31) {
      value = tag == 0x19 ? load<f64>(content) : <f64>load<i64>(content);
      hasValue = true;
    } else if (tag == 0x22 && next - content <= idBytesMax) {
      span = content;
      spanEnd = areZeros(content, next) ? content : next;
    } else if (tag == 0x2a && next - content <= idBytesMax) {
      trace = content;
      traceEnd = areZeros(content, next) ? content : next;
    } else if (tag == attributeTag && readAttribute(content, next)) {
      attributeCharacters += <u32>(keyEnd - key + textEnd - text);
    } else return false;
  }
  return hasValue;
}

function areZeros(start: usize, end: usize): bool {
  for (let at = start; at < end; at++) if (load<u8>(at) != 0) return false;
  return true;
}

/** False also for a text that must be a symbol only once. */
function isPlain(start: usize, end: usize): bool {
  for (let at = start; at < end; at++) if (load<u8>(at) >= 128) return false;
  return !isText(metricNameText, start, end);
}

function readAttribute(start: usize, end: usize): bool {
  key = text = 0;
  for (let at = start, next: usize = 0; at < end; at = next) {
    if ((next = readField(at, end)) == 0) return false;
    const tag = (fieldNumber << 3) | fieldWireType;
    if (tag == 0x0a) {
      key = fieldContent;
      keyEnd = next;
    } else if (tag != 0x12 || !readAttributeValue(fieldContent, next)) return false;
  }
  return key != 0 && text != 0 && isPlain(key, keyEnd) && !isText(traceText, key, keyEnd) && !isText(spanText, key, keyEnd);
}

function readAttributeValue(start: usize, end: usize): bool {
  if (readField(start, end) != end) return false;
  const tag = (fieldNumber << 3) | fieldWireType;
  text = fieldContent;
  textEnd = end;
  if (tag == 0x0a) return isPlain(text, end);
  if ((tag != 0x10 && tag != 0x18) || end - text > 9) return false;
  let number = readVarint(text, end);
  if (tag == 0x10) {
    store<u64>(scratchAt, number != 0 ? 0x65757274 : 0x65736c6166); // true, false
    text = scratchAt;
    textEnd = scratchAt + (number != 0 ? 4 : 5);
    return true;
  }
  text = textEnd = scratchAt + digitsMax;
  do store<u8>(--text, 0x30 + <u8>(number % 10));
  while ((number /= 10) != 0);
  return true;
}

/** Writes those that remain and are not above `bound`, or all that remain. */
export function writeExemplars(start: usize, bound: f64, takesAll: bool): usize {
  let at = start;
  for (let entry = exemplarsAt; entry < exemplarsAt + (<usize>exemplarsCount << 4); entry += 16) {
    if (load<u32>(entry) == 0 || !(takesAll || load<f64>(entry, 8) <= bound)) continue;
    at = writeExemplar(at, load<u32>(entry), load<u32>(entry, 4));
    store<u32>(entry, 0);
  }
  return at;
}

function writeExemplar(target: usize, start: usize, end: usize): usize {
  readExemplar(start, end);
  let at = writeId(writeId(target + 4, traceText, trace, traceEnd), spanText, span, spanEnd);
  const idCharacters = charactersOfId(traceText, traceEnd - trace) + charactersOfId(spanText, spanEnd - span);
  for (let field = start, next: usize = 0; field < end && idCharacters + attributeCharacters <= charactersMax; field = next) {
    next = readField(field, end);
    if (((fieldNumber << 3) | fieldWireType) != attributeTag) continue;
    readAttribute(fieldContent, next);
    at = writeNewText(writeNewText(at, key, keyEnd), text, textEnd);
  }
  at = writeDouble(close(target + 2, 0x0a, at), 0x11, value);
  return close(target, 0x22, writeInteger(at, 0x18, timeMs));
}

function charactersOfId(name: usize, bytesCount: usize): u32 {
  return bytesCount == 0 ? 0 : lengthOf(name) + 2 * <u32>bytesCount;
}

function writeNewText(at: usize, start: usize, end: usize): usize {
  const referenceEnd = writeVarint(at, symbolsCount);
  memory.copy(addSymbol(end - start), start, end - start);
  return referenceEnd;
}

function writeId(at: usize, name: usize, start: usize, end: usize): usize {
  if (start == end) return at;
  const nameEnd = writeReference(at, name);
  const referenceEnd = writeVarint(nameEnd, symbolsCount);
  for (let from = start, to = addSymbol(2 * (end - start)); from < end; from++, to += 2) {
    store<u8>(to, hexDigit(load<u8>(from) >> 4));
    store<u8>(to, hexDigit(load<u8>(from) & 15), 1);
  }
  return referenceEnd;
}

function hexDigit(digit: u8): u8 {
  return digit + (digit < 10 ? 0x30 : 0x57);
}

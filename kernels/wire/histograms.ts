// Converts a Histogram message to its canonical bytes and its stand-in (docs/formats/histograms.md), if it is a valid one with integer
// counts in the form that senders usually write. It refuses nothing: all other messages are left to src/storage/ingester/sent-histogram.ts,
// which gives the reason. For the messages that both accept, both must give the same bytes, because copies are compared by their hashes.
import { crc32 } from './crc32.ts';
import { convertedAddress, rawBytesMax } from './layout.ts';
import {
  fieldContent, fieldNumber, fieldWireType, readField, readVarint, varintEnd, wireBytes, wireFixed64, wireVarint,
} from '../common/protobuf.ts';

const fieldCount: u32 = 1;
const fieldFloatCount: u32 = 2;
const fieldSum: u32 = 3;
const fieldSchema: u32 = 4;
const fieldZeroThreshold: u32 = 5;
const fieldZeroCount: u32 = 6;
const fieldFloatZeroCount: u32 = 7;
const fieldNegativeSpans: u32 = 8;
const fieldNegativeDeltas: u32 = 9;
const fieldNegativeFloats: u32 = 10;
const fieldPositiveSpans: u32 = 11;
const fieldPositiveDeltas: u32 = 12;
const fieldPositiveFloats: u32 = 13;
const fieldResetHint: u32 = 14;
const fieldCustomBounds: u32 = 16;
const spanOffset: u32 = 1;
const spanLength: u32 = 2;

// Sets of fields, a bit each.
const floatFields: u32 = (1 << fieldFloatCount) | (1 << fieldFloatZeroCount) | (1 << fieldNegativeFloats) | (1 << fieldPositiveFloats);
const varintFields: u32 = (1 << fieldCount) | (1 << fieldSchema) | (1 << fieldZeroCount) | (1 << fieldResetHint);
const doubleFields: u32 = (1 << fieldSum) | (1 << fieldZeroThreshold);
const spanFields: u32 = (1 << fieldNegativeSpans) | (1 << fieldPositiveSpans);
/** Protobuf allows a packed list in several pieces, but no sender writes that. */
const packedFields: u32 = (1 << fieldNegativeDeltas) | (1 << fieldPositiveDeltas) | (1 << fieldCustomBounds);

const hintReset: u64 = 1;
const hintGauge: u64 = 3;
const gaugeFlag: u8 = 2;
const resetFlag: u8 = 4;
const customBoundsSchema: i64 = -53;
const schemaMin: i64 = -4;
const schemaMax: i64 = 8;
const indexMax: i64 = 0x7fffffff;
const quietNan: u64 = 0x7ff8000000000000;

const messageBytesMax: usize = 128 * 1024;
/** Seven bytes hold 49 bits. So TypeScript, which reads varints as doubles, sees the same numbers. */
const varintBytesMax: usize = 7;
/** A bucket takes at least one byte of the message, and at most 5 for its index and 7 for its count here. */
const bytesPerSentByteMax: usize = 12;
const fixedBytesMax: usize = 64;

/** The end of all canonical bytes of the request, which begin at `convertedAddress`. */
export let convertedEnd: usize = 0;
/** The stand-in of the last histogram that was converted. */
export let standIn: u64 = 0;

export function clearConverted(): void {
  convertedEnd = convertedAddress;
}

// The fields of the present message. A list is the range of its content. That of spans covers all their fields.
let count: u64 = 0;
let zeroCount: u64 = 0;
let schema: i64 = 0;
let hint: u64 = 0;
let sum: f64 = 0;
let zeroThreshold: f64 = 0;
let bounds: usize = 0;
let boundsEnd: usize = 0;
let negativeSpans: usize = 0;
let negativeSpansEnd: usize = 0;
let negativeDeltas: usize = 0;
let negativeDeltasEnd: usize = 0;
let positiveSpans: usize = 0;
let positiveSpansEnd: usize = 0;
let positiveDeltas: usize = 0;
let positiveDeltasEnd: usize = 0;

/** Where the next byte is written. */
let out: usize = 0;
/** The observations that the buckets written so far do not account for. */
let unplaced: i64 = 0;

/** Appends the canonical bytes at `convertedEnd`, and sets `standIn`. Returns false, and appends nothing, if the message is left alone. */
export function convertHistogram(message: usize, end: usize): bool {
  if (end - message > messageBytesMax) return false;
  if (fixedBytesMax + bytesPerSentByteMax * (end - message) > <usize>rawBytesMax - (convertedEnd - convertedAddress)) return false;
  if (!readFields(message, end) || zeroCount > count) return false;
  const isCustom = schema == customBoundsSchema;
  if (isCustom ? !hasValidBounds() : schema < schemaMin || schema > schemaMax || boundsEnd > bounds) return false;
  out = convertedEnd;
  store<u8>(out++, hint == hintGauge ? gaugeFlag : hint == hintReset ? resetFlag : 0);
  store<i8>(out++, <i8>schema);
  writeDouble(zeroThreshold);
  writeDouble(sum);
  writeVarint(count);
  writeVarint(zeroCount);
  const boundsCount = <i64>((boundsEnd - bounds) >> 3);
  writeVarint(boundsCount);
  for (let at = bounds; at < boundsEnd; at += 8) writeDouble(load<f64>(at));
  unplaced = count - zeroCount;
  const lowest = isCustom ? 0 : -indexMax;
  let highest = isCustom ? boundsCount : indexMax;
  if (!writeBuckets(fieldPositiveSpans, positiveSpans, positiveSpansEnd, positiveDeltas, positiveDeltasEnd, lowest, highest)) return false;
  // Custom bounds leave no room for negative buckets.
  if (isCustom) highest = -1;
  if (!writeBuckets(fieldNegativeSpans, negativeSpans, negativeSpansEnd, negativeDeltas, negativeDeltasEnd, lowest, highest)) return false;
  // An observation of NaN counts, but is in no bucket.
  if (unplaced > 0 && !isNaN(sum)) return false;
  standIn = (reinterpret<u64>(<f64>count) & 0xffffffff00000000) | <u64>crc32(convertedEnd, out);
  convertedEnd = out;
  return true;
}

/** Like `readField`, but also 0 if the tag and the length are long varints. */
function readShortField(at: usize, end: usize): usize {
  const next = readField(at, end);
  return next == 0 || fieldContent - at > varintBytesMax ? 0 : next;
}

function isShortVarint(next: usize): bool {
  return fieldWireType == wireVarint && next - fieldContent <= varintBytesMax;
}

function readFields(message: usize, end: usize): bool {
  count = zeroCount = hint = 0;
  schema = 0;
  sum = zeroThreshold = 0;
  bounds = boundsEnd = 0;
  negativeSpans = negativeSpansEnd = negativeDeltas = negativeDeltasEnd = 0;
  positiveSpans = positiveSpansEnd = positiveDeltas = positiveDeltasEnd = 0;
  let seen: u32 = 0;
  for (let at = message; at < end; ) {
    const next = readShortField(at, end);
    if (next == 0) return false;
    const field: u32 = fieldNumber < 32 ? 1 << fieldNumber : 0;
    if ((field & (floatFields | (seen & packedFields))) != 0) return false;
    seen |= field;
    if ((field & varintFields) != 0) {
      if (!isShortVarint(next)) return false;
      takeVarint(readVarint(fieldContent, end));
    } else if ((field & doubleFields) != 0) {
      if (fieldWireType != wireFixed64) return false;
      if (fieldNumber == fieldSum) sum = load<f64>(fieldContent);
      else zeroThreshold = load<f64>(fieldContent);
    } else if ((field & (spanFields | packedFields)) != 0) {
      if (fieldWireType != wireBytes) return false;
      takeList(at, next);
    }
    at = next;
  }
  return true;
}

function takeVarint(value: u64): void {
  if (fieldNumber == fieldCount) count = value;
  else if (fieldNumber == fieldZeroCount) zeroCount = value;
  else if (fieldNumber == fieldSchema) schema = signed(value);
  else hint = value;
}

function takeList(field: usize, end: usize): void {
  if (fieldNumber == fieldPositiveSpans) {
    if (positiveSpans == 0) positiveSpans = field;
    positiveSpansEnd = end;
  } else if (fieldNumber == fieldNegativeSpans) {
    if (negativeSpans == 0) negativeSpans = field;
    negativeSpansEnd = end;
  } else if (fieldNumber == fieldPositiveDeltas) {
    positiveDeltas = fieldContent;
    positiveDeltasEnd = end;
  } else if (fieldNumber == fieldNegativeDeltas) {
    negativeDeltas = fieldContent;
    negativeDeltasEnd = end;
  } else {
    bounds = fieldContent;
    boundsEnd = end;
  }
}

function hasValidBounds(): bool {
  if (zeroCount != 0 || zeroThreshold != 0 || ((boundsEnd - bounds) & 7) != 0) return false;
  for (let at = bounds; at < boundsEnd; at += 8) {
    // Both comparisons fail for a NaN.
    if (!(load<f64>(at) < (at + 8 < boundsEnd ? load<f64>(at + 8) : Infinity))) return false;
  }
  return true;
}

// The last span that `readSpan` has read.
let offset: i64 = 0;
let length: i64 = 0;

function readSpan(message: usize, end: usize): bool {
  offset = length = 0;
  for (let at = message; at < end; ) {
    const next = readShortField(at, end);
    if (next == 0) return false;
    if (fieldNumber == spanOffset || fieldNumber == spanLength) {
      if (!isShortVarint(next)) return false;
      const value = readVarint(fieldContent, end);
      if (fieldNumber == spanOffset) offset = signed(value);
      else length = value;
    }
    at = next;
  }
  return true;
}

/** Writes the buckets of one side that are not empty. Their indexes must be from `lowest` to `highest`. */
function writeBuckets(spansField: u32, spans: usize, spansEnd: usize, deltas: usize, deltasEnd: usize, lowest: i64, highest: i64): bool {
  // Leaves one byte for the number of buckets.
  const first = ++out;
  let filledCount: u32 = 0;
  let index: i64 = 0;
  let previous: i64 = 0;
  let observations: i64 = 0;
  let delta = deltas;
  for (let at = spans; at < spansEnd; ) {
    const next = readField(at, spansEnd);
    if (fieldNumber == spansField) {
      if (!readSpan(fieldContent, next) || (at > spans && offset < 0)) return false;
      index += offset;
      if (index < -indexMax || index + length - 1 > indexMax) return false;
      for (const end = index + length; index < end; index++) {
        observations += signed(readVarint(delta, deltasEnd));
        if (varintEnd == 0 || varintEnd - delta > varintBytesMax) return false;
        delta = varintEnd;
        if (observations == 0) continue;
        if (observations < 0 || observations > unplaced || index < lowest || index > highest) return false;
        unplaced -= observations;
        writeVarint(filledCount++ == 0 ? (index << 1) ^ (index >> 63) : index - previous - 1);
        writeVarint(observations);
        previous = index;
      }
    }
    at = next;
  }
  insertCount(first, filledCount);
  return delta == deltasEnd;
}

/** Writes the number of buckets before the first of them. They are moved if it needs more than one byte. */
function insertCount(first: usize, filledCount: u32): void {
  const moreBytes: usize = (31 - clz(filledCount | 1)) / 7;
  const end = out + moreBytes;
  if (moreBytes > 0) memory.copy(first + moreBytes, first, out - first);
  out = first - 1;
  writeVarint(filledCount);
  out = end;
}

function signed(zigzag: u64): i64 {
  return <i64>(zigzag >> 1) ^ -<i64>(zigzag & 1);
}

function writeDouble(value: f64): void {
  store<u64>(out, isNaN(value) ? quietNan : reinterpret<u64>(value));
  out += 8;
}

function writeVarint(value: u64): void {
  let at = out;
  let rest = value;
  for (; rest >= 128; rest >>= 7) store<u8>(at++, <u8>rest | 128);
  store<u8>(at, <u8>rest);
  out = at + 1;
}

// Converts the present point, an exponential histogram, to the message of a native one (src/wire/remote-write-histogram.ts). It takes only
// what the translator would neither refuse nor reduce.
import { fieldContent, fieldNumber, fieldWireType, readField, readVarint, varintEnd, writeVarint } from '../common/protobuf.ts';
import { close, writeDouble, writeInteger } from './fields.ts';
import { nativeAt } from './layout.ts';

/** Sums of smaller counts are exact, also in JavaScript. */
const countBits: u64 = 50;
const offsetBits: u64 = 20;
const schemaMin: i64 = -4;
const schemaMax: i64 = 8;
const gaugeHint: u64 = 3;

let usualZeroThreshold: f64 = 0;
let count: u64 = 0;
let zeroCount: u64 = 0;
let sum: f64 = 0;
let zeroThreshold: f64 = 0;
/** In zigzag form, as both protocols have it. */
let scale: u64 = 0;
let positive: usize = 0;
let positiveEnd: usize = 0;
let negative: usize = 0;
let negativeEnd: usize = 0;
/** The observations in the buckets that have been written. */
let writtenCount: u64 = 0;

/** For a point without a threshold. */
export function setUsualZeroThreshold(threshold: f64): void {
  usualZeroThreshold = threshold;
}

export function clearExponential(): void {
  count = zeroCount = scale = 0;
  sum = zeroThreshold = 0;
  positive = positiveEnd = negative = negativeEnd = 0;
}

export function readExponentialField(tag: u32, content: usize, end: usize): bool {
  if (tag == 0x21) count = load<u64>(content);
  else if (tag == 0x29) sum = load<f64>(content);
  else if (tag == 0x30) scale = readVarint(content, end);
  else if (tag == 0x39) zeroCount = load<u64>(content);
  else if (tag == 0x71) zeroThreshold = load<f64>(content);
  else if (tag == 0x42 && positive == 0) {
    positive = content;
    positiveEnd = end;
  } else if (tag == 0x4a && negative == 0) {
    negative = content;
    negativeEnd = end;
  } else return tag == 0x61 || tag == 0x69; // The minimum and the maximum are not stored.
  return true;
}

/** Writes the field of a series at `nativeAt`, and returns its end, or 0. */
export function writeNative(timeMs: u64, startMs: u64, isDelta: bool): usize {
  const schema = signed(scale);
  if (schema < schemaMin || schema > schemaMax || (count | zeroCount) >> countBits != 0) return 0;
  if (sum != sum || !(zeroThreshold >= 0)) return 0;
  let at = writeDouble(writeInteger(nativeAt + 2, 0x08, count), 0x19, sum);
  at = writeDouble(writeInteger(at, 0x20, scale), 0x29, zeroThreshold == 0 ? usualZeroThreshold : zeroThreshold);
  writtenCount = zeroCount;
  at = writeBuckets(writeInteger(at, 0x30, zeroCount), 0x42, negative, negativeEnd);
  if (at != 0) at = writeBuckets(at, 0x5a, positive, positiveEnd);
  if (at == 0 || writtenCount != count) return 0;
  if (isDelta) at = writeInteger(at, 0x70, gaugeHint);
  at = writeInteger(at, 0x78, timeMs);
  return close(nativeAt, 0x1a, startMs != 0 ? writeInteger(at, 0x88, startMs) : at);
}

function signed(written: u64): i64 {
  return <i64>(written >> 1) ^ -(<i64>(written & 1));
}

function zigzag(value: i64): u64 {
  return (value << 1) ^ (value >> 63);
}

/** Writes the spans with `tag`, and the differences of the counts in the next field. Returns 0 for a rare form. */
function writeBuckets(target: usize, tag: u8, start: usize, end: usize): usize {
  let offset: u64 = 0;
  let counts: usize = 0;
  let countsEnd: usize = 0;
  for (let at = start, next: usize = 0; at < end; at = next) {
    if ((next = readField(at, end)) == 0) return 0;
    const ownTag = (fieldNumber << 3) | fieldWireType;
    if (ownTag == 0x08) offset = readVarint(fieldContent, next);
    else if (ownTag == 0x12 && counts == 0) {
      counts = fieldContent;
      countsEnd = next;
    } else return 0;
  }
  if (offset >> offsetBits != 0) return 0;
  // Bucket 0 of OTLP begins at 1. In Prometheus, that is bucket 1.
  const spansEnd = writeSpans(target, tag, signed(offset) + 1, counts, countsEnd);
  return spansEnd == 0 || spansEnd == target ? spansEnd : writeDifferences(spansEnd, tag + 8, counts, countsEnd);
}

/** One span for each run of buckets that are not empty. Returns 0 for a count that is malformed or too large. */
function writeSpans(target: usize, tag: u8, firstIndex: i64, start: usize, end: usize): usize {
  let to = target;
  let gap = firstIndex;
  let length: u64 = 0;
  for (let at = start; at < end; ) {
    const bucket = readVarint(at, end);
    if ((at = varintEnd) == 0 || bucket >> countBits != 0) return 0;
    writtenCount += bucket;
    if (bucket != 0) length++;
    if (length > 0 && (bucket == 0 || at == end)) {
      to = close(to, tag, writeInteger(writeInteger(to + 2, 0x08, zigzag(gap)), 0x10, length));
      gap = 0;
      length = 0;
    }
    if (bucket == 0) gap++;
  }
  return to;
}

function writeDifferences(target: usize, tag: u8, start: usize, end: usize): usize {
  let to = target + 2;
  let previous: u64 = 0;
  for (let at = start; at < end; at = varintEnd) {
    const bucket = readVarint(at, end);
    if (bucket == 0) continue;
    to = writeVarint(to, zigzag(bucket - previous));
    previous = bucket;
  }
  return close(target, tag, to);
}

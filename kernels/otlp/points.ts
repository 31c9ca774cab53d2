// Reads a data point, as src/wire/otlp/points.ts does. It refuses nothing: a point in a rare or invalid form is left to the translator.
import { fieldContent, fieldNumber, fieldWireType, readField, wireBytes, wireFixed64, wireVarint } from '../common/protobuf.ts';
import { addExemplar, clearExemplars } from './exemplars.ts';
import { clearExponential, readExponentialField, writeNative } from './exponential.ts';
import { pointBytesMax, valuesAt } from './layout.ts';

/** The kinds of metrics, by the field that has their points. */
export const kindGauge: u32 = 5;
export const kindSum: u32 = 7;
export const kindHistogram: u32 = 9;
export const kindExponential: u32 = 10;
export const kindSummary: u32 = 11;

// The fields of the point that was read last.
/** The fields of its attributes, which follow each other. */
export let attributes: usize = 0;
export let attributesEnd: usize = 0;
export let timeMs: u64 = 0;
/** 0 for a delta. */
export let startMs: u64 = 0;
/** The number of its series. Their values are at `valuesAt`. */
export let valuesCount: u32 = 0;
/** The end of its native histogram, or 0. */
export let nativeEnd: usize = 0;
export let bounds: usize = 0;
export let boundsCount: u32 = 0;
export let hasSum = false;
/** The value of a number, or the count of a histogram. */
let value: f64 = 0;
let sum: f64 = 0;
let counts: usize = 0;
let countsCount: u32 = 0;

export function readPoint(start: usize, end: usize, kind: u32, isDelta: bool): bool {
  if (end - start > pointBytesMax) return false;
  const attributesField: u32 = kind == kindExponential ? 1 : kind == kindHistogram ? 9 : 7;
  const exemplarField: u32 = kind == kindExponential ? 11 : kind == kindHistogram ? 8 : 5;
  const flagsField: u32 = kind >= kindHistogram ? 10 : 8;
  clearPoint(kind);
  for (let at = start, next: usize = 0; at < end; at = next) {
    if ((next = readField(at, end)) == 0) return false;
    const field = fieldNumber;
    const content = fieldContent;
    if (field == attributesField) {
      if (attributes == 0) attributes = at;
      else if (attributesEnd != at) return false;
      attributesEnd = next;
    } else if (field == 2 || field == 3) {
      if (fieldWireType != wireFixed64) return false;
      if (field == 3) timeMs = load<u64>(content) / 1000000;
      else if (!isDelta) startMs = load<u64>(content) / 1000000;
    } else if (field == exemplarField) {
      if (fieldWireType != wireBytes || !addExemplar(content, next)) return false;
    } else if (field == flagsField) {
      if (fieldWireType != wireVarint || load<u8>(content) != 0) return false;
    } else if (!readOwnField(kind, (field << 3) | fieldWireType, content, next)) return false;
  }
  if (kind == kindExponential) return (nativeEnd = writeNative(timeMs, startMs, isDelta)) != 0;
  if (kind == kindHistogram) return listBuckets();
  store<f64>(valuesAt, value);
  return true;
}

function clearPoint(kind: u32): void {
  attributes = attributesEnd = nativeEnd = bounds = counts = 0;
  timeMs = startMs = 0;
  boundsCount = countsCount = 0;
  valuesCount = 1;
  hasSum = false;
  value = kind == kindHistogram ? 0 : NaN;
  clearExemplars();
  if (kind == kindExponential) clearExponential();
}

function readOwnField(kind: u32, tag: u32, content: usize, end: usize): bool {
  if (kind == kindExponential) return readExponentialField(tag, content, end);
  if (kind == kindHistogram) return readHistogramField(tag, content, end);
  value = tag == 0x21 ? load<f64>(content) : <f64>load<i64>(content);
  return tag == 0x21 || tag == 0x31;
}

function readHistogramField(tag: u32, content: usize, end: usize): bool {
  const isList = ((end - content) & 7) == 0;
  if (tag == 0x21) value = <f64>load<u64>(content);
  else if (tag == 0x29) {
    sum = load<f64>(content);
    hasSum = true;
  } else if (tag == 0x32 && isList && counts == 0) {
    counts = content;
    countsCount = <u32>(end - content) >> 3;
  } else if (tag == 0x3a && isList && bounds == 0) {
    bounds = content;
    boundsCount = <u32>(end - content) >> 3;
  } else return tag == 0x59 || tag == 0x61; // The minimum and the maximum are not stored.
  return true;
}

/** In the order of the translator: the sum, the count, and the buckets. */
function listBuckets(): bool {
  if (countsCount < boundsCount) return false;
  valuesCount = 0;
  if (hasSum) addValue(sum);
  addValue(value);
  let cumulativeCount: f64 = 0;
  for (let i: usize = 0; i < <usize>boundsCount; i++) addValue((cumulativeCount += <f64>load<u64>(counts + (i << 3))));
  addValue(value);
  return true;
}

function addValue(added: f64): void {
  store<f64>(valuesAt + (<usize>(valuesCount++) << 3), added);
}

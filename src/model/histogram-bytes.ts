// The canonical encoding of a native histogram (docs/formats/histograms.md). Equal histograms have equal bytes,
// whatever empty buckets or spans the sender used, so that nodes can compare hashes.
import { ByteReader, ByteWriter, TimbalaError } from '../base/index.ts';
import type { Buckets, NativeHistogram } from './histogram.ts';

export const floatCountsFlag = 1;
export const gaugeFlag = 2;
const resetFlag = 4;
// Offsets: the flags and the schema take a byte each, and then come the zero threshold, the sum and the count.
export const schemaAt = 1;
export const sumAt = 10;
export const countAt = 18;

const emptySide: Buckets = { indexes: [], counts: [] };

export function encodeHistogram(histogram: NativeHistogram): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writeHistogram(writer, histogram);
  return writer.copy();
}

/** Appends the encoding. Many histograms should share a writer, because a buffer for each costs more than encoding it. */
export function writeHistogram(writer: ByteWriter, histogram: NativeHistogram): void {
  const { hasFloatCounts, isGauge, isReset, customBounds } = histogram;
  writer.u8((hasFloatCounts ? floatCountsFlag : 0) | (isGauge ? gaugeFlag : 0) | (isReset ? resetFlag : 0));
  writer.u8(histogram.schema & 255);
  writer.f64(histogram.zeroThreshold);
  writer.f64(histogram.sum);
  writeCount(writer, histogram.count, hasFloatCounts);
  writeCount(writer, histogram.zeroCount, hasFloatCounts);
  writer.uvarint(customBounds.length);
  for (const bound of customBounds) writer.f64(bound);
  writeBuckets(writer, histogram.positive, hasFloatCounts);
  writeBuckets(writer, histogram.negative, hasFloatCounts);
}

function writeBuckets(writer: ByteWriter, { indexes, counts }: Buckets, hasFloatCounts: boolean): void {
  writer.uvarint(indexes.length);
  let previous = 0;
  for (let i = 0; i < indexes.length; i++) {
    const index = indexes[i] as number;
    if (i === 0) writer.varint(index);
    else writer.uvarint(index - previous - 1);
    previous = index;
    writeCount(writer, counts[i] as number, hasFloatCounts);
  }
}

function writeCount(writer: ByteWriter, count: number, isFloat: boolean): void {
  // Adding 0 turns −0 into 0.
  if (isFloat) writer.f64(count + 0);
  else writer.uvarint(count);
}

/** Throws DECODE_… or HISTOGRAM_CORRUPT for bytes that `encodeHistogram` would not write. */
export function decodeHistogram(bytes: Uint8Array): NativeHistogram {
  const reader = new ByteReader(bytes);
  const flags = reader.u8();
  const hasFloatCounts = (flags & floatCountsFlag) !== 0;
  const schema = (reader.u8() << 24) >> 24;
  const zeroThreshold = reader.f64();
  const sum = reader.f64();
  const count = readCount(reader, hasFloatCounts);
  const zeroCount = readCount(reader, hasFloatCounts);
  const customBounds = Array<number>(lengthOf(reader, 8));
  for (let i = 0; i < customBounds.length; i++) customBounds[i] = reader.f64();
  const positive = readBuckets(reader, hasFloatCounts);
  const negative = readBuckets(reader, hasFloatCounts);
  if (reader.remaining > 0) throw new TimbalaError('HISTOGRAM_CORRUPT', `${reader.remaining} bytes follow its end`);
  return {
    schema,
    hasFloatCounts,
    isGauge: (flags & gaugeFlag) !== 0,
    isReset: (flags & resetFlag) !== 0,
    count,
    sum,
    zeroThreshold,
    zeroCount,
    customBounds,
    positive,
    negative,
  };
}

function readCount(reader: ByteReader, isFloat: boolean): number {
  return isFloat ? reader.f64() : reader.uvarint();
}

function readBuckets(reader: ByteReader, hasFloatCounts: boolean): Buckets {
  const length = lengthOf(reader, 2);
  if (length === 0) return emptySide;
  const indexes = Array<number>(length);
  const counts = Array<number>(length);
  let index = 0;
  for (let i = 0; i < length; i++) {
    index = i === 0 ? reader.varint() : index + 1 + reader.uvarint();
    indexes[i] = index;
    counts[i] = readCount(reader, hasFloatCounts);
  }
  return { indexes, counts };
}

/**
 * Reads a number of items with at least `bytesEach` bytes. Throws if they don't fit, so that corrupt input can't cause
 * large allocations.
 */
function lengthOf(reader: ByteReader, bytesEach: number): number {
  const length = reader.uvarint();
  if (length * bytesEach > reader.remaining) {
    throw new TimbalaError('HISTOGRAM_CORRUPT', `${length} entries, but only ${reader.remaining} bytes are left`);
  }
  return length;
}

/** The count of an encoded histogram, without decoding the rest. */
export function encodedCount(bytes: Uint8Array): number {
  const reader = new ByteReader(bytes, countAt);
  return (bytes[0] as number) & floatCountsFlag ? reader.f64() : reader.uvarint();
}

/** The count and the sum of an encoded histogram, without decoding the rest. */
export function encodedTotals(bytes: Uint8Array): Pick<NativeHistogram, 'schema' | 'count' | 'sum'> {
  const schema = ((bytes[schemaAt] as number) << 24) >> 24;
  return { schema, count: encodedCount(bytes), sum: new ByteReader(bytes, sumAt).f64() };
}

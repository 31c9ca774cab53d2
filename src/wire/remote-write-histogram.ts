// Encodes a native histogram for remote write 1.0 and 2.0: the message Histogram of prometheus/prompb/types.proto.
import { ByteWriter } from '../base/index.ts';
import type { Buckets, NativeHistogram } from '../model/index.ts';
import { writeInt64 } from './write-request-builder.ts';

// Protobuf tags: field number << 3 | wire type. Integer and float counts have separate fields.
const tags = {
  sum: 0x19,
  schema: 0x20,
  zeroThreshold: 0x29,
  resetHint: 0x70,
  timestamp: 0x78,
  customBounds: [0x82, 0x01],
  start: [0x88, 0x01],
};
const integerTags = { count: 0x08, zeroCount: 0x30 };
const floatTags = { count: 0x11, zeroCount: 0x39 };
const negativeTags = { spans: 0x42, deltas: 0x4a, counts: 0x52 };
const positiveTags = { spans: 0x5a, deltas: 0x62, counts: 0x6a };
const spanTags = { offset: 0x08, length: 0x10 };

/** Values of ResetHint. 0 is "unknown". */
const resetHints = { reset: 1, gauge: 3 };

/** `startMs`: when the counter began; 0 if unknown. */
export function encodeHistogramMessage(
  histogram: NativeHistogram,
  timestampMs: number,
  startMs = 0,
): Uint8Array<ArrayBuffer> {
  const { hasFloatCounts, customBounds } = histogram;
  const message = new ByteWriter();
  const writeCount = (tag: keyof typeof integerTags, count: number): void => {
    message.u8((hasFloatCounts ? floatTags : integerTags)[tag]);
    if (hasFloatCounts) message.f64(count);
    else message.uvarint(count);
  };
  writeCount('count', histogram.count);
  message.u8(tags.sum);
  message.f64(histogram.sum);
  message.u8(tags.schema);
  message.varint(histogram.schema);
  message.u8(tags.zeroThreshold);
  message.f64(histogram.zeroThreshold);
  writeCount('zeroCount', histogram.zeroCount);
  writeBuckets(message, negativeTags, histogram.negative, hasFloatCounts);
  writeBuckets(message, positiveTags, histogram.positive, hasFloatCounts);
  if (histogram.isReset || histogram.isGauge) {
    message.u8(tags.resetHint);
    message.uvarint(histogram.isGauge ? resetHints.gauge : resetHints.reset);
  }
  message.u8(tags.timestamp);
  writeInt64(message, timestampMs);
  if (customBounds.length > 0) {
    for (const byte of tags.customBounds) message.u8(byte);
    message.uvarint(8 * customBounds.length);
    for (const bound of customBounds) message.f64(bound);
  }
  if (startMs !== 0) {
    for (const byte of tags.start) message.u8(byte);
    writeInt64(message, startMs);
  }
  return message.copy();
}

/** Integer counts are written as differences from the previous bucket. */
function writeBuckets(
  message: ByteWriter,
  fieldTags: typeof positiveTags,
  { indexes, counts }: Buckets,
  hasFloatCounts: boolean,
): void {
  if (indexes.length === 0) return;
  writeSpans(message, fieldTags.spans, indexes);
  const values = new ByteWriter(8 * counts.length);
  let previous = 0;
  for (const count of counts) {
    if (hasFloatCounts) values.f64(count);
    else values.varint(count - previous);
    previous = count;
  }
  message.u8(hasFloatCounts ? fieldTags.counts : fieldTags.deltas);
  message.uvarint(values.length);
  message.bytes(values.view());
}

/**
 * Writes one span for each run of consecutive indexes. Prometheus's protobuf exposition format has the same message.
 */
export function writeSpans(message: ByteWriter, tag: number, indexes: readonly number[]): void {
  const span = new ByteWriter(16);
  let next = 0;
  for (let first = 0, end = 0; first < indexes.length; first = end) {
    const start = indexes[first] as number;
    while (end < indexes.length && indexes[end] === start + end - first) end++;
    span.clear();
    span.u8(spanTags.offset);
    span.varint(start - next);
    span.u8(spanTags.length);
    span.uvarint(end - first);
    message.u8(tag);
    message.uvarint(span.length);
    message.bytes(span.view());
    next = start + end - first;
  }
}

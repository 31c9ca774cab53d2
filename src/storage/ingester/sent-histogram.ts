// Reads a native histogram as remote write sends it: a Histogram message, which has the same fields in 1.0 (prometheus/prompb/types.proto)
// and 2.0 (io.prometheus.write.v2). All protocols use this reader, so that all histograms are interpreted in the same way.
import { signed, TimbalaError } from '../../base/index.ts';
import { type BucketSpan, checkHistogram, type NativeHistogram, spannedBuckets } from '../../model/index.ts';
import { ProtobufReader } from '../../wasm/index.ts';

const field = {
  countInteger: 1,
  countFloat: 2,
  sum: 3,
  schema: 4,
  zeroThreshold: 5,
  zeroCountInteger: 6,
  zeroCountFloat: 7,
  negativeSpans: 8,
  negativeDeltas: 9,
  negativeCounts: 10,
  positiveSpans: 11,
  positiveDeltas: 12,
  positiveCounts: 13,
  resetHint: 14,
  customValues: 16,
} as const;

const resetHint = { yes: 1, gauge: 3 } as const;
const spanField = { offset: 1, length: 2 } as const;

/** Enough for all buckets of observations from 1e-9 to 1e9 at the finest schema, with counts of 8 bytes. */
const messageBytesMax = 128 * 1024;

interface SentSide {
  readonly spans: BucketSpan[];
  /** For integer counts: each is the difference to the previous bucket. */
  readonly deltas: number[];
  readonly counts: number[];
}

/** Throws HISTOGRAM_INVALID with the reason, for everything that Prometheus would refuse too. */
export function readSentHistogram(message: Uint8Array): NativeHistogram {
  if (message.length > messageBytesMax) {
    throw invalid(`it has ${message.length} bytes, at most ${messageBytesMax} are accepted`);
  }
  const sent = { schema: 0, sum: 0, zeroThreshold: 0, customBounds: [] as number[] };
  const positive = emptySide();
  const negative = emptySide();
  let count = 0;
  let zeroCount = 0;
  let hint = 0;
  let hasFloatCounts = false;
  let hasFloatZeroCount = false;
  const reader = new ProtobufReader(message);
  while (reader.next()) {
    switch (reader.field) {
      case field.countInteger:
      case field.countFloat:
        hasFloatCounts = reader.field === field.countFloat;
        count = hasFloatCounts ? reader.double() : reader.varint();
        break;
      case field.sum:
        sent.sum = reader.double();
        break;
      case field.schema:
        sent.schema = signed(reader.varint());
        break;
      case field.zeroThreshold:
        sent.zeroThreshold = reader.double();
        break;
      case field.zeroCountInteger:
      case field.zeroCountFloat:
        hasFloatZeroCount = reader.field === field.zeroCountFloat;
        zeroCount = hasFloatZeroCount ? reader.double() : reader.varint();
        break;
      case field.resetHint:
        hint = reader.varint();
        break;
      case field.customValues:
        reader.doubles(sent.customBounds);
        break;
      default:
        readSide(reader, negative, field.negativeSpans);
        readSide(reader, positive, field.positiveSpans);
    }
  }
  if (reader.failed) throw invalid('its message is malformed');
  return checkHistogram({
    ...sent,
    hasFloatCounts,
    isGauge: hint === resetHint.gauge,
    isReset: hint === resetHint.yes,
    count,
    // Integer and float counts have separate fields; only the one that matches `count` is valid.
    zeroCount: hasFloatZeroCount === hasFloatCounts ? zeroCount : 0,
    positive: spannedBuckets(positive.spans, hasFloatCounts ? positive.counts : summed(positive.deltas)),
    negative: spannedBuckets(negative.spans, hasFloatCounts ? negative.counts : summed(negative.deltas)),
  });
}

const emptySide = (): SentSide => ({ spans: [], deltas: [], counts: [] });

/** The fields for spans, deltas and counts of a side have consecutive numbers. */
function readSide(reader: ProtobufReader, { spans, deltas, counts }: SentSide, firstField: number): void {
  if (reader.field === firstField) spans.push(readSpan(reader.message()));
  else if (reader.field === firstField + 1) reader.integers(deltas);
  else if (reader.field === firstField + 2) reader.doubles(counts);
}

function readSpan(message: Uint8Array): BucketSpan {
  const reader = new ProtobufReader(message);
  let offset = 0;
  let length = 0;
  while (reader.next()) {
    if (reader.field === spanField.offset) offset = signed(reader.varint());
    else if (reader.field === spanField.length) length = reader.varint();
  }
  if (reader.failed) throw invalid('a span is malformed');
  return { offset, length };
}

/** Absolute counts, from zigzag-encoded differences. */
function summed(deltas: readonly number[]): number[] {
  let count = 0;
  return deltas.map((delta) => (count += signed(delta)));
}

function invalid(reason: string): TimbalaError {
  return new TimbalaError('HISTOGRAM_INVALID', reason);
}

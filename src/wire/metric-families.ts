// Prometheus's protobuf exposition format (io/prometheus/client/metrics.proto), the only one in which a scrape can
// return native histograms. Fields are written in the order of their numbers, as Prometheus does.
import { ByteWriter, kib } from '../base/index.ts';
import { type Buckets, customBoundsSchema, type NativeHistogram } from '../model/index.ts';
import { writeSpans } from './remote-write-histogram.ts';
import { writeBytes, writeDouble, writeInteger, writeZigzag } from './field-writer.ts';

/** All metrics of a family have the same type. */
export type MetricFamilyType = 'untyped' | 'histogram' | 'gauge histogram';

export interface FamilyMetric {
  /** Name, value, … without the metric name. */
  readonly labels: readonly string[];
  readonly timeMs: number;
  readonly value: number | FamilyHistogram;
}

export type FamilyHistogram = Omit<NativeHistogram, 'hasFloatCounts' | 'isGauge' | 'isReset'>;

export interface ClassicBucket {
  readonly upperBound: number;
  readonly cumulativeCount: number;
}

const familyFields = { name: 1, type: 3, metric: 4 };
const typeValues: Readonly<Record<MetricFamilyType, number>> = { untyped: 3, histogram: 4, 'gauge histogram': 5 };
const metricFields = { label: 1, untyped: 5, timeMs: 6, histogram: 7 };
const labelFields = { name: 1, value: 2 };
const untypedValueField = 1;
const histogramFields = { sum: 2, bucket: 3, count: 4, schema: 5, zeroThreshold: 6, zeroCount: 8 };
const negativeFields = { span: 9, count: 11 };
const positiveFields = { span: 12, count: 14 };
const bucketFields = { upperBound: 2, cumulativeCount: 4 };

/** A family is yielded in pieces of about this size. */
const pieceBytes = 256 * kib;

/**
 * Yields the message with its length before it. A piece is valid until the next one is taken. A family of several pieces is encoded twice,
 * first for its length, so that it is never in memory as a whole. `metrics` must give the same each time.
 */
export function* encodeMetricFamily(
  name: string,
  type: MetricFamilyType,
  metrics: () => Iterable<FamilyMetric>,
): Generator<Uint8Array> {
  let lengthBytes: number = 0;
  let last: Uint8Array = new Uint8Array();
  for (last of piecesOf(name, type, metrics())) lengthBytes += last.length;
  const length = new ByteWriter();
  length.uvarint(lengthBytes);
  yield length.view();
  yield* last.length === lengthBytes ? [last] : piecesOf(name, type, metrics());
}

function* piecesOf(name: string, type: MetricFamilyType, metrics: Iterable<FamilyMetric>): Generator<Uint8Array> {
  const piece = new ByteWriter();
  const message = new ByteWriter();
  const label = new ByteWriter();
  writeBytes(piece, familyFields.name, name);
  writeInteger(piece, familyFields.type, typeValues[type]);
  for (const metric of metrics) {
    if (piece.length >= pieceBytes) {
      yield piece.view();
      piece.clear();
    }
    message.clear();
    writeMetric(message, metric, label);
    writeBytes(piece, familyFields.metric, message.view());
  }
  yield piece.view();
}

function writeMessage(into: ByteWriter, field: number, write: (message: ByteWriter) => void): void {
  const message = new ByteWriter();
  write(message);
  writeBytes(into, field, message.view());
}

/** `label` is scratch space. */
function writeMetric(message: ByteWriter, { labels, timeMs, value }: FamilyMetric, label: ByteWriter): void {
  for (let i = 0; i < labels.length; i += 2) {
    label.clear();
    writeBytes(label, labelFields.name, labels[i] as string);
    writeBytes(label, labelFields.value, labels[i + 1] as string);
    writeBytes(message, metricFields.label, label.view());
  }
  if (typeof value === 'number') {
    writeMessage(message, metricFields.untyped, (untyped) => writeDouble(untyped, untypedValueField, value));
  }
  writeInteger(message, metricFields.timeMs, timeMs);
  if (typeof value !== 'number') {
    writeMessage(message, metricFields.histogram, (histogram) => writeHistogram(histogram, value));
  }
}

function writeHistogram(message: ByteWriter, histogram: FamilyHistogram): void {
  const isClassic = histogram.schema === customBoundsSchema;
  writeDouble(message, histogramFields.sum, histogram.sum);
  for (const { upperBound, cumulativeCount } of isClassic ? classicBuckets(histogram) : []) {
    writeMessage(message, histogramFields.bucket, (bucket) => {
      writeDouble(bucket, bucketFields.upperBound, upperBound);
      writeDouble(bucket, bucketFields.cumulativeCount, cumulativeCount);
    });
  }
  writeDouble(message, histogramFields.count, histogram.count);
  if (isClassic) return;
  writeZigzag(message, histogramFields.schema, histogram.schema);
  writeDouble(message, histogramFields.zeroThreshold, histogram.zeroThreshold);
  writeDouble(message, histogramFields.zeroCount, histogram.zeroCount);
  writeBuckets(message, negativeFields, histogram.negative);
  writeBuckets(message, positiveFields, histogram.positive);
}

function writeBuckets(message: ByteWriter, fields: typeof positiveFields, { indexes, counts }: Buckets): void {
  writeSpans(message, fields.span, indexes);
  for (const count of counts) writeDouble(message, fields.count, count);
}

/**
 * The cumulative classic buckets of a histogram with custom bounds. The bucket of +Inf is left out, because it equals
 * `count`.
 */
export function classicBuckets({ customBounds, positive }: FamilyHistogram): ClassicBucket[] {
  let at = 0;
  let cumulativeCount = 0;
  return customBounds.map((upperBound, index) => {
    if (positive.indexes[at] === index) cumulativeCount += positive.counts[at++] as number;
    return { upperBound, cumulativeCount };
  });
}

// Decodes the message Metric of Prometheus's protobuf exposition format (io/prometheus/client/metrics.proto), and what is in it.
import { isUtf8 } from 'node:buffer';
import { signed, utf8Text } from '../../base/index.ts';
import { type BucketSpan, type NativeHistogram, spannedBuckets } from '../../model/index.ts';
import type { FieldReader } from '../field-reader.ts';
import type { ClassicBucket } from '../metric-families.ts';
import { inQuotes, type TextLabels, TextProblem } from '../text/index.ts';
import type { ExposedExemplar } from './samples.ts';

export function readUtf8(reader: FieldReader): string {
  const bytes = reader.bytes();
  if (!isUtf8(bytes)) throw new TextProblem(`${inQuotes(utf8Text(bytes))} is not UTF-8`);
  return utf8Text(bytes);
}

/** The fields with the number 1, which are the labels both of a metric and of an exemplar. */
export function readLabelPairs(message: FieldReader | undefined): TextLabels {
  const labels: [string, string][] = [];
  for (const reader = message?.again(); reader?.next();) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    const label: [string, string] = ['', ''];
    for (const pair = reader.message(); pair.next();) {
      if (pair.field === 1 || pair.field === 2) label[pair.field - 1] = readUtf8(pair);
      else pair.skip();
    }
    labels.push(label);
  }
  return labels;
}

/** `contentField`: the field that the type of the family uses. */
export function readMetric(reader: FieldReader, contentField: number) {
  let labels: FieldReader | undefined;
  let content: FieldReader | undefined;
  let timeMs: number | undefined;
  while (reader.next()) {
    if (reader.field === 1) labels = reader.span(labels);
    else if (reader.field === contentField) content = reader.message();
    else if (reader.field === 6) timeMs = Number(reader.integer()) || undefined;
    else reader.skip();
  }
  return { labels, content, timeMs };
}

function readExemplar(reader: FieldReader): ExposedExemplar {
  const labels = readLabelPairs(reader);
  let value = 0;
  let timeMs: number | undefined;
  while (reader.next()) {
    if (reader.field === 2) value = reader.double();
    else if (reader.field === 3) timeMs = readTimestampMs(reader.message());
    else reader.skip();
  }
  return { labels, value, timeMs };
}

function readTimestampMs(reader: FieldReader): number {
  let seconds = 0;
  let nanoseconds = 0;
  while (reader.next()) {
    if (reader.field === 1) seconds = Number(reader.integer());
    else if (reader.field === 2) nanoseconds = Number(reader.integer());
    else reader.skip();
  }
  return 1000 * seconds + Math.trunc(nanoseconds / 1e6);
}

/** A Counter, a Gauge or an Untyped. */
export function readScalar(reader: FieldReader | undefined, isCounter: boolean) {
  let value = 0;
  let exemplar: ExposedExemplar | undefined;
  while (reader?.next()) {
    if (reader.field === 1) value = reader.double();
    else if (reader.field === 2 && isCounter) exemplar = readExemplar(reader.message());
    else reader.skip();
  }
  return { value, exemplar };
}

export function readSummary(reader: FieldReader | undefined) {
  const summary = { count: 0, sum: 0, quantiles: [] as [rank: number, value: number][] };
  while (reader?.next()) {
    if (reader.field === 1) summary.count = reader.unsigned();
    else if (reader.field === 2) summary.sum = reader.double();
    else if (reader.field === 3) summary.quantiles.push(readQuantile(reader.message()));
    else reader.skip();
  }
  return summary;
}

function readQuantile(reader: FieldReader): [number, number] {
  const quantile: [number, number] = [0, 0];
  while (reader.next()) {
    if (reader.field === 1 || reader.field === 2) quantile[reader.field - 1] = reader.double();
    else reader.skip();
  }
  return quantile;
}

type ExposedBucket = ClassicBucket & { readonly exemplar?: ExposedExemplar | undefined };

function readBucket(reader: FieldReader): ExposedBucket {
  let upperBound = 0;
  let count = 0;
  let floatCount = 0;
  let exemplar: ExposedExemplar | undefined;
  while (reader.next()) {
    if (reader.field === 1) count = reader.unsigned();
    else if (reader.field === 2) upperBound = reader.double();
    else if (reader.field === 3) exemplar = readExemplar(reader.message());
    else if (reader.field === 4) floatCount = reader.double();
    else reader.skip();
  }
  return { upperBound, cumulativeCount: floatCount || count, exemplar };
}

function readSpan(reader: FieldReader): BucketSpan {
  const span = { offset: 0, length: 0 };
  while (reader.next()) {
    if (reader.field === 1) span.offset = reader.zigzag();
    else if (reader.field === 2) span.length = reader.unsigned();
    else reader.skip();
  }
  return span;
}

const emptySide = () => ({ spans: [] as BucketSpan[], deltas: [] as number[], counts: [] as number[] });

/** A message may have classic buckets and native ones. `native` is undefined if it has none, or if they are not wanted. */
export function readHistogram(reader: FieldReader | undefined, wantsNative: boolean, isGauge: boolean) {
  let count = 0;
  let floatCount = 0;
  let sum = 0;
  let schema = 0;
  let zeroThreshold = 0;
  let zeroCount = 0;
  let floatZeroCount = 0;
  const buckets: ExposedBucket[] = [];
  const exemplars: ExposedExemplar[] = [];
  const negative = emptySide();
  const positive = emptySide();
  while (reader?.next()) {
    const { field } = reader;
    const side = field < 12 ? negative : positive;
    if (field === 1) count = reader.unsigned();
    else if (field === 2) sum = reader.double();
    else if (field === 3) buckets.push(readBucket(reader.message()));
    else if (field === 4) floatCount = reader.double();
    else if (field === 5) schema = reader.zigzag();
    else if (field === 6) zeroThreshold = reader.double();
    else if (field === 7) zeroCount = reader.unsigned();
    else if (field === 8) floatZeroCount = reader.double();
    else if (field === 9 || field === 12) side.spans.push(readSpan(reader.message()));
    else if (field === 10 || field === 13) reader.varints(side.deltas);
    else if (field === 11 || field === 14) reader.doubles(side.counts);
    else if (field === 16) exemplars.push(readExemplar(reader.message()));
    else reader.skip();
  }
  const isNative = negative.spans.length + positive.spans.length > 0 || zeroThreshold > 0 || zeroCount > 0;
  const hasFloatCounts = floatCount > 0 || floatZeroCount > 0 || negative.counts.length + positive.counts.length > 0;
  const bucketsOf = ({ spans, deltas, counts }: typeof positive) => {
    let last = 0;
    return spannedBuckets(spans, hasFloatCounts ? counts : deltas.map((delta) => (last += signed(delta))));
  };
  const nativeOf = (): NativeHistogram => ({
    schema,
    hasFloatCounts,
    isGauge,
    isReset: false,
    count: hasFloatCounts ? floatCount : count,
    sum,
    zeroThreshold,
    zeroCount: hasFloatCounts ? floatZeroCount : zeroCount,
    customBounds: [],
    positive: bucketsOf(positive),
    negative: bucketsOf(negative),
  });
  return {
    classic: { buckets, sum, count: floatCount || count },
    native: isNative && wantsNative ? nativeOf() : undefined,
    exemplars: exemplars.length > 0 ? exemplars : buckets.flatMap(({ exemplar }) => exemplar ?? []),
  };
}

// Reads the messages of an OTLP metrics request (opentelemetry-proto, metrics/v1). Fields that are not stored are
// skipped, such as minima and maxima. Metrics are read one at a time, so that a large request needs only the memory of
// its largest metric.
import { type Attribute, readAttributes } from './attributes.ts';
import { type OtlpExemplar, readExemplar } from './exemplars.ts';
import { FieldReader } from '../field-reader.ts';
import type { MetricKind } from './names.ts';

export interface OtlpMetric {
  readonly name: string;
  readonly description: string;
  readonly unit: string;
  readonly kind: MetricKind;
  /** Undefined for kinds that have none. Of the kinds that Prometheus stores, only sums and histograms have one. */
  readonly temporality: Temporality | undefined;
  readonly pointsCount: number;
  /** One message for each data point. The kind of the metric decides which function reads it. */
  readonly points: Iterable<FieldReader>;
}

export type Temporality = 'unspecified' | 'delta' | 'cumulative';

/** The common fields of all kinds of data points. */
export interface DataPoint {
  /** The fields that contain the attributes. Undefined if there are none. */
  readonly attributes: FieldReader | undefined;
  readonly timeMs: number;
  /** The beginning of the time that the value covers. 0: unknown. */
  readonly startMs: number;
  /** False if the sender reports that there is no value any more. The value fields are then meaningless. */
  readonly hasValue: boolean;
}

/** A data point that may have exemplars. */
export interface ObservedPoint extends DataPoint {
  readonly exemplars: readonly OtlpExemplar[];
}

export interface NumberPoint extends ObservedPoint {
  readonly value: number;
}

export interface HistogramPoint extends ObservedPoint {
  readonly count: number;
  readonly sum: number | undefined;
  /** One count for each bound and one above the last bound. Not cumulative. */
  readonly bucketCounts: readonly number[];
  readonly bounds: readonly number[];
}

/** Consecutive buckets. The first one has the index `offset`. */
export interface DenseBuckets {
  readonly offset: number;
  readonly counts: readonly number[];
}

export interface ExponentialPoint extends ObservedPoint {
  readonly count: number;
  readonly sum: number | undefined;
  readonly scale: number;
  readonly zeroCount: number;
  readonly zeroThreshold: number;
  readonly positive: DenseBuckets;
  readonly negative: DenseBuckets;
}

export interface SummaryPoint extends DataPoint {
  readonly count: number;
  readonly sum: number;
  readonly quantiles: readonly { readonly quantile: number; readonly value: number }[];
}

/** A resource, such as a process, with its metrics. */
export interface ResourceMetrics {
  readonly attributes: readonly Attribute[];
  readonly scopes: Iterable<ScopeMetrics>;
}

/** The library that has made some metrics. */
export interface OtlpScope {
  readonly name: string;
  readonly version: string;
  readonly schemaUrl: string;
  readonly attributes: readonly Attribute[];
}

export interface ScopeMetrics {
  readScope(): OtlpScope;
  readonly metrics: Iterable<OtlpMetric>;
}

/** Reads an ExportMetricsServiceRequest. Throws WIRE_CORRUPT, also later, while the metrics are read. */
export function* readResources(request: Uint8Array): Generator<ResourceMetrics> {
  for (const resource of messagesOf(FieldReader.of(request), 1)) {
    const scopes = resource.again();
    const attributes: Attribute[] = [];
    for (const message of messagesOf(resource, 1)) attributes.push(...readResourceAttributes(message));
    yield { attributes, scopes: readScopes(scopes) };
  }
}

function readResourceAttributes(resource: FieldReader): Attribute[] {
  let attributes: FieldReader | undefined;
  while (resource.next()) {
    if (resource.field === 1) attributes = resource.span(attributes);
    else resource.skip();
  }
  return attributes ? readAttributes(attributes) : [];
}

function* readScopes(resource: FieldReader): Generator<ScopeMetrics> {
  for (const scope of messagesOf(resource, 2)) {
    const metrics = readMetrics(scope.again());
    yield { readScope: () => readScope(scope), metrics };
  }
}

function readScope(scopeMetrics: FieldReader): OtlpScope {
  let [name, version, schemaUrl] = ['', '', ''];
  let attributes: FieldReader | undefined;
  for (const scope of messagesOf(scopeMetrics.again(), 1)) {
    while (scope.next()) {
      if (scope.field === 1) name = scope.text();
      else if (scope.field === 2) version = scope.text();
      else if (scope.field === 3) attributes = scope.span(attributes);
      else scope.skip();
    }
  }
  while (scopeMetrics.next()) {
    if (scopeMetrics.field === 3) schemaUrl = scopeMetrics.text();
    else scopeMetrics.skip();
  }
  return { name, version, schemaUrl, attributes: attributes ? readAttributes(attributes) : [] };
}

function* readMetrics(scope: FieldReader): Generator<OtlpMetric> {
  for (const message of messagesOf(scope, 2)) {
    const metric = readMetric(message);
    if (metric) yield metric;
  }
}

/** The messages in the fields with the number `field`. Other fields are skipped. */
function* messagesOf(reader: FieldReader, field: number): Generator<FieldReader> {
  while (reader.next()) {
    if (reader.field === field) yield reader.message();
    else reader.skip();
  }
}

/** The kind of a metric, by the number of the field that contains its data points. */
const kinds: Readonly<Record<number, MetricKind>> = {
  5: 'gauge',
  7: 'sum',
  9: 'histogram',
  10: 'exponential histogram',
  11: 'summary',
};
const temporalities: readonly Temporality[] = ['unspecified', 'delta', 'cumulative'];

/** Undefined if the metric has no data. */
function readMetric(reader: FieldReader): OtlpMetric | undefined {
  let [name, description, unit] = ['', '', ''];
  let kind: MetricKind | undefined;
  let data: FieldReader | undefined;
  while (reader.next()) {
    const found = kinds[reader.field];
    if (reader.field === 1) name = reader.text();
    else if (reader.field === 2) description = reader.text();
    else if (reader.field === 3) unit = reader.text();
    else if (found) [kind, data] = [found, reader.message()];
    else reader.skip();
  }
  if (!kind || !data) return undefined;
  const points = messagesOf(data.again(), 1);
  // The temporality comes after the data points, but is needed before they are read.
  let [pointsCount, temporality, isMonotonic] = [0, 0, false];
  while (data.next()) {
    if (data.field === 2) temporality = data.unsigned();
    else if (data.field === 3) isMonotonic = data.unsigned() !== 0;
    else {
      if (data.field === 1) pointsCount++;
      data.skip();
    }
  }
  const hasTemporality = kind !== 'gauge' && kind !== 'summary';
  return {
    name,
    description,
    unit,
    kind: isMonotonic && kind === 'sum' ? 'counter' : kind,
    temporality: hasTemporality ? (temporalities[temporality] ?? 'unspecified') : undefined,
    pointsCount,
    points,
  };
}

/** The bit of `flags` which means that there is no value. */
const noRecordedValue = 1;
const hasValueIn = (flags: number): boolean => flags % 2 !== noRecordedValue;

/** Shared, because most data points have no exemplars. */
const noExemplars: readonly OtlpExemplar[] = [];

/** Adds the exemplar in the current field. */
function withExemplar(known: readonly OtlpExemplar[], reader: FieldReader): readonly OtlpExemplar[] {
  const exemplar = readExemplar(reader.message());
  return exemplar ? [...known, exemplar] : known;
}

export function readNumberPoint(reader: FieldReader): NumberPoint {
  let attributes: FieldReader | undefined;
  let exemplars = noExemplars;
  // OTLP calls a point without a value invalid. It must not become a 0 that the sender never had.
  let [startMs, timeMs, value, flags] = [0, 0, NaN, 0];
  while (reader.next()) {
    if (reader.field === 7) attributes = reader.span(attributes);
    else if (reader.field === 2) startMs = reader.milliseconds();
    else if (reader.field === 3) timeMs = reader.milliseconds();
    else if (reader.field === 4) value = reader.double();
    else if (reader.field === 5) exemplars = withExemplar(exemplars, reader);
    else if (reader.field === 6) value = reader.signedFixed64();
    else if (reader.field === 8) flags = reader.unsigned();
    else reader.skip();
  }
  return { attributes, startMs, timeMs, hasValue: hasValueIn(flags), value, exemplars };
}

export function readHistogramPoint(reader: FieldReader): HistogramPoint {
  let attributes: FieldReader | undefined;
  let exemplars = noExemplars;
  const bucketCounts: number[] = [];
  const bounds: number[] = [];
  let [startMs, timeMs, count, flags] = [0, 0, 0, 0];
  let sum: number | undefined;
  while (reader.next()) {
    if (reader.field === 9) attributes = reader.span(attributes);
    else if (reader.field === 2) startMs = reader.milliseconds();
    else if (reader.field === 3) timeMs = reader.milliseconds();
    else if (reader.field === 4) count = reader.fixed64();
    else if (reader.field === 5) sum = reader.double();
    else if (reader.field === 6) reader.fixed64s(bucketCounts);
    else if (reader.field === 7) reader.doubles(bounds);
    else if (reader.field === 8) exemplars = withExemplar(exemplars, reader);
    else if (reader.field === 10) flags = reader.unsigned();
    else reader.skip();
  }
  return { attributes, startMs, timeMs, hasValue: hasValueIn(flags), count, sum, bucketCounts, bounds, exemplars };
}

export function readExponentialPoint(reader: FieldReader): ExponentialPoint {
  let attributes: FieldReader | undefined;
  let exemplars = noExemplars;
  let [startMs, timeMs, count, scale, zeroCount, zeroThreshold, flags] = [0, 0, 0, 0, 0, 0, 0];
  let sum: number | undefined;
  let positive: DenseBuckets = { offset: 0, counts: [] };
  let negative = positive;
  while (reader.next()) {
    if (reader.field === 1) attributes = reader.span(attributes);
    else if (reader.field === 2) startMs = reader.milliseconds();
    else if (reader.field === 3) timeMs = reader.milliseconds();
    else if (reader.field === 4) count = reader.fixed64();
    else if (reader.field === 5) sum = reader.double();
    else if (reader.field === 6) scale = reader.zigzag();
    else if (reader.field === 7) zeroCount = reader.fixed64();
    else if (reader.field === 8) positive = readBuckets(reader.message());
    else if (reader.field === 9) negative = readBuckets(reader.message());
    else if (reader.field === 10) flags = reader.unsigned();
    else if (reader.field === 14) zeroThreshold = reader.double();
    else if (reader.field === 11) exemplars = withExemplar(exemplars, reader);
    else reader.skip();
  }
  return {
    attributes,
    startMs,
    timeMs,
    hasValue: hasValueIn(flags),
    count,
    sum,
    scale,
    zeroCount,
    zeroThreshold,
    positive,
    negative,
    exemplars,
  };
}

function readBuckets(reader: FieldReader): DenseBuckets {
  const counts: number[] = [];
  let offset = 0;
  while (reader.next()) {
    if (reader.field === 1) offset = reader.zigzag();
    else if (reader.field === 2) reader.varints(counts);
    else reader.skip();
  }
  return { offset, counts };
}

export function readSummaryPoint(reader: FieldReader): SummaryPoint {
  let attributes: FieldReader | undefined;
  const quantiles: { quantile: number; value: number }[] = [];
  let [startMs, timeMs, count, sum, flags] = [0, 0, 0, 0, 0];
  while (reader.next()) {
    if (reader.field === 7) attributes = reader.span(attributes);
    else if (reader.field === 2) startMs = reader.milliseconds();
    else if (reader.field === 3) timeMs = reader.milliseconds();
    else if (reader.field === 4) count = reader.fixed64();
    else if (reader.field === 5) sum = reader.double();
    else if (reader.field === 6) quantiles.push(readQuantile(reader.message()));
    else if (reader.field === 8) flags = reader.unsigned();
    else reader.skip();
  }
  return { attributes, startMs, timeMs, hasValue: hasValueIn(flags), count, sum, quantiles };
}

function readQuantile(reader: FieldReader): { quantile: number; value: number } {
  let [quantile, value] = [0, 0];
  while (reader.next()) {
    if (reader.field === 1) quantile = reader.double();
    else if (reader.field === 2) value = reader.double();
    else reader.skip();
  }
  return { quantile, value };
}

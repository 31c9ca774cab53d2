// Reads type, help and unit of metrics. JavaScript does this, because there is only one entry per metric and minute;
// the wire kernel finds the messages. Remote write 1.0 (prometheus/prompb/types.proto) has one message for each metric
// family. In 2.0 (io.prometheus.write.v2), each series has its own metadata, and the name of the family follows from
// that of the series.
import { ProtobufReader, wireType } from './wire-protobuf.ts';
import { readSymbolLabels, type SymbolTexts } from './wire-symbols.ts';

export interface MetricMetadata {
  readonly metric: string;
  /** One of `metadataTypes`, as in the API. */
  readonly type: string;
  readonly help: string;
  readonly unit: string;
}

/** Names of prometheus.MetricMetadata.MetricType, by value. io.prometheus.write.v2 uses the same values. */
export const metadataTypes: readonly string[] = [
  'unknown',
  'counter',
  'gauge',
  'histogram',
  'gaugehistogram',
  'summary',
  'info',
  'stateset',
];

const field = { type: 1, metric: 2, help: 4, unit: 5 } as const;

/** Undefined if the message is malformed or has no metric name. A request never fails because of its metadata. */
export function parseMetadata(message: Uint8Array): MetricMetadata | undefined {
  const reader = new ProtobufReader(message);
  let metric = '';
  let type = 'unknown';
  let help = '';
  let unit = '';
  while (reader.next()) {
    if (reader.wireType === wireType.varint && reader.field === field.type)
      type = metadataTypes[reader.integer] ?? 'unknown';
    if (reader.wireType !== wireType.bytes) continue;
    if (reader.field === field.metric) metric = reader.text();
    else if (reader.field === field.help) help = reader.text();
    else if (reader.field === field.unit) unit = reader.text();
  }
  return reader.failed || metric === '' ? undefined : { metric, type, help, unit };
}

const seriesFieldMetadata = 5;
const fieldInSeries = { type: 1, help: 3, unit: 4 } as const;

/** Reads the metadata of a TimeSeries message of 2.0. Undefined if it is malformed or has no name. */
export function parseSeriesMetadata(series: Uint8Array, symbols: SymbolTexts): MetricMetadata | undefined {
  const reader = new ProtobufReader(series);
  let content: Uint8Array = new Uint8Array(0);
  while (reader.next()) {
    if (reader.field === seriesFieldMetadata && reader.wireType === wireType.bytes) content = reader.bytes();
  }
  const metadata = new ProtobufReader(content);
  let type = 'unknown';
  let help = '';
  let unit = '';
  while (metadata.next()) {
    if (metadata.wireType !== wireType.varint) continue;
    if (metadata.field === fieldInSeries.type) type = metadataTypes[metadata.integer] ?? 'unknown';
    else if (metadata.field === fieldInSeries.help) help = symbols(metadata.integer);
    else if (metadata.field === fieldInSeries.unit) unit = symbols(metadata.integer);
  }
  if (reader.failed || metadata.failed) return undefined;
  for (const [name, value] of readSymbolLabels(series, symbols)) {
    if (name === '__name__' && value !== '') return { metric: familyName(value, type), type, help, unit };
  }
  return undefined;
}

/** Suffixes that the series of a family add to its name, by type. */
const suffixes: Readonly<Record<string, readonly string[]>> = {
  histogram: ['_bucket', '_count', '_sum'],
  gaugehistogram: ['_bucket', '_gcount', '_gsum'],
  summary: ['_count', '_sum'],
};

/** The name under which the metadata of a series stands. */
export function familyName(metric: string, type: string): string {
  const suffix = suffixes[type]?.find((each) => metric.endsWith(each) && metric.length > each.length);
  return suffix === undefined ? metric : metric.slice(0, -suffix.length);
}

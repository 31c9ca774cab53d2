// Makes samples of an answer in Prometheus's protobuf format. A series is found in the layout by the raw bytes of its labels, so only
// those of a new one are decoded.
import { ByteReader, errorFields, kib, type Steps, TimbalaError } from '../../base/index.ts';
import { metricNameLabel } from '../../model/index.ts';
import { FieldReader } from '../field-reader.ts';
import { boundText, inQuotes, type TextLabels, TextProblem } from '../text/index.ts';
import { nativeOfClassic } from './classic-histogram.ts';
import { descriptionBytesMax, ExposedMetadata } from './metadata.ts';
import { readHistogram, readLabelPairs, readMetric, readScalar, readSummary, readUtf8 } from './protobuf-messages.ts';
import type { ExposedExemplar, ExposedSamples } from './samples.ts';

/** By the value of MetricType: its name, and the field of a Metric that has the content. */
const types = [
  ['counter', 3],
  ['gauge', 2],
  ['summary', 4],
  ['unknown', 5],
  ['histogram', 7],
  ['gaugehistogram', 7],
] as const;
const metricField = 4;
/** One byte of it can become an object, so this bounds the memory of decoding. */
const metricBytesMax = 256 * kib;

/** The kernel has begun. Yields after each sample. Throws TextProblem. */
export function* readProtobuf(body: Uint8Array, samples: ExposedSamples): Steps<ExposedMetadata> {
  const metadata = new ExposedMetadata();
  let place = 'the response is not protobuf';
  try {
    for (const reader = new ByteReader(body); reader.remaining > 0; yield) {
      const family = FieldReader.of(reader.bytes(reader.uvarint()));
      const { name, typeValue, hasMetrics, ...texts } = readHead(family.again());
      if (!hasMetrics) continue;
      place = `at or after the metric ${inQuotes(name)}`;
      const [type, contentField] = types[typeValue] ?? [];
      if (!type || !contentField || name === '') throw new TextProblem('it has no name, or an unknown type');
      metadata.describe(name, { type, ...texts });
      while (family.next()) {
        const metric = family.field === metricField ? family.message() : family.skip();
        if (!metric) continue;
        if (metric.remainingBytes > metricBytesMax) throw new TextProblem('a series has more than 256 KiB');
        yield* addMetric(name, type, readMetric(metric, contentField), samples);
      }
    }
  } catch (error) {
    if (!(error instanceof TextProblem || error instanceof TimbalaError)) throw error;
    throw new TextProblem(`${place}: ${errorFields(error).what}`);
  }
  return metadata;
}

function readHead(reader: FieldReader) {
  const head = { name: '', help: '', unit: '', typeValue: 0, hasMetrics: false };
  while (reader.next()) {
    head.hasMetrics ||= reader.field === metricField;
    if (reader.field === 1) head.name = readUtf8(reader);
    else if (reader.field === 2) head.help = reader.text(descriptionBytesMax);
    else if (reader.field === 3) head.typeValue = reader.unsigned();
    else if (reader.field === 5) head.unit = reader.text(descriptionBytesMax);
    else reader.skip();
  }
  return head;
}

function* addMetric(
  name: string,
  type: (typeof types)[number][0],
  { labels, content, timeMs }: ReturnType<typeof readMetric>,
  samples: ExposedSamples,
): Steps<void> {
  const { kernel, terms } = samples;
  const key = `${type} ${name.length} ${name}${labels?.rawText() ?? ''}`;
  const select = (suffix: string, bound?: number) => {
    kernel.select(`${suffix} ${bound ?? ''} ${key}`);
    return (): TextLabels => [
      [metricNameLabel, name + suffix],
      ...readLabelPairs(labels),
      ...(bound === undefined ? [] : [[type === 'summary' ? 'quantile' : 'le', boundText(String(bound))] as const]),
    ];
  };
  const add = (suffix: string, value: number, bound?: number, exemplar?: ExposedExemplar): void =>
    samples.addFloat(select(suffix, bound), value, timeMs, exemplar);
  if (type === 'summary') {
    const { count, sum, quantiles } = readSummary(content);
    yield add('_count', count);
    yield add('_sum', sum);
    for (const [rank, value] of quantiles) yield add('', value, rank);
  } else if (type === 'histogram' || type === 'gaugehistogram') {
    const isGauge = type === 'gaugehistogram';
    const { classic, native, exemplars } = readHistogram(content, terms.takesNativeHistograms, isGauge);
    if (native || terms.convertsClassicHistograms) {
      const histogram = native ?? nativeOfClassic(classic, isGauge);
      if (!histogram) throw new TextProblem('the counts of a histogram contradict each other');
      yield samples.addHistogram(select(''), histogram, timeMs, exemplars);
      if (!terms.keepsClassicHistograms || (native && classic.buckets.length === 0)) return;
    }
    yield add('_count', classic.count);
    yield add('_sum', classic.sum);
    for (const { upperBound, cumulativeCount, exemplar } of classic.buckets) {
      yield add('_bucket', cumulativeCount, upperBound, exemplar);
      if (upperBound === Infinity) return;
    }
    yield add('_bucket', classic.count, Infinity);
  } else {
    const { value, exemplar } = readScalar(content, type === 'counter');
    yield add('', value, undefined, exemplar);
  }
}

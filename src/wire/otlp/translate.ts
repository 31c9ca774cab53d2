// Translates an OTLP metrics request to remote write 2.0, so that it can be stored like any other write. Names, labels
// and series are the same as in Prometheus 3.17 with the same settings. Invalid data points and metrics are refused one
// by one, and the rest is translated. Unlike in Prometheus, deltas of one series and millisecond are added up.
import { errorText, hasCode, minuteMs } from '../../base/index.ts';
import type { MetricMetadata } from '../../wasm/index.ts';
import { type OtlpRefusalReason, otlpRefusalReasons } from '../otlp-answers.ts';
import type { Attribute } from './attributes.ts';
import { type NativePoint, sumOfHistograms, sumOfNative, sumOfNumbers } from './delta-sums.ts';
import { customHistogramOf, nativeHistogramOf } from './native-histograms.ts';
import type { OtlpExemplar } from './exemplars.ts';
import type { FieldReader } from '../field-reader.ts';
import {
  type DataPoint,
  type HistogramPoint,
  type NumberPoint,
  type ObservedPoint,
  type OtlpMetric,
  readExponentialPoint,
  readHistogramPoint,
  readNumberPoint,
  readResources,
  readSummaryPoint,
  type ResourceMetrics,
  type SummaryPoint,
} from './messages.ts';
import type { LabelCache } from './label-cache.ts';
import { labelName, metadataUnit, metricName } from './names.ts';
import { plainDecimal } from './plain-decimal.ts';
import { RepeatedDeltas } from './repeated-deltas.ts';
import {
  pointLabels,
  type PointLabels,
  scopeLabelsOf,
  type Target,
  targetAttributes,
  targetOf,
  translateLabels,
} from './series-labels.ts';
import { type OwnLabel, SeriesWriter } from './series-writer.ts';

export interface OtlpRefusal {
  readonly reason: OtlpRefusalReason;
  /** The reason, with the name of the first metric that was refused for it. */
  readonly text: string;
  readonly pointsCount: number;
}

export interface OtlpTranslation {
  /** Remote write 2.0 requests as snappy blocks. */
  readonly bodies: readonly Uint8Array<ArrayBuffer>[];
  /** Number of data points in the bodies. */
  readonly pointsCount: number;
  /** At most one for each reason. */
  readonly refusals: readonly OtlpRefusal[];
}

const targetInfo: MetricMetadata = { metric: 'target_info', type: 'gauge', help: 'Target metadata', unit: '' };
/** Half of the time for which a query uses the last sample. */
const targetInfoIntervalMs = 2.5 * minuteMs;
/** A data point without a time counts as one of 1970. This limit prevents a sample for every few minutes since then. */
const targetInfoSamplesMax = 1000;

/**
 * `request`: a protobuf message, not compressed. `bytesMax`: limit for all bodies together. `labels`: a cache with the
 * settings, shared by many requests. Throws WIRE_CORRUPT and WIRE_TOO_LARGE.
 */
export function translateOtlp(request: Uint8Array, bytesMax: number, labels: LabelCache): OtlpTranslation {
  const deltas = new RepeatedDeltas(bytesMax);
  const translate = (): OtlpTranslation => {
    const translator = new Translator(new SeriesWriter(bytesMax), labels, deltas);
    for (const resource of readResources(request)) translator.addResource(resource);
    return translator.finish();
  };
  // No variable keeps the bodies of the first translation in memory during the second.
  const unlessRepeated = (first: OtlpTranslation) => (deltas.findRepeated() ? undefined : first);
  return unlessRepeated(translate()) ?? translate();
}

class Translator {
  readonly #series: SeriesWriter;
  readonly #labels: LabelCache;
  readonly #deltas: RepeatedDeltas;
  readonly #refusals = new Map<OtlpRefusalReason, { text: string; pointsCount: number }>();
  #target: Target = { job: '', instance: '', promoted: [], ofScope: [] };
  /** The earliest data point of the resource. */
  #earliestMs = Number.POSITIVE_INFINITY;
  #latestMs = Number.NEGATIVE_INFINITY;
  #pointsCount = 0;

  constructor(series: SeriesWriter, labels: LabelCache, deltas: RepeatedDeltas) {
    this.#series = series;
    this.#labels = labels;
    this.#deltas = deltas;
  }

  addResource({ attributes, scopes }: ResourceMetrics): void {
    const { settings } = this.#labels;
    this.#target = targetOf(attributes, settings);
    this.#earliestMs = Number.POSITIVE_INFINITY;
    this.#latestMs = Number.NEGATIVE_INFINITY;
    for (const { readScope, metrics } of scopes) {
      if (settings.promotesScope) this.#target = { ...this.#target, ofScope: scopeLabelsOf(readScope(), settings) };
      for (const metric of metrics) this.#addMetric(metric);
    }
    this.#addTargetInfo(attributes);
  }

  finish(): OtlpTranslation {
    this.#deltas.writeHeld();
    return {
      bodies: this.#series.finish(),
      pointsCount: this.#pointsCount,
      refusals: Array.from(this.#refusals, ([reason, refusal]) => ({ reason, ...refusal })),
    };
  }

  #addMetric(metric: OtlpMetric): void {
    const { name, unit, kind, temporality, pointsCount } = metric;
    if (pointsCount === 0) return;
    if (temporality === 'unspecified' || (temporality === 'delta' && !this.#labels.settings.storesDeltas)) {
      return this.#refuse('OTLP_TEMPORALITY', metric, pointsCount, temporalityRemedy[temporality]);
    }
    const translated = metricName(name, unit, kind, this.#labels.settings.translationStrategy);
    if (translated === undefined) {
      return this.#refuse('OTLP_NAME', metric, pointsCount, 'its name has no letter or digit');
    }
    const metadata = {
      metric: translated,
      // No type means deltas. With that of a counter, Grafana would suggest `rate`.
      type: temporality === 'delta' ? 'unknown' : metadataType[kind],
      help: metric.description,
      unit: metadataUnit(unit),
    };
    this.#series.setMetric(metadata);
    const add = this.#adderOf(metric, metadata);
    for (const point of metric.points) {
      try {
        add(point);
        this.#pointsCount++;
      } catch (error) {
        const reason = otlpRefusalReasons.find((each) => hasCode(error, each));
        if (!reason) throw error;
        this.#refuse(reason, metric, 1, errorText(error));
      }
    }
  }

  #refuse(reason: OtlpRefusalReason, { name }: OtlpMetric, pointsCount: number, why: string): void {
    const refusal = this.#refusals.get(reason);
    if (refusal) refusal.pointsCount += pointsCount;
    else this.#refusals.set(reason, { text: `metric ${JSON.stringify(name)}: ${why}`, pointsCount });
  }

  #adderOf({ kind, temporality }: OtlpMetric, metadata: MetricMetadata): (reader: FieldReader) => void {
    const { metric: name } = metadata;
    const isDelta = temporality === 'delta';
    const adder = <Point extends ObservedPoint>(
      type: string,
      read: (reader: FieldReader) => Point,
      sumOf: (points: readonly Point[]) => Point,
      add: (point: Point) => void,
    ): ((reader: FieldReader) => void) => {
      const metric = `${type} ${name}`;
      return (reader) => {
        const point = read(reader);
        const labels = this.#begin(point);
        if (!isDelta) return add(point);
        const write = (points: readonly Point[]): void => {
          const sum = points.length > 1 ? sumOf(points) : (points[0] as Point);
          this.#series.setMetric(metadata);
          this.#series.setPoint(labels, sum.startMs);
          add(sum);
        };
        if (!this.#deltas.holds({ metric, labels, point, write })) add(point);
      };
    };
    switch (kind) {
      case 'histogram':
        if (this.#labels.settings.convertsHistograms) {
          const withNative = (point: HistogramPoint) => ({
            ...point,
            histogram: point.hasValue ? customHistogramOf(point, isDelta) : undefined,
          });
          return adder(
            kind,
            (reader) => withNative(readHistogramPoint(reader)),
            (points) => withNative(sumOfHistograms(points)),
            (point) => this.#addNative(name, point),
          );
        }
        return adder(kind, readHistogramPoint, sumOfHistograms, (point) => this.#addHistogram(name, point));
      case 'exponential histogram':
        return adder(
          kind,
          (reader) => readNativePoint(reader, isDelta),
          sumOfNative,
          (point) => this.#addNative(name, point),
        );
      case 'summary':
        return (reader) => this.#addSummary(name, readSummaryPoint(reader));
      default:
        return adder('number', readNumberPoint, sumOfNumbers, (point) => this.#addNumber(name, point));
    }
  }

  /** Sets the labels and the start for the following series of this data point. Throws OTLP_NAME. */
  #begin({ attributes, startMs, timeMs }: DataPoint): PointLabels {
    const labels = this.#labels.labelsOf(attributes, this.#target);
    this.#series.setPoint(labels, startMs);
    this.#earliestMs = Math.min(this.#earliestMs, timeMs);
    this.#latestMs = Math.max(this.#latestMs, timeMs);
    return labels;
  }

  #addNumber(name: string, { timeMs, hasValue, value, exemplars }: NumberPoint): void {
    this.#series.addSample(name, timeMs, hasValue ? value : undefined, undefined, exemplars);
  }

  #addHistogram(name: string, point: HistogramPoint): void {
    const { timeMs, hasValue, count, sum, bucketCounts, bounds } = point;
    let { exemplars } = point;
    const add = (metric: string, value: number, own?: OwnLabel, examples?: readonly OtlpExemplar[]): void =>
      this.#series.addSample(metric, timeMs, hasValue ? value : undefined, own, examples);
    if (sum !== undefined) add(`${name}_sum`, sum);
    add(`${name}_count`, count);
    let cumulativeCount = 0;
    for (const [i, bound] of bounds.entries()) {
      if (i === bucketCounts.length) break;
      cumulativeCount += bucketCounts[i] as number;
      if (bound === Number.POSITIVE_INFINITY) continue;
      const inBucket = exemplars.filter(({ value }) => value <= bound);
      if (inBucket.length > 0) exemplars = exemplars.filter(({ value }) => !(value <= bound));
      add(`${name}_bucket`, cumulativeCount, ['le', plainDecimal(bound)], inBucket);
    }
    add(`${name}_bucket`, count, ['le', '+Inf'], exemplars);
  }

  #addNative(name: string, { timeMs, histogram, exemplars }: NativePoint): void {
    if (histogram) this.#series.addHistogram(name, timeMs, histogram, exemplars);
    // All kinds of series have the same stale marker.
    else this.#series.addSample(name, timeMs, undefined);
  }

  #addSummary(name: string, point: SummaryPoint): void {
    const { timeMs, hasValue, count, sum, quantiles } = point;
    this.#begin(point);
    this.#series.addSample(`${name}_sum`, timeMs, hasValue ? sum : undefined);
    this.#series.addSample(`${name}_count`, timeMs, hasValue ? count : undefined);
    for (const { quantile, value } of quantiles) {
      this.#series.addSample(name, timeMs, hasValue ? value : undefined, ['quantile', plainDecimal(quantile)]);
    }
  }

  /** Adds `target_info`, which holds the other attributes of the resource, for the time of its data points. */
  #addTargetInfo(attributes: readonly Attribute[]): void {
    // Here, an attribute without a valid label name can be left out. In other series, this could make two series equal.
    const { settings } = this.#labels;
    const named = attributes.filter(({ key }) => labelName(key, settings) !== undefined);
    const shown = settings.keepsIdentifyingAttributes
      ? named
      : named.filter(({ key }) => !targetAttributes.includes(key));
    if (shown.length === 0 || this.#latestMs < this.#earliestMs) return;
    const labels = translateLabels(shown, { ...this.#target, promoted: [], ofScope: [] }, settings);
    if (!labels.get('job') && !labels.get('instance')) return;
    this.#series.setMetric(targetInfo);
    this.#series.setPoint(pointLabels(labels), 0);
    const samplesCount = Math.ceil((this.#latestMs - this.#earliestMs) / targetInfoIntervalMs);
    for (let i = Math.max(0, samplesCount - targetInfoSamplesMax); i < samplesCount; i++) {
      this.#series.addSample(targetInfo.metric, this.#earliestMs + i * targetInfoIntervalMs, 1);
    }
    this.#series.addSample(targetInfo.metric, this.#latestMs, 1);
  }
}

/** Throws HISTOGRAM_INVALID. */
function readNativePoint(reader: FieldReader, isDelta: boolean): NativePoint {
  const point = readExponentialPoint(reader);
  const { attributes, timeMs, startMs, hasValue, exemplars } = point;
  const histogram = hasValue ? nativeHistogramOf(point, isDelta) : undefined;
  return { attributes, timeMs, startMs, hasValue, exemplars, histogram };
}

const temporalityRemedy = {
  delta:
    'it has delta temporality, but only cumulative values are stored. Let the SDK send cumulative ones, add the processor ' +
    'deltatocumulative to the collector, or start the nodes with --otlp-native-delta-ingestion=on',
  unspecified: 'it does not say whether its values are cumulative or deltas',
};

const metadataType = {
  gauge: 'gauge',
  sum: 'gauge',
  counter: 'counter',
  histogram: 'histogram',
  'exponential histogram': 'histogram',
  summary: 'summary',
};

// /federate: the latest sample of each matching series, for a Prometheus that scrapes it. As in Prometheus, samples are
// valid for five minutes, and series that have ended are left out. Series without the label `instance` get an empty
// one. Otherwise, a Prometheus with `honor_labels` would add its own.
import { type Check, mapChecked, minuteMs, sortChecked } from '../base/index.ts';
import {
  compareUtf8,
  customBoundsSchema,
  decodeHistogram,
  Labels,
  metricNameLabel,
  SampleBuffer,
} from '../model/index.ts';
import type { QueryControl, SelectedSeries } from '../promql/index.ts';
import type * as PromqlNumbers from '../promql/numbers/index.ts';
import {
  classicBuckets,
  encodeMetricFamily,
  type FamilyHistogram,
  type FamilyMetric,
  isClassicMetricName,
  type MetricFamilyType,
  quoteText,
  seriesText,
} from '../wire/index.ts';
import { type AnswerChunks, type ApiCall, completeness, type QueryContext } from './call.ts';
import { withoutParameterName } from './discovery.ts';
import { chooseExposition, escapeName, type ExpositionFormat } from './exposition-format.ts';
import { ChunkWriter } from './chunk-writer.ts';

const lookbackMs = 5 * minuteMs;
/** Approximate memory of a series' labels and value. The storage has the text of the labels anyway. */
const seriesBytes = 200;

interface LatestSample extends Pick<FamilyMetric, 'timeMs' | 'value'> {
  readonly name: string;
  readonly labels: Labels;
  readonly type: MetricFamilyType;
}

interface Family {
  readonly name: string;
  readonly type: MetricFamilyType;
  readonly metrics: readonly FamilyMetric[];
}

export async function answerFederate(
  context: QueryContext,
  call: ApiCall,
): Promise<{ readonly chunks: AnswerChunks; readonly headers: Readonly<Record<string, string>> }> {
  call.parameters.checkForm();
  const format = chooseExposition(call.acceptHeader);
  const control = call.control(undefined);
  const check = (): void => control.check();
  const found = withLabels(await latestSamples(context, call, control), new Labels(call.federatedLabels ?? []), check);
  // Throws if the client demands a complete answer. Otherwise missing samples can't be told: the format has no warnings.
  completeness(context, call);
  const families = familiesOf(found, format, check);
  const chunks = format.kind === 'text' ? textChunks(families, context.numbers) : protobufChunks(families);
  return { chunks, headers: { 'content-type': format.contentType, vary: 'accept, accept-encoding' } };
}

async function latestSamples(context: QueryContext, call: ApiCall, control: QueryControl): Promise<LatestSample[]> {
  const range = { startMs: call.nowMs - lookbackMs, endMs: call.nowMs };
  const requests = call.parameters.all('match[]').map((text) => {
    try {
      return { ...range, matchers: context.parse.parseSelector(text) };
    } catch (error) {
      throw withoutParameterName(error);
    }
  });
  const samples = new SampleBuffer(256, (additional) => control.addBytes(16 * additional));
  /** By labels, because several selectors may match the same series. */
  const found = new Map<string, LatestSample | undefined>();
  for (const { series } of await context.view.select(requests, control)) {
    for (const each of series) {
      control.check();
      if (found.has(each.labels.key())) continue;
      const latest = latestOf(each, samples);
      control.countRead?.(samples.count + (samples.histograms?.timestampsMs.length ?? 0));
      control.addBytes(seriesBytes);
      found.set(each.labels.key(), latest);
    }
  }
  return [...found.values()].filter((latest) => latest !== undefined);
}

/** A series that was stored with these labels, and goes on without them, is one. Its newer sample counts. */
function withLabels(found: LatestSample[], added: Labels, check: Check): LatestSample[] {
  if (added.size === 0) return found;
  const label = (each: LatestSample): LatestSample => ({
    ...each,
    labels: Labels.of([...added.entries(), ...each.labels.entries()]),
  });
  const oldestFirst = sortChecked(mapChecked(found, label, check), (a, b) => a.timeMs - b.timeMs, check);
  return [...new Map(mapChecked(oldestFirst, (each) => [each.labels.key(), each] as const, check)).values()];
}

/** Undefined if there is no sample, if the series has ended, or if it has no name. */
function latestOf(series: SelectedSeries, samples: SampleBuffer): LatestSample | undefined {
  const { labels } = series;
  const name = labels.metricName;
  if (name === '') return undefined;
  series.read(samples);
  const last = samples.count - 1;
  const floatMs = samples.timestampsMs[last] ?? Number.NEGATIVE_INFINITY;
  const histogramMs = samples.histograms?.timestampsMs.at(-1) ?? Number.NEGATIVE_INFINITY;
  if (histogramMs > floatMs) {
    const histogram = decodeHistogram(samples.histograms?.encoded.at(-1) as Uint8Array);
    const type = histogram.isGauge ? 'gauge histogram' : 'histogram';
    return { name, labels, type, timeMs: histogramMs, value: histogram };
  }
  if (last < 0 || samples.isStale(last)) return undefined;
  return { name, labels, type: 'untyped', timeMs: floatMs, value: samples.values[last] as number };
}

/** Sorted by name. If floats and histograms have the same name, each kind gets a family. */
function familiesOf(found: LatestSample[], { kind, escaping }: ExpositionFormat, check: Check): Family[] {
  // The text format has no native histograms. Those with custom bounds become classic ones.
  const shown = found.filter(
    ({ value }) => kind === 'protobuf' || typeof value === 'number' || value.schema === customBoundsSchema,
  );
  sortChecked(
    shown,
    (a, b) => compareUtf8(a.name, b.name) || compareUtf8(a.type, b.type) || Labels.compare(a.labels, b.labels),
    check,
  );
  const families: { name: string; type: MetricFamilyType; stored: string; metrics: FamilyMetric[] }[] = [];
  for (const { name, labels, type, timeMs, value } of shown) {
    check();
    let family = families.at(-1);
    if (family?.stored !== name || family.type !== type) {
      family = { name: escapeName(name, escaping), type, stored: name, metrics: [] };
      families.push(family);
    }
    const texts = labels
      .entries()
      .filter(([label]) => label !== metricNameLabel)
      .flatMap(([label, text]) => [escapeName(label, escaping), text]);
    if (!labels.has('instance')) texts.push('instance', '');
    family.metrics.push({ labels: texts, timeMs, value });
  }
  return families;
}

function* protobufChunks(families: readonly Family[]): Generator<Uint8Array<ArrayBuffer>> {
  const writer = new ChunkWriter();
  for (const { name, type, metrics } of families) {
    writer.write(encodeMetricFamily(name, type, metrics));
    if (writer.isFull) yield writer.take();
  }
  yield writer.finish();
}

function* textChunks(
  families: readonly Family[],
  numbers: Pick<typeof PromqlNumbers, 'formatGeneral'>,
): Generator<Uint8Array<ArrayBuffer>> {
  const writer = new ChunkWriter();
  const numberText = (value: number): string => (value === 0 ? '0' : numbers.formatGeneral(value));
  for (const { name, type, metrics } of families) {
    writer.text(
      `# TYPE ${isClassicMetricName(name) ? name : quoteText(name)} ${type === 'untyped' ? 'untyped' : 'histogram'}\n`,
    );
    for (const { labels, timeMs, value } of metrics) {
      const line = (suffix: string, shown: readonly string[], each: number): void =>
        writer.text(`${seriesText(name + suffix, shown)} ${numberText(each)} ${timeMs}\n`);
      if (typeof value === 'number') line('', labels, value);
      else writeHistogram(value, labels, numberText, line);
      if (writer.isFull) yield writer.take();
    }
  }
  yield writer.finish();
}

function writeHistogram(
  histogram: FamilyHistogram,
  labels: readonly string[],
  numberText: (value: number) => string,
  line: (suffix: string, labels: readonly string[], value: number) => void,
): void {
  for (const { upperBound, cumulativeCount } of classicBuckets(histogram)) {
    line('_bucket', [...labels, 'le', numberText(upperBound)], cumulativeCount);
  }
  line('_bucket', [...labels, 'le', '+Inf'], histogram.count);
  line('_sum', labels, histogram.sum);
  line('_count', labels, histogram.count);
}

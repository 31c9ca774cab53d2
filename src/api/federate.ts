// /federate: the latest sample of each matching series, for a Prometheus that scrapes it. As in Prometheus, samples are
// valid for five minutes, and series that have ended are left out. Series without the label `instance` get an empty
// one. Otherwise, a Prometheus with `honor_labels` would add its own.
//
// An answer holds only the stored labels and one sample of each series. External labels, escaped names and decoded histograms exist only
// while their series is written.
import { type Check, minuteMs, sortChecked } from '../base/index.ts';
import {
  compareUtf8,
  customBoundsSchema,
  decodeHistogram,
  Labels,
  LabelsSet,
  type Matcher,
  metricNameLabel,
  SampleBuffer,
} from '../model/index.ts';
import type { QueryControl, SelectedSeries, TimeRange } from '../promql/index.ts';
import type * as PromqlNumbers from '../promql/numbers/index.ts';
import {
  classicBuckets,
  encodeMetricFamily,
  type FamilyHistogram,
  type FamilyMetric,
  isClassicMetricName,
  labelNameText,
  type MetricFamilyType,
  quoteText,
} from '../wire/index.ts';
import { type AnswerChunks, type ApiCall, completeness, type QueryContext } from './call.ts';
import { anySelectorsParameter } from './discovery.ts';
import { chooseExposition, escapeName, type ExpositionFormat } from './exposition-format.ts';
import { ChunkWriter, labelsWriter } from './chunk-writer.ts';

const lookbackMs = 5 * minuteMs;
/** Memory of a `LatestSample` and of its places in lists. The selection has counted the labels. */
const seriesBytes = 200;
/** Memory of an encoded histogram besides its bytes. */
const histogramBytes = 200;

interface LatestSample {
  readonly name: string;
  /** As stored. */
  readonly labels: Labels;
  readonly type: MetricFamilyType;
  readonly timeMs: number;
  /** A float, or an encoded histogram. */
  readonly value: number | Uint8Array;
  /** The text format has no native histograms. Those with custom bounds become classic ones. */
  readonly hasText: boolean;
}

interface Family {
  readonly name: string;
  readonly type: MetricFamilyType;
  metrics(): Iterable<FamilyMetric>;
}

export async function answerFederate(
  context: QueryContext,
  call: ApiCall,
): Promise<{ readonly chunks: AnswerChunks; readonly headers: Readonly<Record<string, string>> }> {
  call.parameters.checkForm();
  const format = chooseExposition(call.acceptHeader);
  const control = call.control(undefined);
  const check = (): void => control.check();
  const added = new Labels(call.federatedLabels ?? []);
  const selectors = anySelectorsParameter(context.parse, call.parameters);
  const latest = await latestSamples(context, selectors, call.nowMs, control);
  // One selection is sorted and distinct already.
  const found = selectors.length === 1 && added.size === 0 ? latest : distinct(latest, added, check);
  // Throws if the client demands a complete answer. Otherwise missing samples can't be told: the format has no warnings.
  completeness(context, call);
  const families = familiesOf(found, added, format, check);
  const chunks = format.kind === 'text' ? textChunks(families, context.numbers) : protobufChunks(families);
  return { chunks, headers: { 'content-type': format.contentType, vary: 'accept, accept-encoding' } };
}

async function latestSamples(
  context: QueryContext,
  selectors: readonly (readonly Matcher[])[],
  nowMs: number,
  control: QueryControl,
): Promise<LatestSample[]> {
  const range = { startMs: nowMs - lookbackMs, endMs: nowMs };
  const requests = selectors.map((matchers) => ({ ...range, matchers }));
  const samples = new SampleBuffer(256, (additional) => control.addBytes(16 * additional));
  const found: LatestSample[] = [];
  // Several selectors may match the same series.
  const seen = new LabelsSet();
  for (const { series } of await context.view.select(requests, control)) {
    for (const each of series) {
      control.check();
      if (requests.length > 1 && !seen.add(each.labels)) continue;
      const latest = latestOf(each, range, samples);
      control.countRead?.(samples.count + (samples.histograms?.timestampsMs.length ?? 0));
      control.addBytes(seriesBytes + (typeof latest?.value === 'object' ? histogramBytes + latest.value.length : 0));
      if (latest) found.push(latest);
    }
  }
  return found;
}

/** Sorted by labels. A series that was stored with the `added` labels, and goes on without them, is one. Its newer sample counts. */
function distinct(found: LatestSample[], added: Labels, check: Check): LatestSample[] {
  const compare = (a: LatestSample, b: LatestSample): number => compareWithout(added, a.labels, b.labels);
  sortChecked(found, (a, b) => compare(a, b) || a.timeMs - b.timeMs, check);
  return found.filter((each, index) => {
    check();
    const next = found[index + 1];
    return !next || compare(each, next) !== 0;
  });
}

/** Like `Labels.compare` for label sets without the pairs of `ignored`, but it copies neither. */
function compareWithout(ignored: Labels, { pairs: a }: Labels, { pairs: b }: Labels): number {
  for (let inA = 0, inB = 0; inA < a.length || inB < b.length;) {
    if (a[inA] === b[inB] && a[inA + 1] === b[inB + 1]) {
      inA += 2;
      inB += 2;
    } else if (hasPair(ignored, a, inA)) inA += 2;
    else if (hasPair(ignored, b, inB)) inB += 2;
    else if (a[inA] === b[inB]) return compareUtf8(a[inA + 1] as string, b[inB + 1] as string);
    else return compareUtf8(a[inA] ?? '', b[inB] ?? '');
  }
  return 0;
}

const hasPair = (labels: Labels, pairs: readonly string[], at: number): boolean =>
  at < pairs.length && labels.get(pairs[at] as string) === pairs[at + 1];

/** Undefined if there is no sample, if the series has ended, or if it has no name. */
function latestOf(series: SelectedSeries, range: TimeRange, samples: SampleBuffer): LatestSample | undefined {
  const { labels } = series;
  const name = labels.metricName;
  if (name === '') return undefined;
  series.read(samples, range, 'last');
  const last = samples.count - 1;
  const floatMs = samples.timestampsMs[last] ?? Number.NEGATIVE_INFINITY;
  const histogramMs = samples.histograms?.timestampsMs.at(-1) ?? Number.NEGATIVE_INFINITY;
  if (histogramMs > floatMs) {
    // A copy, because a view would keep the buffer of all samples.
    const value = Uint8Array.from(samples.histograms?.encoded.at(-1) as Uint8Array);
    const { isGauge, schema } = decodeHistogram(value);
    const type = isGauge ? 'gauge histogram' : 'histogram';
    return { name, labels, type, timeMs: histogramMs, value, hasText: schema === customBoundsSchema };
  }
  if (last < 0 || samples.isStale(last)) return undefined;
  return { name, labels, type: 'untyped', timeMs: floatMs, value: samples.values[last] as number, hasText: true };
}

/** Sorted by name. If floats and histograms have the same name, each kind gets a family. */
function familiesOf(
  found: readonly LatestSample[],
  added: Labels,
  { kind, escaping }: ExpositionFormat,
  check: Check,
): Iterable<Family> {
  const compare = (a: LatestSample, b: LatestSample): number =>
    a.name === b.name && a.type === b.type ? 0 : compareUtf8(a.name, b.name) || compareUtf8(a.type, b.type);
  const shown = found.filter(({ hasText }) => hasText || kind === 'protobuf');
  sortChecked(shown, compare, check);
  const known: string[] = [];
  const texts: string[] = [];
  // Neighbours mostly have the same label names at the same places.
  const escapedAt = (name: string, at: number): string => {
    if (known[at] !== name) [known[at], texts[at]] = [name, escapeName(name, escaping)];
    return texts[at] as string;
  };
  return runsOf(shown, compare).map((run) => ({
    name: escapeName(run[0].name, escaping),
    type: run[0].type,
    metrics: () => run.values().map((each) => metricOf(each, added, escapedAt)),
  }));
}

/** The runs of equal items in a sorted list. */
function* runsOf<Item>(sorted: readonly Item[], compare: (a: Item, b: Item) => number): Generator<[Item, ...Item[]]> {
  let run: [Item, ...Item[]] | undefined;
  for (const item of sorted) {
    if (run && compare(run[0], item) === 0) run.push(item);
    else {
      if (run) yield run;
      run = [item];
    }
  }
  if (run) yield run;
}

function metricOf(
  { labels, timeMs, value }: LatestSample,
  added: Labels,
  escapedAt: (name: string, at: number) => string,
): FamilyMetric {
  let whole = labels;
  for (let i = 0; i < added.pairs.length; i += 2) {
    const name = added.pairs[i] as string;
    if (!whole.has(name)) whole = whole.with(name, added.pairs[i + 1] as string);
  }
  const { pairs } = whole;
  const texts: string[] = [];
  for (let i = 0; i < pairs.length; i += 2)
    if (pairs[i] !== metricNameLabel)
      texts.push(escapedAt(pairs[i] as string, texts.length / 2), pairs[i + 1] as string);
  if (!whole.has('instance')) texts.push('instance', '');
  return { labels: texts, timeMs, value: typeof value === 'number' ? value : shownHistogram(value) };
}

/**
 * The count of a recorded `sum(rate(…))` is rounded apart from its buckets, and can be a little below their sum. As a classic histogram, it
 * would have a negative bucket of +Inf, and the scraper would refuse it.
 */
function shownHistogram(encoded: Uint8Array): FamilyHistogram {
  const histogram = decodeHistogram(encoded);
  if (histogram.schema !== customBoundsSchema) return histogram;
  const bucketsCount = histogram.positive.counts.reduce((sum, count) => sum + count, 0);
  return bucketsCount > histogram.count ? { ...histogram, count: bucketsCount } : histogram;
}

function* protobufChunks(families: Iterable<Family>): Generator<Uint8Array<ArrayBuffer>> {
  const writer = new ChunkWriter();
  for (const { name, type, metrics } of families) {
    for (const piece of encodeMetricFamily(name, type, metrics)) {
      writer.write(piece);
      if (writer.isFull) yield writer.take();
    }
  }
  yield writer.finish();
}

function* textChunks(
  families: Iterable<Family>,
  numbers: Pick<typeof PromqlNumbers, 'formatGeneral'>,
): Generator<Uint8Array<ArrayBuffer>> {
  const writer = new ChunkWriter();
  const numberText = (value: number): string => (value === 0 ? '0' : numbers.formatGeneral(value));
  const writeLabels = labelsWriter(writer, labelNameText, quoteText);
  for (const { name, type, metrics } of families) {
    const isClassic = isClassicMetricName(name);
    writer.text(`# TYPE ${isClassic ? name : quoteText(name)} ${type === 'untyped' ? 'untyped' : 'histogram'}\n`);
    for (const { labels, timeMs, value } of metrics()) {
      // Every series has at least the label `instance`.
      const line = (suffix: string, shown: readonly string[], each: number): void => {
        writer.text(isClassic ? `${name}${suffix}{` : `{${quoteText(name + suffix)},`);
        writeLabels(shown);
        writer.text(`} ${numberText(each)} ${timeMs}\n`);
      };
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

// Makes requests of remote write from the samples of a text, in which series may alternate. It collects the samples of
// each series, so that a request contains the labels only once. Its memory does not grow with the text.
import { kib, mib } from '../../base/index.ts';
import { Labels, metricNameLabel } from '../../model/index.ts';
import type { MetricMetadata } from '../../wasm/index.ts';
import { encodeWriteRequest } from '../remote-write-encoder.ts';
import { wrapSnappy } from '../snappy.ts';
import { encodeExemplarMessage, encodeLabelFields, WriteRequestBuilder } from '../write-request-builder.ts';
import { shortened, TextProblem } from './problem.ts';
import type { TextLabels } from './series-parser.ts';

/** Limits of a request: its samples, and the size of its labels, exemplars and metadata. */
const samplesMax = 50_000;
const labelsBytesMax = 2 * mib;
/** Memory for the series that are kept to be found by their text, and what each takes beside its labels. */
const knownBytesMax = 48 * mib;
const seriesBytes = 400;
/** Number of series whose names are kept, as examples for the user. */
const namedMax = 100;

/** Limits of a node (docs/formats/labels.md). */
const limits = { labels: 256, nameBytes: 1_024, valueBytes: 65_536, allBytes: 131_072, bytesPerLabel: 6 };

/** A series to which samples can be added, until the end of the import. */
export class ImportedSeries {
  readonly labelFields: Uint8Array;
  /** Name for messages. Only set for the first series. */
  readonly name: string;
  /** Number of the last request with this series, and the index of the series in it. */
  request = -1;
  place = 0;
  /** The time of the last sample. */
  lastMs = Number.NaN;
  /** For the listener of `onSample`. */
  hash: readonly number[] | undefined;

  constructor(labelFields: Uint8Array, name: string) {
    this.labelFields = labelFields;
    this.name = name;
  }
}

export interface SendingOptions {
  /** Labels that each series gets. One that has such a label keeps its own value, unless `replacesLabels`. */
  readonly labels: TextLabels;
  readonly replacesLabels?: boolean;
  /** Changes the labels of a series last. */
  readonly relabel?: ((labels: Labels) => Labels) | undefined;
  /** The samples of one request, if fewer than usual. */
  readonly samplesMax?: number;
  /** Takes the body of a request. Resolves when another one may be sent. */
  readonly send: (body: Uint8Array<ArrayBuffer>) => Promise<void>;
  /** Gets each sample, with the bits of its value. */
  readonly onSample?: (series: ImportedSeries, timeMs: number, high: number, low: number) => void;
}

export class SampleSender {
  /** Number of all samples so far. */
  samplesCount = 0;
  /** The first sample as text, to show to the user. */
  example = '';
  readonly #options: SendingOptions;
  readonly #builder = new WriteRequestBuilder();
  readonly #known = new Map<string, ImportedSeries>();
  #knownBytes = 0;
  #seriesCount = 0;
  #lastText = '';
  #last: ImportedSeries | undefined;
  // The samples of the next request, in the order of the file.
  #request = 0;
  #series: ImportedSeries[] = [];
  #counts: number[] = [];
  #labelsBytes = 0;
  #count = 0;
  #exemplars: { readonly series: ImportedSeries; readonly message: Uint8Array }[] = [];
  readonly #metadata = new Map<string, MetricMetadata>();
  #places = new Uint32Array(kib);
  #timesMs = new Float64Array(kib);
  #values = new Float64Array(kib);
  #halves = new Uint32Array(this.#values.buffer);

  constructor(options: SendingOptions) {
    this.#options = options;
  }

  /** True if the labels that each series gets include a metric name. */
  get addsName(): boolean {
    return this.#options.labels.some(([name]) => name === metricNameLabel);
  }

  /** The series that `seriesOf` returned for this text. Undefined if there is none. */
  knownSeries(text: string): ImportedSeries | undefined {
    // Neighbouring samples often belong to the same series, and a comparison is faster than a look-up.
    if (text !== this.#lastText) {
      this.#last = this.#known.get(text);
      this.#lastText = text;
    }
    return this.#last;
  }

  /**
   * The series with the text `text`. `read` parses its labels, and is called only if the series is not cached. Throws
   * TextProblem.
   */
  seriesOf(text: string, read: (text: string) => TextLabels): ImportedSeries {
    const known = this.knownSeries(text);
    if (known) return known;
    const series = this.newSeries(read(text));
    if (this.#knownBytes >= knownBytesMax) this.forgetSeries();
    this.#knownBytes += seriesBytes + text.length + series.labelFields.length;
    // A copy, because a substring would keep the whole text in memory.
    this.#known.set(Buffer.from(text).toString(), series);
    this.#last = series;
    return series;
  }

  /** A series that the caller keeps itself. Throws TextProblem. */
  newSeries(read: TextLabels): ImportedSeries {
    const checked = checkedLabels(read, this.#options);
    const labels = this.#options.relabel?.(checked) ?? checked;
    return new ImportedSeries(
      encodeLabelFields(labels.entries()),
      this.#seriesCount++ < namedMax ? labels.toString() : '',
    );
  }

  /** `seriesOf` reads each text again. Series that it has returned stay valid. */
  forgetSeries(): void {
    this.#known.clear();
    this.#knownBytes = 0;
    this.#last = undefined;
  }

  /** `value` must not be a NaN, because a number may lose its bits. */
  add(series: ImportedSeries, timeMs: number, value: number): void {
    const at = this.#takePlace(series, timeMs);
    this.#values[at] = value;
    this.#options.onSample?.(series, timeMs, this.#halves[2 * at + 1] as number, this.#halves[2 * at] as number);
  }

  addBits(series: ImportedSeries, timeMs: number, high: number, low: number): void {
    const at = this.#takePlace(series, timeMs);
    this.#halves[2 * at] = low;
    this.#halves[2 * at + 1] = high;
    this.#options.onSample?.(series, timeMs, high, low);
  }

  /** Replaces what was said about this metric since the last request. */
  describe(metadata: MetricMetadata): void {
    this.#metadata.set(metadata.metric, metadata);
    // A character takes up to 3 bytes, and the fields take some more.
    this.#labelsBytes += 3 * (metadata.metric.length + metadata.help.length + metadata.unit.length) + 32;
  }

  /** The series must have a sample already. */
  addExemplar(series: ImportedSeries, timeMs: number, value: number, labels: TextLabels): void {
    const message = encodeExemplarMessage(labels, value, timeMs);
    this.#exemplars.push({ series, message });
    this.#labelsBytes += series.labelFields.length + message.length;
  }

  #takePlace(series: ImportedSeries, timeMs: number): number {
    if (series.request !== this.#request) {
      series.request = this.#request;
      series.place = this.#series.length;
      this.#series.push(series);
      this.#counts.push(0);
      this.#labelsBytes += series.labelFields.length;
    }
    const at = this.#count++;
    if (at === this.#timesMs.length) this.#grow();
    (this.#counts[series.place] as number)++;
    this.#places[at] = series.place;
    this.#timesMs[at] = series.lastMs = timeMs;
    return at;
  }

  #grow(): void {
    const length = 2 * this.#timesMs.length;
    const places = this.#places;
    const timesMs = this.#timesMs;
    const halves = this.#halves;
    this.#places = new Uint32Array(length);
    this.#places.set(places);
    this.#timesMs = new Float64Array(length);
    this.#timesMs.set(timesMs);
    this.#values = new Float64Array(length);
    this.#halves = new Uint32Array(this.#values.buffer);
    this.#halves.set(halves);
  }

  /** If true, call `flush`. */
  get isFull(): boolean {
    return this.#count >= (this.#options.samplesMax ?? samplesMax) || this.#labelsBytes >= labelsBytesMax;
  }

  /** Sends the collected samples. Resolves when more can be added. Throws the errors of sending. */
  async flush(): Promise<void> {
    const count = this.#count;
    if (count === 0 && this.#metadata.size === 0) return;
    const name = this.#series[0]?.name ?? '';
    if (this.samplesCount === 0 && name !== '') {
      const time = new Date(this.#timesMs[0] as number).toISOString();
      this.example = `${name} ${this.#values[0]} at ${time}`;
    }
    const timesMs = new Float64Array(count);
    const values = new Float64Array(count);
    const halves = new Uint32Array(values.buffer);
    const ends: number[] = [];
    let end = 0;
    for (const seriesCount of this.#counts) {
      ends.push(end);
      end += seriesCount;
    }
    for (let from = 0; from < count; from++) {
      const place = this.#places[from] as number;
      const to = ends[place] as number;
      ends[place] = to + 1;
      timesMs[to] = this.#timesMs[from] as number;
      halves[2 * to] = this.#halves[2 * from] as number;
      halves[2 * to + 1] = this.#halves[2 * from + 1] as number;
    }
    let first = 0;
    for (const [place, { labelFields }] of this.#series.entries()) {
      this.#builder.addSeries(labelFields, timesMs, values, first, ends[place]);
      first = ends[place] as number;
    }
    for (const { series, message } of this.#exemplars) this.#builder.addExemplar(series.labelFields, message);
    this.#exemplars = [];
    this.samplesCount += count;
    this.#request++;
    this.#series = [];
    this.#counts = [];
    this.#labelsBytes = 0;
    this.#count = 0;
    let message: Uint8Array = this.#builder.take();
    // Two protobuf messages in a row are one message with the fields of both.
    if (this.#metadata.size > 0) message = Buffer.concat([message, encodeWriteRequest([], this.#metadata.values())]);
    this.#metadata.clear();
    await this.#options.send(wrapSnappy(message));
  }
}

/** Throws TextProblem. */
export function checkedLabels(
  read: TextLabels,
  { labels: added, replacesLabels }: Pick<SendingOptions, 'labels' | 'replacesLabels'>,
): Labels {
  const names = new Set(read.map(([name]) => name));
  if (names.size < read.length) throw new TextProblem('a label is there twice');
  if (names.has('')) throw new TextProblem('a label has no name');
  const labels = Labels.of(replacesLabels ? [...read, ...added] : [...added, ...read]);
  if (labels.metricName === '') {
    throw new TextProblem('a series has no metric name', `name it: --label=${metricNameLabel}=METRIC`);
  }
  const refuse = (what: string): TextProblem => new TextProblem(`${what}, more than a node stores`);
  if (labels.size > limits.labels) throw refuse(`a series has ${labels.size} labels`);
  let allBytes = 0;
  for (const [name, value] of labels.entries()) {
    if (!name.isWellFormed() || !value.isWellFormed())
      throw new TextProblem(`the label ${shortened(name)} is not valid Unicode`);
    const nameBytes = Buffer.byteLength(name);
    const valueBytes = Buffer.byteLength(value);
    if (nameBytes > limits.nameBytes) throw refuse(`the name of a label has ${nameBytes} bytes`);
    if (valueBytes > limits.valueBytes) throw refuse(`the label ${shortened(name)} has ${valueBytes} bytes`);
    allBytes += nameBytes + valueBytes + limits.bytesPerLabel;
  }
  if (allBytes > limits.allBytes) throw refuse(`the labels of a series have ${allBytes} bytes`);
  return labels;
}

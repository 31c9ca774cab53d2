// Takes apart a remote write request that one of our builders has made, so that a command can send it in smaller ones, or compare it with
// what a node has stored. The results of remote read have the same form as a request of version 1.0.
import { ByteWriter, utf8Text } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import type { WriteVersion } from '../wasm/index.ts';
import { FieldReader } from './field-reader.ts';
import { writeBytes } from './field-writer.ts';
import { fieldsOfVersion, histogramFields, requestFields, sampleFields, seriesFields } from './remote-write-fields.ts';
import { encodeLabelFields } from './write-request-builder.ts';

/** Both versions have these numbers. */
const labelsField = seriesFields.references;
const sampleField = seriesFields.sample;
/** The bits of a stale marker, as the value of a float or the sum of a histogram. */
const staleBits = '\x02\0\0\0\0\0\xf0\x7f';

export interface RequestSeries {
  readonly labels: Labels;
  /** All fields of its message. Call `again` to read them. */
  readonly fields: FieldReader;
}

/** `onOther` gets the fields that are neither series nor symbols, which is metadata. */
export function* seriesIn(
  message: Uint8Array,
  version: WriteVersion,
  onOther = (field: FieldReader): void => field.skip(),
): Generator<RequestSeries> {
  const symbols: string[] = [];
  for (const request = FieldReader.of(message); request.next();) {
    if (version === 2 && request.field === requestFields.symbol) symbols.push(utf8Text(request.bytes()));
    else if (request.field !== fieldsOfVersion[version].series) onOther(request);
    else {
      const fields = request.message();
      yield { labels: labelsIn(fields.again(), version, symbols), fields };
    }
  }
}

/** The labels come before the samples. */
function labelsIn(series: FieldReader, version: WriteVersion, symbols: readonly string[]): Labels {
  const pairs: string[] = [];
  const references: number[] = [];
  while (series.next() && series.field === labelsField) {
    if (version === 2) series.varints(references);
    else for (const label = series.message(); label.next();) pairs.push(label.text());
  }
  return new Labels(version === 2 ? references.map((at) => symbols[at] ?? '') : pairs);
}

/** A histogram is given by its count and its sum, which storing does not change. */
export type SentValue = number | 'stale' | readonly [count: number, sum: number];

type Visit = (timeMs: number, value: SentValue) => void;

export function visitSamples({ fields }: RequestSeries, version: WriteVersion, visit: Visit): void {
  for (const series = fields.again(); series.next();) {
    const isHistogram = series.field === fieldsOfVersion[version].histogram;
    if (isHistogram || series.field === sampleField) visitSample(series.message(), isHistogram, visit);
    else series.skip();
  }
}

function visitSample(sample: FieldReader, isHistogram: boolean, visit: Visit): void {
  const whole = sample.again();
  let timeMs = 0;
  let value = 0;
  let count = 0;
  while (sample.next()) {
    if (sample.field === (isHistogram ? histogramFields.timestamp : sampleFields.timestamp))
      timeMs = Number(sample.integer());
    else if (sample.field === (isHistogram ? histogramFields.sum : sampleFields.value)) value = sample.double();
    else if (isHistogram && sample.field === histogramFields.count) count = sample.unsigned();
    else if (isHistogram && sample.field === histogramFields.floatCount) count = sample.double();
    else sample.skip();
  }
  if (Number.isNaN(value) && whole.rawText().includes(staleBits)) visit(timeMs, 'stale');
  else visit(timeMs, isHistogram ? [count, value] : value);
}

/** A sample, a histogram or an exemplar; or, without labels, the metadata of a metric. */
interface Item {
  readonly labels: Labels | undefined;
  readonly field: number;
  readonly bytes: Uint8Array;
}

function itemsIn(message: Uint8Array, version: WriteVersion): Item[] {
  const items: Item[] = [];
  const add = (reader: FieldReader, labels?: Labels): void =>
    void items.push({ labels, field: reader.field, bytes: reader.bytes() });
  for (const { labels, fields } of seriesIn(message, version, add)) {
    while (fields.next()) {
      if (fields.field === labelsField) fields.skip();
      else add(fields, labels);
    }
  }
  return items;
}

/** The request without some of its floats and histograms. Undefined if nothing is left. */
export function withoutSamples(
  message: Uint8Array,
  version: WriteVersion,
  isLeftOut: (labels: Labels, timeMs: number) => boolean,
): Uint8Array | undefined {
  const items = itemsIn(message, version).filter(({ labels, field, bytes }) => {
    const isHistogram = field === fieldsOfVersion[version].histogram;
    if (!labels || !(isHistogram || field === sampleField)) return true;
    let isKept = true;
    visitSample(FieldReader.of(bytes), isHistogram, (timeMs) => (isKept = !isLeftOut(labels, timeMs)));
    return isKept;
  });
  return items.length === 0 ? undefined : encode(items, version);
}

/** Two requests that together have all that this one has, in its order. Undefined if it has only one item. */
export function halvesOf(message: Uint8Array, version: WriteVersion): Uint8Array[] | undefined {
  const items = itemsIn(message, version);
  const middle = items.length >> 1;
  return middle === 0 ? undefined : [items.slice(0, middle), items.slice(middle)].map((half) => encode(half, version));
}

function encode(items: readonly Item[], version: WriteVersion): Uint8Array {
  const symbols = new ByteWriter();
  const rest = new ByteWriter();
  const series = new ByteWriter();
  const references = new ByteWriter();
  let symbolsCount = 0;
  const addSymbol = (text: string): number => {
    writeBytes(symbols, requestFields.symbol, text);
    return symbolsCount++;
  };
  if (version === 2) addSymbol('');
  for (const [labels, own] of Map.groupBy(items, (item) => item.labels)) {
    series.clear();
    references.clear();
    if (labels && version === 1) series.bytes(encodeLabelFields(labels.entries()));
    else if (labels) {
      for (const text of labels.pairs) references.uvarint(addSymbol(text));
      writeBytes(series, labelsField, references.view());
    }
    for (const { field, bytes } of own) writeBytes(labels ? series : rest, field, bytes);
    if (labels) writeBytes(rest, fieldsOfVersion[version].series, series.view());
  }
  symbols.bytes(rest.view());
  return symbols.view();
}

/** The series of all results in a response of remote read, which is not compressed. */
export function* seriesInReadResponse(response: Uint8Array): Generator<RequestSeries> {
  for (const results = FieldReader.of(response); results.next();) yield* seriesIn(results.bytes(), 1);
}

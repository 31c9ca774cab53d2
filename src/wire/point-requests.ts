// Turns a sender's request of remote write 1.0 or 2.0 into WriteRequests of 1.0 in which the labels of a series are followed by exactly one
// *point*: a sample, a histogram or an exemplar. Prometheus and vmagent send that form already, so their series are not copied.
//
// The request must be one that storage has accepted. Its labels are not checked here. A start timestamp keeps its field of 2.0: a
// Timbala reads it in both versions, and other receivers skip it as an unknown field.
import { ByteWriter, kib, utf8Text } from '../base/index.ts';
import { metricNameLabel } from '../model/index.ts';
import {
  labelLimits,
  type MetricMetadata,
  parseExemplar,
  parseMetadata,
  parseSeriesMetadata,
  ProtobufReader,
  type WriteVersion,
} from '../wasm/index.ts';
import { beginMessage, tagOf, wireTypes, writeBytes } from './field-writer.ts';
import { writeMetadata } from './remote-write-encoder.ts';
import { fieldsOfVersion, pairFields, requestFields, sampleFields, seriesFields } from './remote-write-fields.ts';
import { encodeExemplarMessage } from './write-request-builder.ts';

/** Each point repeats the labels, so a request can grow a thousandfold. A result ends with the point that exceeds this size. */
const resultBytes = 256 * kib;
/** Storage refuses a series long before its Label fields have this size. */
const labelFieldsBytesMax = 2 * labelLimits.seriesBytesMax;

const first = fieldsOfVersion[1];
const labelField = seriesFields.references;
const seriesTag = tagOf(first.series, 'bytes');
const labelTag = tagOf(labelField, 'bytes');
const sampleTag = tagOf(seriesFields.sample, 'bytes');
const valueTag = tagOf(sampleFields.value, 'eightBytes');
const timeTag = tagOf(sampleFields.timestamp, 'varint');
const startTag = tagOf(sampleFields.start, 'varint');
/** With their tags. The times from 1971 to 2109 have this size. */
const valueBytes = 9;
const timeBytes = 7;

/** The end of the field at `start`, if it has this tag and is shorter than 16 KiB. Otherwise `start`. */
function shortFieldEnd(bytes: Uint8Array, start: number, tag: number): number {
  if (bytes[start] !== tag) return start;
  const low = bytes[start + 1] as number;
  const high = bytes[start + 2] as number;
  if (low < 128) return start + 2 + low;
  return high < 128 ? start + 3 + ((low & 127) | (high << 7)) : start;
}

/** Where the series end that begin at `start` and have only labels, and then one sample without further fields. */
function usualSeriesEnd(bytes: Uint8Array, start: number): number {
  let position = start;
  while (position - start < resultBytes) {
    const end = shortFieldEnd(bytes, position, seriesTag);
    if (end === position) break;
    let at = position + ((bytes[position + 1] as number) < 128 ? 2 : 3);
    for (let next; at < end && (next = shortFieldEnd(bytes, at, labelTag)) > at;) at = next;
    const timeAt = at + 2 + (bytes[at + 2] === valueTag ? valueBytes : 0);
    const isOneSample = bytes[at] === sampleTag && bytes[at + 1] === end - at - 2;
    if (!isOneSample || bytes[timeAt] !== timeTag || timeAt + timeBytes !== end) break;
    position = end;
  }
  return position;
}

class PointWriter {
  readonly result = new ByteWriter();
  readonly #request: Uint8Array;
  readonly #version: WriteVersion;
  /** The start and the end of each symbol. A view for each could take a hundred times the memory of the request. */
  readonly #symbols: number[] = [];
  readonly #labels = new ByteWriter();
  /** The symbol of the present series's metric name, and those whose metadata was written. */
  #metric = -1;
  readonly #described = new Set<number>();
  #nameSymbol = -1;

  constructor(request: Uint8Array, version: WriteVersion) {
    this.#request = request;
    this.#version = version;
    if (version === 1) return;
    for (const reader = new ProtobufReader(request); reader.next();) {
      if (reader.field !== requestFields.symbol) continue;
      const { length } = reader.bytes();
      if (length === metricNameLabel.length && reader.text() === metricNameLabel)
        this.#nameSymbol = this.#symbols.length / 2;
      this.#symbols.push(reader.position - length, reader.position);
    }
  }

  readonly #textOf = (symbol: number): string =>
    utf8Text(this.#request.subarray(this.#symbols[2 * symbol] ?? 0, this.#symbols[2 * symbol + 1] ?? 0));

  /** Yields whenever `result` is full. */
  *writeSeries(series: Uint8Array): Generator<void> {
    const { result } = this;
    const { histogram, exemplar } = fieldsOfVersion[this.#version];
    if (!this.#readLabels(series)) this.#labels.clear();
    for (const reader = new ProtobufReader(series); reader.next();) {
      if (reader.wireType !== wireTypes.bytes) continue;
      if (reader.field === seriesFields.sample) this.#writeSample(reader.bytes());
      else if (reader.field === histogram) this.#writePoint(first.histogram, reader.bytes());
      else if (reader.field === exemplar) this.#writeExemplar(reader.bytes());
      else if (reader.field === seriesFields.metadata && this.#version === 2) this.#describe(series, reader.bytes());
      if (result.length >= resultBytes) yield;
    }
  }

  /** Returns false if the labels are too long, or refer to no symbol. The series then gets none, which makes it invalid. */
  #readLabels(series: Uint8Array): boolean {
    const labels: ByteWriter = this.#labels;
    const references: number[] = [];
    labels.clear();
    for (const reader = new ProtobufReader(series); reader.next();) {
      if (reader.field !== labelField) continue;
      if (this.#version === 1) writeBytes(labels, labelField, reader.bytes());
      else reader.integers(references, 2 * labelLimits.countMax + 2);
    }
    for (let at = 0; at < references.length && labels.length <= labelFieldsBytesMax; at += 2) {
      const name = references[at] ?? -1;
      const value = references[at + 1] ?? -1;
      if (name === this.#nameSymbol) this.#metric = value;
      const label = beginMessage(labels, labelField);
      if (!this.#writeSymbol(pairFields.name, name) || !this.#writeSymbol(pairFields.value, value)) return false;
      labels.endSized(label);
    }
    return labels.length <= labelFieldsBytesMax;
  }

  #writeSymbol(field: number, symbol: number): boolean {
    const start = this.#symbols[2 * symbol];
    const end = this.#symbols[2 * symbol + 1];
    if (start === undefined || end === undefined) return false;
    this.#labels.u8(tagOf(field, 'bytes'));
    this.#labels.uvarint(end - start);
    this.#labels.range(this.#request, start, end);
    return true;
  }

  #beginSeries(): number {
    const series = beginMessage(this.result, first.series);
    this.result.append(this.#labels);
    return series;
  }

  #writePoint(field: number, message: Uint8Array): void {
    const series = this.#beginSeries();
    writeBytes(this.result, field, message);
    this.result.endSized(series);
  }

  /** Its fields are copied as bytes, because a number may lose the bits of a stale marker, or those of an absurd time. */
  #writeSample(message: Uint8Array): void {
    let valueEnd = 0;
    let timeEnd = 0;
    let startEnd = 0;
    for (const reader = new ProtobufReader(message); reader.next();) {
      if (reader.field === sampleFields.value) valueEnd = reader.position;
      else if (reader.field === sampleFields.timestamp) timeEnd = reader.position;
      else if (reader.field === sampleFields.start && reader.wireType === wireTypes.varint) startEnd = reader.position;
    }
    const { result } = this;
    const series = this.#beginSeries();
    const sample = beginMessage(result, seriesFields.sample);
    if (valueEnd > 0) {
      result.u8(valueTag);
      result.range(message, valueEnd - (valueBytes - 1), valueEnd);
    }
    this.#copyVarint(timeTag, message, timeEnd);
    this.#copyVarint(startTag, message, startEnd);
    result.endSized(sample);
    result.endSized(series);
  }

  /** `end`: 0 if the message has no such field. */
  #copyVarint(tag: number, message: Uint8Array, end: number): void {
    if (end === 0) return;
    // All bytes of a varint but its last have the highest bit set, and the last byte of its tag has not.
    let start = end - 1;
    while ((message[start - 1] as number) >= 128) start--;
    this.result.u8(tag);
    this.result.range(message, start, end);
  }

  #writeExemplar(message: Uint8Array): void {
    const symbols = this.#version === 2 ? this.#textOf : undefined;
    const { labels, value, timestampMs, isMalformed } = parseExemplar(message, symbols);
    if (!isMalformed) this.#writePoint(first.exemplar, encodeExemplarMessage(labels, value, timestampMs));
  }

  /** In 2.0, every series of a metric repeats its metadata. */
  #describe(series: Uint8Array, metadata: Uint8Array): void {
    if (metadata.length === 0 || this.#described.has(this.#metric)) return;
    this.#described.add(this.#metric);
    this.writeMetadata(parseSeriesMetadata(series, this.#textOf));
  }

  writeMetadata(metadata: MetricMetadata | undefined): void {
    if (metadata) writeMetadata(this.result, [metadata]);
  }
}

/** `request`: not compressed. Each result is valid until the next one is asked for. */
export function* pointRequests(request: Uint8Array, version: WriteVersion): Generator<Uint8Array, void> {
  const writer = new PointWriter(request, version);
  const { result } = writer;
  function* flush(): Generator<Uint8Array> {
    if (result.length > 0) yield result.view();
    result.clear();
  }
  for (const reader = new ProtobufReader(request); ;) {
    const start = reader.position;
    if (version === 1) reader.position = usualSeriesEnd(request, start);
    if (reader.position > start) {
      yield* flush();
      yield request.subarray(start, reader.position);
    } else if (!reader.next()) {
      return yield* flush();
    } else if (reader.field === fieldsOfVersion[version].series) {
      for (const full = writer.writeSeries(reader.bytes()); !full.next().done;) yield* flush();
    } else if (version === 1 && reader.field === first.metadata && reader.wireType === wireTypes.bytes) {
      writer.writeMetadata(parseMetadata(reader.bytes()));
      if (result.length >= resultBytes) yield* flush();
    }
  }
}

// Builds remote write 2.0 requests for series with start timestamps, which version 1.0 can't carry. Each series has
// symbols of its own: it comes with many samples, so a search for equal strings would gain little.
import { ByteReader, ByteWriter } from '../base/index.ts';
import type { SampleBuffer } from '../model/index.ts';
import { writeInt64, writeText } from './write-request-builder.ts';

// Protobuf tags of io.prometheus.write.v2.Request: field number << 3 | wire type.
const symbolTag = 0x22;
const seriesTag = 0x2a;
const referencesTag = 0x0a;
const sampleTag = 0x12;
const histogramTag = 0x1a;
const valueTag = 0x09;
const timestampTag = 0x10;
const startTag = 0x18;

/** `startsMs` may end early. A missing start timestamp or 0 means unknown. */
export type FloatColumns = Pick<SampleBuffer, 'timestampsMs' | 'valueHalves' | 'startsMs'>;

export class StartRequestBuilder {
  samplesCount = 0;
  readonly #symbols = new ByteWriter();
  readonly #series = new ByteWriter();
  readonly #message = new ByteWriter();
  readonly #field = new ByteWriter();
  #symbolsCount = 0;

  get sizeBytes(): number {
    return this.#symbolsCount === 0 ? 0 : this.#symbols.length + this.#series.length;
  }

  /** Adds the floats from `first` until before `end`. `labelFields`: from `encodeLabelFields`. */
  addFloats(labelFields: Uint8Array, floats: FloatColumns, first: number, end: number): void {
    const [message, sample] = [this.#begin(labelFields), this.#field];
    for (let i = first; i < end; i++) {
      sample.clear();
      sample.u8(valueTag);
      sample.u32(floats.valueHalves[2 * i] as number);
      sample.u32(floats.valueHalves[2 * i + 1] as number);
      sample.u8(timestampTag);
      writeInt64(sample, floats.timestampsMs[i] as number);
      sample.u8(startTag);
      writeInt64(sample, floats.startsMs?.[i] ?? 0);
      writeText(message, sampleTag, sample.view());
    }
    writeText(this.#series, seriesTag, message.view());
    this.samplesCount += end - first;
  }

  /** `histograms`: from `encodeHistogramMessage`. */
  addHistograms(labelFields: Uint8Array, histograms: readonly Uint8Array[]): void {
    const message = this.#begin(labelFields);
    for (const histogram of histograms) writeText(message, histogramTag, histogram);
    writeText(this.#series, seriesTag, message.view());
    this.samplesCount += histograms.length;
  }

  /** Returns the protobuf message, not compressed, as a view that is valid until the next call. Begins a new request. */
  take(): Uint8Array<ArrayBuffer> {
    // Receivers are fastest if symbols come first.
    this.#symbols.bytes(this.#series.view());
    this.#series.clear();
    this.#symbolsCount = this.samplesCount = 0;
    return this.#symbols.view();
  }

  /** Begins the message of a series with its labels. */
  #begin(labelFields: Uint8Array): ByteWriter {
    if (this.#symbolsCount === 0) {
      this.#symbols.clear();
      writeText(this.#symbols, symbolTag, '');
      this.#symbolsCount++;
    }
    const references = this.#field;
    references.clear();
    for (const reader = new ByteReader(labelFields); reader.remaining > 0;) {
      // The tag and the length of a label, then name and value, each with its tag.
      reader.u8();
      reader.uvarint();
      for (let i = 0; i < 2; i++) {
        reader.u8();
        writeText(this.#symbols, symbolTag, reader.bytes(reader.uvarint()));
        references.uvarint(this.#symbolsCount++);
      }
    }
    this.#message.clear();
    writeText(this.#message, referencesTag, references.view());
    return this.#message;
  }
}

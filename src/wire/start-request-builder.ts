// Builds remote write 2.0 requests for series with start timestamps, which version 1.0 can't carry. Each series has
// symbols of its own: it comes with many samples, so a search for equal strings would gain little.
import { ByteReader, ByteWriter } from '../base/index.ts';
import type { SampleBuffer } from '../model/index.ts';
import { writeBytes, writeHalves, writeInteger } from './field-writer.ts';
import { requestFields, sampleFields, seriesFields } from './remote-write-fields.ts';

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
    const message = this.#begin(labelFields);
    const sample = this.#field;
    for (let i = first; i < end; i++) {
      sample.clear();
      writeHalves(
        sample,
        sampleFields.value,
        floats.valueHalves[2 * i] as number,
        floats.valueHalves[2 * i + 1] as number,
      );
      writeInteger(sample, sampleFields.timestamp, floats.timestampsMs[i] as number);
      writeInteger(sample, sampleFields.start, floats.startsMs?.[i] ?? 0);
      writeBytes(message, seriesFields.sample, sample.view());
    }
    writeBytes(this.#series, requestFields.series, message.view());
    this.samplesCount += end - first;
  }

  /** `histograms`: from `encodeHistogramMessage`. */
  addHistograms(labelFields: Uint8Array, histograms: readonly Uint8Array[]): void {
    const message = this.#begin(labelFields);
    for (const histogram of histograms) writeBytes(message, seriesFields.histogram, histogram);
    writeBytes(this.#series, requestFields.series, message.view());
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
      writeBytes(this.#symbols, requestFields.symbol, '');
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
        writeBytes(this.#symbols, requestFields.symbol, reader.bytes(reader.uvarint()));
        references.uvarint(this.#symbolsCount++);
      }
    }
    this.#message.clear();
    writeBytes(this.#message, seriesFields.references, references.view());
    return this.#message;
  }
}

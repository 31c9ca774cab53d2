// Takes WriteRequests apart into *points*. A point is one sample, histogram, exemplar or entry of metadata. Its bytes are never decoded
// further than for its time, so each value leaves with all its bits.
import { ByteReader } from '../base/index.ts';
import { customBoundsSchema, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import { FieldReader } from '../wire/index.ts';

export const tags = { series: 0x0a, label: 0x0a, sample: 0x12, exemplar: 0x1a, value: 0x09 };
const fields = { sampleTime: 2, exemplarTime: 3, histogramTime: 15, schema: 4 };
/** A longer varint is beyond 2⁴⁹, or negative. */
const usualTimeBytesMax = 7;

/** `custom`: a histogram with custom buckets. */
type PointKind = 'float' | 'stale' | 'histogram' | 'custom' | 'exemplar' | 'metadata';

/** Reads a request that a node has made itself, in which the labels of a series are followed by exactly one point. */
export class PointReader {
  readonly view: DataView;
  kind: PointKind = 'float';
  timeMs = 0;
  labelsStart = 0;
  start = 0;
  end = 0;
  readonly #batch: Uint8Array;
  readonly #reader: ByteReader;

  constructor(batch: Uint8Array) {
    this.view = new DataView(batch.buffer, batch.byteOffset, batch.length);
    this.#batch = batch;
    this.#reader = new ByteReader(batch);
  }

  /** Returns false at the end of the request. */
  next(): boolean {
    const reader = this.#reader;
    if (reader.remaining === 0) return false;
    this.start = reader.position;
    const isSeries = reader.u8() === tags.series;
    this.end = reader.uvarint() + reader.position;
    if (isSeries) this.#readSeries();
    else [this.kind, this.timeMs] = ['metadata', Infinity];
    reader.skip(this.end - reader.position);
    return true;
  }

  #readSeries(): void {
    const reader = this.#reader;
    this.labelsStart = reader.position;
    let tag;
    while ((tag = reader.u8()) === tags.label) reader.skip(reader.uvarint());
    this.start = reader.position - 1;
    reader.uvarint();
    if (tag === tags.sample) return this.#readSample();
    this.kind = tag === tags.exemplar ? 'exemplar' : 'histogram';
    this.#readFields(tag === tags.exemplar ? fields.exemplarTime : fields.histogramTime);
  }

  #readSample(): void {
    const reader = this.#reader;
    this.kind = 'float';
    if (reader.position < this.end && this.#batch[reader.position] === tags.value) {
      reader.skip(1);
      const low = reader.u32();
      if (reader.u32() === staleMarkerHigh && low === staleMarkerLow) this.kind = 'stale';
    }
    const timeBytes = this.end - reader.position - 1;
    if (timeBytes < 0 || timeBytes > usualTimeBytesMax) return this.#readFields(fields.sampleTime);
    reader.skip(1);
    this.timeMs = reader.uvarint();
  }

  #readFields(timeField: number): void {
    this.timeMs = 0;
    for (const message = FieldReader.of(this.#batch.subarray(this.#reader.position, this.end)); message.next();) {
      if (message.field === timeField) this.timeMs = Number(message.integer());
      else if (message.field !== fields.schema) message.skip();
      else if (message.zigzag() === customBoundsSchema) this.kind = 'custom';
    }
  }
}

// Takes WriteRequests apart into *points*. A point is one sample, histogram, exemplar or entry of metadata. Its bytes are never decoded
// further than for its time, so each value leaves with all its bits.
import { ByteReader, reportIfBug } from '../base/index.ts';
import { customBoundsSchema, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import { FieldReader } from '../wire/index.ts';

export const tags = { series: 0x0a, label: 0x0a, sample: 0x12, exemplar: 0x1a, value: 0x09, time: 0x10 };
const fields = { sampleTime: 2, exemplarTime: 3, histogramTime: 15, schema: 4 };
/** A longer varint is after the year 2109, or negative. */
const usualTimeBytes = 6;

/** `custom`: a histogram with custom buckets. `malformed`: a histogram that can't be read. */
type PointKind = 'float' | 'stale' | 'histogram' | 'custom' | 'malformed' | 'exemplar' | 'metadata';

/** Reads a request in which the labels of a series are followed by exactly one point. */
export class PointReader {
  readonly view: DataView;
  /** Only a sender's series can be invalid. */
  readonly isPushed: boolean;
  kind: PointKind = 'float';
  timeMs = 0;
  labelsStart = 0;
  start = 0;
  end = 0;
  readonly #batch: Uint8Array;
  readonly #reader: ByteReader;

  constructor(batch: Uint8Array, isPushed = false) {
    this.isPushed = isPushed;
    this.view = new DataView(batch.buffer, batch.byteOffset, batch.length);
    this.#batch = batch;
    this.#reader = new ByteReader(batch);
  }

  get sizeBytes(): number {
    return this.#batch.length;
  }

  /** The present point, with its tag. */
  field(): Uint8Array {
    return this.#batch.subarray(this.start, this.end);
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
    try {
      this.#readFields(tag === tags.exemplar ? fields.exemplarTime : fields.histogramTime);
    } catch (error) {
      this.kind = reportIfBug(error) ?? 'malformed';
    }
  }

  #readSample(): void {
    const reader = this.#reader;
    this.kind = 'float';
    if (reader.position < this.end && this.#batch[reader.position] === tags.value) {
      reader.skip(1);
      const low = reader.u32();
      if (reader.u32() === staleMarkerHigh && low === staleMarkerLow) this.kind = 'stale';
    }
    const batch = this.#batch;
    const at = reader.position;
    const isUsual = at < this.end && batch[at] === tags.time && (batch[at + usualTimeBytes] as number) < 128;
    if (!isUsual) return this.#readFields(fields.sampleTime);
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

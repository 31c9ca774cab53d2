// Decodes the records of Prometheus's WAL (tsdb/docs/format/wal.md in its repository). After a byte for its type, a
// record is a list of entries without a count. All functions throw DECODE_SHORT or DECODE_OVERLONG.
import { TimbalaError } from '../../base/index.ts';
import {
  checkHistogram,
  customBoundsSchema,
  isStaleMarker,
  type NativeHistogram,
  spannedBuckets,
} from '../../model/index.ts';
import type { RecordReader } from '../record-reader.ts';
import type { RawLabel } from '../stored-labels.ts';

export const recordType = { series: 1, tombstones: 3, exemplars: 4, metadata: 6 } as const;
/** Notes for Prometheus's own start: which late chunks it has written, and where it has cut the WAL. */
export const bookkeepingTypes: readonly number[] = [5, 14];

export interface SampleRecordForm {
  readonly values: 'floats' | 'histograms' | 'floatHistograms';
  readonly hasStarts: boolean;
}

/** By type of record. Histograms with custom buckets have the types 9 and 10, but the same form. */
export const sampleRecords: Readonly<Record<number, SampleRecordForm>> = {
  2: { values: 'floats', hasStarts: false },
  7: { values: 'histograms', hasStarts: false },
  8: { values: 'floatHistograms', hasStarts: false },
  9: { values: 'histograms', hasStarts: false },
  10: { values: 'floatHistograms', hasStarts: false },
  11: { values: 'floats', hasStarts: true },
  12: { values: 'histograms', hasStarts: true },
  13: { values: 'floatHistograms', hasStarts: true },
};

const startMarkers = { none: 0, asBefore: 1 } as const;
const gaugeHint = 3;

/** Steps through the samples or exemplars of a record. After `next`, the caller reads the value. */
export class SampleCursor {
  ref = 0;
  timeMs = 0;
  /** 0: unknown. */
  startMs = 0;
  readonly #reader: RecordReader;
  readonly #hasStarts: boolean;
  #isFirst = true;
  #baseRef = 0;
  #baseTimeMs = 0;
  #baseStartMs = 0;

  constructor(reader: RecordReader, hasStarts: boolean) {
    this.#reader = reader;
    this.#hasStarts = hasStarts;
  }

  /** Returns false at the end of the record. */
  next(): boolean {
    const reader = this.#reader;
    if (reader.remaining === 0) return false;
    if (this.#hasStarts) this.#nextWithStart(reader);
    else {
      if (this.#isFirst) [this.#baseRef, this.#baseTimeMs] = [reader.i64(), reader.i64()];
      // Of a record whose histograms have all moved into one for custom buckets, Prometheus may leave the base.
      if (reader.remaining === 0) return false;
      this.ref = this.#baseRef + reader.varint();
      this.timeMs = this.#baseTimeMs + reader.varint();
    }
    this.#isFirst = false;
    if (Number.isSafeInteger(this.timeMs) && Number.isSafeInteger(this.startMs)) return true;
    throw new TimbalaError('DECODE_OVERLONG', `the time before byte ${reader.position} exceeds 53 bits`);
  }

  #nextWithStart(reader: RecordReader): void {
    this.ref += reader.varint();
    this.timeMs = this.#baseTimeMs + reader.varint();
    if (this.#isFirst) {
      this.#baseTimeMs = this.timeMs;
      this.startMs = this.#baseStartMs = reader.varint();
      return;
    }
    const marker = reader.u8();
    if (marker === startMarkers.none) this.startMs = 0;
    else if (marker !== startMarkers.asBefore) this.startMs = this.#baseStartMs + reader.varint();
  }
}

/** Views of the record. */
export function readLabels(reader: RecordReader): RawLabel[] {
  return reader.list(() => [reader.bytes(), reader.bytes()]);
}

/**
 * Undefined: a stale marker. A hint that the counter was reset is dropped, as in Prometheus's queries. Throws
 * HISTOGRAM_INVALID after the whole histogram is read, so that the next one can follow.
 */
export function readHistogram(reader: RecordReader, hasFloatCounts: boolean): NativeHistogram | undefined {
  const readCount = (): number => (hasFloatCounts ? reader.f64() : reader.uvarint());
  const readSpans = () => reader.list(() => ({ offset: reader.varint(), length: reader.uvarint() }));
  const readCounts = (): number[] => {
    // Integers are stored as the difference from the previous bucket.
    let count = 0;
    return reader.list(() => (hasFloatCounts ? reader.f64() : (count += reader.varint())));
  };
  const isGauge = reader.u8() === gaugeHint;
  const schema = reader.varint();
  const zeroThreshold = reader.f64();
  const zeroCount = readCount();
  const count = readCount();
  const isStale = isStaleMarker(reader.u32(), reader.u32());
  reader.position -= 8;
  const sum = reader.f64();
  const positiveSpans = readSpans();
  const negativeSpans = readSpans();
  const positiveCounts = readCounts();
  const negativeCounts = readCounts();
  const customBounds = schema === customBoundsSchema ? reader.list(() => reader.f64()) : [];
  if (isStale) return undefined;
  return checkHistogram({
    schema,
    hasFloatCounts,
    isGauge,
    isReset: false,
    count,
    sum,
    zeroThreshold,
    zeroCount,
    customBounds,
    positive: spannedBuckets(positiveSpans, positiveCounts),
    negative: spannedBuckets(negativeSpans, negativeCounts),
  });
}

// Reads the data points of an OTLP metric. Fields that are not stored are skipped, such as minima and maxima. Most points are numbers, and
// reading one allocates nothing.
import type { FieldReader } from '../field-reader.ts';
import { type OtlpExemplar, readExemplar } from './exemplars.ts';
import type { MetricKind } from './names.ts';

/** The common fields of all kinds of data points. */
export interface DataPoint {
  readonly timeMs: number;
  /** The beginning of the time that the value covers. 0: unknown. */
  readonly startMs: number;
  /** False if the sender reports that there is no value any more. The value fields are then meaningless. */
  readonly hasValue: boolean;
}

/** A data point that may have exemplars. */
export interface ObservedPoint extends DataPoint {
  readonly exemplars: readonly OtlpExemplar[];
}

export interface NumberPoint extends ObservedPoint {
  readonly value: number;
}

export interface HistogramPoint extends ObservedPoint {
  readonly count: number;
  readonly sum: number | undefined;
  /** One count for each bound and one above the last bound. Not cumulative. */
  readonly bucketCounts: readonly number[];
  readonly bounds: readonly number[];
}

/** Consecutive buckets. The first one has the index `offset`. */
export interface DenseBuckets {
  readonly offset: number;
  readonly counts: readonly number[];
}

export interface ExponentialPoint extends ObservedPoint {
  readonly count: number;
  readonly sum: number | undefined;
  readonly scale: number;
  readonly zeroCount: number;
  readonly zeroThreshold: number;
  readonly positive: DenseBuckets;
  readonly negative: DenseBuckets;
}

export interface SummaryPoint extends DataPoint {
  readonly count: number;
  readonly sum: number;
  readonly quantiles: readonly { readonly quantile: number; readonly value: number }[];
}

/** The bit of `flags` which means that there is no value. */
const noRecordedValue = 1;
const hasValueIn = (flags: number): boolean => flags % 2 !== noRecordedValue;

/** Shared, because most data points have no exemplars. */
const noExemplars: readonly OtlpExemplar[] = [];

/** Adds the exemplar in the current field. */
function withExemplar(known: readonly OtlpExemplar[], reader: FieldReader): readonly OtlpExemplar[] {
  const exemplar = readExemplar(reader.message());
  return exemplar ? [...known, exemplar] : known;
}

/** After `next` has returned true, call the one method for the kind of the metric. */
export class DataPointReader {
  /** The fields that contain the attributes of the point that was just read. Undefined if there are none. */
  attributes: FieldReader | undefined;
  readonly #data: FieldReader;
  readonly #point: FieldReader;
  readonly #span: FieldReader;
  readonly #number = { startMs: NaN, timeMs: NaN, hasValue: false, value: NaN, exemplars: noExemplars };

  /** `data`: the message that contains the points. */
  constructor(data: FieldReader) {
    this.#data = data;
    this.#point = data.again();
    this.#span = data.again();
  }

  next(): boolean {
    this.attributes = undefined;
    for (const data = this.#data; data.next(); data.skip()) {
      if (data.field !== 1) continue;
      data.message(this.#point);
      return true;
    }
    return false;
  }

  /** For a caller that needs only the common fields. */
  any(kind: MetricKind): DataPoint {
    if (kind === 'histogram') return this.histogram();
    if (kind === 'exponential histogram') return this.exponential();
    return kind === 'summary' ? this.summary() : this.number();
  }

  /** The next call changes the result. */
  number(): NumberPoint {
    const reader = this.#point;
    let exemplars = noExemplars;
    // OTLP calls a point without a value invalid. It must not become a 0 that the sender never had.
    let value = NaN;
    let startMs = 0;
    let timeMs = 0;
    let flags = 0;
    while (reader.next()) {
      if (reader.field === 7) this.#takeAttributes();
      else if (reader.field === 2) startMs = reader.milliseconds();
      else if (reader.field === 3) timeMs = reader.milliseconds();
      else if (reader.field === 4) value = reader.double();
      else if (reader.field === 5) exemplars = withExemplar(exemplars, reader);
      else if (reader.field === 6) value = reader.signedFixed64();
      else if (reader.field === 8) flags = reader.unsigned();
      else reader.skip();
    }
    const point = this.#number;
    point.startMs = startMs;
    point.timeMs = timeMs;
    point.hasValue = hasValueIn(flags);
    point.value = value;
    point.exemplars = exemplars;
    return point;
  }

  histogram(): HistogramPoint {
    const reader = this.#point;
    let exemplars = noExemplars;
    const bucketCounts: number[] = [];
    const bounds: number[] = [];
    let startMs = 0;
    let timeMs = 0;
    let count = 0;
    let flags = 0;
    let sum: number | undefined;
    while (reader.next()) {
      if (reader.field === 9) this.#takeAttributes();
      else if (reader.field === 2) startMs = reader.milliseconds();
      else if (reader.field === 3) timeMs = reader.milliseconds();
      else if (reader.field === 4) count = reader.fixed64();
      else if (reader.field === 5) sum = reader.double();
      else if (reader.field === 6) reader.fixed64s(bucketCounts);
      else if (reader.field === 7) reader.doubles(bounds);
      else if (reader.field === 8) exemplars = withExemplar(exemplars, reader);
      else if (reader.field === 10) flags = reader.unsigned();
      else reader.skip();
    }
    return { startMs, timeMs, hasValue: hasValueIn(flags), count, sum, bucketCounts, bounds, exemplars };
  }

  exponential(): ExponentialPoint {
    const reader = this.#point;
    let exemplars = noExemplars;
    let startMs = 0;
    let timeMs = 0;
    let count = 0;
    let scale = 0;
    let zeroCount = 0;
    let zeroThreshold = 0;
    let flags = 0;
    let sum: number | undefined;
    let positive: DenseBuckets = { offset: 0, counts: [] };
    let negative = positive;
    while (reader.next()) {
      if (reader.field === 1) this.#takeAttributes();
      else if (reader.field === 2) startMs = reader.milliseconds();
      else if (reader.field === 3) timeMs = reader.milliseconds();
      else if (reader.field === 4) count = reader.fixed64();
      else if (reader.field === 5) sum = reader.double();
      else if (reader.field === 6) scale = reader.zigzag();
      else if (reader.field === 7) zeroCount = reader.fixed64();
      else if (reader.field === 8) positive = readBuckets(reader.message());
      else if (reader.field === 9) negative = readBuckets(reader.message());
      else if (reader.field === 10) flags = reader.unsigned();
      else if (reader.field === 14) zeroThreshold = reader.double();
      else if (reader.field === 11) exemplars = withExemplar(exemplars, reader);
      else reader.skip();
    }
    return {
      startMs,
      timeMs,
      hasValue: hasValueIn(flags),
      count,
      sum,
      scale,
      zeroCount,
      zeroThreshold,
      positive,
      negative,
      exemplars,
    };
  }

  summary(): SummaryPoint {
    const reader = this.#point;
    const quantiles: { quantile: number; value: number }[] = [];
    let startMs = 0;
    let timeMs = 0;
    let count = 0;
    let sum = 0;
    let flags = 0;
    while (reader.next()) {
      if (reader.field === 7) this.#takeAttributes();
      else if (reader.field === 2) startMs = reader.milliseconds();
      else if (reader.field === 3) timeMs = reader.milliseconds();
      else if (reader.field === 4) count = reader.fixed64();
      else if (reader.field === 5) sum = reader.double();
      else if (reader.field === 6) quantiles.push(readQuantile(reader.message()));
      else if (reader.field === 8) flags = reader.unsigned();
      else reader.skip();
    }
    return { startMs, timeMs, hasValue: hasValueIn(flags), count, sum, quantiles };
  }

  #takeAttributes(): void {
    this.attributes = this.#point.span(this.attributes, this.#span);
  }
}

function readBuckets(reader: FieldReader): DenseBuckets {
  const counts: number[] = [];
  let offset = 0;
  while (reader.next()) {
    if (reader.field === 1) offset = reader.zigzag();
    else if (reader.field === 2) reader.varints(counts);
    else reader.skip();
  }
  return { offset, counts };
}

function readQuantile(reader: FieldReader): { quantile: number; value: number } {
  let quantile = 0;
  let value = 0;
  while (reader.next()) {
    if (reader.field === 1) quantile = reader.double();
    else if (reader.field === 2) value = reader.double();
    else reader.skip();
  }
  return { quantile, value };
}

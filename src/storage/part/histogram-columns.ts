// Writes the histograms of one series as columns. What neighbouring histograms have in common is written once, and the counts of each
// bucket are written together as differences. They compress to about half the size of Prometheus's chunks. Exemplars have nothing in
// common, and are written one after another. So are histograms that share few buckets. See docs/formats/part.md, "Histograms".
import { ByteReader, ByteWriter, TimbalaError, sumOf } from '../../base/index.ts';
import {
  areExemplars,
  type Buckets,
  decodeHistogram,
  encodeHistogram,
  type NativeHistogram,
  writeHistogram,
} from '../../model/index.ts';

/** Consecutive histograms or exemplars of a series, in time order. */
export interface HistogramRun {
  readonly timestampsMs: readonly number[];
  /** Canonical bytes. */
  readonly encoded: readonly Uint8Array[];
}

const f64Bytes = 8;

/** A column has a count for each histogram of its run, also if few of them have that bucket. This bounds the empty cells. */
const cellsPerBucketMax = 16;

/** Writes histograms in time order. A new run begins whenever their shape changes. Exemplars and plain histograms make a single run. */
export function writeHistogramRuns(writer: ByteWriter, { timestampsMs, encoded }: HistogramRun, isPlain = false): void {
  const [first] = encoded;
  if (isPlain || (first && areExemplars(first))) {
    writer.uvarint(1);
    writeAsTheyAre(writer, { timestampsMs, encoded });
    return;
  }
  const histograms = encoded.map(decodeHistogram);
  const starts = histograms.flatMap((histogram, i) => {
    const before = histograms[i - 1];
    return before && hasSameShape(before, histogram) ? [] : [i];
  });
  writer.uvarint(starts.length);
  for (const [i, start] of starts.entries()) {
    const times = timestampsMs.slice(start, starts[i + 1]);
    const run = histograms.slice(start, starts[i + 1]);
    const shape = {
      positive: indexesOf(run.map(({ positive }) => positive)),
      negative: indexesOf(run.map(({ negative }) => negative)),
    };
    const bucketsCount = sumOf(run, ({ positive, negative }) => 1 + positive.indexes.length + negative.indexes.length);
    const cellsCount = run.length * (shape.positive.length + shape.negative.length);
    if (cellsCount <= cellsPerBucketMax * bucketsCount) writeRun(writer, times, run, shape);
    else writeAsTheyAre(writer, { timestampsMs: times, encoded: encoded.slice(start, starts[i + 1]) });
  }
}

/** A run with an empty shape. */
function writeAsTheyAre(writer: ByteWriter, { timestampsMs, encoded }: HistogramRun): void {
  writer.uvarint(0);
  writer.uvarint(encoded.length);
  writeTimes(writer, timestampsMs);
  for (const bytes of encoded) {
    writer.uvarint(bytes.length);
    writer.bytes(bytes);
  }
}

/** 0 and −0 differ: the checksum in a stand-in covers the sign. */
function hasSameShape(a: NativeHistogram, b: NativeHistogram): boolean {
  return (
    a.schema === b.schema &&
    a.hasFloatCounts === b.hasFloatCounts &&
    a.isGauge === b.isGauge &&
    a.isReset === b.isReset &&
    Object.is(a.zeroThreshold, b.zeroThreshold) &&
    a.customBounds.length === b.customBounds.length &&
    a.customBounds.every((bound, i) => Object.is(bound, b.customBounds[i]))
  );
}

/** `positive`, `negative`: the indexes of all buckets of the run. */
function writeRun(
  writer: ByteWriter,
  timestampsMs: readonly number[],
  run: readonly NativeHistogram[],
  { positive, negative }: Record<'positive' | 'negative', number[]>,
): void {
  const [first] = run as readonly [NativeHistogram];
  // The shape is written as a histogram that has all buckets of the run, with all counts zero.
  const shape = encodeHistogram({
    ...first,
    count: 0,
    zeroCount: 0,
    sum: 0,
    positive: { indexes: positive, counts: positive.map(() => 0) },
    negative: { indexes: negative, counts: negative.map(() => 0) },
  });
  writer.uvarint(shape.length);
  writer.bytes(shape);
  writer.uvarint(run.length);
  writeTimes(writer, timestampsMs);
  writeFloats(
    writer,
    run.map(({ sum }) => sum),
  );
  const writeCounts = first.hasFloatCounts ? writeFloats : writeIntegers;
  writeCounts(
    writer,
    run.map(({ count }) => count),
  );
  writeCounts(
    writer,
    run.map(({ zeroCount }) => zeroCount),
  );
  for (const [indexes, side] of [[positive, 'positive'] as const, [negative, 'negative'] as const]) {
    const columns = columnsOf(
      indexes,
      run.map((histogram) => histogram[side]),
    );
    for (const column of columns) writeCounts(writer, column);
  }
}

/** All bucket indexes that any of the histograms uses, ascending. */
function indexesOf(buckets: readonly Buckets[]): number[] {
  const all = new Set<number>();
  for (const { indexes } of buckets) for (const index of indexes) all.add(index);
  return [...all].sort((a, b) => a - b);
}

/** For each of `indexesOf(buckets)`, a column with one count for each histogram. */
function columnsOf(indexes: readonly number[], buckets: readonly Buckets[]): number[][] {
  const columns = indexes.map(() => Array<number>(buckets.length).fill(0));
  for (const [i, side] of buckets.entries()) {
    for (let k = 0, place = 0; k < side.indexes.length; place++) {
      if (indexes[place] === side.indexes[k]) (columns[place] as number[])[i] = side.counts[k++] as number;
    }
  }
  return columns;
}

/** The first timestamp, then the changes of the interval. */
function writeTimes(writer: ByteWriter, timestampsMs: readonly number[]): void {
  let previousMs = timestampsMs[0] as number;
  let stepMs = 0;
  writer.i64(previousMs);
  for (const timestampMs of timestampsMs.slice(1)) {
    writer.varint(timestampMs - previousMs - stepMs);
    stepMs = timestampMs - previousMs;
    previousMs = timestampMs;
  }
}

function writeIntegers(writer: ByteWriter, values: readonly number[]): void {
  let previous = 0;
  for (const value of values) {
    writer.varint(value - previous);
    previous = value;
  }
}

/**
 * Writes all first bytes of the values together, then all second bytes, and so on. Each is combined by XOR with the same byte of the
 * previous value, so most are 0.
 */
function writeFloats(writer: ByteWriter, values: readonly number[]): void {
  const bytes = new Uint8Array(Float64Array.from(values).buffer);
  for (let rank = f64Bytes - 1; rank >= 0; rank--) {
    let previous = 0;
    for (let at = rank; at < bytes.length; at += f64Bytes) {
      writer.u8((bytes[at] as number) ^ previous);
      previous = bytes[at] as number;
    }
  }
}

/** Reads what `writeHistogramRuns` has written. Throws DECODE_…, HISTOGRAM_CORRUPT. */
export function readHistogramRuns(reader: ByteReader): HistogramRun {
  const timestampsMs: number[] = [];
  const encoded: Uint8Array[] = [];
  for (let runs = reader.uvarint(); runs > 0; runs--) readRun(reader, timestampsMs, encoded);
  return { timestampsMs, encoded };
}

function readRun(reader: ByteReader, timestampsMs: number[], encoded: Uint8Array[]): void {
  const shapeBytes = reader.bytes(reader.uvarint());
  const count = reader.uvarint();
  // A histogram takes more than eight bytes, so this keeps a damaged count from causing a large allocation.
  if (count === 0 || count * f64Bytes > reader.remaining) {
    throw new TimbalaError('HISTOGRAM_CORRUPT', `a run of ${count} histograms, and ${reader.remaining} bytes`);
  }
  readTimes(reader, count, timestampsMs);
  if (shapeBytes.length === 0) {
    for (let i = 0; i < count; i++) encoded.push(reader.bytes(reader.uvarint()).slice());
    return;
  }
  const shape = decodeHistogram(shapeBytes);
  const sums = readFloats(reader, count);
  const readCounts = shape.hasFloatCounts ? readFloats : readIntegers;
  const counts = readCounts(reader, count);
  const zeroCounts = readCounts(reader, count);
  const positive = shape.positive.indexes.map(() => readCounts(reader, count));
  const negative = shape.negative.indexes.map(() => readCounts(reader, count));
  const writer = new ByteWriter();
  const ends: number[] = [];
  for (let i = 0; i < count; i++) {
    writeHistogram(writer, {
      ...shape,
      sum: sums[i] as number,
      count: counts[i] as number,
      zeroCount: zeroCounts[i] as number,
      positive: rowOf(shape.positive.indexes, positive, i),
      negative: rowOf(shape.negative.indexes, negative, i),
    });
    ends.push(writer.length);
  }
  const bytes = writer.copy();
  for (const [i, end] of ends.entries()) encoded.push(bytes.subarray(ends[i - 1] ?? 0, end));
}

function rowOf(indexes: readonly number[], columns: readonly ArrayLike<number>[], i: number): Buckets {
  const filled: number[] = [];
  const counts: number[] = [];
  for (let place = 0; place < columns.length; place++) {
    const count = (columns[place] as ArrayLike<number>)[i] as number;
    if (count === 0) continue;
    filled.push(indexes[place] as number);
    counts.push(count);
  }
  return { indexes: filled, counts };
}

function readTimes(reader: ByteReader, count: number, into: number[]): void {
  let timestampMs = reader.i64();
  let stepMs = 0;
  into.push(timestampMs);
  for (let i = 1; i < count; i++) {
    stepMs += reader.varint();
    timestampMs += stepMs;
    into.push(timestampMs);
  }
}

function readIntegers(reader: ByteReader, count: number): ArrayLike<number> {
  const values = new Float64Array(count);
  let value = 0;
  for (let i = 0; i < count; i++) {
    value += reader.varint();
    values[i] = value;
  }
  return values;
}

function readFloats(reader: ByteReader, count: number): ArrayLike<number> {
  const bytes = new Uint8Array(f64Bytes * count);
  for (let rank = f64Bytes - 1; rank >= 0; rank--) {
    let previous = 0;
    for (let at = rank; at < bytes.length; at += f64Bytes) {
      previous ^= reader.u8();
      bytes[at] = previous;
    }
  }
  return new Float64Array(bytes.buffer);
}

// Decodes chunks of native histograms with integer or float counts. Prometheus's repository describes the format in
// tsdb/docs/format/chunks.md.
import {
  type BucketSpan,
  type Buckets,
  isStaleMarker,
  type NativeHistogram,
  spannedBuckets,
} from '../../model/index.ts';
import { BitReader } from './bit-reader.ts';
import { DoubleColumn, IntegerColumn } from './columns.ts';
import { chunkEncoding, corruptChunk } from './encodings.ts';
import { bucketsCount, readLayout } from './histogram-layout.ts';
import { StartColumn } from './start-column.ts';

export interface TimedHistogram {
  readonly timeMs: number;
  /** Undefined: a stale marker. */
  readonly histogram: NativeHistogram | undefined;
  /** When the counter began. Left out if unknown. */
  readonly startMs?: number;
}

/** Two bits in the head of a chunk. If both are set, the histograms are gauges. */
const gaugeFlags = 3;

/**
 * Does not report whether the counter was reset at the begin of the chunk. The chunk compares itself with the sample
 * before it, which may be another one by now. Prometheus ignores this flag, too. Throws CHUNK_CORRUPT,
 * HISTOGRAM_INVALID.
 */
export function decodeHistogramChunk(encoding: number, data: Uint8Array): TimedHistogram[] {
  const hasStarts = encoding >= chunkEncoding.histogramWithStarts;
  const hasFloatCounts =
    encoding === (hasStarts ? chunkEncoding.floatHistogramWithStarts : chunkEncoding.floatHistogram);
  const samples: TimedHistogram[] = [];
  if (data.length < 3) throw corruptChunk('it is too short');
  const reader = new BitReader();
  reader.open(data);
  const word = reader.bits(16);
  const third = reader.bits(8);
  // Start timestamps need the third byte, so the flags move into the highest bits of the number of samples.
  const samplesCount = hasStarts ? word & 0x3fff : word;
  const isGauge = (hasStarts ? word >>> 14 : third >>> 6) === gaugeFlags;
  const starts = new StartColumn(hasStarts ? third : 0);
  if (samplesCount === 0) return samples;
  const { schema, zeroThreshold, customBounds, positive, negative } = readLayout(reader);
  const newColumn = (): DoubleColumn | IntegerColumn => (hasFloatCounts ? new DoubleColumn() : new IntegerColumn());
  const time = new IntegerColumn();
  const count = newColumn();
  const zeroCount = newColumn();
  const sum = new DoubleColumn();
  const [positiveSide, negativeSide] = [positive, negative].map((spans) => new Side(spans, hasFloatCounts)) as [
    Side,
    Side,
  ];
  for (let i = 0; i < samplesCount; i++) {
    const isFirst = i === 0;
    const read = (column: DoubleColumn | IntegerColumn): number =>
      isFirst ? column.readFirst(reader, false) : column.readNext(reader);
    const timeMs = isFirst ? time.readFirst(reader, true) : time.readNext(reader);
    const counts = { count: read(count), zeroCount: read(zeroCount), sum: read(sum) };
    // If the first sample is a stale marker, the layout is empty. Later stale markers have no buckets.
    let histogram: NativeHistogram | undefined;
    if (!isStaleMarker(sum.high >>> 0, sum.low >>> 0)) {
      const sides = { positive: positiveSide.read(reader, isFirst), negative: negativeSide.read(reader, isFirst) };
      const common = { schema, zeroThreshold, customBounds, hasFloatCounts, isGauge, isReset: false };
      histogram = { ...common, ...counts, ...sides };
    }
    const startMs = starts.read(reader, timeMs);
    samples.push(startMs === 0 ? { timeMs, histogram } : { timeMs, histogram, startMs });
    if (reader.isPastEnd) throw corruptChunk('it ends in the middle of a histogram');
  }
  return samples;
}

/** The buckets on one side of zero. */
class Side {
  readonly #spans: readonly BucketSpan[];
  readonly #columns: readonly (DoubleColumn | IntegerColumn)[];
  readonly #hasFloatCounts: boolean;

  constructor(spans: readonly BucketSpan[], hasFloatCounts: boolean) {
    this.#spans = spans;
    this.#hasFloatCounts = hasFloatCounts;
    const length = bucketsCount(spans);
    this.#columns = Array.from({ length }, () => (hasFloatCounts ? new DoubleColumn() : new IntegerColumn()));
  }

  read(reader: BitReader, isFirst: boolean): Buckets {
    const counts: number[] = [];
    let before = 0;
    for (const column of this.#columns) {
      const value = isFirst ? column.readFirst(reader, true) : column.readNext(reader);
      // Integer counts are stored as the difference from the previous bucket.
      before = this.#hasFloatCounts ? value : before + value;
      counts.push(before);
      if (reader.isPastEnd) throw corruptChunk('it ends in the middle of a histogram');
    }
    return spannedBuckets(this.#spans, counts);
  }
}

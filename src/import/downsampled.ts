// Makes samples of the chunks that Thanos writes when it downsamples. Such a chunk consists of five ordinary ones, with
// a value for each window of time: count, sum, minimum, maximum and counter (pkg/compact/downsample in its repository).
import { TimbalaError } from '../base/index.ts';
import { type Buckets, type NativeHistogram, SampleBuffer } from '../model/index.ts';
import { ChunkDecoder, type ImportedHistogram } from './chunk-samples.ts';
import { RecordReader } from './record-reader.ts';

export const downsampledEncoding = 255;
/** A block does not have the types of its metrics, so the name decides. */
export const counterSuffixes: readonly string[] = ['_total', '_count', '_sum', '_bucket'];

const aggregates = ['count', 'sum', 'minimum', 'maximum', 'counter'] as const;
/** Thanos adds up differences, so its counter may differ from the raw value by this share without any reset. */
const roundingShare = 1e-9;

export class DownsampledDecoder {
  readonly #decoder = new ChunkDecoder();
  readonly #counts = new SampleBuffer();
  readonly #values = new SampleBuffer();

  /** Appends floats to `into`, and returns histograms. Throws CHUNK_CORRUPT, DECODE_SHORT, HISTOGRAM_INVALID. */
  decode(data: Uint8Array, isCounter: boolean, into: SampleBuffer): readonly ImportedHistogram[] {
    const reader = new RecordReader(data);
    // Each has its length, then its encoding and its data. The length 0 stands alone.
    const chunks = aggregates.map(() => {
      const length = reader.uvarint();
      return length === 0 ? undefined : reader.bytes(1 + length);
    });
    const read = (name: (typeof aggregates)[number], target: SampleBuffer): readonly ImportedHistogram[] => {
      const chunk = chunks[aggregates.indexOf(name)];
      if (!chunk) throw new TimbalaError('CHUNK_CORRUPT', `the aggregate ${name} is missing`);
      target.clear();
      return this.#decoder.decode(chunk[0] as number, chunk.subarray(1), target);
    };
    const [counts, values] = [this.#counts, this.#values];
    const sums = read('sum', values);
    if (sums[0] ? !sums[0].histogram.isGauge : isCounter) {
      const histograms = read('counter', values);
      appendCounter(values, into);
      return histograms;
    }
    read('count', counts);
    const timesMs = sums.length > 0 ? sums.map(({ timeMs }) => timeMs) : values.timestampsMs.subarray(0, values.count);
    if (timesMs.length !== counts.count || timesMs.some((timeMs, i) => timeMs !== counts.timestampsMs[i])) {
      throw new TimbalaError('CHUNK_CORRUPT', 'its sums and counts have different times');
    }
    const countAt = (i: number): number => counts.values[i] as number;
    for (let i = 0; i < values.count; i++)
      append(into, timesMs[i] as number, (values.values[i] as number) / countAt(i));
    return sums.map(({ timeMs, histogram }, i) => ({ timeMs, histogram: divide(histogram, countAt(i)) }));
  }
}

/**
 * The counter aggregate begins with a raw value and goes on without resets. A last sample repeats the timestamp before
 * it, with the raw value. If there was a reset, the next chunk or block therefore begins lower than this one ends, and
 * `rate` would take its whole value for an increase. So this puts the last reset back: the chunk then ends with the raw
 * value, and has the same increase.
 */
function appendCounter({ count, timestampsMs, values }: SampleBuffer, into: SampleBuffer): void {
  if (count === 0) return;
  const last = count > 1 && timestampsMs[count - 1] === timestampsMs[count - 2] ? count - 2 : count - 1;
  const [lastValue, lastRaw] = [values[last] as number, values[count - 1] as number];
  const isRounded = Math.abs(lastValue - lastRaw) <= roundingShare * Math.abs(lastValue);
  /** The value of the aggregate at the last reset. */
  const atReset = isRounded ? 0 : lastValue - lastRaw;
  let isReset = isRounded;
  let [previousMs, previous] = [-Infinity, 0];
  for (let i = 0; i <= last; i++) {
    const timeMs = timestampsMs[i] as number;
    if (timeMs <= previousMs) continue;
    let value = values[i] as number;
    if (!isReset && atReset > 0 && i > 0 && (value > atReset || i === last)) {
      isReset = true;
      // The increase before the reset, and a fall that shows it.
      if (atReset > previous && timeMs - 2 > previousMs) append(into, timeMs - 2, atReset);
      if (value - atReset >= atReset && timeMs - 1 > previousMs) append(into, timeMs - 1, 0);
    }
    // Rounding must not look like another reset.
    if (isReset) value = i === last ? lastRaw : Math.min(value - atReset, lastRaw);
    append(into, timeMs, value);
    [previousMs, previous] = [timeMs, value];
  }
}

function append(into: SampleBuffer, timeMs: number, value: number): void {
  into.reserve(1);
  into.timestampsMs[into.count] = timeMs;
  into.values[into.count++] = value;
}

function divide(histogram: NativeHistogram, divisor: number): NativeHistogram {
  const side = ({ indexes, counts }: Buckets): Buckets => ({ indexes, counts: counts.map((each) => each / divisor) });
  return {
    ...histogram,
    hasFloatCounts: true,
    count: histogram.count / divisor,
    sum: histogram.sum / divisor,
    zeroCount: histogram.zeroCount / divisor,
    positive: side(histogram.positive),
    negative: side(histogram.negative),
  };
}

// Reads the chunks that Thanos writes when it downsamples (pkg/compact/downsample in its repository). Such a chunk consists
// of five ordinary ones, with a value for each window of time: count, sum, minimum, maximum and counter. Histograms have no
// minimum and maximum. The arrays of a result belong to the reader, and are valid until it reads the next chunk.
import { TimbalaError } from '../../base/index.ts';
import { SampleBuffer } from '../../model/index.ts';
import { ChunkDecoder, type ImportedHistogram } from '../chunk-samples.ts';
import { RecordReader } from '../record-reader.ts';

export const downsampledEncoding = 255;

/** The samples of an aggregate of floats. */
export interface Column {
  readonly timesMs: Float64Array;
  readonly values: Float64Array;
}

/** All but `counter` have a value for each window. */
export interface FloatAggregates {
  readonly timesMs: Float64Array;
  readonly counts: Float64Array;
  readonly sums: Float64Array;
  readonly minima: Float64Array;
  readonly maxima: Float64Array;
  /**
   * The first raw sample; for each window, this value plus all increase since, where each fall counts as a reset; and the
   * last raw value, at the time of the last window. Early versions of Thanos wrote no first sample.
   */
  readonly counter: Column;
}

export interface HistogramAggregates {
  readonly counts: Column;
  /** Always marked as gauges, because sums of windows may fall. */
  readonly sums: readonly ImportedHistogram[];
  /** Like the counter of floats, but without raw values. Marked as gauges only if the raw samples were. */
  readonly histograms: readonly ImportedHistogram[];
}

const names = ['count', 'sum', 'minimum', 'maximum', 'counter'] as const;

export class AggregateReader {
  readonly #decoder = new ChunkDecoder();
  readonly #buffers = names.map(() => new SampleBuffer());

  /** Throws CHUNK_CORRUPT, DECODE_SHORT, HISTOGRAM_INVALID. */
  read(data: Uint8Array): FloatAggregates | HistogramAggregates {
    const reader = new RecordReader(data);
    // Each has its length, then its encoding and its data. The length 0 stands alone.
    const chunks = names.map(() => {
      const length = reader.uvarint();
      return length === 0 ? undefined : reader.bytes(1 + length);
    });
    const read = (name: (typeof names)[number]): Column & { readonly histograms: readonly ImportedHistogram[] } => {
      const chunk = chunks[names.indexOf(name)];
      const buffer = this.#buffers[names.indexOf(name)] as SampleBuffer;
      if (!chunk) throw new TimbalaError('CHUNK_CORRUPT', `the aggregate ${name} is missing`);
      buffer.clear();
      const histograms = this.#decoder.decode(chunk[0] as number, chunk.subarray(1), buffer);
      const { count, timestampsMs, values } = buffer;
      return { timesMs: timestampsMs.subarray(0, count), values: values.subarray(0, count), histograms };
    };
    const counts = read('count');
    const sums = read('sum');
    const counter = read('counter');
    if (sums.histograms.length > 0) return { counts, sums: sums.histograms, histograms: counter.histograms };
    const minima = read('minimum');
    const maxima = read('maximum');
    const { timesMs } = counts;
    if (![sums, minima, maxima].every((column) => areSameTimes(column.timesMs, timesMs))) throw differentTimes();
    return { timesMs, counts: counts.values, sums: sums.values, minima: minima.values, maxima: maxima.values, counter };
  }

  /** Some versions of Thanos have left raw chunks of floats in downsampled blocks, most of them empty. Each sample becomes a window. */
  readRaw(encoding: number, data: Uint8Array): FloatAggregates {
    const buffer = this.#buffers[0] as SampleBuffer;
    buffer.clear();
    if (this.#decoder.decode(encoding, data, buffer).length > 0)
      throw new TimbalaError('CHUNK_CORRUPT', 'it has raw histograms, in a downsampled block');
    const [timesMs, values] = [buffer.timestampsMs, buffer.values].map((all) =>
      all.subarray(0, buffer.count).filter((_, i) => !buffer.isStale(i)),
    ) as [Float64Array, Float64Array];
    return {
      timesMs,
      counts: values.map(() => 1),
      sums: values,
      minima: values,
      maxima: values,
      counter: { timesMs, values },
    };
  }
}

export const areSameTimes = (a: Float64Array, b: Float64Array): boolean =>
  a.length === b.length && a.every((timeMs, i) => timeMs === b[i]);

export const differentTimes = (): TimbalaError =>
  new TimbalaError('CHUNK_CORRUPT', 'its aggregates have different times');

// The encodings of chunks, with their numbers in Prometheus's files and protocols.
import { TimbalaError } from '../../base/index.ts';

/** The last three may have start timestamps. */
export const chunkEncoding = {
  xor: 1,
  histogram: 2,
  floatHistogram: 3,
  xor2: 4,
  histogramWithStarts: 5,
  floatHistogramWithStarts: 6,
} as const;

/** Prometheus ends a chunk after this many samples. */
export const chunkSamplesMax = 120;

/** Compressed samples of one series. */
export interface PrometheusChunk {
  readonly encoding: number;
  /** Times of the first and the last sample. */
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  readonly data: Uint8Array;
}

export function corruptChunk(what: string): TimbalaError {
  return new TimbalaError('CHUNK_CORRUPT', what);
}

export function unknownEncoding(encoding: number): TimbalaError {
  return corruptChunk(`there is no encoding ${encoding}, unless a newer Prometheus has it`);
}

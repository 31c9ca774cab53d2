// The result of a query, as columns. It is complete before the first byte is sent, because an error cannot follow a 200. The caller owns
// the arrays. Several series may share one array of timestamps: do not write to it, and compare arrays by identity to format each once.
import type { Labels } from '../model/index.ts';
import type { FloatHistogram, HistogramAt } from './histograms/index.ts';

export interface ScalarResult {
  readonly kind: 'scalar';
  readonly timeMs: number;
  readonly value: number;
}

export interface StringResult {
  readonly kind: 'string';
  readonly timeMs: number;
  readonly value: string;
}

/** Series in the order of the query (`sort`, `topk`); every sample lies at `timeMs`. */
export interface VectorResult {
  readonly kind: 'vector';
  readonly timeMs: number;
  readonly labels: readonly Labels[];
  readonly values: Float64Array;
  /** By series: the histogram, if the series has one instead of a value. Undefined: no series has a histogram. */
  readonly histograms?: readonly (FloatHistogram | undefined)[] | undefined;
}

/** A range query, or an instant query for a range vector (`x[5m]`). Series are sorted by labels and have samples. */
export interface MatrixResult {
  readonly kind: 'matrix';
  readonly series: readonly MatrixSeries[];
}

export interface MatrixSeries {
  readonly labels: Labels;
  /**
   * Ascending; one for each value. Empty if the series has histograms only. Series with points at the same steps, without a gap between
   * them, share one array.
   */
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  /** In time order, at other times than the values. Undefined: there are none. */
  readonly histograms?: readonly HistogramAt[] | undefined;
}

export type QueryValue = ScalarResult | StringResult | VectorResult | MatrixResult;

export interface QueryStats {
  /** Samples read from the storage, stale markers included. */
  samplesLoadedCount: number;
  /** Samples that this thread did not read, because rollups stood for them. */
  samplesRolledUpCount: number;
  /** Series read from the storage, counted once for each selector. Of a long range: in the stretch with the most. */
  seriesLoadedCount: number;
  /** Points in the result. */
  samplesReturnedCount: number;
  /** The highest number of samples that this node had in memory at one time, those of the result included. */
  samplesPeakCount: number;
}

/** Series of one side of an operator that have no partner on the other. */
export interface Unmatched {
  readonly seriesCount: number;
  /** The first ones. */
  readonly examples: readonly Labels[];
}

export interface ExplainedPart {
  /** As it was written. */
  readonly text: string;
  readonly seriesCount: number;
  /** Values that it returned, at all steps of all series that were read. */
  readonly pointsCount: number;
  /** Samples read from the storage, for this part and those below. */
  readonly samplesCount: number;
  /** Further samples, which rollups stood for. */
  readonly rolledUpCount: number;
  readonly durationMs: number;
  /** Of an operator that pairs the series of two vectors. */
  readonly unmatched?: { readonly left: Unmatched; readonly right: Unmatched };
  readonly parts: readonly ExplainedPart[];
}

/** Of one query. */
export interface ExplainedQuery {
  /** The time in which the storage found the series, on all nodes. */
  readonly selectMs: number;
  readonly parts: readonly ExplainedPart[];
}

export interface QueryResult {
  readonly value: QueryValue;
  /** Texts as Prometheus gives them, with the position in the query; deduplicated. */
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  readonly stats: Readonly<QueryStats>;
  /** Present if the query asked for it. */
  readonly explained?: ExplainedQuery | undefined;
}

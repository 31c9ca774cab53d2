// A native histogram: one sample that counts observations in buckets. Every histogram passes `checkHistogram` before it
// is stored, so all stored ones follow these rules. histogram-bytes.ts has their encoding.
import { TimbalaError } from '../base/index.ts';

/** The non-empty buckets on one side of zero, ascending by index. */
export interface Buckets {
  readonly indexes: readonly number[];
  /** Number of observations in each bucket, not cumulative. */
  readonly counts: readonly number[];
}

export interface NativeHistogram {
  /**
   * From −4 to 8: bucket i ends at (2^2^−schema)^i and begins at the end of the bucket before.
   * `customBoundsSchema`: bucket i ends at `customBounds[i]`, the last one at +Inf.
   */
  readonly schema: number;
  /** True if counts are floats, which recording rules produce. Otherwise they are integers below 2⁵². */
  readonly hasFloatCounts: boolean;
  readonly isGauge: boolean;
  /** True if the sender reports that the counter was reset before this sample. */
  readonly isReset: boolean;
  readonly count: number;
  readonly sum: number;
  /** The zero bucket covers −zeroThreshold to zeroThreshold. */
  readonly zeroThreshold: number;
  readonly zeroCount: number;
  /** Upper bounds, ascending. Empty for exponential buckets. */
  readonly customBounds: readonly number[];
  readonly positive: Buckets;
  readonly negative: Buckets;
}

export const customBoundsSchema = -53;
export const schemaMin = -4;
export const schemaMax = 8;
/** Senders may use finer buckets than the stored ones, which are then combined. */
const schemaSentMax = 52;
const indexMax = 2 ** 31 - 1;
/** Larger counts are stored as doubles. Queries compute with doubles, whose differences are exact up to this limit. */
const integerCountMax = 2 ** 52 - 1;

/**
 * Consecutive buckets, as protocols encode them. `offset` counts from the end of the previous span; for the first span,
 * from 0.
 */
export interface BucketSpan {
  readonly offset: number;
  readonly length: number;
}

/** Throws HISTOGRAM_INVALID if the numbers of buckets and counts differ. Empty buckets are left out. */
export function spannedBuckets(spans: readonly BucketSpan[], counts: readonly number[]): Buckets {
  const indexes: number[] = [];
  const filled: number[] = [];
  let index = 0;
  let at = 0;
  for (const [number, { offset, length }] of spans.entries()) {
    if (number > 0 && offset < 0) throw invalid(`span ${number + 1} begins before the end of the one before it`);
    index += offset;
    if (at + length > counts.length)
      throw invalid(`its spans have more buckets than there are counts (${counts.length})`);
    if (index < -indexMax || index + length - 1 > indexMax) throw invalid(`a bucket index is beyond 32 bits`);
    for (const end = at + length; at < end; at++, index++) {
      if (counts[at] === 0) continue;
      indexes.push(index);
      filled.push(counts[at] as number);
    }
  }
  if (at !== counts.length) throw invalid(`it has ${counts.length} counts for ${at} buckets`);
  return { indexes, counts: filled };
}

/** The same observations in buckets that are 2^`steps` times as wide on a logarithmic scale. */
export function reduceBuckets({ indexes, counts }: Buckets, steps: number): Buckets {
  const wider: number[] = [];
  const sums: number[] = [];
  for (const [i, index] of indexes.entries()) {
    const target = Math.floor((index - 1) / 2 ** steps) + 1;
    if (wider.at(-1) === target) (sums[sums.length - 1] as number) += counts[i] as number;
    else {
      wider.push(target);
      sums.push(counts[i] as number);
    }
  }
  return { indexes: wider, counts: sums };
}

/**
 * Converts a histogram to its stored form. Throws HISTOGRAM_INVALID with the reason if Prometheus would refuse it, too.
 */
export function checkHistogram(sent: NativeHistogram): NativeHistogram {
  const { schema } = sent;
  if (schema === customBoundsSchema) checkCustomBounds(sent);
  else if (schema < schemaMin || schema > schemaSentMax) throw invalid(`there is no schema ${schema}`);
  else if (sent.customBounds.length > 0) throw invalid('its schema has no bounds of its own, but it names some');
  const { count, zeroCount, positive, negative } = sent;
  if (count < 0 || zeroCount < 0) throw invalid('a count is negative');
  for (const side of [positive, negative])
    if (side.counts.some((value) => value < 0)) throw invalid('a bucket is negative');
  if (!sent.hasFloatCounts) {
    const inBuckets = zeroCount + total(positive) + total(negative);
    // An observation of NaN counts, but is in no bucket.
    if (Number.isNaN(sent.sum) ? inBuckets > count : inBuckets !== count) {
      throw invalid(`${inBuckets} observations are in its buckets, but it counts ${count}`);
    }
  }
  const steps = schema - schemaMax;
  const isFine = steps > 0;
  return {
    ...sent,
    schema: isFine ? schemaMax : schema,
    positive: isFine ? reduceBuckets(positive, steps) : positive,
    negative: isFine ? reduceBuckets(negative, steps) : negative,
    hasFloatCounts: sent.hasFloatCounts || count > integerCountMax,
  };
}

function checkCustomBounds({ customBounds, positive, negative, zeroCount, zeroThreshold }: NativeHistogram): void {
  for (const [i, bound] of customBounds.entries()) {
    if (Number.isNaN(bound)) throw invalid('a bound is NaN');
    if (i > 0 && bound <= (customBounds[i - 1] as number)) throw invalid('its bounds do not ascend');
  }
  if (customBounds.at(-1) === Number.POSITIVE_INFINITY)
    throw invalid('its last bound is +Inf, which is not to be named');
  if (zeroCount !== 0 || zeroThreshold !== 0 || negative.indexes.length > 0) {
    throw invalid('one with bounds of its own has neither a zero bucket nor negative ones');
  }
  const { indexes } = positive;
  if ((indexes[0] ?? 0) < 0 || (indexes.at(-1) ?? 0) > customBounds.length) {
    throw invalid(`it has buckets beyond its ${customBounds.length} bounds`);
  }
}

function total({ counts }: Buckets): number {
  let sum = 0;
  for (const count of counts) sum += count;
  return sum;
}

function invalid(reason: string): TimbalaError {
  return new TimbalaError('HISTOGRAM_INVALID', reason);
}

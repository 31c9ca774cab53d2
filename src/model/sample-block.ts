// A *block* has the floats of several series in two columns, so that a kernel can compute all of them in one call. All series are read for
// the same range. They are numbered in the order in which they are added, but their samples may lie in any order.
import { appendSamples } from './merge-samples.ts';
import { SampleBuffer, type SamplesNeed } from './samples.ts';

/** A source that reads many of its series faster together than one after the other. */
export interface BlockSource {
  /** Appends the samples of its series with these indexes to `into`, and writes to `ends` where each of them ends. */
  readMany(indexes: readonly number[], startMs: number, endMs: number, into: SampleBuffer, ends: number[]): void;
}

/** The memory of a block. By series: the index of its first sample, and the index after its last one. */
export interface BlockColumns {
  readonly timestampsMs: Float64Array<ArrayBuffer>;
  readonly values: Float64Array<ArrayBuffer>;
  readonly starts: Uint32Array;
  readonly ends: Uint32Array;
}

interface Deferred {
  readonly source: BlockSource;
  readonly indexes: number[];
  /** The numbers of these series in the block. */
  readonly numbers: number[];
}

/** Whatever appends samples throws SAMPLES_NO_ROOM if the columns are full. The block must then be cleared. */
export class SampleBlock {
  /** Inclusive on both sides. */
  readonly startMs: number;
  readonly endMs: number;
  readonly need: SamplesNeed;
  readonly samples: SampleBuffer;
  readonly #starts: Uint32Array;
  readonly #ends: Uint32Array;
  #seriesCount = 0;
  #deferred: Deferred[] = [];

  constructor(columns: BlockColumns, range: { readonly startMs: number; readonly endMs: number }, need: SamplesNeed) {
    this.startMs = range.startMs;
    this.endMs = range.endMs;
    this.need = need;
    this.samples = SampleBuffer.over(columns.timestampsMs, columns.values);
    this.#starts = columns.starts;
    this.#ends = columns.ends;
  }

  isWithin({ startMs, endMs }: { readonly startMs: number; readonly endMs: number }): boolean {
    return this.startMs >= startMs && this.endMs <= endMs;
  }

  clear(): void {
    this.samples.clear();
    this.#seriesCount = 0;
    this.#deferred = [];
  }

  /** Adds the series whose samples were appended to `samples` from `start` on. */
  addAppended(start: number): void {
    this.#starts[this.#seriesCount] = start;
    this.#ends[this.#seriesCount++] = this.samples.count;
    // A key would stand for the timestamps of all series so far.
    this.samples.timestampsKey = undefined;
  }

  addCopy(series: SampleBuffer): void {
    const start = this.samples.count;
    appendSamples(this.samples, series);
    this.addAppended(start);
  }

  /** Adds a series whose samples `finish` reads. */
  addDeferred(source: BlockSource, index: number): void {
    const deferred = this.#deferredOf(source);
    deferred.indexes.push(index);
    deferred.numbers.push(this.#seriesCount++);
  }

  #deferredOf(source: BlockSource): Deferred {
    for (const deferred of this.#deferred) if (deferred.source === source) return deferred;
    const deferred = { source, indexes: [], numbers: [] };
    this.#deferred.push(deferred);
    return deferred;
  }

  finish(): void {
    for (const { source, indexes, numbers } of this.#deferred) {
      const ends: number[] = [];
      let start = this.samples.count;
      source.readMany(indexes, this.startMs, this.endMs, this.samples, ends);
      for (let i = 0; i < numbers.length; i++) {
        this.#starts[numbers[i] as number] = start;
        start = this.#ends[numbers[i] as number] = ends[i] as number;
      }
    }
  }
}

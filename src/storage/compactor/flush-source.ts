// Reads the series of a frozen generation within one window, in label order, for a part writer. Leaves out deleted samples. Only the
// samples of one series are in memory at a time.
import { addBodies, decodeLabels, type Labels, SampleBuffer } from '../../model/index.ts';
import type { HeadReader } from '../../wasm/index.ts';
import type { PartSeries, SeriesSource } from '../part/index.ts';
import { maskSamples, type TombstoneIndex } from '../tombstones.ts';

export interface FlushRange {
  /** Both ends are inclusive. */
  readonly startMs: number;
  readonly endMs: number;
}

export class FlushSource implements SeriesSource {
  readonly #reader: HeadReader;
  readonly #slot: number;
  readonly #refs: Uint32Array;
  readonly #range: FlushRange;
  readonly #tombstones: TombstoneIndex;
  readonly #samples = new SampleBuffer();
  #next = 0;

  /** `refs`: the generation's series in label order. */
  constructor(reader: HeadReader, slot: number, refs: Uint32Array, range: FlushRange, tombstones: TombstoneIndex) {
    this.#reader = reader;
    this.#slot = slot;
    this.#refs = refs;
    this.#range = range;
    this.#tombstones = tombstones;
  }

  next(): PartSeries | undefined {
    const { startMs, endMs } = this.#range;
    const samples = this.#samples;
    while (this.#next < this.#refs.length) {
      const ref = this.#refs[this.#next++] as number;
      samples.clear();
      if (this.#reader.readSeries(this.#slot, ref, startMs, endMs, samples) === 0) continue;
      addBodies(samples, this.#reader.bodies(this.#slot, ref, startMs, endMs));
      if (!this.#tombstones.isEmpty) {
        const labels = (): Labels => decodeLabels(this.#reader.labelBytes(ref));
        maskSamples(samples, 0, this.#tombstones.intervals(this.#reader.fingerprint(ref), labels));
      }
      if (samples.count === 0) continue;
      const { fingerprint, labelBytes } = this.#reader.identity(ref);
      return { fingerprint, labelBytes, samples };
    }
    return undefined;
  }
}

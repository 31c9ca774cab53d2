// Reads the series of a frozen generation within one window, in label order, for a part writer. Leaves out deleted samples. Only the
// samples of one series are in memory at a time.
import { addBodies, decodeLabels, type Labels, SampleBuffer } from '../../model/index.ts';
import type { HeadReader } from '../../wasm/index.ts';
import type { PartSeries, SeriesSource, TimeInterval } from '../part/index.ts';
import { maskSamples, type TombstoneIndex } from '../tombstones.ts';
import { catalogWindow, catalogWindows, type Window } from '../windows.ts';

/** A window of the catalog, and the series that may have samples in it, in label order. */
export interface FlushedWindow {
  readonly window: Window;
  readonly refs: ArrayLike<number>;
}

/** The samples of ordinary scrapes lie in this many windows at most, and nearly all series have some in each. */
const windowsUsualMax = 3;

/**
 * The windows to write for a frozen generation, in order of time. Backfill and late samples may lie years apart, so one pass over the
 * samples first finds the windows that have any.
 */
export function windowsToFlush(reader: HeadReader, slot: number, nowMs: number): FlushedWindow[] {
  const { samplesCount, minMs, maxMs } = reader.generationStats(slot);
  if (samplesCount === 0) return [];
  const refs = reader.sortedRefs(slot);
  const all = [...catalogWindows(minMs, maxMs, nowMs)];
  if (all.length <= windowsUsualMax) return all.map((window) => ({ window, refs }));
  const byStart = new Map<number, { window: Window; refs: number[] }>();
  const samples = new SampleBuffer();
  for (const ref of refs) {
    samples.clear();
    reader.readSeries(slot, ref, minMs, maxMs, samples);
    let endMs = Number.NEGATIVE_INFINITY;
    for (const timestampMs of samples.timestampsMs.subarray(0, samples.count)) {
      if (timestampMs < endMs) continue;
      const window = catalogWindow(timestampMs, nowMs);
      const found = byStart.get(window.startMs);
      if (found) found.refs.push(ref);
      else byStart.set(window.startMs, { window, refs: [ref] });
      ({ endMs } = window);
    }
  }
  return [...byStart.values()].sort((a, b) => a.window.startMs - b.window.startMs);
}

export class FlushSource implements SeriesSource {
  readonly #reader: HeadReader;
  readonly #slot: number;
  readonly #refs: ArrayLike<number>;
  readonly #range: TimeInterval;
  readonly #tombstones: TombstoneIndex;
  readonly #samples = new SampleBuffer();
  #next = 0;

  constructor(reader: HeadReader, slot: number, { window, refs }: FlushedWindow, tombstones: TombstoneIndex) {
    this.#reader = reader;
    this.#slot = slot;
    this.#refs = refs;
    this.#range = { startMs: window.startMs, endMs: window.endMs - 1 };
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

// The ranges of time in which a receiver may lack samples. Storage still has them, so `timbala forward` can send them again.
import { minuteMs, weekMs } from '../base/index.ts';

const gapsMax = 20;
/** A scrape takes time, and rules look back. So samples are older than their batch, usually by much less than this. */
const sampleAgeMs = 5 * minuteMs;

export type GapReason = 'crash' | 'full' | 'damaged' | 'memory' | 'rejected' | 'late';

/** Inclusive. */
export interface SampleTimes {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface ForwardGap extends SampleTimes {
  readonly entry: string;
  readonly reason: GapReason;
  readonly notedMs: number;
}

export const spanning = (a: SampleTimes | undefined, b: SampleTimes): SampleTimes => ({
  fromMs: Math.min(a?.fromMs ?? Infinity, b.fromMs),
  toMs: Math.max(a?.toMs ?? -Infinity, b.toMs),
});

/** The times of the samples that were queued between these two. The clock may have been set back meanwhile. */
export const queuedBetween = (firstMs: number, lastMs: number): SampleTimes => ({
  fromMs: Math.min(firstMs, lastMs) - sampleAgeMs,
  toMs: Math.max(firstMs, lastMs),
});

export class GapList {
  #gaps: readonly ForwardGap[];

  constructor(gaps: readonly ForwardGap[]) {
    this.#gaps = gaps;
  }

  /** A node can't tell whether a gap was filled, so it lists each for a week. */
  recent(nowMs: number): ForwardGap[] {
    return this.#gaps.filter(({ notedMs }) => nowMs - notedMs < weekMs);
  }

  /** Returns false if it only extends a known gap. */
  add(gap: ForwardGap): boolean {
    const near = this.#gaps.findLast(
      ({ entry, reason, fromMs, toMs }) =>
        entry === gap.entry && reason === gap.reason && Math.max(gap.fromMs - toMs, fromMs - gap.toMs) <= sampleAgeMs,
    );
    this.#gaps = [...this.#gaps.filter((other) => other !== near), { ...gap, ...spanning(near, gap) }].slice(-gapsMax);
    return !near;
  }
}

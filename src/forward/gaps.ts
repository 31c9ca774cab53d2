// The ranges of time in which a receiver may lack samples. Storage still has them, so `timbala forward` can send them again.
import { minuteMs, weekMs } from '../base/index.ts';

const gapsMax = 20;
/** The selectors of a gap must fit on a command line, and into the state that is saved with each round. */
const selectorsLengthMax = 1000;
/** A scrape takes time, and rules look back. So samples are older than their batch, usually by much less than this. */
const sampleAgeMs = 5 * minuteMs;

/** Only releases up to 0.10.0 have noted gaps as `late`. */
export type GapReason = 'crash' | 'full' | 'damaged' | 'memory' | 'rejected' | 'late';

/** Inclusive. */
export interface SampleTimes {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface GapExtent extends SampleTimes {
  /** Undefined: it may concern any series. */
  readonly selectors?: readonly string[] | undefined;
}

export interface ForwardGap extends GapExtent {
  readonly entry: string;
  readonly reason: GapReason;
  readonly notedMs: number;
  /** The removed entry whose backlog it was. `reason` is then `damaged` in the file. */
  readonly formerEntry?: string;
  /** The lost or departed member whose backlog it may have been. `reason` is `damaged` then, too. */
  readonly formerMember?: string;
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

export const liesWithin = (inner: SampleTimes, outer: SampleTimes | undefined): boolean =>
  outer !== undefined && inner.fromMs >= outer.fromMs && inner.toMs <= outer.toMs;

/** Whether the time of queuing tells the times of these samples. */
export const areUsual = (times: SampleTimes, queuedMs: number): boolean =>
  liesWithin(times, queuedBetween(queuedMs, queuedMs));

const areAlike = (a: ForwardGap, b: ForwardGap): boolean =>
  a.entry === b.entry && a.reason === b.reason && a.formerEntry === b.formerEntry && a.formerMember === b.formerMember;

const unitedSelectors = ({ selectors: a }: GapExtent, { selectors: b }: GapExtent): GapExtent['selectors'] => {
  const all = a && b && [...new Set([...a, ...b])];
  return all && all.join(' ').length <= selectorsLengthMax ? all : undefined;
};

const joined = (a: ForwardGap, b: ForwardGap): ForwardGap => ({
  ...b,
  ...spanning(a, b),
  selectors: unitedSelectors(a, b),
  notedMs: Math.max(a.notedMs, b.notedMs),
});

/** A list that is too long forgets no gap. It joins the two that make the shortest range together. */
function shortened(gaps: readonly ForwardGap[]): readonly ForwardGap[] {
  if (gaps.length <= gapsMax) return gaps;
  const pairs = gaps.flatMap((b, index) =>
    gaps.slice(0, index).flatMap((a) => (areAlike(a, b) ? { a, b, both: joined(a, b) } : [])),
  );
  const [best] = pairs.sort(({ both: x }, { both: y }) => x.toMs - x.fromMs - (y.toMs - y.fromMs));
  return best ? shortened(gaps.flatMap((gap) => (gap === best.a ? [] : gap === best.b ? best.both : gap))) : gaps;
}

export class GapList {
  #gaps: readonly ForwardGap[];

  constructor(gaps: readonly ForwardGap[]) {
    this.#gaps = gaps;
  }

  /** A gap that nobody closes is listed for a week. */
  recent(nowMs: number): ForwardGap[] {
    return this.#gaps.filter(({ notedMs }) => nowMs - notedMs < weekMs);
  }

  /** Returns false if it only extends a known gap. */
  add(gap: ForwardGap): boolean {
    const gaps = this.recent(gap.notedMs);
    const near = gaps.findLast(
      (other) => areAlike(other, gap) && Math.max(gap.fromMs - other.toMs, other.fromMs - gap.toMs) <= sampleAgeMs,
    );
    this.#gaps = shortened([...gaps.filter((other) => other !== near), joined(near ?? gap, gap)]);
    return !near;
  }

  /** Takes these times out of the gaps of an entry that concern no other series. Returns how many gaps that has changed. */
  close(entry: string, { fromMs, toMs, selectors }: GapExtent): number {
    const isCovered = (gap: ForwardGap) => !selectors || gap.selectors?.every((each) => selectors.includes(each));
    const touched = this.#gaps.filter(
      (gap) => gap.entry === entry && gap.fromMs <= toMs && gap.toMs >= fromMs && isCovered(gap),
    );
    const restOf = (gap: ForwardGap): ForwardGap[] =>
      [
        { ...gap, toMs: fromMs - 1 },
        { ...gap, fromMs: toMs + 1 },
      ].filter((rest) => rest.fromMs <= rest.toMs);
    this.#gaps = shortened(this.#gaps.flatMap((gap) => (touched.includes(gap) ? restOf(gap) : gap)));
    return touched.length;
  }
}

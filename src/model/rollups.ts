// Rollups as queries read them (docs/decisions/0031-rollups.md). A rollup stands for a run of consecutive samples of one
// series, at most an hour long, by two of them: the first and the last.
//
// A rollup covers the time from `fromMs` to `lastMs`, and the series has no other sample in this time. Code that unites or
// hides samples keeps this true by dropping rollups. The time that no rollup covers is a *hole*, whose samples are read.
import { minuteMs } from '../base/index.ts';
import { deltasIn } from './otlp-labels.ts';
import type { SampleBuffer } from './samples.ts';

/**
 * The value that a rollup gives in place of that of its first sample. `counter` is like `first`, but only for runs in
 * which no value falls. `sum` is that of all samples but the last.
 */
export type RollupField = 'first' | 'counter' | 'min' | 'max' | 'sum';
export const rollupFields: readonly RollupField[] = ['first', 'counter', 'min', 'max', 'sum'];

/**
 * By its index, the field that a series needs if a query asks for `field`. The functions of counters add deltas up. `counter` would look
 * valid for deltas that never fall, and give their difference.
 */
export function rollupFieldsOf(
  series: Parameters<typeof deltasIn>[0],
  field: RollupField,
): (index: number) => RollupField {
  const isDelta = field === 'counter' ? deltasIn(series) : undefined;
  return (index) => (isDelta?.(index) ? 'sum' : field);
}

/** Inclusive on both sides. */
export interface ClosedInterval {
  readonly startMs: number;
  readonly endMs: number;
}

/** The numbers of one rollup, as offsets into `Rollups.numbers`. */
export const rollupAt = {
  /** Just after the sample before the run, if that is known; otherwise `firstMs`. */
  fromMs: 0,
  firstMs: 1,
  /** `lastMs` if there is only one sample. */
  beforeLastMs: 2,
  lastMs: 3,
  count: 4,
  /** The shortest and the longest distance between its samples. */
  gapMinMs: 5,
  gapMaxMs: 6,
  /** The field that was asked for. NaN: the samples are histograms. */
  field: 7,
  last: 8,
} as const;
export const rollupWidth = 9;

/** Rollups of one series in time order. The reader owns the table and may reuse it. */
export class Rollups {
  count = 0;
  numbers = new Float64Array(0);
  /** Canonical bytes of the first and the last histogram of each rollup, by timestamp. May have more. */
  readonly histograms = new Map<number, Uint8Array>();

  clear(): void {
    this.count = 0;
    if (this.histograms.size > 0) this.histograms.clear();
  }

  /** Allocates space for `additional` more rollups. This may replace `numbers`. */
  reserve(additional: number): void {
    const needed = (this.count + additional) * rollupWidth;
    if (needed <= this.numbers.length) return;
    const numbers = new Float64Array(Math.max(needed, 2 * this.numbers.length));
    numbers.set(this.numbers);
    this.numbers = numbers;
  }

  /** `offset`: one of `rollupAt`. */
  get(index: number, offset: number): number {
    return this.numbers[index * rollupWidth + offset] as number;
  }

  /** The time from the first rollup to the last. There must be one. */
  get extent(): ClosedInterval {
    return { startMs: this.get(0, rollupAt.fromMs), endMs: this.get(this.count - 1, rollupAt.lastMs) };
  }

  /** The index after the rollups that follow this one without a hole. */
  rowEnd(first: number): number {
    const { numbers, count } = this;
    const { fromMs, lastMs } = rollupAt;
    let end = first + 1;
    for (let at = end * rollupWidth; end < count; end++, at += rollupWidth) {
      if (numbers[at + fromMs] !== (numbers[at - rollupWidth + lastMs] as number) + 1) break;
    }
    return end;
  }

  /** Drops the other rollups. `isKept` is called in time order. Loops that every long query runs call `drop` themselves. */
  keep(isKept: (index: number) => boolean): void {
    const dropped: number[] = [];
    for (let index = 0; index < this.count; index++) if (!isKept(index)) dropped.push(index);
    this.drop(dropped);
  }

  /** `indexes` must be ascending. */
  drop(indexes: readonly number[]): void {
    for (const [before, index] of indexes.entries()) {
      const end = indexes[before + 1] ?? this.count;
      if (end > index + 1)
        this.numbers.copyWithin((index - before) * rollupWidth, (index + 1) * rollupWidth, end * rollupWidth);
    }
    this.count -= indexes.length;
  }

  /** Keeps the rollups that lie wholly in one of these intervals, which are ascending. */
  keepWithin(intervals: readonly ClosedInterval[]): void {
    let next = 0;
    this.keep((index) => {
      const lastMs = this.get(index, rollupAt.lastMs);
      while (next < intervals.length && (intervals[next] as ClosedInterval).endMs < lastMs) next++;
      return (intervals[next]?.startMs ?? Infinity) <= this.get(index, rollupAt.fromMs);
    });
  }

  /** Adds the rollups of another table. They must cover other times. */
  add(other: Rollups): void {
    this.reserve(other.count);
    const { numbers } = this;
    let own = this.count;
    // From the end, stretch by stretch. Usually all of `other` is one stretch after the own rollups.
    for (let end = other.count; end > 0;) {
      const ownEnd = own;
      while (own > 0 && this.get(own - 1, rollupAt.lastMs) > other.get(end - 1, rollupAt.lastMs)) own--;
      numbers.copyWithin((own + end) * rollupWidth, own * rollupWidth, ownEnd * rollupWidth);
      const ownLastMs = own > 0 ? this.get(own - 1, rollupAt.lastMs) : -Infinity;
      let first = other.get(0, rollupAt.lastMs) > ownLastMs ? 0 : end - 1;
      while (first > 0 && other.get(first - 1, rollupAt.lastMs) > ownLastMs) first--;
      numbers.set(other.numbers.subarray(first * rollupWidth, end * rollupWidth), (own + first) * rollupWidth);
      end = first;
    }
    this.count += other.count;
    for (const [timeMs, encoded] of other.histograms) this.histograms.set(timeMs, encoded);
  }

  /** Goes through a range in time order. `onRollups` gets the indexes [first, end) of rollups between two holes. */
  visit(
    range: ClosedInterval,
    onHole: (hole: ClosedInterval) => void,
    onRollups?: (first: number, end: number) => void,
  ): void {
    let nextMs = range.startMs;
    let index = 0;
    while (index < this.count && this.get(index, rollupAt.lastMs) < range.startMs) index++;
    while (index < this.count && this.get(index, rollupAt.fromMs) <= range.endMs) {
      const first = index;
      const fromMs = this.get(first, rollupAt.fromMs);
      if (fromMs > nextMs) onHole({ startMs: nextMs, endMs: fromMs - 1 });
      index = this.rowEnd(first);
      while (this.get(index - 1, rollupAt.fromMs) > range.endMs) index--;
      onRollups?.(first, index);
      nextMs = this.get(index - 1, rollupAt.lastMs) + 1;
    }
    if (nextMs <= range.endMs) onHole({ startMs: nextMs, endMs: range.endMs });
  }
}

/** A series, or some of its samples, that can be read in both ways. */
export interface RolledUp {
  /** Replaces the contents of `into` by the samples in a range. */
  read(into: SampleBuffer, range: ClosedInterval): void;
  /** Replaces the contents of `into` by the rollups in the range that was selected. Left out: there are none. */
  readRollups?(into: Rollups, field: RollupField): void;
}

/** The windows that a query evaluates: they end at firstEndMs, firstEndMs + stepMs, … up to lastEndMs. */
export interface RollupWindows {
  readonly field: RollupField;
  readonly firstEndMs: number;
  readonly lastEndMs: number;
  readonly stepMs: number;
  /** 0 if only the last sample of a window matters. */
  readonly rangeMs: number;
}

/** A page has eight hours at 15 s. Between two holes that are closer, no page would be spared. */
export const rollupsInRowMin = 8;
/** Between two parts there is a hole without samples. A series with rollups has no longer pause there, as a rule. */
const borderMsMax = 5 * minuteMs;

/**
 * Keeps the rollups that are worth using for these windows. A window must have all samples of a rollup, or none, or only
 * the last. The last case is that of Grafana's `$__rate_interval`, which is the step plus one scrape.
 */
export function keepUsable(rollups: Rollups, { firstEndMs, lastEndMs, stepMs, rangeMs }: RollupWindows): void {
  let endMs = firstEndMs;
  let startMs = firstEndMs - rangeMs;
  const { numbers, count } = rollups;
  const { firstMs: first, beforeLastMs: beforeLast, lastMs: last } = rollupAt;
  const cut: number[] = [];
  for (let index = 0, at = 0; index < count; index++, at += rollupWidth) {
    const firstMs = numbers[at + first] as number;
    if (endMs < firstMs) endMs += Math.ceil((firstMs - endMs) / stepMs) * stepMs;
    if (startMs < firstMs) startMs += Math.ceil((firstMs - startMs) / stepMs) * stepMs;
    const isCutByEnd = endMs <= lastEndMs && endMs < (numbers[at + last] as number);
    if (isCutByEnd || (startMs <= lastEndMs - rangeMs && startMs < (numbers[at + beforeLast] as number)))
      cut.push(index);
  }
  rollups.drop(cut);
  const lonely: number[] = [];
  for (let index = 0, end = 0; index < rollups.count; index = end) {
    do end = rollups.rowEnd(end);
    while (end < rollups.count && rollups.get(end, first) - rollups.get(end - 1, last) < borderMsMax);
    if (end - index < rollupsInRowMin) while (index < end) lonely.push(index++);
  }
  rollups.drop(lonely);
}

// Finds where the aggregator of a partition may lack selected samples, and which steps of an aggregation that affects (docs/cluster.md).
// All else is *agreed*: there, the aggregator has every sample that was acknowledged before the comparison began.
import { addPartition, partitionsBytes } from '../../base/index.ts';
import type { Tried } from '../../model/index.ts';
import type { StepReach } from '../../promql/index.ts';
import { type SliceComparison, compareSlices, type Dispute, type ToldDigests } from './slice-digests.ts';

const slicesMax = 16;
/** To read so few partitions as samples at all steps costs less than to ask all members for one more run. */
const negligibleFraction = 1 / 64;

export interface ClosedRange {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface AskedDigests extends ClosedRange {
  readonly isFirstRound: boolean;
  readonly sliceMs: number;
  /** Undefined: all. */
  readonly partitions?: Uint8Array;
}

/** The range that some consecutive steps read, and the partitions that are disputed anywhere in it. */
export interface StepRun extends ClosedRange {
  readonly disputed: readonly number[];
}

/** The range that the steps from `first` to before `end` read. */
export function rangeOfSteps(reach: StepReach, first = 0, end = reach.stepsCount): ClosedRange {
  const { startMs, stepMs, beforeMs, afterMs } = reach;
  return { fromMs: startMs + first * stepMs - beforeMs, toMs: startMs + (end - 1) * stepMs + afterMs };
}

export function bitmapOf(partitions: Iterable<number>): Uint8Array {
  const bitmap = new Uint8Array(partitionsBytes);
  for (const partition of partitions) addPartition(bitmap, partition);
  return bitmap;
}

/**
 * What differs is compared once more, in slices. Most differences come from writes that were on their way, and have arrived by then. The
 * others are gaps, which the slices locate.
 */
export async function agree(
  reach: StepReach,
  ask: (asked: AskedDigests) => Promise<Tried<ToldDigests[]>>,
): Promise<Tried<Agreement>> {
  const compare = async (
    asked: Omit<AskedDigests, 'sliceMs'>,
    slicesCount: number,
  ): Promise<Tried<SliceComparison>> => {
    const sliceMs = Math.ceil((asked.toMs - asked.fromMs + 1) / slicesCount);
    const told = await ask({ ...asked, sliceMs });
    return told.kind === 'done' ? { kind: 'done', value: compareSlices(told.value, sliceMs) } : told;
  };
  const range = rangeOfSteps(reach);
  const first = await compare({ ...range, isFirstRound: true }, 1);
  if (first.kind === 'declined') return first;
  const { disputes, filledCount } = first.value;
  if (disputes.length === 0) return { kind: 'done', value: new Agreement(range, first.value) };
  const differing = {
    fromMs: Math.min(...disputes.map(({ fromMs }) => fromMs)),
    toMs: Math.max(...disputes.map(({ toMs }) => toMs)),
    partitions: bitmapOf(partitionsOf(disputes)),
  };
  const second = await compare({ ...differing, isFirstRound: false }, Math.min(slicesMax, reach.stepsCount));
  if (second.kind === 'declined') return second;
  return { kind: 'done', value: new Agreement(range, { disputes: second.value.disputes, filledCount }) };
}

export class Agreement {
  /** As in SliceComparison. */
  readonly filledCount: number;
  readonly #range: ClosedRange;
  readonly #disputes: readonly Dispute[];

  constructor(range: ClosedRange, { disputes, filledCount }: SliceComparison) {
    this.filledCount = filledCount;
    this.#range = range;
    this.#disputes = disputes;
  }

  covers({ fromMs, toMs }: ClosedRange): boolean {
    return this.#range.fromMs <= fromMs && toMs <= this.#range.toMs;
  }

  /** The steps from the first on that are all affected by disputes, or all unaffected. The agreement must cover `reach`. */
  firstRun(reach: StepReach): StepRun {
    const range = rangeOfSteps(reach, 0, this.#firstRunLength(reach));
    return { ...range, disputed: partitionsOf(this.#disputes.filter((dispute) => overlap(dispute, range))) };
  }

  #firstRunLength(reach: StepReach): number {
    const { stepsCount, stepMs, beforeMs, afterMs } = reach;
    const wide = this.#disputes.filter(({ partitions }) => partitions.length > negligibleFraction * this.filledCount);
    const isAffected = (step: number): boolean => {
      const range = rangeOfSteps(reach, step, step + 1);
      return wide.some((dispute) => overlap(dispute, range));
    };
    // The affected steps on both sides read the samples of a shorter run anyway.
    const unaffectedMin = Math.max(1, Math.ceil((beforeMs + afterMs) / stepMs));
    let affectedEnd = 0;
    for (let step = 0; step < stepsCount && wide.length > 0; step++) {
      if (affectedEnd > 0 && step - affectedEnd >= unaffectedMin) return affectedEnd;
      if (!isAffected(step)) continue;
      if (affectedEnd === 0 && step >= unaffectedMin) return step;
      affectedEnd = step + 1;
    }
    return stepsCount;
  }
}

const overlap = (a: ClosedRange, b: ClosedRange): boolean => a.fromMs <= b.toMs && b.fromMs <= a.toMs;

/** Ascending, so that batches, and with them the order of sums, do not depend on the order of the answers. */
function partitionsOf(disputes: readonly Dispute[]): number[] {
  return [...new Set(disputes.flatMap(({ partitions }) => partitions))].sort((a, b) => a - b);
}

// The arithmetic of aggregations that fold the values of a group into a few numbers for each step. These numbers are a *slot*;
// accumulators.ts assigns slots to groups and steps. Values must be added in the order of the input, which is Prometheus's order, so that
// sums are rounded in the same way.
import { TimbalaError } from '../../base/index.ts';
import { KahanSum } from '../functions/index.ts';
import type { Row } from './operator.ts';

/** Many slots, in flat columns. The methods work on the steps from `first` to before `end`. The slot of a step is `base + step`. */
export interface Slots {
  /** Left out if the number of values is all that matters. */
  add?(base: number, row: Row, first: number, end: number, hasGaps: boolean): void;
  /** Replaces the numbers of values in `values` by the results. Left out if they are the results. */
  read?(base: number, values: Float64Array, first: number, end: number): void;
  /** The columns that other nodes need to go on. Throws PARTIAL_INEXACT if they depend on the order of the values. */
  columns?(): readonly Float64Array[];
}

export interface Fold {
  readonly slotBytes: number;
  /** True if other nodes need the numbers of values, as a last column. */
  readonly sendsCounts?: boolean;
  readonly makeSlots: (slotsCount: number) => Slots;
}

export const folds = {
  sum: { slotBytes: 16, makeSlots: (count): Slots => new SumSlots(count) },
  avg: { slotBytes: 21, sendsCounts: true, makeSlots: (count): Slots => new AverageSlots(count) },
  count: { slotBytes: 0, sendsCounts: true, makeSlots: (): Slots => ({}) },
  group: { slotBytes: 0, makeSlots: (): Slots => ({ read: (_, values, first, end) => values.fill(1, first, end) }) },
  min: { slotBytes: 8, makeSlots: (count): Slots => new ExtremeSlots(count, false) },
  max: { slotBytes: 8, makeSlots: (count): Slots => new ExtremeSlots(count, true) },
  stdvar: { slotBytes: 20, makeSlots: (count): Slots => new VarianceSlots(count, false) },
  stddev: { slotBytes: 20, makeSlots: (count): Slots => new VarianceSlots(count, true) },
} as const satisfies Record<string, Fold>;

/** For the sums that the kernel has no room for (kernel-sums.ts). */
class SumSlots implements Slots {
  readonly #sums: Float64Array;
  readonly #compensations: Float64Array;

  constructor(slotsCount: number) {
    this.#sums = new Float64Array(slotsCount);
    this.#compensations = new Float64Array(slotsCount);
  }

  add(base: number, { values, presence }: Row, first: number, end: number, hasGaps: boolean): void {
    const sums = this.#sums;
    const compensations = this.#compensations;
    const slot = new KahanSum();
    for (let step = first; step < end; step++) {
      if (hasGaps && presence[step] === 0) continue;
      slot.sum = sums[base + step] as number;
      slot.compensation = compensations[base + step] as number;
      slot.add(values[step] as number);
      sums[base + step] = slot.sum;
      compensations[base + step] = slot.compensation;
    }
  }

  read(base: number, values: Float64Array, first: number, end: number): void {
    for (let step = first; step < end; step++) {
      values[step] = (this.#sums[base + step] as number) + (this.#compensations[base + step] as number);
    }
  }

  columns(): readonly Float64Array[] {
    return [this.#sums, this.#compensations];
  }
}

/**
 * The mean: a compensated sum, divided at the end. As in Prometheus, it becomes an incremental mean at steps where the sum overflows.
 */
class AverageSlots implements Slots {
  readonly #sums: Float64Array;
  readonly #compensations: Float64Array;
  readonly #counts: Uint32Array;
  readonly #isIncremental: Uint8Array;
  #hasOverflowed = false;

  constructor(slotsCount: number) {
    this.#sums = new Float64Array(slotsCount);
    this.#compensations = new Float64Array(slotsCount);
    this.#counts = new Uint32Array(slotsCount);
    this.#isIncremental = new Uint8Array(slotsCount);
  }

  add(base: number, { values, presence }: Row, first: number, end: number): void {
    const sums = this.#sums;
    const compensations = this.#compensations;
    const counts = this.#counts;
    for (let step = first; step < end; step++) {
      if (presence[step] === 0) continue;
      const at = base + step;
      const value = values[step] as number;
      const count = (counts[at] as number) + 1;
      counts[at] = count;
      if (count === 1) {
        sums[at] = value;
        continue;
      }
      const sum = sums[at] as number;
      const total = sum + value;
      if (this.#isIncremental[at] === 1 || total === Infinity || total === -Infinity) {
        this.#addIncrementally(at, value, count);
        continue;
      }
      const error = Math.abs(sum) >= Math.abs(value) ? sum - total + value : value - total + sum;
      compensations[at] = (compensations[at] as number) + error;
      sums[at] = total;
    }
  }

  /** Marks the steps where a sum has overflowed. There, `sums` has the mean of the values so far. */
  #addIncrementally(at: number, value: number, count: number): void {
    let mean = this.#sums[at] as number;
    let compensation = this.#compensations[at] as number;
    if (this.#isIncremental[at] === 0) {
      this.#isIncremental[at] = 1;
      this.#hasOverflowed = true;
      mean /= count - 1;
      compensation /= count - 1;
    }
    const weight = (count - 1) / count;
    const addition = value / count;
    const scaled = weight * mean;
    const total = scaled + addition;
    if (total === Infinity || total === -Infinity) compensation = 0;
    else if (Math.abs(scaled) >= Math.abs(addition)) compensation = weight * compensation + (scaled - total + addition);
    else compensation = weight * compensation + (addition - total + scaled);
    this.#sums[at] = total;
    this.#compensations[at] = compensation;
  }

  read(base: number, values: Float64Array, first: number, end: number): void {
    for (let step = first; step < end; step++) {
      const count = values[step] as number;
      const sum = this.#sums[base + step] as number;
      const compensation = this.#compensations[base + step] as number;
      values[step] = this.#isIncremental[base + step] === 1 ? sum + compensation : sum / count + compensation / count;
    }
  }

  columns(): readonly Float64Array[] {
    if (this.#hasOverflowed) throw new TimbalaError('PARTIAL_INEXACT', 'a sum has left the range of finite numbers');
    return [this.#sums, this.#compensations];
  }
}

/** `min` and `max`. Of equal values (±0), the first is the result. NaN is the result only if there is no number. */
class ExtremeSlots implements Slots {
  readonly #extremes: Float64Array;
  readonly #isMax: boolean;

  constructor(slotsCount: number, isMax: boolean) {
    this.#extremes = new Float64Array(slotsCount).fill(NaN);
    this.#isMax = isMax;
  }

  add(base: number, { values, presence }: Row, first: number, end: number): void {
    const extremes = this.#extremes;
    const sign = this.#isMax ? 1 : -1;
    for (let step = first; step < end; step++) {
      if (presence[step] === 0) continue;
      const value = values[step] as number;
      const held = extremes[base + step] as number;
      if (sign * held < sign * value || Number.isNaN(held)) extremes[base + step] = value;
    }
  }

  read(base: number, values: Float64Array, first: number, end: number): void {
    for (let step = first; step < end; step++) values[step] = this.#extremes[base + step] as number;
  }

  columns(): readonly Float64Array[] {
    return [this.#extremes];
  }
}

/** `stdvar` and `stddev` by Welford's method without compensation, as in Prometheus. */
class VarianceSlots implements Slots {
  readonly #means: Float64Array;
  readonly #squares: Float64Array;
  readonly #counts: Uint32Array;
  readonly #isDeviation: boolean;

  constructor(slotsCount: number, isDeviation: boolean) {
    this.#means = new Float64Array(slotsCount);
    this.#squares = new Float64Array(slotsCount);
    this.#counts = new Uint32Array(slotsCount);
    this.#isDeviation = isDeviation;
  }

  add(base: number, { values, presence }: Row, first: number, end: number): void {
    for (let step = first; step < end; step++) {
      if (presence[step] === 0) continue;
      const at = base + step;
      const value = values[step] as number;
      const count = (this.#counts[at] as number) + 1;
      this.#counts[at] = count;
      if (count === 1) {
        this.#means[at] = value;
        this.#squares[at] = Number.isFinite(value) ? 0 : NaN;
        continue;
      }
      const delta = value - (this.#means[at] as number);
      const mean = (this.#means[at] as number) + delta / count;
      this.#means[at] = mean;
      this.#squares[at] = (this.#squares[at] as number) + delta * (value - mean);
    }
  }

  read(base: number, values: Float64Array, first: number, end: number): void {
    for (let step = first; step < end; step++) {
      const variance = (this.#squares[base + step] as number) / (values[step] as number);
      values[step] = this.#isDeviation ? Math.sqrt(variance) : variance;
    }
  }
}

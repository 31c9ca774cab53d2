// What the engine needs of the rows kernel, which src/wasm/rows.ts implements. Its results equal those of functions/rate.ts,
// instant-selector.ts and functions/kahan.ts in every bit. All queries of a thread share it, so its columns hold only until the next call.
// Only the sums last longer.
import type { BlockColumns } from '../../model/index.ts';
import { durationSeconds } from '../numbers/index.ts';
import type { Row } from './operator.ts';
import { copyValues } from './runs.ts';

/** Evenly spaced windows, and what to compute of each. */
export interface EvenWindows {
  /** `last`: the newest sample that is no stale marker. `increase` is divided by `divisor`. */
  readonly function: 'selector' | 'last' | 'irate' | 'increase';
  readonly stepsCount: number;
  readonly firstEndMs: number;
  readonly stepMs: number;
  readonly rangeMs: number;
  readonly divisor: number;
}

/** The rows of a block, one after the other. A row has its presence only if some of its steps have a value, but not all. */
export interface BlockRows {
  readonly results: Float64Array;
  readonly presence: Uint8Array;
  /** For each series, `outcomeLength` numbers. */
  readonly outcomes: Int32Array;
}

export const outcomeLength = 5;
/** No value lies outside the steps from `firstStep` to before `endStep`. `heldCount` is without the stale markers that are removed. */
export const outcomeAt = { presentCount: 0, firstStep: 1, endStep: 2, loadedCount: 3, heldCount: 4 } as const;

/** The slots of all groups, one group after the other. */
export interface KernelSlots {
  readonly sums: Float64Array;
  readonly compensations: Float64Array;
  /** 1 if the slot has got a value. */
  readonly marks: Uint8Array;
}

export interface RowKernel extends BlockColumns, BlockRows {
  /** By series of the block, for `sums`. */
  readonly groups: Int32Array;
  /** By step, for `rows by intervals`: one less than the number of samples in the window, of which the block has only some. */
  readonly intervals: Float64Array;
  fillRows(seriesCount: number, windows: EvenWindows, use: 'rows' | 'sums' | 'rows by intervals'): void;
  /** `width`: the slots of a group, an even number. Undefined if they are too many, or if other sums have not been released. */
  beginSums(groupsCount: number, width: number): KernelSlots | undefined;
  /** Adds the first row, which has no value outside these steps. */
  addRow(group: number, first: number, end: number, isFull: boolean): void;
  /** Adds the compensations to the sums. */
  finishSums(): void;
  releaseSums(): void;
}

const functions = new Map<string | undefined, EvenWindows['function']>([
  ['selector', 'selector'],
  ['last_over_time', 'last'],
  ['irate', 'irate'],
  ['rate', 'increase'],
  ['increase', 'increase'],
]);
/** The kernel needs half milliseconds to be exact. */
const timeMsMax = 2 ** 48;

/** `name`: of a range function, or `selector`. Undefined if the kernel cannot compute it. */
export function evenWindows(
  name: string | undefined,
  { stepsCount, firstEndMs, stepMs, rangeMs }: Omit<EvenWindows, 'function' | 'divisor'>,
): EvenWindows | undefined {
  const computed = functions.get(name);
  const everyMs = stepsCount > 1 ? stepMs : 1;
  if (!computed || Math.abs(firstEndMs) + rangeMs + stepsCount * everyMs > timeMsMax) return undefined;
  const divisor = name === 'rate' ? durationSeconds(rangeMs) : 1;
  return { function: computed, stepsCount, firstEndMs, stepMs: everyMs, rangeMs, divisor };
}

/** Replaces the contents of `row` by those of a series of a block. */
export function readRow({ results, presence, outcomes }: BlockRows, number: number, row: Row): void {
  const { stepsCount } = row;
  const outcome = number * outcomeLength;
  const presentCount = outcomes[outcome + outcomeAt.presentCount] as number;
  if (presentCount === 0) return row.clear();
  const base = number * stepsCount;
  const first = outcomes[outcome + outcomeAt.firstStep] as number;
  copyValues(results, base + first, row.values, first, (outcomes[outcome + outcomeAt.endStep] as number) - first);
  if (presentCount === stepsCount) return row.markFull();
  row.presence.set(presence.subarray(base, base + stepsCount));
  row.presentCount = presentCount;
  row.histograms = undefined;
}

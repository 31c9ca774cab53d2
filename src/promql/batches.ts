// Cuts work into batches that fit into memory, if it is not known beforehand how much the work needs. Each batch shows how large the next
// one may be. A batch that needs too much is repeated in smaller ones.
import { hasCode, mib, TimbalaError } from '../base/index.ts';
import { CountedControl } from './query-control.ts';
import type { QueryControl } from './queryable.ts';

/** So much work hides the cost of asking all members. */
const batchBytesUsual = 16 * mib;
const batchBytesMax = 2 * batchBytesUsual;
/** A cheap batch may have found nothing, which says little about the next one. */
const growthMax = 16;

export interface Batched<Item> {
  readonly items: readonly Item[];
  /** Above 0. The memory of a batch is expected to be proportional to the weight of its items. */
  weightOf(item: Item, index: number): number;
  /** A guess, for the first batch. */
  readonly bytesPerWeight: number;
  /** A smaller guess, which is tried once before that one. */
  readonly hopedBytesPerWeight?: number | undefined;
  /** Of a batch of several items. */
  readonly weightMax?: number;
}

/**
 * Yields the result of each batch, in order, after its memory is released. `work` must have no lasting effect if it fails. `isHoped`: the
 * batch is only so large because of `hopedBytesPerWeight`.
 */
export async function* inBatches<Item, Result>(
  batched: Batched<Item>,
  control: QueryControl,
  work: (batch: readonly Item[], control: QueryControl, isHoped: boolean) => Promise<Result>,
): AsyncGenerator<Result> {
  const { items } = batched;
  const weightAt = (index: number): number => batched.weightOf(items[index] as Item, index);
  let { bytesPerWeight, hopedBytesPerWeight, weightMax = Infinity } = batched;
  for (let first = 0; first < items.length;) {
    const guess = hopedBytesPerWeight ?? bytesPerWeight;
    hopedBytesPerWeight = undefined;
    const room = Math.min(weightMax, batchBytesUsual / guess);
    let end = first + 1;
    let weight = weightAt(first);
    while (end < items.length && weight + weightAt(end) <= room) weight += weightAt(end++);
    const isDivisible = end - first > 1;
    const isHoped = isDivisible && guess < bytesPerWeight && weight * bytesPerWeight > batchBytesUsual;
    const bounded = new BoundedControl(control, isDivisible ? batchBytesMax : Infinity);
    try {
      yield await work(items.slice(first, end), bounded, isHoped).finally(() => bounded.giveBack());
      bytesPerWeight = Math.max(bounded.peakBytes / weight, guess / growthMax);
      first = end;
    } catch (error) {
      if (!isDivisible || !hasCode(error, 'QUERY_TOO_MUCH_MEMORY', 'QUERY_TOO_MANY_SAMPLES', 'READ_TOO_LARGE'))
        throw error;
      if (!isHoped) weightMax = weight / 4;
    }
  }
}

class BoundedControl extends CountedControl {
  peakBytes = 0;
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(control: QueryControl, bytesMax: number) {
    super(control);
    this.#bytesMax = bytesMax;
  }

  override addBytes(count: number): void {
    if (this.#bytes + count > this.#bytesMax) throw new TimbalaError('QUERY_TOO_MUCH_MEMORY', 'the batch is too large');
    super.addBytes(count);
    this.#bytes += count;
    this.peakBytes = Math.max(this.peakBytes, this.#bytes);
  }
}

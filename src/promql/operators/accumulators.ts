// Holds the state of all groups of an aggregation, at the steps near their values (tiles.ts). The slots of many tiles lie in one *slab*,
// because a typed array for each would take longer to make than to fill. An accumulator does not keep the rows that it gets.
import type { QueryControl } from '../queryable.ts';
import type { Fold, Slots } from './folds.ts';
import { Row } from './operator.ts';
import { floatRunsOf, type PackedRow, RowPacker, unpack } from './packed-row.ts';
import { copyValues, gather, type StepRuns } from './runs.ts';
import { GroupTiles, type Tile } from './tiles.ts';

export interface Accumulator {
  /** `row` must hold at least one value. */
  add(group: number, row: Row): void;
  /** Writes the result of a group, which is empty at steps without a value. May be called repeatedly. */
  read(group: number, into: Row): void;
}

/** The state of one group. States of the same group from other nodes can be added to it (partials.ts). */
export interface PartialState {
  /** The steps with a value. */
  readonly runs: StepRuns;
  /** Each has one number for each of these steps. */
  readonly columns: readonly Float64Array[];
}

/** Many times the longest tile, so that the unused end of a slab is a small part of it. */
const slabSlotsMax = 16_384;
const tileBytes = 80;

interface Slab {
  readonly slots: Slots;
  /** By slot: its number of values, less that of the step before it in its tile. So a run of any length changes only two entries. */
  readonly countChanges: Int32Array;
}

interface SlotsTile extends Tile<SlotsTile>, Slab {
  /** The slot of a step is `base + step`. */
  readonly base: number;
}

export class FoldAccumulator implements Accumulator {
  readonly #fold: Fold;
  readonly #stepsCount: number;
  readonly #control: QueryControl;
  readonly #tiles: GroupTiles<SlotsTile>;
  /** The slots that are still needed if every group gets a value at every step. */
  #slotsLeftCount: number;
  #slab: Slab | undefined;
  #nextSlot = 0;
  #row: Row | undefined;

  constructor(fold: Fold, groupsCountMax: number, stepsCount: number, control: QueryControl) {
    this.#fold = fold;
    this.#stepsCount = stepsCount;
    this.#control = control;
    this.#slotsLeftCount = groupsCountMax * stepsCount;
    this.#tiles = new GroupTiles(stepsCount, (first, end) => this.#makeTile(first, end));
  }

  #makeTile(first: number, end: number): SlotsTile {
    this.#control.addBytes(tileBytes);
    if (!this.#slab || this.#nextSlot + end - first > this.#slab.countChanges.length) {
      const slotsCount = Math.min(slabSlotsMax, this.#slotsLeftCount);
      this.#control.addBytes(slotsCount * (this.#fold.slotBytes + Int32Array.BYTES_PER_ELEMENT));
      this.#slab = { slots: this.#fold.makeSlots(slotsCount), countChanges: new Int32Array(slotsCount) };
      this.#nextSlot = 0;
    }
    const base = this.#nextSlot - first;
    this.#nextSlot += end - first;
    this.#slotsLeftCount -= end - first;
    return { first, end, next: undefined, base, slots: this.#slab.slots, countChanges: this.#slab.countChanges };
  }

  add(group: number, row: Row): void {
    const { presence, firstPresent, endPresent } = row;
    const hasGaps = endPresent - firstPresent > row.presentCount;
    for (let first = firstPresent; first >= 0;) {
      const tile = this.#tiles.at(group, first, presence);
      const end = Math.min(endPresent, tile.end);
      if (hasGaps) countMarked(tile, presence);
      else countRun(tile, first, end);
      tile.slots.add?.(tile.base, row, first, end, hasGaps);
      first = end < endPresent ? row.presentFrom(end) : -1;
    }
  }

  /** Counts one value. Only for a fold that needs no more than that. */
  count(group: number, step: number): void {
    countRun(this.#tiles.at(group, step), step, step + 1);
  }

  read(group: number, into: Row): void {
    this.#readCounts(group, into);
    for (let tile = this.#tiles.firstOf(group); tile; tile = tile.next) {
      tile.slots.read?.(tile.base, into.values, tile.first, tile.end);
    }
  }

  /** Writes the numbers of values, at the steps that have any. */
  #readCounts(group: number, into: Row): void {
    const { values, presence } = into;
    let presentCount = 0;
    let written = 0;
    for (let tile = this.#tiles.firstOf(group); tile; tile = tile.next) {
      const { base, countChanges, first, end } = tile;
      if (written < first) presence.fill(0, written, first);
      for (let step = first, count = 0; step < end; step++) {
        count += countChanges[base + step] as number;
        const present = count > 0 ? 1 : 0;
        values[step] = count;
        presence[step] = present;
        presentCount += present;
      }
      written = end;
    }
    into.clearAround(0, written);
    into.presentCount = presentCount;
    into.histograms = undefined;
  }

  /** A copy of the state of a group that has a value. Throws PARTIAL_INEXACT if states depend on the order of the values. */
  partial(group: number): PartialState {
    const row = (this.#row ??= new Row(this.#stepsCount));
    this.#readCounts(group, row);
    const runs = floatRunsOf(row);
    const counts = this.#fold.sendsCounts ? [gather(runs, row.values)] : [];
    const firstTile = this.#tiles.firstOf(group);
    const columns = (firstTile?.slots.columns?.() ?? []).map((_, index) => {
      for (let tile = firstTile; tile; tile = tile.next) {
        const column = tile.slots.columns?.()[index] as Float64Array;
        copyValues(column, tile.base + tile.first, row.values, tile.first, tile.end - tile.first);
      }
      return gather(runs, row.values);
    });
    return { runs, columns: [...columns, ...counts] };
  }
}

/**
 * For operators whose result for a single series is its row. Rules often aggregate only to drop labels, so most of their groups have one
 * series. Such a group keeps the row, and all others go to `rest`.
 */
export class LoneRowAccumulator implements Accumulator {
  readonly #sizes: Int32Array;
  readonly #rest: Accumulator;
  readonly #isSum: boolean;
  readonly #packer: RowPacker;
  readonly #rows: (PackedRow | undefined)[];

  /** `sizes`: the number of series of each group. `isSum`: the operator adds a compensation, which turns −0 into 0. */
  constructor(sizes: Int32Array, rest: Accumulator, isSum: boolean, control: QueryControl) {
    this.#sizes = sizes;
    this.#rest = rest;
    this.#isSum = isSum;
    this.#packer = new RowPacker(control);
    this.#rows = Array<PackedRow | undefined>(sizes.length);
  }

  add(group: number, row: Row): void {
    if (this.#sizes[group] !== 1) return this.#rest.add(group, row);
    const { values } = (this.#rows[group] = this.#packer.pack(row));
    if (this.#isSum) for (let i = 0; i < values.length; i++) values[i] = (values[i] as number) + 0;
  }

  read(group: number, into: Row): void {
    const kept = this.#rows[group];
    if (kept) unpack(kept, into);
    else this.#rest.read(group, into);
  }
}

function countRun({ base, countChanges, end: tileEnd }: SlotsTile, first: number, end: number): void {
  countChanges[base + first] = (countChanges[base + first] as number) + 1;
  if (end < tileEnd) countChanges[base + end] = (countChanges[base + end] as number) - 1;
}

function countMarked({ base, countChanges, first, end }: SlotsTile, presence: Uint8Array): void {
  for (let step = first, before = 0; step < end; step++) {
    const present = presence[step] as number;
    countChanges[base + step] = (countChanges[base + step] as number) + present - before;
    before = present;
  }
}

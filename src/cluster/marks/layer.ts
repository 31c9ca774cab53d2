// The dirty marks of one window, or of whole partitions. There is a slot for each partition, in typed arrays: a request over
// thousands of partitions marks them with a few writes to memory, and millions of marks take 18 bytes each.
//
// A slot has the number of a list of owners (`OwnerLists`): 0 is not marked, 1 is marked and not confirmed, a higher number
// lists the owners that have confirmed. `shape` is the table's count of visible changes at the last change of this layer. Two
// layers of one table and window with equal shapes look the same to readers.
//
// In the current window, readers are told that all partitions which the node owns are marked. Otherwise each new series would make all
// members plan their reads again. Repair uses the exact marks, and so compares no empty cells.
import type { OwnerToken } from '../decisions.ts';
import type { PartitionSet } from '../partition-set.ts';
import { ChangeJournal } from './journal.ts';

/** List numbers. */
export const notMarked = 0;
export const nobodyListed = 1;

const listsMax = 0xffff;

/** The marks of a layer at one time. Never changed, so others may keep it. */
export interface HeardLayer {
  /** By partition. Partitions behind its end are not marked. */
  readonly lists: Uint16Array;
  /** By list number. */
  readonly owners: readonly (readonly OwnerToken[])[];
}

/** With what tells whether it has changed. */
export interface ToldLayer extends HeardLayer {
  readonly windowStartMs: number | undefined;
  readonly shape: number;
}

/** Lists of owners by number; equal lists have one number. */
export class OwnerLists {
  #owners: (readonly OwnerToken[])[] = [[], []];
  readonly #numbers = new Map<string, number>();

  /** The current lists. They are replaced when they grow, so others may keep them. */
  get all(): readonly (readonly OwnerToken[])[] {
    return this.#owners;
  }

  ownersOf(number: number): readonly OwnerToken[] {
    return this.#owners[number] ?? [];
  }

  /** If numbers run out (after thousands of stores), the list stays empty: to list fewer owners is always safe. */
  numberOf(owners: readonly OwnerToken[]): number {
    if (owners.length === 0) return nobodyListed;
    const sorted = [...owners].sort();
    const key = sorted.join('\n');
    let number = this.#numbers.get(key);
    if (number === undefined) {
      if (this.#owners.length > listsMax) return nobodyListed;
      number = this.#owners.length;
      this.#owners = [...this.#owners, sorted];
      this.#numbers.set(key, number);
    }
    return number;
  }
}

/** Whether a mark is wanted. `since` is the position in the table's history when the mark was made. */
export type MarkFilter = (partition: number, since: number) => boolean;

export class MarkLayer {
  /** Undefined: marks of whole partitions. */
  readonly windowStartMs: number | undefined;
  lists = new Uint16Array(8);
  /** Changes whenever a list is cleared. */
  versions = new Float64Array(8);
  /** Position in the table's history when the mark was made. */
  sinces = new Float64Array(8);
  count = 0;
  shape = 0;
  /** Position in the table's history when a client last wrote samples. */
  writtenAt = 0;
  /** Readers are told that these are marked, with nobody listed. The set must not change. */
  presumed: PartitionSet | undefined;
  readonly journal = new ChangeJournal();
  #told: ToldLayer | undefined;

  constructor(windowStartMs: number | undefined) {
    this.windowStartMs = windowStartMs;
  }

  isMarked(partition: number): boolean {
    return (this.lists[partition] ?? notMarked) !== notMarked;
  }

  reserve(partition: number): void {
    if (partition < this.lists.length) return;
    const length = 2 ** Math.ceil(Math.log2(partition + 1));
    const grown = <Column extends Uint16Array | Float64Array>(column: Column, next: Column): Column => {
      next.set(column);
      return next;
    };
    this.lists = grown(this.lists, new Uint16Array(length));
    this.versions = grown(this.versions, new Float64Array(length));
    this.sinces = grown(this.sinces, new Float64Array(length));
  }

  /** Sets a slot. True if this changes what readers see. */
  set(partition: number, list: number, version: number, since: number): boolean {
    this.reserve(partition);
    const before = this.lists[partition] ?? notMarked;
    if (before === notMarked) this.count++;
    this.lists[partition] = list;
    this.versions[partition] = version;
    this.sinces[partition] = since;
    return before !== list;
  }

  /**
   * Gives a new version to the marks of the cells from index `from` on, as long as they are in this layer and list no owner. In
   * an open window nearly all are like that. Returns the index of the first other cell.
   */
  renew(cells: ArrayLike<number>, from: number, firstOfWindow: number, version: number): number {
    const { lists, versions } = this;
    const cellsCount = cells.length;
    const slotsCount = lists.length;
    for (let i = from; i < cellsCount; i++) {
      const partition = (cells[i] as number) - firstOfWindow;
      if (partition < 0 || partition >= slotsCount || lists[partition | 0] !== nobodyListed) return i;
      versions[partition | 0] = version;
    }
    return cellsCount;
  }

  clear(partition: number): void {
    if (!this.isMarked(partition)) return;
    this.count--;
    this.lists[partition] = notMarked;
  }

  *partitions(from = 0, keeps?: MarkFilter): Generator<number> {
    for (let partition = this.#next(from, keeps); partition >= 0; partition = this.#next(partition + 1, keeps))
      yield partition;
  }

  /** The first marked partition from `from` on, or −1. */
  #next(from: number, keeps: MarkFilter | undefined): number {
    const { lists, sinces } = this;
    for (let partition = from; partition < lists.length; partition++) {
      if (lists[partition] !== notMarked && (!keeps || keeps(partition, sinces[partition] as number))) return partition;
    }
    return -1;
  }

  oldestSince(): number {
    let oldest = Number.POSITIVE_INFINITY;
    if (this.count === 0) return oldest;
    const { lists, sinces } = this;
    for (let partition = 0; partition < lists.length; partition++) {
      if (lists[partition] !== notMarked) oldest = Math.min(oldest, sinces[partition] as number);
    }
    return oldest;
  }

  /** A copy of the marks as they are. */
  exact(owners: HeardLayer['owners']): ToldLayer {
    return { windowStartMs: this.windowStartMs, shape: this.shape, lists: this.lists.slice(), owners };
  }

  /** What readers get: the same object until something changes. */
  told(owners: HeardLayer['owners']): ToldLayer {
    const last = this.#told;
    if (last?.shape === this.shape) return last;
    const { windowStartMs, shape, presumed } = this;
    if (presumed) this.reserve(presumed.end - 1);
    const changed = last?.lists.length === this.lists.length ? this.journal.since(last.shape) : undefined;
    const lists = (last && changed ? last.lists : this.lists).slice();
    for (const partition of changed ?? presumed ?? []) {
      lists[partition] = presumed?.has(partition) ? nobodyListed : (this.lists[partition] as number);
    }
    return (this.#told = { windowStartMs, shape, lists, owners });
  }
}

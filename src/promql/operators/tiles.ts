// The steps for which the groups of an aggregation have a state. A *tile* is the state of one group at some consecutive steps. It is made
// when the first value arrives there, and never moves. So a group needs memory only near its values, and the series of the input can
// still be read once, in their stored order.

/** Tiles begin at multiples of this, so that a series with many short gaps does not get a tile for each value. */
const tileStepsMin = 16;
/** Long enough that finding a tile costs little beside filling it. */
const tileStepsMax = 512;

export interface Tile<T> {
  readonly first: number;
  /** The step after the last one. */
  readonly end: number;
  /** The next tile of the group, in the order of steps. Only GroupTiles sets it. */
  next: T | undefined;
}

export class GroupTiles<T extends Tile<T>> {
  readonly #stepsCount: number;
  readonly #make: (first: number, end: number, group: number) => T;
  /** By group. */
  readonly #firsts: (T | undefined)[] = [];
  /** By group: the tile that was used last. The steps of a series ascend, so a search usually ends there or at the next one. */
  readonly #recents: (T | undefined)[] = [];

  constructor(stepsCount: number, make: (first: number, end: number, group: number) => T) {
    this.#stepsCount = stepsCount;
    this.#make = make;
  }

  firstOf(group: number): T | undefined {
    return this.#firsts[group];
  }

  /** The tile that has `step`. A new one also covers the steps that `presence` marks after it, up to a long gap. */
  at(group: number, step: number, presence?: Uint8Array): T {
    let before = this.#recents[group];
    if (before && before.first > step) before = undefined;
    if (before && step < before.end) return before;
    let tile = before ? before.next : this.#firsts[group];
    for (; tile && tile.end <= step; tile = tile.next) before = tile;
    if (!tile || tile.first > step) tile = this.#insert(group, before, step, presence);
    this.#recents[group] = tile;
    return tile;
  }

  #insert(group: number, before: T | undefined, step: number, presence?: Uint8Array): T {
    // A write far behind the end would turn an array into a hash table.
    while (this.#firsts.length <= group) {
      this.#firsts.push(undefined);
      this.#recents.push(undefined);
    }
    const after = before ? before.next : this.#firsts[group];
    const first = step - (step % tileStepsMin);
    const endMax = Math.min(first + tileStepsMax, after?.first ?? this.#stepsCount);
    let end = first + tileStepsMin;
    if (presence)
      while (end < endMax && hasMark(presence, end, Math.min(end + tileStepsMin, endMax))) end += tileStepsMin;
    const tile = this.#make(first, Math.min(end, endMax), group);
    tile.next = after;
    if (before) before.next = tile;
    else this.#firsts[group] = tile;
    return tile;
  }
}

function hasMark(presence: Uint8Array, first: number, end: number): boolean {
  for (let step = first; step < end; step++) if (presence[step] === 1) return true;
  return false;
}

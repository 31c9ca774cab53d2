// The heap of `topk`, `bottomk` and `limitk`: the best k values of a group at some steps, in flat arrays. It has the same order of
// operations as Go's container/heap, because that decides which of several equal values are kept.
import type { QueryControl } from '../queryable.ts';
import { checking } from './work-meter.ts';

/** True if `a` must be removed before `b`. NaN is removed first, even before NaN. */
export type Less = (a: number, b: number) => boolean;

export const lowestFirst: Less = (a, b) => Number.isNaN(a) || a < b;
export const highestFirst: Less = (a, b) => Number.isNaN(a) || a > b;

const entryBytes = 12;
/** Enough for the usual k. Larger heaps grow on demand, because few of many short series have a value at the same step. */
const firstCapacity = 10;
const growth = 4;

export class ValueHeaps {
  #values: Float64Array;
  #members: Int32Array;
  #capacity: number;
  readonly #sizes: Int32Array;
  readonly #capacityMax: number;
  readonly #less: Less;
  readonly #control: QueryControl;

  /** One heap per step, of at most `capacityMax` entries. */
  constructor(stepsCount: number, capacityMax: number, less: Less, control: QueryControl) {
    this.#capacity = Math.min(firstCapacity, capacityMax);
    control.addBytes(stepsCount * (entryBytes * this.#capacity + Int32Array.BYTES_PER_ELEMENT));
    this.#values = new Float64Array(stepsCount * this.#capacity);
    this.#members = new Int32Array(stepsCount * this.#capacity);
    this.#sizes = new Int32Array(stepsCount);
    this.#capacityMax = capacityMax;
    this.#less = less;
    this.#control = control;
  }

  #grow(): void {
    const values = this.#values;
    const members = this.#members;
    const capacity = this.#capacity;
    const stepsCount = this.#sizes.length;
    this.#capacity = Math.min(growth * capacity, this.#capacityMax);
    this.#control.addBytes(stepsCount * entryBytes * (this.#capacity - capacity));
    this.#values = new Float64Array(stepsCount * this.#capacity);
    this.#members = new Int32Array(stepsCount * this.#capacity);
    for (let step = 0; step < stepsCount; step++) {
      for (let i = 0, from = step * capacity; i < this.size(step); i++, from++) {
        this.#set(step * this.#capacity + i, values[from] as number, members[from] as number);
      }
    }
  }

  size(step: number): number {
    return this.#sizes[step] as number;
  }

  /** Adds a value. In a full heap (`limit` entries), it replaces the root if that is worse. */
  offer(step: number, limit: number, value: number, member: number): void {
    const size = this.#sizes[step] as number;
    if (size < limit && size === this.#capacity) this.#grow();
    const base = step * this.#capacity;
    if (size < limit) {
      this.#set(base + size, value, member);
      this.#sizes[step] = size + 1;
      this.#siftUp(base, size);
      return;
    }
    const root = this.#values[base] as number;
    const rootIsWorse = Number.isNaN(root) ? !Number.isNaN(value) : this.#less(root, value);
    if (!rootIsWorse) return;
    this.#set(base, value, member);
    this.#siftDown(base, size);
  }

  /** Adds a value only if there is room. */
  offerIfRoom(step: number, limit: number, value: number, member: number): void {
    if (this.size(step) < limit) this.offer(step, limit, value, member);
  }

  /** `index`: in the order of the heap, below its size. */
  memberAt(step: number, index: number): number {
    return this.#members[step * this.#capacity + index] as number;
  }

  valueAt(step: number, index: number): number {
    return this.#values[step * this.#capacity + index] as number;
  }

  /** The members at a step, best first. Equal ones are in the order of the heap; for up to twelve, Go's sort has the same order. */
  sortedMembers(step: number): number[] {
    const base = step * this.#capacity;
    const order = Array.from({ length: this.size(step) }, (_, i) => base + i);
    const outranks = (a: number, b: number): boolean =>
      this.#less(this.#values[b] as number, this.#values[a] as number);
    if (order.length <= 12) insertionSort(order, outranks);
    else order.sort(checking(this.#control, (a, b) => Number(outranks(b, a)) - Number(outranks(a, b))));
    return order.map((entry) => this.#members[entry] as number);
  }

  #set(entry: number, value: number, member: number): void {
    this.#values[entry] = value;
    this.#members[entry] = member;
  }

  #siftUp(base: number, start: number): void {
    let child = start;
    while (child > 0) {
      const parent = (child - 1) >> 1;
      if (!this.#less(this.#values[base + child] as number, this.#values[base + parent] as number)) return;
      this.#swap(base + child, base + parent);
      child = parent;
    }
  }

  #siftDown(base: number, size: number): void {
    let parent = 0;
    for (;;) {
      let child = 2 * parent + 1;
      if (child >= size) return;
      const other = child + 1;
      if (other < size && this.#less(this.#values[base + other] as number, this.#values[base + child] as number))
        child = other;
      if (!this.#less(this.#values[base + child] as number, this.#values[base + parent] as number)) return;
      this.#swap(base + child, base + parent);
      parent = child;
    }
  }

  #swap(a: number, b: number): void {
    const value = this.#values[a] as number;
    const member = this.#members[a] as number;
    this.#set(a, this.#values[b] as number, this.#members[b] as number);
    this.#set(b, value, member);
  }
}

function insertionSort(order: number[], outranks: (a: number, b: number) => boolean): void {
  for (let i = 1; i < order.length; i++) {
    for (let j = i; j > 0 && outranks(order[j] as number, order[j - 1] as number); j--) {
      [order[j - 1], order[j]] = [order[j] as number, order[j - 1] as number];
    }
  }
}

// Finds the members of a source (positions in a part, or references in a head) that lie in given partitions. Members are only ever added;
// those of a part come all at once. Takes about six bytes for each member.
import { addPartition, firstNotBefore, holdsPartition, partitionsBytes } from '../../base/index.ts';
import type { HeadReader } from '../../wasm/index.ts';

/** Limit for one call, because the head's memory holds the result. */
const refsAtOnce = 1 << 14;

export class PartitionIndex {
  /** The partition of each member. */
  #partitions = new Uint16Array(0);
  #count = 0;
  /** The first #order.length members, sorted by partition and number. The few members after them are searched one by one. */
  #order = new Uint32Array(0);

  get count(): number {
    return this.#count;
  }

  get sizeBytes(): number {
    return 64 + 2 * this.#partitions.length + 4 * this.#order.length;
  }

  /** Adds the next members, given by their partitions. */
  append(partitions: Uint16Array): void {
    const count = this.#count + partitions.length;
    if (count > this.#partitions.length) {
      const grown = new Uint16Array(Math.max(count, Math.ceil(this.#partitions.length * 1.5)));
      grown.set(this.#partitions.subarray(0, this.#count));
      this.#partitions = grown;
    }
    this.#partitions.set(partitions, this.#count);
    this.#count = count;
    const unsorted = count - this.#order.length;
    if (unsorted > 4096 && unsorted > count / 8) this.#order = this.#sorted();
  }

  /** Sorts all members by partition, with a counting sort. */
  #sorted(): Uint32Array<ArrayBuffer> {
    const starts = new Uint32Array(65_537);
    for (let member = 0; member < this.#count; member++) {
      const after = (this.#partitions[member] as number) + 1;
      starts[after] = (starts[after] as number) + 1;
    }
    for (let i = 1; i < starts.length; i++) starts[i] = (starts[i] as number) + (starts[i - 1] as number);
    const order = new Uint32Array(this.#count);
    for (let member = 0; member < this.#count; member++) {
      const partition = this.#partitions[member] as number;
      const at = starts[partition] as number;
      order[at] = member;
      starts[partition] = at + 1;
    }
    return order;
  }

  partitionOf(member: number): number {
    return this.#partitions[member] as number;
  }

  /** The members of these partitions, ascending. Each partition may be given only once. */
  members(partitions: Uint32Array): Uint32Array<ArrayBuffer> {
    const order = this.#order;
    const found: number[] = [];
    const wanted = new Uint8Array(partitionsBytes);
    for (const partition of partitions) {
      addPartition(wanted, partition);
      for (let i = this.#lowerBound(partition); i < order.length; i++) {
        const member = order[i] as number;
        if (this.#partitions[member] !== partition) break;
        found.push(member);
      }
    }
    for (let member = order.length; member < this.#count; member++) {
      if (holdsPartition(wanted, this.#partitions[member] as number)) found.push(member);
    }
    return Uint32Array.from(found).sort();
  }

  /** The first index in #order whose member has this partition or a higher one. */
  #lowerBound(partition: number): number {
    return firstNotBefore(
      0,
      this.#order.length,
      (at) => (this.#partitions[this.#order[at] as number] as number) < partition,
    );
  }

  /** Sets the bits of all partitions that have members. The bitmap has 8,192 bytes. */
  addTo(bitmap: Uint8Array): void {
    for (let member = 0; member < this.#count; member++) {
      const partition = this.#partitions[member] as number;
      addPartition(bitmap, partition);
    }
  }
}

/** The partitions whose bits are set, ascending. */
export function partitionsOfBitmap(bitmap: Uint8Array): Uint32Array<ArrayBuffer> {
  const partitions: number[] = [];
  for (let partition = 0; partition < 8 * bitmap.length; partition++) {
    if (holdsPartition(bitmap, partition)) partitions.push(partition);
  }
  return Uint32Array.from(partitions);
}

/** The numbers that are in both lists. Both must be ascending. */
export function membersOfBoth(a: Uint32Array, b: Uint32Array): Uint32Array {
  const both = new Uint32Array(Math.min(a.length, b.length));
  let count = 0;
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    const left = a[i] as number;
    const right = b[j] as number;
    if (left === right) both[count++] = left;
    if (left <= right) i++;
    if (right <= left) j++;
  }
  return both.subarray(0, count);
}

/**
 * Those references of a head that lie in the given partitions. This computes the partitions each time, because a query asks only once,
 * perhaps for many references.
 */
export function refsInPartitions(head: HeadReader, refs: Uint32Array, bitmap: Uint8Array): Uint32Array {
  const found: number[] = [];
  for (let first = 0; first < refs.length; first += refsAtOnce) {
    const some = refs.subarray(first, first + refsAtOnce);
    for (const [i, partition] of head.partitions(some).entries()) {
      if (holdsPartition(bitmap, partition)) found.push(some[i] as number);
    }
  }
  return Uint32Array.from(found);
}

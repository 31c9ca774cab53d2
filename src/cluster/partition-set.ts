// A set of partitions with one byte for each: every request adds its partitions, so that must cost next to nothing.
import { addPartition, holdsPartition, partitionsCount } from '../base/index.ts';
import type { CellKey } from './contracts.ts';

export class PartitionSet {
  #has = new Uint8Array(8);
  #size = 0;

  constructor(partitions: Iterable<number> = []) {
    for (const partition of partitions) this.add(partition);
  }

  static ofBitmap(bitmap: Uint8Array): PartitionSet {
    const set = new PartitionSet();
    for (let partition = 0; partition < 8 * bitmap.length; partition++) {
      if (holdsPartition(bitmap, partition)) set.add(partition);
    }
    return set;
  }

  /** One bit for each partition, little-endian. Those beyond its end are not in the set. */
  toBitmap(): Uint8Array {
    const bitmap = new Uint8Array(this.#has.length / 8);
    for (let partition = 0; partition < this.#has.length; partition++)
      if (this.has(partition)) addPartition(bitmap, partition);
    return bitmap;
  }

  get size(): number {
    return this.#size;
  }

  /** No partition of the set is as high. */
  get end(): number {
    return this.#has.length;
  }

  has(partition: number): boolean {
    return this.#has[partition] === 1;
  }

  add(partition: number): void {
    if (this.#has[partition] !== 1) this.#insert(partition);
  }

  /** `onNew` is called for each partition that was not in the set. */
  addCells(cells: ArrayLike<CellKey>, onNew: (partition: number) => void): void {
    const { length } = cells;
    const mask = partitionsCount - 1;
    // Written out, because V8 does not inline `has` here. If the array grows meanwhile, `has` looks into the new one.
    const has = this.#has;
    for (let i = 0; i < length; i++) {
      const partition = (cells[i] as CellKey) & mask;
      if (has[partition] === 1 || this.has(partition)) continue;
      this.#insert(partition);
      onNew(partition);
    }
  }

  #insert(partition: number): void {
    if (partition >= this.#has.length) {
      const grown = new Uint8Array(2 ** Math.ceil(Math.log2(partition + 1)));
      grown.set(this.#has);
      this.#has = grown;
    }
    this.#has[partition] = 1;
    this.#size++;
  }

  delete(partition: number): void {
    if (!this.has(partition)) return;
    this.#has[partition] = 0;
    this.#size--;
  }

  /** Ascending. Several times as quick as the iterator. */
  filter(isKept: (partition: number) => boolean): number[] {
    const found: number[] = [];
    const has = this.#has;
    for (let partition = 0; partition < has.length; partition++)
      if (has[partition] === 1 && isKept(partition)) found.push(partition);
    return found;
  }

  /** Ascending. Partitions that are added or deleted meanwhile may or may not be seen. */
  *[Symbol.iterator](): Generator<number> {
    for (let partition = 0; partition < this.#has.length; partition++) if (this.#has[partition] === 1) yield partition;
  }
}

// A set of partitions with one byte for each: every request adds its partitions, so that must cost next to nothing.
import { type CellKey, cellPartition } from './contracts.ts';

export class PartitionSet {
  #has = new Uint8Array(8);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(partition: number): boolean {
    return this.#has[partition] === 1;
  }

  add(partition: number): void {
    if (this.#has[partition] !== 1) this.#insert(partition);
  }

  addCells(cells: ArrayLike<CellKey>): void {
    for (let i = 0; i < cells.length; i++) this.add(cellPartition(cells[i] as CellKey));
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

  /** Ascending. Partitions that are added or deleted meanwhile may or may not be seen. */
  *[Symbol.iterator](): Generator<number> {
    for (let partition = 0; partition < this.#has.length; partition++) if (this.#has[partition] === 1) yield partition;
  }
}

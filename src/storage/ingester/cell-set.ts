// A set of cells (window number × 65,536 + partition), to which a replay adds the cell of every sample. Its memory is proportional to
// its cells: a bitmap for each window would take 360 MB for one series of ten years.
import { partitionsCount } from '../../base/index.ts';

export class CellSet {
  /** Partitions by the first cell of their window. A single Set could not hold more than 2²⁴ cells. */
  readonly #windows = new Map<number, Set<number>>();
  /** The cell that was added last for each partition. Nearly every sample repeats it, and a Set costs more than storing the sample. */
  readonly #lastCells = new Float64Array(partitionsCount).fill(Number.NaN);

  add(cells: Float64Array): void {
    const lastCells = this.#lastCells;
    for (let i = 0; i < cells.length; i++) {
      const cell = cells[i] as number;
      // Unlike a remainder, the low bits are also right for windows before 1970.
      const partition = cell & (partitionsCount - 1);
      if (lastCells[partition] === cell) continue;
      lastCells[partition] = cell;
      const partitions = this.#windows.get(cell - partition);
      if (partitions) partitions.add(partition);
      else this.#windows.set(cell - partition, new Set([partition]));
    }
  }

  toArray(): Float64Array<ArrayBuffer> {
    const cells = new Float64Array(this.#windows.values().reduce((sum, { size }) => sum + size, 0));
    let count = 0;
    for (const [first, partitions] of this.#windows) {
      for (const partition of partitions) cells[count++] = first + partition;
    }
    return cells;
  }
}

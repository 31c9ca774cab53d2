// Shares the digests of cells between comparisons. When a window has ended, a node asks two other owners about it, and both of them ask
// this node. Without sharing, it would read every sample of the window three times.
//
// A digest is reused only if nothing that could change it has happened since its computation began: no client wrote to the window, no copy
// arrived, no drop began or ended, and the topology, which includes deletes and retention, is the same. An append that is still running
// does not count yet. It is not acknowledged, and will renew the mark of its cell.
import { minuteMs, partitionsCount, present, windowMs } from '../../base/index.ts';
import type { Digest } from '../../model/index.ts';
import type { NodeState } from '../node-state.ts';

const unusedMsMax = minuteMs;
/** One full window, which takes about 10 MB. */
const cellsMax = partitionsCount;

/** Where the digest of a cell is, or will be. */
interface Place {
  readonly computation: Promise<readonly Digest[]>;
  readonly index: number;
}

interface KnownWindow {
  readonly version: string;
  readonly byPartition: Map<number, Place>;
}

export class CellDigests {
  readonly #state: NodeState;
  readonly #windows = new Map<number, KnownWindow>();
  #usedMs = 0;

  constructor(state: NodeState) {
    this.#state = state;
  }

  /** One digest for each partition, in one window. Partitions must be ascending. Throws the errors of the store. */
  async of(partitions: Uint32Array, windowStartMs: number): Promise<Digest[]> {
    this.#usedMs = this.#state.clock.monotonicMs();
    const places = this.#placesOf(partitions, windowStartMs);
    const computations = [...new Set(places.map(({ computation }) => computation))];
    try {
      const results = new Map(await Promise.all(computations.map(async (each) => [each, await each] as const)));
      return places.map(({ computation, index }) => present(results.get(computation)?.[index], 'a digest'));
    } catch (error) {
      this.#windows.delete(windowStartMs);
      throw error;
    }
  }

  forgetUnused(): void {
    if (this.#state.clock.monotonicMs() - this.#usedMs > unusedMsMax) this.#windows.clear();
  }

  /** Starts one computation for all digests that are not known. */
  #placesOf(partitions: Uint32Array, windowStartMs: number): Place[] {
    const known = this.#knownIn(windowStartMs);
    const missing = partitions.filter((partition) => !known.has(partition));
    if (missing.length > 0) {
      const computation = this.#state.store.digestsOf(missing, windowStartMs, windowStartMs + windowMs);
      missing.forEach((partition, index) => known.set(partition, { computation, index }));
      this.#forgetOldest();
    }
    return Array.from(partitions, (partition) => present(known.get(partition), 'a computation'));
  }

  #knownIn(windowStartMs: number): Map<number, Place> {
    const { marks, copiesCount, dropsCount, topology } = this.#state;
    const layer = marks.layers().find((each) => each.windowStartMs === windowStartMs);
    // Only a window with marks shows when it was last written.
    if (!layer) return new Map();
    const version = [layer.writtenAt, copiesCount, dropsCount, topology.hash].join();
    let window = this.#windows.get(windowStartMs);
    if (window?.version !== version) {
      window = { version, byPartition: new Map() };
      this.#windows.set(windowStartMs, window);
    }
    return window.byPartition;
  }

  #forgetOldest(): void {
    let cellsCount = 0;
    for (const [windowStartMs, { byPartition }] of [...this.#windows].toReversed()) {
      cellsCount += byPartition.size;
      if (cellsCount > cellsMax) this.#windows.delete(windowStartMs);
    }
  }
}

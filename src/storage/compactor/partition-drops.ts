// Finds out what drops of partitions hide in parts: how much of each part is hidden, and which drops are no longer needed.
import { mib } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { ManifestEdit, ManifestState, PartEntry, PartitionDrop } from '../manifest/manifest-edit.ts';
import { openPart, PartCaches } from '../part/index.ts';
import { DropIndex } from '../tombstones.ts';
import { partPath } from './catalog.ts';

/** Number of parts whose digests may be read between two calls of `tidy`. A large part takes tens of milliseconds. */
const readsMax = 4;

export class PartitionDrops {
  readonly #disk: Disk;
  readonly #kernel: PagesKernel;
  readonly #state: ManifestState;
  /** How many samples of a part were hidden when the drop with the number `seq` was the last one. */
  readonly #hiddenCounts = new Map<number, { readonly seq: number; readonly samplesCount: number }>();
  #readsCount = 0;

  constructor(disk: Disk, kernel: PagesKernel, state: ManifestState) {
    this.#disk = disk;
    this.#kernel = kernel;
    this.#state = state;
  }

  /** The fraction of a part's samples that drops hide. Unless `eager`, it may take some calls until this is known. */
  hiddenFraction(entry: PartEntry, eager: boolean): number {
    const { drops } = this.#state;
    const pending = new DropIndex(drops.values(), entry.tombstoneSeq);
    if (pending.isEmpty) return 0;
    const seq = Math.max(...drops.keys());
    let known = this.#hiddenCounts.get(entry.id);
    if (known?.seq !== seq && (eager || this.#readsCount < readsMax)) {
      this.#readsCount++;
      using part = openPart(this.#disk, partPath(entry.id), this.#kernel, new PartCaches({ bytesMax: mib }));
      const dropped = part.digests().filter(({ partition }) => pending.has(partition));
      known = { seq, samplesCount: dropped.reduce((sum, { count }) => sum + count, 0) };
      this.#hiddenCounts.set(entry.id, known);
    }
    return this.knownFraction(entry);
  }

  /** What `hiddenFraction` has found so far. It reads nothing. */
  knownFraction(entry: PartEntry): number {
    return (this.#hiddenCounts.get(entry.id)?.samplesCount ?? 0) / entry.samplesCount;
  }

  /**
   * Removes drops that all parts have applied already. Joins drops if no part was written between them, because they have the same effect
   * on every part. Returns undefined if there is nothing to do.
   */
  tidy(): ManifestEdit | undefined {
    this.#readsCount = 0;
    const { parts, drops } = this.#state;
    const partSeqs = [...new Set([...parts.values()].map(({ tombstoneSeq }) => tombstoneSeq))];
    const oldest = Math.min(Number.POSITIVE_INFINITY, ...partSeqs);
    const removeDrops: number[] = [];
    const addDrops: PartitionDrop[] = [];
    let run: PartitionDrop[] = [];
    const unite = (): void => {
      const last = run.at(-1);
      if (last && run.length > 1) {
        const partitions = new Set(run.flatMap((drop) => [...drop.partitions]));
        addDrops.push({ seq: last.seq, partitions: Uint16Array.from(partitions).sort() });
        removeDrops.push(...run.slice(0, -1).map(({ seq }) => seq));
      }
      run = [];
    };
    for (const drop of [...drops.values()].sort((a, b) => a.seq - b.seq)) {
      if (drop.seq <= oldest) {
        removeDrops.push(drop.seq);
        continue;
      }
      const previous = run.at(-1);
      if (previous && partSeqs.some((seq) => previous.seq <= seq && seq < drop.seq)) unite();
      run.push(drop);
    }
    unite();
    if (removeDrops.length === drops.size) this.#hiddenCounts.clear();
    return removeDrops.length > 0 ? { addDrops, removeDrops } : undefined;
  }
}

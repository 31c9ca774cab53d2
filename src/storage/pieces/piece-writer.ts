// Makes a piece of the parts in one version of the catalog. A local part goes as it is if the piece is to have all of its samples and
// none of them is hidden. All others are merged in one pass, without what deletes and drops hide.
//
// So a piece has no hidden samples, and the numbers of this store's deletes mean nothing in it. Samples in the head are not included.
import { partitionsCount, type Steps } from '../../base/index.ts';
import type { Disk, Random } from '../../ports/index.ts';
import type { PieceExtent, PieceWindow } from '../../model/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { partPath } from '../compactor/catalog.ts';
import { compressionLevelOf } from '../compactor/part-jobs.ts';
import { isMoved, type PartEntry } from '../manifest/manifest-edit.ts';
import {
  isPartDamage,
  mergeParts,
  type Part,
  partitionOf,
  type PartSeries,
  PartWriter,
  type SeriesSource,
  unfinishedDirectory,
} from '../part/index.ts';
import type { Catalog } from '../protocol.ts';
import type { Reader } from '../reader/reader.ts';
import { levelOfWindow } from '../windows.ts';

export interface PieceWriterOptions {
  readonly disk: Disk;
  readonly random: Random;
  readonly reader: Reader;
  readonly kernel: PagesKernel;
  /** Limit for the index of one part while it is written. Further series go into another part. */
  readonly indexMemoryBytesMax: number;
}

export class PieceWriter {
  /** The directories of the piece's parts. Complete when `write` has ended. */
  readonly directories: string[] = [];
  readonly #options: PieceWriterOptions;
  readonly #catalog: Catalog;
  readonly #extent: PieceExtent;
  /** 1 for each partition of the extent. */
  readonly #wanted = new Uint8Array(partitionsCount);
  readonly #inputs: PartEntry[] = [];
  readonly #damaged = new Set<Part>();

  /** The caller keeps the catalog's parts on disk until the piece has been read. */
  constructor(options: PieceWriterOptions, catalog: Catalog, extent: PieceExtent) {
    this.#options = options;
    this.#catalog = catalog;
    this.#extent = extent;
    for (const partition of extent.partitions) this.#wanted[partition] = 1;
  }

  /**
   * Decides which parts go as they are. Returns about how many bytes must be written for the others. `isMerged`: no sample may be
   * in two parts. `unreadableIds`: parts of which the piece may lack samples. Throws PART_CORRUPT.
   */
  *choose(isMerged: boolean, unreadableIds: readonly number[]): Steps<number> {
    const { reader } = this.#options;
    const { fromMs, endMs } = this.#extent;
    let writtenBytes = 0;
    const whole: PartEntry[] = [];
    for (const entry of this.#catalog.parts) {
      if (entry.maxTimeMs < fromMs || entry.minTimeMs >= endMs) continue;
      const isUnreadable = unreadableIds.includes(entry.id);
      if (isUnreadable && !(yield* this.#hasOnlyValuesDamaged(entry))) continue;
      if (isUnreadable) this.#damaged.add(reader.part(entry));
      const drops = reader.deletions(this.#catalog).drops(entry.tombstoneSeq);
      let samplesCount = 0;
      for (const { partition, count } of reader.part(entry).digests()) {
        if (this.#wanted[partition] === 1 && !drops.has(partition)) samplesCount += count;
      }
      if (samplesCount === entry.samplesCount && !isMoved(entry) && !isUnreadable && this.#isWhollyShown(entry))
        whole.push(entry);
      else if (samplesCount > 0) {
        this.#inputs.push(entry);
        writtenBytes += (entry.sizeBytes * samplesCount) / entry.samplesCount;
      }
      yield;
    }
    if (isMerged && whole.length + this.#inputs.length > 1) {
      this.#inputs.push(...whole);
      return whole.reduce((sum, { sizeBytes }) => sum + sizeBytes, writtenBytes);
    }
    this.directories.push(...whole.map(({ id }) => partPath(id)));
    return writtenBytes;
  }

  /** The other series of such a part can be read. Of a moved part, each series would cost a failed request. */
  *#hasOnlyValuesDamaged(entry: PartEntry): Steps<boolean> {
    if (isMoved(entry)) return false;
    try {
      for (const _ of this.#options.reader.part(entry).sampling(() => false)) yield;
      return true;
    } catch (error) {
      if (!isPartDamage(error)) throw error;
      return false;
    }
  }

  #isWhollyShown(part: PartEntry): boolean {
    const { startMs, fromMs, endMs } = this.#extent;
    const isInside = part.startMs >= startMs && part.endMs <= endMs && part.minTimeMs >= fromMs;
    const { reader } = this.#options;
    const deletions = reader.deletions(this.#catalog);
    const pending = deletions.pending(part);
    // A horizon stays pending for a part that has been rewritten for it.
    return isInside && (pending.length === 0 || deletions.hiddenIn(reader.part(part), pending).length === 0);
  }

  /** Writes the merged parts. `check` is called before each series, and may throw. Throws PART_CORRUPT and the disk's errors. */
  *write(pieceId: number, check: () => void): Steps<void> {
    if (this.#inputs.length === 0) return;
    const target = { pieceId, directories: this.directories, window: this.#extent, tombstoneSeq: 0, check };
    yield* writePieceParts(this.#options, target, this.#source());
  }

  #source(): SeriesSource {
    const { reader } = this.#options;
    const deletions = reader.deletions(this.#catalog);
    return mergeParts(
      this.#inputs.map((entry) => reader.part(entry)),
      {
        range: { startMs: this.#extent.fromMs, endMs: this.#extent.endMs - 1 },
        damaged: this.#damaged,
        deletedIntervals: (fingerprint, labels, input) => deletions.ofPart(input)?.(fingerprint, labels) ?? [],
        isDropped: (fingerprint) => this.#wanted[partitionOf(fingerprint)] !== 1,
      },
    );
  }
}

export interface PieceTarget {
  readonly pieceId: number;
  /** Those that the piece has so far. The new ones are added. */
  readonly directories: string[];
  readonly window: PieceWindow;
  readonly tombstoneSeq: number;
  /** Called before each series. May throw. */
  readonly check: () => void;
}

/** Writes further parts of a piece: one, unless its index would take too much memory. Returns the number of their samples. */
export function* writePieceParts(
  { disk, random, kernel, indexMemoryBytesMax }: Omit<PieceWriterOptions, 'reader'>,
  { pieceId, directories, window, tombstoneSeq, check }: PieceTarget,
  merged: SeriesSource,
): Steps<number> {
  const level = levelOfWindow(window);
  const fixed = {
    startMs: window.startMs,
    endMs: window.endMs,
    level,
    tombstoneSeq,
    replaces: [],
    indexMemoryBytesMax,
  };
  const next = (): PartSeries | undefined => {
    check();
    return merged.next();
  };
  let samplesCount = 0;
  for (let isCut = true; isCut;) {
    const directory = unfinishedDirectory(pieceId, directories.length);
    const contentHashKey = new Uint8Array(16);
    random.fill(contentHashKey);
    const options = { ...fixed, contentHashKey, compressionLevel: compressionLevelOf(level) };
    const summary = yield* new PartWriter(disk, directory, options, kernel).writeAll({ next });
    if (summary) directories.push(directory);
    samplesCount += summary?.meta.samplesCount ?? 0;
    isCut = summary?.isCut ?? false;
  }
  return samplesCount;
}

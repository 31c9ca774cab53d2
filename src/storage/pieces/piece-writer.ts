// Makes a piece of the parts in one version of the catalog. A part goes as it is if the piece is to have all of its samples and none of
// them is hidden. All others are merged in one pass, without what deletes and drops hide.
//
// So a piece has no hidden samples, and the numbers of this store's deletes mean nothing in it. Samples in the head are not included.
import type { Steps } from '../../base/index.ts';
import type { Disk, Random } from '../../ports/index.ts';
import type { PieceExtent } from '../../model/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { partPath } from '../compactor/catalog.ts';
import { compressionLevelOf } from '../compactor/part-files.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { mergeParts, partitionOf, PartWriter, type SeriesSource } from '../part/index.ts';
import type { Catalog } from '../protocol.ts';
import type { Reader } from '../reader/reader.ts';
import { levelOfWindow } from '../windows.ts';
import { pieceDirectory } from './piece-paths.ts';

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
  readonly #wanted: ReadonlySet<number>;
  readonly #inputs: PartEntry[] = [];

  /** The caller keeps the catalog's parts on disk until the piece has been read. */
  constructor(options: PieceWriterOptions, catalog: Catalog, extent: PieceExtent) {
    this.#options = options;
    this.#catalog = catalog;
    this.#extent = extent;
    this.#wanted = new Set(extent.partitions);
  }

  /** Decides which parts go as they are. Returns about how many bytes must be written for the others. Throws PART_CORRUPT. */
  *choose(): Steps<number> {
    const { reader } = this.#options;
    const { fromMs, endMs } = this.#extent;
    let writtenBytes = 0;
    for (const entry of this.#catalog.parts) {
      if (entry.maxTimeMs < fromMs || entry.minTimeMs >= endMs) continue;
      const drops = reader.deletions(this.#catalog).drops(entry.tombstoneSeq);
      let samplesCount = 0;
      for (const { partition, count } of reader.part(entry).digests()) {
        if (this.#wanted.has(partition) && !drops.has(partition)) samplesCount += count;
      }
      if (samplesCount === entry.samplesCount && this.#isWhollyShown(entry)) this.directories.push(partPath(entry.id));
      else if (samplesCount > 0) {
        this.#inputs.push(entry);
        writtenBytes += (entry.sizeBytes * samplesCount) / entry.samplesCount;
      }
      yield;
    }
    return writtenBytes;
  }

  #isWhollyShown(part: PartEntry): boolean {
    const { startMs, fromMs, endMs } = this.#extent;
    const isInside = part.startMs >= startMs && part.endMs <= endMs && part.minTimeMs >= fromMs;
    return isInside && this.#options.reader.deletions(this.#catalog).pending(part).length === 0;
  }

  /** Writes the merged parts. `check` is called before each series, and may throw. Throws PART_CORRUPT and the disk's errors. */
  *write(pieceId: number, check: () => void): Steps<void> {
    const { disk, random, kernel, indexMemoryBytesMax } = this.#options;
    const { startMs, endMs } = this.#extent;
    const level = levelOfWindow(this.#extent);
    const source = this.#source(check);
    for (let isCut = this.#inputs.length > 0; isCut;) {
      const directory = pieceDirectory(pieceId, this.directories.length);
      const contentHashKey = new Uint8Array(16);
      random.fill(contentHashKey);
      const compressionLevel = compressionLevelOf(level);
      const options = { startMs, endMs, level, tombstoneSeq: 0, contentHashKey, compressionLevel, indexMemoryBytesMax };
      const summary = yield* new PartWriter(disk, directory, options, kernel).writeAll(source);
      if (summary) this.directories.push(directory);
      isCut = summary?.isCut ?? false;
    }
  }

  #source(check: () => void): SeriesSource {
    const { reader } = this.#options;
    const deletions = reader.deletions(this.#catalog);
    const merged = mergeParts(
      this.#inputs.map((entry) => reader.part(entry)),
      {
        range: { startMs: this.#extent.fromMs, endMs: this.#extent.endMs - 1 },
        deletedIntervals: (fingerprint, labels, input) => deletions.ofPart(input)?.(fingerprint, labels) ?? [],
        isDropped: (fingerprint) => !this.#wanted.has(partitionOf(fingerprint)),
      },
    );
    return {
      next: () => {
        check();
        return merged.next();
      },
    };
  }
}

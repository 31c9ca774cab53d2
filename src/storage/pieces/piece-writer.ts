// Makes a piece of the parts in one version of the catalog. A local part goes as it is if the piece is to have all of its samples and
// none of them is hidden. Of another part within the piece's time, the wanted series are copied (part/part-copy.ts). Parts that this time
// cuts are merged in one pass, and so are all of a piece that must be merged.
//
// So a piece has no hidden samples, and the numbers of this store's deletes mean nothing in it. Samples in the head are not included.
import { partitionsCount, type Steps } from '../../base/index.ts';
import type { PieceExtent } from '../../model/index.ts';
import { partPath } from '../compactor/catalog.ts';
import { isMoved, type PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, mergeParts, type Part, type PartCopyOptions, partitionOf } from '../part/index.ts';
import type { Catalog } from '../protocol.ts';
import type { Reader } from '../reader/reader.ts';
import { copyCompressionLevels, copyIntoPiece, type PiecePartsOptions, writePieceParts } from './piece-parts.ts';

export interface PieceWriterOptions extends PiecePartsOptions {
  readonly reader: Reader;
}

export class PieceWriter {
  /** The directories of the piece's parts. Complete when `write` has ended. */
  readonly directories: string[] = [];
  readonly #options: PieceWriterOptions;
  readonly #catalog: Catalog;
  readonly #extent: PieceExtent;
  /** 1 for each partition of the extent. */
  readonly #wanted = new Uint8Array(partitionsCount);
  readonly #copied: PartEntry[] = [];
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
   * in two parts, and the caller does not check written parts. `unreadableIds`: parts of which the piece may lack samples. Throws
   * PART_CORRUPT.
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
      const isInside = !isUnreadable && this.#isInside(entry);
      if (samplesCount === entry.samplesCount && isInside && !isMoved(entry) && this.#isWhollyShown(entry))
        whole.push(entry);
      else if (samplesCount > 0) {
        (isInside && !isMerged ? this.#copied : this.#inputs).push(entry);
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

  #isInside(part: PartEntry): boolean {
    const { startMs, fromMs, endMs } = this.#extent;
    return part.startMs >= startMs && part.endMs <= endMs && part.minTimeMs >= fromMs;
  }

  #isWhollyShown(part: PartEntry): boolean {
    const { reader } = this.#options;
    const deletions = reader.deletions(this.#catalog);
    const pending = deletions.pending(part);
    // A horizon stays pending for a part that has been rewritten for it.
    return pending.length === 0 || deletions.hiddenIn(reader.part(part), pending).length === 0;
  }

  /** Writes the other parts. `check` is called before each series, and may throw. Throws PART_CORRUPT and the disk's errors. */
  *write(pieceId: number, check: () => void): Steps<void> {
    const { reader } = this.#options;
    const { partitions, startMs, fromMs, endMs } = this.#extent;
    const deletions = reader.deletions(this.#catalog);
    const deletedIntervals: PartCopyOptions['deletedIntervals'] = (fingerprint, labels, input) =>
      deletions.ofPart(input)?.(fingerprint, labels) ?? [];
    const target = { pieceId, directories: this.directories, tombstoneSeq: 0, check };
    for (const entry of this.#copied) {
      const drops = deletions.drops(entry.tombstoneSeq);
      const shown = partitions.filter((partition) => !drops.has(partition));
      yield* copyIntoPiece(
        this.#options,
        target,
        reader.part(entry),
        { partitions: shown, deletedIntervals },
        copyCompressionLevels.fill,
      );
    }
    if (this.#inputs.length === 0) return;
    const merged = mergeParts(
      this.#inputs.map((entry) => reader.part(entry)),
      {
        range: { startMs: fromMs, endMs: endMs - 1 },
        damaged: this.#damaged,
        deletedIntervals,
        isDropped: (fingerprint) => this.#wanted[partitionOf(fingerprint)] !== 1,
      },
    );
    yield* writePieceParts(this.#options, target, { startMs, endMs }, merged);
  }
}

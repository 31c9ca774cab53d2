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
import { type CutSums, sumOfReadable } from './cut-sums.ts';
import { copyCompressionLevels, type PieceRewrite } from './piece-parts.ts';
import type { PartToCopy, PieceWork } from './piece-work.ts';

export interface PieceWriterOptions {
  readonly reader: Reader;
  readonly cutSums: CutSums;
}

export class PieceWriter {
  /** The directories of the piece's parts. Complete when `write` has ended. */
  readonly directories: string[] = [];
  readonly #options: PieceWriterOptions;
  readonly #catalog: Catalog;
  readonly #extent: PieceExtent;
  /** 1 for each partition of the extent. */
  readonly #wanted = new Uint8Array(partitionsCount);
  readonly #copied: PartToCopy[] = [];
  readonly #inputs: PartEntry[] = [];
  /** By the number of each damaged input, the partitions whose samples are wrong. */
  readonly #damaged = new Map<number, ReadonlySet<number>>();
  #isMerged = false;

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
    this.#isMerged = isMerged;
    let writtenBytes = 0;
    const whole: PartEntry[] = [];
    for (const entry of this.#catalog.parts) {
      if (entry.maxTimeMs < fromMs || entry.minTimeMs >= endMs) continue;
      const isUnreadable = unreadableIds.includes(entry.id);
      if (isUnreadable && !(yield* this.#hasOnlyValuesDamaged(entry))) continue;
      if (isUnreadable) this.#damaged.set(entry.id, this.#wrongPartitionsOf(entry));
      const drops = reader.deletions(this.#catalog).drops(entry.tombstoneSeq);
      let samplesCount = 0;
      for (const { partition, count } of reader.part(entry).digests()) {
        if (this.#wanted[partition] === 1 && !drops.has(partition)) samplesCount += count;
      }
      const isInside = !isUnreadable && this.#isInside(entry);
      if (samplesCount === entry.samplesCount && isInside && !isMoved(entry) && this.#isWhollyShown(entry))
        whole.push(entry);
      else if (samplesCount > 0) {
        const share = samplesCount / entry.samplesCount;
        if (isInside && !isMerged) {
          const partitions = this.#extent.partitions.filter((partition) => !drops.has(partition));
          this.#copied.push({ directory: partPath(entry.id), meta: entry, partitions, share });
        } else this.#inputs.push(entry);
        writtenBytes += entry.sizeBytes * share;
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

  #wrongPartitionsOf({ id }: PartEntry): Set<number> {
    const partitions = this.#catalog.doubts.find((doubt) => doubt.id === id)?.partitions;
    return new Set(partitions === 'all' ? [] : partitions);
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

  /** Writes the other parts. Throws what `rewriteIntoPiece` throws. */
  async write(work: PieceWork): Promise<void> {
    const { tombstones, drops } = this.#options.reader.deletions(this.#catalog).catalog;
    const terms = { deletes: { tombstones, drops }, compressionLevel: copyCompressionLevels.fill, tombstoneSeq: 0 };
    this.directories.push(...(await work.copy(this.#copied, terms)));
    if (this.#inputs.length > 0) this.directories.push(...(await work.rewrite(this.#merge(), 0)));
  }

  #merge(): PieceRewrite {
    const { reader, cutSums } = this.#options;
    const { partitions, startMs, fromMs, endMs } = this.#extent;
    const deletions = reader.deletions(this.#catalog);
    const deletedIntervals: PartCopyOptions['deletedIntervals'] = (fingerprint, labels, input) =>
      deletions.ofPart(input)?.(fingerprint, labels) ?? [];
    const range = { startMs: fromMs, endMs: endMs - 1 };
    const wrongOf = this.#inputs.map(({ id }) => this.#damaged.get(id));
    const isDropped = (fingerprint: Uint8Array): boolean => this.#wanted[partitionOf(fingerprint)] !== 1;
    return {
      inputs: this.#inputs.map(({ id }) => partPath(id)),
      place: { startMs, endMs },
      isReadBack: this.#isMerged,
      *begin(inputs, balance) {
        const damaged = new Map<Part, ReadonlySet<number>>();
        for (const [index, part] of inputs.entries()) {
          const wrong = wrongOf[index];
          if (wrong) damaged.set(part, wrong);
          const sum = yield* wrong
            ? sumOfReadable(
                part,
                partitions.filter((partition) => !wrong.has(partition)),
                range,
              )
            : cutSums.of(part, partitions, range);
          balance.takeInput(part, sum);
        }
        return mergeParts(inputs, { range, damaged, balance, deletedIntervals, isDropped });
      },
    };
  }
}

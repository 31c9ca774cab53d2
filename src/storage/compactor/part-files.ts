// The directories in parts/. A part is written as parts/<id>.tmp and renamed when it is complete. Nothing relies on it before MANIFEST
// names it.
//
// In a cluster, a damaged part is renamed to parts/<id>.damaged, and its peers still have its samples. Nothing removes such a directory, so
// that an operator can examine it. It has the same effect as the edit that removes the part, since a crash may come between the two.
import { type Steps, TimbalaError } from '../../base/index.ts';
import type { Clock, Disk, Log, Random } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import type { Manifest } from '../manifest/manifest-file.ts';
import { type PartOptions, type PartSummary, PartWriter, readWholeMeta, type SeriesSource } from '../part/index.ts';
import type { Window } from '../windows.ts';
import { partPath } from './catalog.ts';
import { asideSuffix, entryOf } from './part-recovery.ts';

export interface PartFilesPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly indexMemoryBytesMax: number;
  /** Called when the process must end, because it is unknown what was committed. */
  readonly onFatal: (error: unknown) => void;
  /** True if the node is stopping; a part that is being written is then given up. */
  readonly isInterrupted?: () => boolean;
}

/**
 * Compression levels of zstd, by the part's level. Flushed parts are soon merged, and the ingester waits for them; large parts stay for
 * years.
 */
const compressionLevels = [1, 6, 6, 6];

export const compressionLevelOf = (level: number): number => compressionLevels[level] ?? 6;

const indexBytesPerSeries = 250;
/** A flush gets the memory for indexes that a paused merge leaves, but at least this share, so that its parts are not tiny. */
const indexShareMin = 0.25;

export interface PartRequest extends Pick<PartOptions, 'tombstoneSeq' | 'generation' | 'replaces'> {
  readonly window: Window;
  readonly source: SeriesSource;
}

export class PartFiles {
  readonly #ports: PartFilesPorts;
  readonly #manifest: Manifest;
  readonly #kernel: PagesKernel;
  readonly #writers = new Set<PartWriter>();
  readonly #installedMs = new Map<number, number>();
  readonly #indexMemoryBytes = new Map<number, number>();
  #nextId: number;

  constructor(ports: PartFilesPorts, manifest: Manifest, kernel: PagesKernel) {
    this.#ports = ports;
    this.#manifest = manifest;
    this.#kernel = kernel;
    this.#nextId = manifest.state.nextPartId;
  }

  /** Monotonic time at which this process installed a part; undefined for parts of earlier runs. */
  installedMs(id: number): number | undefined {
    return this.#installedMs.get(id);
  }

  /** Memory that the part's index takes while it is written; an estimate for parts of earlier runs. */
  indexMemoryBytes({ id, seriesCount }: PartEntry): number {
    return this.#indexMemoryBytes.get(id) ?? seriesCount * indexBytesPerSeries;
  }

  /**
   * Writes the source under temporary names. If the index would take too much memory, it writes several parts, one after another in label
   * order. Writes none if the source has no samples. Throws STORAGE_CLOSED if the node stops.
   */
  *write(request: PartRequest): Steps<PartEntry[]> {
    const written: PartEntry[] = [];
    try {
      for (let isCut = true; isCut;) isCut = yield* this.#writeOne(request, written);
      return written;
    } catch (error) {
      this.removeFailed(written);
      throw error;
    }
  }

  /** Returns true if there is more to write. */
  *#writeOne({ window, source, ...extra }: PartRequest, into: PartEntry[]): Steps<boolean> {
    const { level, startMs, endMs } = window;
    const { disk, random } = this.#ports;
    const indexMemoryBytesMax = this.#freeIndexBytes();
    const id = this.#nextId++;
    const contentHashKey = new Uint8Array(16);
    random.fill(contentHashKey);
    const compressionLevel = compressionLevelOf(level);
    const options = { startMs, endMs, level, contentHashKey, compressionLevel, indexMemoryBytesMax, ...extra };
    const summary = yield* this.#fill(new PartWriter(disk, `${partPath(id)}.tmp`, options, this.#kernel), source);
    if (!summary) return false;
    const { minTimeMs, maxTimeMs, seriesCount, samplesCount } = summary.meta;
    const { sizeBytes, indexMemoryBytes, isCut } = summary;
    const { tombstoneSeq } = extra;
    this.#indexMemoryBytes.set(id, indexMemoryBytes);
    into.push({ id, level, startMs, endMs, minTimeMs, maxTimeMs, seriesCount, samplesCount, sizeBytes, tombstoneSeq });
    return isCut;
  }

  #freeIndexBytes(): number {
    const { indexMemoryBytesMax } = this.#ports;
    const usedBytes = [...this.#writers].reduce((sum, writer) => sum + writer.indexMemoryBytes, 0);
    return Math.max(indexMemoryBytesMax - usedBytes, indexShareMin * indexMemoryBytesMax);
  }

  *#fill(writer: PartWriter, source: SeriesSource): Steps<PartSummary | undefined> {
    this.#writers.add(writer);
    try {
      return yield* writer.writeAll(this.#interruptible(source));
    } finally {
      this.#writers.delete(writer);
    }
  }

  #interruptible(source: SeriesSource): SeriesSource {
    const { isInterrupted } = this.#ports;
    if (!isInterrupted) return source;
    return {
      next: () => {
        if (isInterrupted())
          throw new TimbalaError('STORAGE_CLOSED', 'the node is stopping; the part is written later');
        return source.next();
      },
    };
  }

  /** Treats a complete part in another directory of parts/ as if it had just been written. */
  take(directory: string): PartEntry {
    const { disk } = this.#ports;
    const entry = entryOf(this.#nextId++, readWholeMeta(disk, directory));
    disk.rename(directory, `${partPath(entry.id)}.tmp`);
    return entry;
  }

  /** Gives the written parts their final names, durably. */
  install(parts: readonly PartEntry[]): void {
    if (parts.length === 0) return;
    const { disk, clock, onFatal } = this.#ports;
    for (const { id } of parts) {
      disk.rename(`${partPath(id)}.tmp`, partPath(id));
      this.#installedMs.set(id, clock.monotonicMs());
    }
    try {
      disk.syncDirectory('parts');
    } catch (cause) {
      const text = 'parts/ could not be synced; the process must end';
      const fatal = new TimbalaError('PARTS_SYNC_FAILED', text, { cause });
      onFatal(fatal);
      throw fatal;
    }
  }

  /** Removes parts whose edit was not committed. If that is uncertain, they stay, and the next start decides. */
  removeFailed(parts: readonly PartEntry[]): void {
    const { disk, log } = this.#ports;
    if (!this.#manifest.isCertain) return;
    for (const { id } of parts) {
      if (this.#manifest.state.parts.has(id)) continue;
      for (const path of [partPath(id), `${partPath(id)}.tmp`]) {
        try {
          if (disk.exists(path)) disk.removeTree(path);
        } catch (error) {
          log.warn('part-not-removed', { part: id, reason: String(error) });
        }
      }
    }
  }

  /** Renames a damaged part, or marks a missing one, and removes it from MANIFEST, durably. Throws the disk's errors. */
  setAside(id: number): void {
    const { disk } = this.#ports;
    const aside = `${partPath(id)}${asideSuffix}`;
    if (disk.exists(partPath(id))) disk.rename(partPath(id), aside);
    else disk.makeDirectory(aside);
    disk.syncDirectory('parts');
    this.#manifest.commit({ remove: [id] });
  }
}

// The directories in parts/. A part gets its number when it is complete, and is renamed to parts/<id>.tmp and then to parts/<id>. Nothing
// relies on it before MANIFEST names it.
//
// A damaged part that is given up is renamed to parts/<id>.damaged. Nothing removes such a directory, so that an operator can examine it.
// It has the same effect as the edit that removes the part, since a crash may come between the two.
import { errorMessage, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { Clock, Disk, Log } from '../../ports/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import type { Manifest } from '../manifest/manifest-file.ts';
import { readWholeMeta } from '../part/index.ts';
import { partPath } from './catalog.ts';
import { asideSuffix, entryOf } from './part-recovery.ts';

export interface PartFilesPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  /** Called when the process must end, because it is unknown what was committed. */
  readonly onFatal: (error: unknown) => void;
}

export class PartFiles {
  readonly #ports: PartFilesPorts;
  readonly #manifest: Manifest;
  readonly #installedMs = new Map<number, number>();
  #nextId: number;

  constructor(ports: PartFilesPorts, manifest: Manifest) {
    this.#ports = ports;
    this.#manifest = manifest;
    this.#nextId = manifest.state.nextPartId;
  }

  /** Monotonic time at which this process installed a part; undefined for parts of earlier runs. */
  installedMs(id: number): number | undefined {
    return this.#installedMs.get(id);
  }

  /**
   * Makes the complete parts in these directories of parts/ parts of this store, all or none, durably. `commit` makes the edit that adds
   * them.
   */
  commit(directories: readonly string[], commit: (add: readonly PartEntry[]) => void): PartEntry[] {
    const add: PartEntry[] = [];
    try {
      for (const directory of directories) add.push(this.#take(directory));
      this.#install(add);
      commit(add);
      return add;
    } catch (error) {
      this.#removeFailed(add);
      throw error;
    }
  }

  #take(directory: string): PartEntry {
    const { disk } = this.#ports;
    const entry = entryOf(this.#nextId++, readWholeMeta(disk, directory));
    disk.rename(directory, `${partPath(entry.id)}.tmp`);
    return entry;
  }

  /** Gives the written parts their final names, durably. */
  #install(parts: readonly PartEntry[]): void {
    if (parts.length === 0) return;
    const { disk, clock, onFatal } = this.#ports;
    for (const { id } of parts) {
      disk.rename(`${partPath(id)}.tmp`, partPath(id));
      this.#installedMs.set(id, clock.monotonicMs());
    }
    try {
      disk.syncDirectory('parts');
    } catch (cause) {
      const text = 'parts/ could not be synced; the process must exit';
      const fatal = new TimbalaError('PARTS_SYNC_FAILED', text, { cause });
      onFatal(fatal);
      throw fatal;
    }
  }

  /** Removes parts whose edit was not committed. If that is uncertain, they stay, and the next start decides. */
  #removeFailed(parts: readonly PartEntry[]): void {
    const { disk, log } = this.#ports;
    if (!this.#manifest.isCertain) return;
    for (const { id } of parts) {
      if (this.#manifest.state.parts.has(id)) continue;
      for (const path of [partPath(id), `${partPath(id)}.tmp`]) {
        try {
          if (disk.exists(path)) disk.removeTree(path);
        } catch (error) {
          reportIfBug(error);
          log.warn('part-not-removed', { part: id, reason: errorMessage(error) });
        }
      }
    }
  }

  /** Renames a damaged part, or marks a missing one, durably. The caller then removes it from MANIFEST. Throws the disk's errors. */
  setAside(id: number): void {
    const { disk } = this.#ports;
    const aside = `${partPath(id)}${asideSuffix}`;
    if (disk.exists(partPath(id))) disk.rename(partPath(id), aside);
    else disk.makeDirectory(aside);
    disk.syncDirectory('parts');
  }
}

// What this node remembers for backups and restores: places, and deletes that storage does not keep (docs/formats/state.md). Nothing in it
// hides a sample. Entries are only added, so members unite what they have in any order.
import { type BackupMemory, fromJson, toJson } from '../../backup/index.ts';
import { errorMessage, hasCode, mib, utf8Text } from '../../base/index.ts';
import type { Disk, Log } from '../../ports/index.ts';
import { stateFiles, StateFiles } from '../../storage/index.ts';

const placesMax = 1000;
/** Some 10,000 deletes. Every list of a backup has them all. */
const deletesBytesMax = 2 * mib;

export class MemoryFile {
  readonly #files: StateFiles;
  readonly #log: Log;
  #memory: BackupMemory | undefined;

  constructor(disk: Disk, log: Log) {
    this.#files = new StateFiles(disk, () => undefined, '.');
    this.#log = log;
  }

  /** Returns all that is remembered, when it is durable. Throws STATE_VERSION, and the errors of the disk. */
  add({ places = [], deletes = [] }: Partial<BackupMemory>): BackupMemory {
    const before = (this.#memory ??= this.#load());
    const ids = new Set(before.deletes.map(({ id }) => id));
    const added = deletes.filter(({ id }) => !ids.has(id));
    if (added.length === 0 && places.every((place) => before.places.includes(place))) return before;
    let sizeBytes = 0;
    const memory = {
      places: [...new Set([...before.places, ...places])].slice(-placesMax),
      // If they are too many, those of the oldest samples are forgotten.
      deletes: [...before.deletes, ...added]
        .sort((a, b) => b.endMs - a.endMs)
        .filter((each) => (sizeBytes += toJson(each).length) <= deletesBytesMax),
    };
    this.#files.save(stateFiles.backupMemory.name, Buffer.from(toJson(memory)));
    return (this.#memory = memory);
  }

  #load(): BackupMemory {
    try {
      const bytes = this.#files.load(stateFiles.backupMemory.name);
      if (bytes) return fromJson(utf8Text(bytes)) as BackupMemory;
    } catch (error) {
      if (!hasCode(error, 'STATE_CORRUPT')) throw error;
      // Backups matter most when a disk begins to fail.
      this.#log.warn('backup-memory-failed', { reason: errorMessage(error) });
    }
    return { places: [], deletes: [] };
  }
}

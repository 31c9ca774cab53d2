// The identity of a single node in its backups (docs/formats/state.md). A member needs none: its cluster has an id, and notices copies.
//
// A copy of the directory must not pass for the original. A copy of the files sees that it is another directory, and draws a new id. A
// clone of the whole disk can't see that. But every list has the number of runs that its node has begun, so a clone finds a list with a
// higher number than its own as soon as the other has made a backup.
import { hasCode, utf8Text } from '../../base/index.ts';
import type { FormerNode } from '../../model/index.ts';
import { type Disk, type Random, randomHex } from '../../ports/index.ts';
import { stateFiles, StateFiles } from '../../storage/index.ts';

export interface SingleRuns {
  readonly id: string;
  /** Disk.identity() of the directory that has this id. */
  readonly directory: string;
  readonly runsCount: number;
  /** The id of the directory of which this one is a copy. */
  readonly copyOf?: string;
}

export class SingleIdentity {
  readonly #disk: Disk;
  readonly #random: Random;
  readonly #files: StateFiles;

  constructor(disk: Disk, random: Random) {
    this.#disk = disk;
    this.#random = random;
    // A failed sync of these files must not end the node. It only fails the call.
    this.#files = new StateFiles(disk, () => undefined, '.');
  }

  /** For the start. A directory of release 0.3.0 notes where it is, so that copies from now on can tell. */
  settle(): void {
    if (this.#disk.exists(stateFiles.backupId.name)) this.current();
  }

  /** Throws STATE_CORRUPT, and the errors of the disk. */
  current(): SingleRuns {
    const directory = this.#disk.identity();
    const bytes = this.#files.load(stateFiles.backupId.name);
    const id = bytes ? utf8Text(bytes) : this.#drawId();
    const noted = this.#load();
    if (noted?.id !== id) return this.#save({ id, directory, runsCount: 0 });
    if (noted.directory === directory) return noted;
    return this.#save({ id: this.#drawId(), directory, runsCount: 0, copyOf: id });
  }

  /** For a member. Undefined unless the files prove that this very directory has the id. Writes nothing, and throws as `current` does. */
  former(): FormerNode | undefined {
    const bytes = this.#files.load(stateFiles.backupId.name);
    const noted = this.#load();
    const isOriginal = bytes && noted?.id === utf8Text(bytes) && noted.directory === this.#disk.identity();
    return isOriginal ? { id: noted.id, runsCount: noted.runsCount } : undefined;
  }

  /** The number only grows. */
  raise(runsCount: number): SingleRuns {
    const current = this.current();
    return runsCount > current.runsCount ? this.#save({ ...current, runsCount }) : current;
  }

  #drawId(): string {
    const id = randomHex(this.#random, 16);
    this.#files.save(stateFiles.backupId.name, Buffer.from(id));
    return id;
  }

  /** Without the file the node has begun no run, so it takes itself for a clone. That is the safe mistake. */
  #load(): SingleRuns | undefined {
    try {
      const bytes = this.#files.load(stateFiles.backupRuns.name);
      return bytes && (JSON.parse(utf8Text(bytes)) as SingleRuns);
    } catch (error) {
      if (hasCode(error, 'STATE_CORRUPT')) return undefined;
      throw error;
    }
  }

  #save(runs: SingleRuns): SingleRuns {
    this.#files.save(stateFiles.backupRuns.name, Buffer.from(JSON.stringify(runs)));
    return runs;
  }
}

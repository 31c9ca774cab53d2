// An ObjectStore in a directory, which may be on a network file system, and which several processes may use at once.
//
// An object is written to a temporary file at the top, synced, and renamed. So what a crash leaves is in one folder,
// where a later `put` removes it. Other folders exist only while they have objects.
import { randomUUID } from 'node:crypto';
import { dirname, join, resolve } from 'node:path';
import {
  dayMs,
  errorMessage,
  hasCode,
  hourMs,
  minuteMs,
  reportIfBug,
  secondMs,
  type SystemCode,
  TimbalaError,
} from '../base/index.ts';
import {
  checkObjectKey,
  checkObjectPrefix,
  isObjectKey,
  type ObjectRange,
  type ObjectStore,
  type ObjectUse,
  type StoredObject,
} from '../ports/index.ts';
import type { BlockingCaller } from './helpers/blocking-calls.ts';
import { readRange, writeSynced } from './helpers/large-files.ts';

const temporaryName = /^\.timbala-[\da-f-]{36}\.tmp$/;
/** Far above the time of any `put`, and above the difference between the clocks of two machines. */
const abandonedAfterMs = dayMs;
const sweepIntervalMs = hourMs;
const renameAttemptsMax = 20;
/** How long one call may take. A change may have to wait for all that a busy disk has not yet written. */
const readMs = 30 * secondMs;
const changeMs = 5 * minuteMs;
/** The slowest transfer that still succeeds, as with a bucket. */
const bytesPerMsMin = 20;
const readMsFor = (sizeBytes: number): number => Math.min(hourMs, readMs + sizeBytes / bytesPerMsMin);

/** A path has no object if nothing is there, if it leads through a file, or if it is a folder. */
const noObject: readonly SystemCode[] = ['ENOENT', 'ENOTDIR', 'EISDIR'];

const failures = [
  [['EACCES', 'EPERM'], 'OBJECTS_DENIED', 'give the user of this process permission to read and write it'],
  [['EROFS'], 'OBJECTS_DENIED', 'mount the file system for writing, or choose another directory'],
  [['ENOSPC', 'EDQUOT'], 'OBJECTS_FULL', 'make room on its file system, or choose another directory'],
  [
    ['EEXIST', 'ENOTDIR'],
    'OBJECTS_FAILED',
    'a file is in the place of a directory: move it, or choose another location',
  ],
  [['EISDIR'], 'OBJECTS_FAILED', 'a directory is in the place of the file: move it, or choose another location'],
] as const;

export class DirectoryObjects implements ObjectStore {
  readonly place: string;
  readonly #use: ObjectUse;
  readonly #call: BlockingCaller;
  #sweptMs = -Infinity;
  /** The file system on which this store has last had objects. */
  #device: number | undefined;

  private constructor(directory: string, use: ObjectUse, call: BlockingCaller) {
    this.place = resolve(directory);
    this.#use = use;
    this.#call = call;
  }

  static async open(directory: string, use: ObjectUse, call: BlockingCaller): Promise<DirectoryObjects> {
    const objects = new DirectoryObjects(directory, use, call);
    await objects.#attempt('open', '', async () => {
      if (use === 'create') await objects.#makeDirectory();
      await (use === 'read' ? objects.#demandDirectory() : objects.#writableDevice());
    });
    return objects;
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    checkObjectKey(this.place, key);
    await this.#attempt('write', key, async () => {
      if (this.#use === 'read') await this.#demandDirectory();
      const device = await this.#writableDevice();
      await this.#makeDirectory();
      await this.#sweep();
      const temporary = join(this.place, `.timbala-${randomUUID()}.tmp`);
      try {
        await writeSynced(this.#call, changeMs + bytes.length / bytesPerMsMin, temporary, bytes);
        await this.#moveIntoFolder(temporary, join(this.place, key));
      } catch (error) {
        await this.#call(readMs, 'unlink', temporary).catch(reportIfBug);
        throw error;
      }
      this.#device = device;
      // Also folders that were there: the `put` that has made them may not have synced them yet.
      for (const folder of [...this.#foldersOf(key), this.place]) await this.#syncFolder(folder);
    });
  }

  async get(key: string, range?: ObjectRange): Promise<Uint8Array> {
    checkObjectKey(this.place, key);
    const path = join(this.place, key);
    return await this.#attempt('read', key, async () => {
      const bytes = await readRange(this.#call, readMsFor, path, range).catch(ignore(noObject));
      if (bytes) return bytes;
      if (this.#use === 'read') await this.#demandDirectory();
      throw new TimbalaError('OBJECT_NOT_FOUND', `${path} does not exist`);
    });
  }

  async *list(prefix: string): AsyncGenerator<StoredObject> {
    checkObjectPrefix(this.place, prefix);
    const names = await this.#attempt('list', prefix, async () => {
      const found = await this.#call(readMs, 'readdir', join(this.place, prefix)).catch(ignore(noObject));
      if (!found && this.#use === 'read') await this.#demandDirectory();
      return found ?? [];
    });
    for (const key of names.map((name) => prefix + name)) {
      if (temporaryName.test(key) || !isObjectKey(key)) continue;
      const found = await this.#attempt('list', key, () => this.#stat(join(this.place, key)).catch(ignore(noObject)));
      if (found?.isFolder) yield* this.list(`${key}/`);
      else if (found?.isFile) yield { key, sizeBytes: found.sizeBytes, writtenMs: found.writtenMs };
    }
  }

  async remove(key: string): Promise<void> {
    checkObjectKey(this.place, key);
    const path = join(this.place, key);
    await this.#attempt('remove', key, async () => {
      await this.#call(changeMs, 'unlink', path).catch(ignore(noObject));
      // Otherwise a crash could bring back a list whose pieces were removed after it.
      await this.#syncFolder(dirname(path));
    });
    // Fails unless the folder is empty.
    for (const folder of this.#foldersOf(key)) await this.#call(changeMs, 'rmdir', folder).catch(reportIfBug);
  }

  /** The innermost first, and without the place itself. */
  #foldersOf(key: string): string[] {
    return [...key.matchAll(/\//g)].map(({ index }) => join(this.place, key.slice(0, index))).toReversed();
  }

  /** A reader must not take a lost mount for an empty store. */
  async #demandDirectory(): Promise<void> {
    const found = await this.#stat(this.place).catch(ignore(noObject));
    if (found?.isFolder) return;
    throw new TimbalaError(
      'OBJECTS_MISSING',
      `${this.place} ${found ? 'is a file, not a directory' : 'does not exist'}; check the path, and that its file system is mounted`,
    );
  }

  /** Nor must a writer fill the disk below a mount point. A file system that is mounted again may have another number, but not be empty. */
  async #writableDevice(): Promise<number> {
    const parent = dirname(this.place);
    const found = await this.#stat(this.place).catch(ignore(['ENOENT']));
    const device = (found ?? (await this.#stat(parent).catch(ignore(['ENOENT']))))?.device;
    if (device === undefined) {
      const remedy = 'check the path, and that its file system is mounted. If both are right, create that directory';
      throw new TimbalaError('OBJECTS_MISSING', `${parent} does not exist, so ${this.place} is not made; ${remedy}`);
    }
    if (found?.isFolder && device === this.#device) return device;
    if (found && (await this.#call(readMs, 'readdir', this.place)).length > 0) return (this.#device = device);
    if ((this.#device ?? device) === device) return device;
    const remedy = 'mount it again. If the change is intended, restart this program';
    throw new TimbalaError(
      'OBJECTS_MISSING',
      `${this.place} is no longer on the file system that has its objects; ${remedy}`,
    );
  }

  async #makeDirectory(): Promise<void> {
    const first = await this.#call(changeMs, 'mkdir', this.place);
    if (first === undefined) return;
    for (let made = this.place; made.length >= first.length; made = dirname(made))
      await this.#syncFolder(dirname(made));
  }

  async #sweep(): Promise<void> {
    if (Date.now() - this.#sweptMs < sweepIntervalMs) return;
    this.#sweptMs = Date.now();
    for (const name of await this.#call(readMs, 'readdir', this.place)) {
      if (!temporaryName.test(name)) continue;
      const path = join(this.place, name);
      try {
        if (Date.now() - (await this.#stat(path)).writtenMs > abandonedAfterMs)
          await this.#call(changeMs, 'unlink', path);
      } catch (error) {
        // It has been renamed meanwhile, or belongs to another user. Neither stands in the way of this `put`.
        reportIfBug(error);
      }
    }
  }

  async #moveIntoFolder(from: string, to: string): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#call(changeMs, 'mkdir', dirname(to));
        return await this.#call(changeMs, 'rename', from, to);
      } catch (error) {
        // A `remove` beside us has found a folder empty, and has taken it away.
        if (!hasCode(error, 'ENOENT') || attempt === renameAttemptsMax) throw error;
      }
    }
  }

  async #syncFolder(path: string): Promise<void> {
    // The folder is gone with its last object, or its file system does not sync folders, as with SMB and on Windows.
    await this.#call(changeMs, 'syncFolder', path).catch(ignore([...noObject, 'EINVAL', 'ENOTSUP', 'EPERM']));
  }

  #stat(path: string) {
    return this.#call(readMs, 'stat', path);
  }

  async #attempt<Result>(action: string, key: string, call: () => Promise<Result>): Promise<Result> {
    try {
      return await call();
    } catch (cause) {
      reportIfBug(cause);
      if (hasCode(cause, 'OBJECT_NOT_FOUND', 'OBJECTS_MISSING')) throw cause;
      const [, code = 'OBJECTS_FAILED', remedy = 'check its disk or its mount, and try again'] =
        failures.find(([errnos]) => hasCode(cause, ...errnos)) ?? [];
      const text = `can't ${action} ${join(this.place, key)}: ${errorMessage(cause)}; ${remedy}`;
      throw new TimbalaError(code, text, { cause });
    }
  }
}

function ignore(errnos: readonly SystemCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, ...errnos)) throw error;
  };
}

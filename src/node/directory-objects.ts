// An ObjectStore in a directory, which may be on a network file system, and which several processes may use at once.
//
// An object is written to a temporary file at the top, synced, and renamed. So what a crash leaves is in one folder,
// where a later `put` removes it. Other folders exist only while they have objects.
import { randomUUID } from 'node:crypto';
import { mkdir, open, readdir, rename, rm, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { dayMs, errorMessage, hasCode, hourMs, type SystemCode, TimbalaError } from '../base/index.ts';
import {
  checkObjectKey,
  checkObjectPrefix,
  isObjectKey,
  type ObjectRange,
  type ObjectStore,
  type ObjectUse,
  type StoredObject,
} from '../ports/index.ts';

const temporaryName = /^\.timbala-[\da-f-]{36}\.tmp$/;
/** Far above the time of any `put`, and above the difference between the clocks of two machines. */
const abandonedAfterMs = dayMs;
const sweepIntervalMs = hourMs;
const renameAttemptsMax = 20;

/** A path has no object if nothing is there, if it leads through a file, or if it is a folder. */
const noObject: readonly SystemCode[] = ['ENOENT', 'ENOTDIR', 'EISDIR'];

const failures = [
  [['EACCES', 'EPERM'], 'OBJECTS_DENIED', 'give the user of this process the right to read and write it'],
  [['EROFS'], 'OBJECTS_DENIED', 'mount the file system for writing, or choose another directory'],
  [['ENOSPC', 'EDQUOT'], 'OBJECTS_FULL', 'make room on its file system, or choose another directory'],
  [['EEXIST', 'ENOTDIR'], 'OBJECTS_FAILED', 'a file is where a folder must be: move it, or choose another directory'],
  [['EISDIR'], 'OBJECTS_FAILED', 'a folder is where the file must be: move it, or choose another directory'],
] as const;

export class DirectoryObjects implements ObjectStore {
  readonly place: string;
  readonly #use: ObjectUse;
  #sweptMs = -Infinity;
  /** The file system on which this store has last had objects. */
  #device: number | undefined;

  private constructor(directory: string, use: ObjectUse) {
    this.place = resolve(directory);
    this.#use = use;
  }

  static async open(directory: string, use: ObjectUse): Promise<DirectoryObjects> {
    const objects = new DirectoryObjects(directory, use);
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
        await writeSynced(temporary, bytes);
        await moveIntoFolder(temporary, join(this.place, key));
      } catch (error) {
        await rm(temporary, { force: true }).catch(() => undefined);
        throw error;
      }
      this.#device = device;
      // Also folders that were there: the `put` that has made them may not have synced them yet.
      for (const folder of [...this.#foldersOf(key), this.place]) await syncFolder(folder);
    });
  }

  async get(key: string, range?: ObjectRange): Promise<Uint8Array> {
    checkObjectKey(this.place, key);
    const path = join(this.place, key);
    return await this.#attempt('read', key, async () => {
      const bytes = await readRange(path, range).catch(ignore(noObject));
      if (bytes) return bytes;
      if (this.#use === 'read') await this.#demandDirectory();
      throw new TimbalaError('OBJECT_NOT_FOUND', `${path} does not exist`);
    });
  }

  async *list(prefix: string): AsyncGenerator<StoredObject> {
    checkObjectPrefix(this.place, prefix);
    const names = await this.#attempt('list', prefix, async () => {
      const found = await readdir(join(this.place, prefix)).catch(ignore(noObject));
      if (!found && this.#use === 'read') await this.#demandDirectory();
      return found ?? [];
    });
    for (const key of names.map((name) => prefix + name)) {
      if (temporaryName.test(key) || !isObjectKey(key)) continue;
      const found = await this.#attempt('list', key, () => stat(join(this.place, key)).catch(ignore(noObject)));
      if (found?.isDirectory()) yield* this.list(`${key}/`);
      else if (found?.isFile()) yield { key, sizeBytes: found.size, writtenMs: found.mtimeMs };
    }
  }

  async remove(key: string): Promise<void> {
    checkObjectKey(this.place, key);
    const path = join(this.place, key);
    await this.#attempt('remove', key, async () => {
      await unlink(path).catch(ignore(noObject));
      // Otherwise a crash could bring back a list whose pieces were removed after it.
      await syncFolder(dirname(path));
    });
    // Fails unless the folder is empty.
    for (const folder of this.#foldersOf(key)) await rmdir(folder).catch(() => undefined);
  }

  /** The innermost first, and without the place itself. */
  #foldersOf(key: string): string[] {
    return [...key.matchAll(/\//g)].map(({ index }) => join(this.place, key.slice(0, index))).toReversed();
  }

  /** A reader must not take a lost mount for an empty store. */
  async #demandDirectory(): Promise<void> {
    const found = await stat(this.place).catch(ignore(noObject));
    if (found?.isDirectory()) return;
    throw new TimbalaError(
      'OBJECTS_MISSING',
      `${this.place} ${found ? 'is a file, not a directory' : 'does not exist'}; check the path, and that its file system is mounted`,
    );
  }

  /** Nor must a writer fill the disk below a mount point. A file system that is mounted again may have another number, but not be empty. */
  async #writableDevice(): Promise<number> {
    const parent = dirname(this.place);
    const found = await stat(this.place).catch(ignore(['ENOENT']));
    const device = (found ?? (await stat(parent).catch(ignore(['ENOENT']))))?.dev;
    if (device === undefined) {
      const remedy = 'check the path, and that its file system is mounted. If both are right, create that folder';
      throw new TimbalaError('OBJECTS_MISSING', `${parent} does not exist, so ${this.place} is not made; ${remedy}`);
    }
    if (found?.isDirectory() && device === this.#device) return device;
    if (found && (await readdir(this.place)).length > 0) return (this.#device = device);
    if ((this.#device ?? device) === device) return device;
    const remedy = 'mount that again. If the change is meant, start this program again';
    throw new TimbalaError(
      'OBJECTS_MISSING',
      `${this.place} is no longer on the file system that has its objects; ${remedy}`,
    );
  }

  async #makeDirectory(): Promise<void> {
    const first = await mkdir(this.place, { recursive: true });
    if (first === undefined) return;
    for (let made = this.place; made.length >= first.length; made = dirname(made)) await syncFolder(dirname(made));
  }

  async #sweep(): Promise<void> {
    if (Date.now() - this.#sweptMs < sweepIntervalMs) return;
    this.#sweptMs = Date.now();
    for (const name of await readdir(this.place)) {
      if (!temporaryName.test(name)) continue;
      const path = join(this.place, name);
      try {
        if (Date.now() - (await stat(path)).mtimeMs > abandonedAfterMs) await unlink(path);
      } catch {
        // It has been renamed meanwhile, or belongs to another user. Neither stands in the way of this `put`.
      }
    }
  }

  async #attempt<Result>(action: string, key: string, call: () => Promise<Result>): Promise<Result> {
    try {
      return await call();
    } catch (cause) {
      if (cause instanceof TimbalaError) throw cause;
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

async function writeSynced(path: string, bytes: Uint8Array): Promise<void> {
  await using file = await open(path, 'wx');
  await file.writeFile(bytes);
  await file.sync();
}

async function moveIntoFolder(from: string, to: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await mkdir(dirname(to), { recursive: true });
      return await rename(from, to);
    } catch (error) {
      // A `remove` beside us has found a folder empty, and has taken it away.
      if (!hasCode(error, 'ENOENT') || attempt === renameAttemptsMax) throw error;
    }
  }
}

async function syncFolder(path: string): Promise<void> {
  try {
    await using folder = await open(path);
    await folder.sync();
  } catch (error) {
    // The folder is gone with its last object, or its file system does not sync folders, as with SMB and on Windows.
    ignore([...noObject, 'EINVAL', 'ENOTSUP', 'EPERM'])(error);
  }
}

async function readRange(path: string, range: ObjectRange | undefined): Promise<Uint8Array | undefined> {
  await using file = await open(path);
  const found = await file.stat();
  if (!found.isFile()) return undefined;
  const { offset, sizeBytes } = range ?? { offset: 0, sizeBytes: found.size };
  const bytes = new Uint8Array(Math.max(0, Math.min(sizeBytes, found.size - offset)));
  for (let filled = 0; filled < bytes.length;) {
    const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, offset + filled);
    if (bytesRead === 0) return bytes.slice(0, filled);
    filled += bytesRead;
  }
  return bytes;
}

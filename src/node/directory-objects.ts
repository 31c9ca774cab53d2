// An ObjectStore in a directory, which may be a network file system. An object is written under another name, synced and renamed.
import { randomUUID } from 'node:crypto';
import { mkdir, open, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { errorMessage, hasCode, TimbalaError } from '../base/index.ts';
import type { ObjectRange, ObjectStore, StoredObject } from '../ports/index.ts';

export class DirectoryObjects implements ObjectStore {
  readonly place: string;

  constructor(directory: string) {
    this.place = resolve(directory);
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const path = join(this.place, key);
    const temporary = `${path}.${randomUUID()}.tmp`;
    try {
      const created = await mkdir(dirname(path), { recursive: true });
      await using file = await open(temporary, 'wx');
      await file.writeFile(bytes);
      await file.sync();
      await rename(temporary, path);
      for (let folder = path; folder !== dirname(created ?? path);) {
        await using opened = await open((folder = dirname(folder)));
        await opened.sync();
      }
    } catch (error) {
      await rm(temporary, { force: true }).catch(() => undefined);
      throw this.#failure(key, error);
    }
  }

  async get(key: string, range?: ObjectRange): Promise<Uint8Array> {
    try {
      await using file = await open(join(this.place, key));
      if (!range) return await file.readFile();
      const { buffer, bytesRead } = await file.read(new Uint8Array(range.sizeBytes), { position: range.offset });
      return buffer.subarray(0, bytesRead);
    } catch (error) {
      throw this.#failure(key, error);
    }
  }

  async *list(prefix: string): AsyncGenerator<StoredObject> {
    const unlessGone = (error: unknown): undefined => {
      if (!hasCode(error, 'ENOENT')) throw this.#failure(prefix, error);
    };
    for (const name of (await readdir(join(this.place, prefix)).catch(unlessGone)) ?? []) {
      const found = await stat(join(this.place, prefix, name)).catch(unlessGone);
      if (found?.isDirectory()) yield* this.list(`${prefix}${name}/`);
      else if (found) yield { key: `${prefix}${name}`, sizeBytes: found.size, writtenMs: found.mtimeMs };
    }
  }

  async remove(key: string): Promise<void> {
    await rm(join(this.place, key), { force: true }).catch((error: unknown) => {
      throw this.#failure(key, error);
    });
    // Fails unless the folder is empty.
    if (key.includes('/')) await rmdir(dirname(join(this.place, key))).catch(() => undefined);
  }

  #failure(key: string, cause: unknown): TimbalaError {
    const path = join(this.place, key);
    if (hasCode(cause, 'ENOENT')) return new TimbalaError('OBJECT_NOT_FOUND', `${path} does not exist`, { cause });
    return new TimbalaError('OBJECTS_FAILED', `${path}: ${errorMessage(cause)}`, { cause });
  }
}

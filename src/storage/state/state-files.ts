// Small durable files: the cluster state, marks, the horizon of retention (docs/formats/state.md). Each is replaced as a whole: written
// under a temporary name, synced, renamed, and the directory synced. The owner of a file defines its contents.
//
// Without the first sync, a power failure could leave the new name with no contents. Without the second, it could bring back the old file
// after its owner has told other nodes of the new one.
import { crc32 } from 'node:zlib';
import { hasCode, TimbalaError } from '../../base/index.ts';
import type { Disk, DiskFile } from '../../ports/index.ts';
import { newerFormat } from '../newer-format.ts';
import { readFile } from '../read-file.ts';
import { withReserve } from '../space/reserve.ts';

/** For the files of the replication protocols. */
const clusterDirectory = 'cluster';
const magic = new Uint8Array([0x54, 0x4d, 0x42, 0x4c, 0x53, 0x54, 0x41, 1]); // TMBLSTA, version 1
const headerBytes = 16;

export class StateFiles {
  readonly #disk: Disk;
  readonly #onFatal: (error: unknown) => void;
  readonly #directory: string;

  constructor(disk: Disk, onFatal: (error: unknown) => void, directory = clusterDirectory) {
    this.#disk = disk;
    this.#onFatal = onFatal;
    this.#directory = directory;
  }

  /** The names of all files in the directory. */
  names(): string[] {
    const entries = this.#disk.exists(this.#directory) ? this.#disk.list(this.#directory) : [];
    return entries.filter(({ name, isDirectory }) => !isDirectory && !name.endsWith('.tmp')).map(({ name }) => name);
  }

  /** The file is durable when this returns. Throws DISK_FULL and DISK_IO; the file is then unchanged. */
  save(name: string, bytes: Uint8Array): void {
    withReserve(this.#disk, () => this.#save(name, bytes));
  }

  #createTemporary(name: string, isPrivate = false): DiskFile {
    const disk = this.#disk;
    const directory = this.#directory;
    if (!disk.exists(directory)) {
      disk.makeDirectory(directory);
      this.#syncOrDie('.');
    }
    const temporaryPath = `${directory}/${name}.tmp`;
    // A crash or a failed write may have left this file.
    if (disk.exists(temporaryPath)) disk.removeFile(temporaryPath);
    return disk.open(temporaryPath, 'create', isPrivate);
  }

  #save(name: string, bytes: Uint8Array): void {
    const file = this.#createTemporary(name);
    try {
      file.write(encode(bytes), 0);
      file.sync();
    } catch (error) {
      // The incomplete file would keep the space that the reserve has given.
      if (hasCode(error, 'DISK_FULL')) file.truncate(0);
      throw error;
    } finally {
      file.close();
    }
    this.#install(name);
  }

  /** Like `save`, but the content is written on the thread pool, and without the disk's reserve. One call at a time for each name. */
  async saveAsync(name: string, bytes: Uint8Array, { isPrivate = false } = {}): Promise<void> {
    const file = this.#createTemporary(name, isPrivate);
    try {
      await file.writeAsync([encode(bytes)], 0);
      await file.syncAsync();
    } finally {
      file.close();
    }
    this.#install(name);
  }

  #install(name: string): void {
    this.#disk.rename(`${this.#directory}/${name}.tmp`, `${this.#directory}/${name}`);
    this.#syncOrDie(this.#directory);
  }

  // After the rename, it is unknown which of the two versions would survive a crash.
  #syncOrDie(path: string): void {
    try {
      this.#disk.syncDirectory(path);
    } catch (cause) {
      const fatal = new TimbalaError('STATE_SYNC_FAILED', `${path}/ could not be synced; the process must exit`, {
        cause,
      });
      this.#onFatal(fatal);
      throw fatal;
    }
  }

  /** Returns undefined if the file was never saved. Throws STATE_CORRUPT, STATE_VERSION. */
  load(name: string): Uint8Array<ArrayBuffer> | undefined {
    const path = `${this.#directory}/${name}`;
    return this.#disk.exists(path) ? decode(path, readFile(this.#disk, path)) : undefined;
  }
}

/** The file has "TMBLSTA", the version, the length (u32), the CRC-32 of length and content, and the content. */
function encode(content: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(headerBytes + content.length);
  const view = new DataView(bytes.buffer);
  bytes.set(magic);
  view.setUint32(8, content.length, true);
  bytes.set(content, headerBytes);
  view.setUint32(12, checksum(bytes), true);
  return bytes;
}

function checksum(bytes: Uint8Array): number {
  return crc32(bytes.subarray(headerBytes), crc32(bytes.subarray(0, 12)));
}

function decode(path: string, bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  const isOurs = bytes.length >= headerBytes && magic.every((byte, index) => index === 7 || bytes[index] === byte);
  const version = bytes[7] as number;
  // If the checksum is right with the known version number, only that number is damaged, and the file is not from a newer release.
  if (isOurs && version > (magic[7] as number) && !isWhole(withVersion(bytes))) {
    throw newerFormat({ kind: 'STATE', path, found: `format version ${version}`, known: magic[7] as number });
  }
  if (!isOurs || !isWhole(bytes)) {
    throw new TimbalaError(
      'STATE_CORRUPT',
      `${path} is damaged; restore it from a copy, or, if other nodes have its samples, start with an empty data directory`,
    );
  }
  return bytes.subarray(headerBytes);
}

function isWhole(bytes: Uint8Array): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return view.getUint32(8, true) === bytes.length - headerBytes && view.getUint32(12, true) === checksum(bytes);
}

function withVersion(bytes: Uint8Array): Uint8Array {
  const mended = bytes.slice();
  mended.set(magic);
  return mended;
}

// Reads the files of a source: a large one from begin to end through a buffer, in steps of any size, or a small one whole.
import { mib, TimbalaError } from '../base/index.ts';
import type { Disk, DiskFile } from '../ports/index.ts';

const windowBytes = mib;

/** Far above any real chunk or series. It keeps a damaged length from filling the memory. */
export const entryBytesMax = 64 * mib;

export abstract class SourceFile {
  readonly path: string;
  readonly sizeBytes: number;

  constructor(path: string, sizeBytes: number) {
    this.path = path;
    this.sizeBytes = sizeBytes;
  }

  /** Makes a range readable, until the next one is loaded. Undefined: it is readable at once. */
  abstract load(offset: number, count: number): Promise<void> | undefined;
  /** A view that is valid until the next call. It is shorter only at the end of the file. */
  abstract upTo(offset: number, count: number): Uint8Array;
  abstract close(): void;

  /** Exactly `count` bytes. Throws BLOCK_CORRUPT at the end of the file. */
  at(offset: number, count: number): Uint8Array {
    const bytes = this.upTo(offset, count);
    if (bytes.length < count) throw this.corrupt(offset, `the file ends before byte ${offset + count}`);
    return bytes;
  }

  corrupt(offset: number, what: string, cause?: unknown): TimbalaError {
    return new TimbalaError('BLOCK_CORRUPT', `${this.path}, offset ${offset}: ${what}`, { cause });
  }
}

/** A file on a disk. It needs no `load`. */
export class FileWindow extends SourceFile {
  readonly #file: DiskFile;
  #buffer = new Uint8Array(windowBytes);
  #start = 0;
  #length = 0;

  constructor(disk: Disk, path: string) {
    const file = disk.open(path, 'read');
    super(path, file.sizeBytes());
    this.#file = file;
  }

  override load(): undefined {
    return undefined;
  }

  override upTo(offset: number, wantedCount: number): Uint8Array {
    // A damaged length may be of any size. The file ends where it ended when it was opened.
    const count = Math.min(wantedCount, this.sizeBytes - offset);
    if (count <= 0) return this.#buffer.subarray(0, 0);
    const isHeld = offset >= this.#start && offset + count <= this.#start + this.#length;
    if (!isHeld) {
      if (count > this.#buffer.length) this.#buffer = new Uint8Array(2 * count);
      this.#start = offset;
      this.#length = this.#file.read(this.#buffer, offset);
    }
    const from = offset - this.#start;
    return this.#buffer.subarray(from, Math.min(from + count, this.#length));
  }

  override close(): void {
    this.#file.close();
  }
}

/** What a plan needs: names, sizes, and the contents of `meta.json` and `tombstones`. Throws the errors of a disk. */
export interface SourceTree extends Pick<Disk, 'exists' | 'list'> {
  open(path: string, mode: 'read'): Pick<DiskFile, 'sizeBytes' | 'read' | 'close'>;
}

export function readWhole(tree: SourceTree, path: string): Uint8Array<ArrayBuffer> {
  const file = tree.open(path, 'read');
  try {
    const bytes = new Uint8Array(file.sizeBytes());
    return bytes.subarray(0, file.read(bytes, 0));
  } finally {
    file.close();
  }
}

/** The directory of the import itself has the empty path. */
export const join = (directory: string, name: string): string => (directory === '' ? name : `${directory}/${name}`);

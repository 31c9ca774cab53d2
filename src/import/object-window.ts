// Reads a large object from begin to end in pages, with one request each. The next page is fetched while this one is used.
import { hasCode, mib, TimbalaError } from '../base/index.ts';
import type { ObjectStore, StoredObject } from '../ports/index.ts';
import { SourceFile } from './file-window.ts';

/** At this size, the wait for the first byte is a small part of a request. */
export const objectPageBytes = 8 * mib;
/** Two for an entry that crosses a border, and the next. */
const pagesMax = 3;

export class ObjectWindow extends SourceFile {
  readonly #objects: ObjectStore;
  readonly #pageBytes: number;
  /** By number, the last used at the end. Failures stay too, so that not each chunk asks for a removed object again. */
  readonly #pages = new Map<number, Promise<Uint8Array>>();
  #held: Uint8Array = new Uint8Array();
  #start = 0;

  constructor(objects: ObjectStore, { key, sizeBytes }: StoredObject, pageBytes: number) {
    super(key, sizeBytes);
    this.#objects = objects;
    this.#pageBytes = pageBytes;
  }

  override load(offset: number, count: number): Promise<void> | undefined {
    const end = Math.min(offset + count, this.sizeBytes);
    const isHeld = end <= offset || (offset >= this.#start && end <= this.#start + this.#held.length);
    return isHeld ? undefined : this.#hold(Math.floor(offset / this.#pageBytes), Math.ceil(end / this.#pageBytes));
  }

  override upTo(offset: number, count: number): Uint8Array {
    if (this.load(offset, count)) throw new RangeError(`${this.path}: offset ${offset} is read before it is loaded`);
    return this.#held.subarray(offset - this.#start, offset - this.#start + count);
  }

  async #hold(first: number, end: number): Promise<void> {
    const pages: Uint8Array[] = [];
    for (let number = first; number < end; number++) {
      const page = this.#page(number);
      // The error of a page is thrown when that page is needed.
      if ((number + 1) * this.#pageBytes < this.sizeBytes) this.#page(number + 1).catch(() => undefined);
      pages.push(await page);
    }
    this.#held = new Uint8Array(pages.reduce((sum, { length }) => sum + length, 0));
    for (const [i, page] of pages.entries()) this.#held.set(page, i * this.#pageBytes);
    this.#start = first * this.#pageBytes;
  }

  #page(number: number): Promise<Uint8Array> {
    const page = this.#pages.get(number) ?? this.#fetch(number * this.#pageBytes);
    this.#pages.delete(number);
    this.#pages.set(number, page);
    for (const oldest of this.#pages.keys()) if (this.#pages.size > pagesMax) this.#pages.delete(oldest);
    return page;
  }

  async #fetch(offset: number): Promise<Uint8Array> {
    const sizeBytes = Math.min(this.#pageBytes, this.sizeBytes - offset);
    const bytes = await this.#objects.get(this.path, { offset, sizeBytes }).catch((cause: unknown) => {
      throw hasCode(cause, 'OBJECT_NOT_FOUND') ? notInBucket(this.path, cause) : cause;
    });
    if (bytes.length < sizeBytes) throw this.corrupt(offset + bytes.length, 'the object has become shorter');
    return bytes;
  }

  override close(): void {
    this.#pages.clear();
  }
}

/** Has the code of a missing file, so that the import treats both alike. */
export const notInBucket = (path: string, cause?: unknown): TimbalaError =>
  new TimbalaError('DISK_NOT_FOUND', `${path} is not in the bucket`, { cause });

// Series that wait in a head's memory to be registered by one call of its kernel, which another thread may make. They have the form of a
// series record (docs/formats/log.md), so that a record is copied without a look at its labels.
import { align4, extentBytes, type HeadCall, type HeadKernel, labelBytesMax, seriesEntry } from './head-kernel.ts';

/** The kernel reads whole words, and so beyond the last label. */
const entriesBytesMax = extentBytes - 8;

export class SeriesQueue {
  readonly #address: number;
  /** Entries are collected here first: V8 copies to shared memory byte by byte, unless source and target are aligned alike. */
  readonly #bytes = new Uint8Array(extentBytes);
  readonly #view = new DataView(this.#bytes.buffer);
  readonly #shared: Uint32Array;
  #end = 0;
  #count = 0;

  /** Throws HEAD_MEMORY_FULL. */
  constructor(kernel: HeadKernel) {
    this.#address = kernel.takeScratch(extentBytes).address;
    this.#shared = new Uint32Array(kernel.memory.buffer, this.#address, extentBytes / 4);
  }

  /** Copies the series to the head's memory, and returns the call that registers them; undefined if there are none. */
  prepareCall(): HeadCall | undefined {
    if (this.#count === 0) return undefined;
    this.#shared.set(new Uint32Array(this.#bytes.buffer, 0, align4(this.#end) / 4));
    return { name: 'registerQueued', first: this.#address, second: this.#count };
  }

  /** After the call: what the kernel's `register` has returned for each series. A view, valid until the next call. */
  get results(): Uint32Array {
    return this.#shared;
  }

  /** Returns false if there is no room. An empty queue has room for any series. */
  add(labels: Uint8Array, fingerprint: Uint8Array): boolean {
    // The kernel refuses a series without labels, as it would one with too many.
    const length = labels.length > labelBytesMax ? 0 : labels.length;
    const at = this.#end;
    if (at + seriesEntry.labels + length > entriesBytesMax) return false;
    this.#bytes.set(fingerprint, at + seriesEntry.fingerprint);
    this.#view.setUint32(at + seriesEntry.length, length, true);
    if (length > 0) this.#bytes.set(labels, at + seriesEntry.labels);
    this.#end = at + seriesEntry.labels + length;
    this.#count++;
    return true;
  }

  /** Adds `count` whole entries of a record. Returns false if there is no room. */
  addEntries(entries: Uint8Array, count: number): boolean {
    if (this.#end + entries.length > entriesBytesMax) return false;
    this.#bytes.set(entries, this.#end);
    this.#end += entries.length;
    this.#count += count;
    return true;
  }

  clear(): void {
    this.#end = 0;
    this.#count = 0;
  }
}

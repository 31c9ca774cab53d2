// Series that wait in a head's memory to be registered by one call of its kernel, which another thread may make.
import { extentBytes, fingerprintBytes, type HeadCall, type HeadKernel, labelBytesMax } from './head-kernel.ts';

/** An entry is {length of the labels u32, fingerprint, labels}, aligned to 4 (kernels/head/registry.ts). */
const labelsOffset = 4 + fingerprintBytes;

export class SeriesQueue {
  readonly #address: number;
  /** Entries are collected here first: V8 copies to shared memory byte by byte, unless source and target are aligned alike. */
  readonly #bytes = new Uint8Array(extentBytes);
  readonly #words = new Uint32Array(this.#bytes.buffer);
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
    this.#shared.set(this.#words.subarray(0, this.#end >> 2));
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
    if (at + labelsOffset + length > extentBytes) return false;
    this.#words[at >> 2] = length;
    this.#bytes.set(fingerprint, at + 4);
    if (length > 0) this.#bytes.set(labels, at + labelsOffset);
    this.#end = (at + labelsOffset + length + 3) & ~3;
    this.#count++;
    return true;
  }

  clear(): void {
    this.#end = 0;
    this.#count = 0;
  }
}

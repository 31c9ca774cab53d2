// The binding of the wire kernel (kernels/wire), which turns untrusted remote write bytes into a validated batch of
// columns. An instance has its own memory and belongs to one thread.
// All returned buffers are views of the kernel's memory. The view from `bodyBuffer` is valid until `decode`, and the
// columns of a batch until the next `decode`. `setReference` may grow the memory, which detaches all views, so get the
// columns from the batch again after it. Values are copied as bits, never as JavaScript numbers.
import { assert, mib, nothingStored, present, reportIfBug, TimbalaError } from '../base/index.ts';
import { headerAddress, headerWordsCount, KernelBatch, type WireBatch, word, type WriteVersion } from './wire-batch.ts';
import { copyPlaces, restorePlaces } from './wire-places.ts';

export interface WireLimits {
  /** Longest compressed request. */
  readonly bodyBytesMax: number;
  /**
   * Longest request after decompression. It may contain one series per 32 bytes of this limit, and one sample per 8
   * bytes.
   */
  readonly decompressedBytesMax: number;
  /** Memory for the raw-hash cache, up to 2 GiB: about 30 bytes a series. When it is full, random entries are replaced. */
  readonly cacheBytesMax: number;
}

/** Enough for all common senders: Prometheus sends at most about 0.5 MiB, other agents up to 32 MiB. */
const defaultWireLimits: WireLimits = {
  bodyBytesMax: 32 * mib,
  decompressedBytesMax: 32 * mib,
  cacheBytesMax: 256 * mib,
};

/** Randomness for the key of the raw-hash cache, such as Random of src/ports. */
export interface RandomBytes {
  fill(target: Uint8Array): void;
}

/** Where the kernel expects the name of the tenant (kernels/wire/layout.ts). */
const tenantAddress = 3072;
const tenantBytesMax = 64;

const status = {
  ok: 0,
  snappyCorrupt: 1,
  protobufCorrupt: 2,
  decompressedTooLarge: 3,
  samplesTooMany: 4,
  labelsTooLong: 5,
} as const;

const textEncoder = new TextEncoder();

/** Must equal `initialMemory` in scripts/build-kernels.mjs. The kernel grows its memory when it starts. */
const initialPages = 64;

interface WireExports {
  initialize(bodyBytesMax: number, decompressedBytesMax: number, cacheBytesMax: number): number;
  decode(bodyBytes: number, minMs: number, maxMs: number, version: number, tenantBytes: number): number;
  setReference(index: number, reference: number): void;
  clearReferences(): void;
  // These are in kernels/wire/handover.ts.
  listAddress(): number;
  listPlaces(): number;
  takeNotedEntries(): number;
  listPages(first: number, count: number): number;
  pageAfterList(): number;
  insertListed(bytesCount: number): void;
}

export class WireKernel {
  readonly limits: WireLimits;
  readonly #module: WebAssembly.Module;
  readonly #random: RandomBytes;
  readonly #batch: KernelBatch;
  #memory: WebAssembly.Memory;
  #exports: WireExports;
  #key: Uint8Array | undefined;

  /** Throws WIRE_MEMORY_EXHAUSTED if the memory for `limits` is not available. */
  constructor(module: WebAssembly.Module, random: RandomBytes, limits: Partial<WireLimits> = {}) {
    this.#module = module;
    this.#random = random;
    this.limits = { ...defaultWireLimits, ...limits };
    const { memory, exports } = this.#instantiate();
    this.#memory = memory;
    this.#exports = exports;
    this.#batch = new KernelBatch(memory, exports);
  }

  /** A buffer for a compressed body. Fill it before `decode`. Throws WIRE_TOO_LARGE. */
  bodyBuffer(bodyBytes: number): Uint8Array {
    const { bodyBytesMax } = this.limits;
    if (bodyBytes > bodyBytesMax) {
      throw new TimbalaError(
        'WIRE_TOO_LARGE',
        `the request has ${bodyBytes} bytes, at most ${bodyBytesMax} are accepted; send fewer samples at once`,
      );
    }
    return new Uint8Array(this.#memory.buffer, this.#batch.header(word.bodyAddress), bodyBytes);
  }

  /**
   * Decodes the body in `bodyBuffer(bodyBytes)`. Samples before `minMs` or after `maxMs` are left out and reported. The
   * batch is valid until the next call. Throws WIRE_CORRUPT (repeating the request can't help), WIRE_TOO_LARGE, or
   * WIRE_KERNEL_FAILED (a defect of the kernel: the instance was replaced, and nothing of the request was accepted).
   * `tenant` becomes the value of the label `__tenant__`.
   */
  decode(bodyBytes: number, minMs: number, maxMs: number, version: WriteVersion = 1, tenant = ''): WireBatch {
    assert(bodyBytes <= this.limits.bodyBytesMax, 'the body fits into its buffer');
    assert(tenant.length <= tenantBytesMax, 'the name of the tenant fits into its buffer');
    if (tenant !== '')
      textEncoder.encodeInto(tenant, new Uint8Array(this.#memory.buffer, tenantAddress, tenantBytesMax));
    let result: number;
    try {
      result = this.#exports.decode(bodyBytes, minMs, maxMs, version, tenant.length);
    } catch (cause) {
      reportIfBug(cause);
      this.#rebuild();
      throw new TimbalaError(
        'WIRE_KERNEL_FAILED',
        { what: 'the decoder of write requests failed and was started again', consequence: nothingStored },
        {
          cause,
        },
      );
    }
    if (result !== status.ok) throw this.#decodeError(result, version);
    this.#batch.version = version;
    return this.#batch;
  }

  /** Removes all references from the cache, because the head that assigned them has been replaced. */
  clearReferences(): void {
    this.#exports.clearReferences();
  }

  /** The key of the raw hash. Kernels with the same key and the same limits can exchange batches and entries of their caches. */
  get key(): Uint8Array {
    return present(this.#key, 'key');
  }

  /** A copy of the batch that was decoded last, for `adoptBatch`. */
  copyBatch(): Uint8Array<ArrayBuffer> {
    return copyPlaces(this.#memory.buffer, this.#list(this.#exports.listPlaces()));
  }

  /** Like `decode`, for a request that another kernel has decoded. */
  adoptBatch(copy: Uint8Array, version: WriteVersion): WireBatch {
    restorePlaces(this.#memory.buffer, copy);
    this.#batch.version = version;
    return this.#batch;
  }

  /** Copies what `setReference` has added to the cache since the last call. Call it before any other method. Undefined: nothing. */
  takeNewEntries(): Uint8Array | undefined {
    const bytesCount = this.#exports.takeNotedEntries();
    return bytesCount === 0 ? undefined : this.#list(bytesCount).slice();
  }

  /** Copies the entries of up to `count` pages of the cache. `nextPage` is undefined after the last. */
  entriesOfPages(first: number, count: number): { entries: Uint8Array; nextPage: number | undefined } {
    const entries = this.#list(this.#exports.listPages(first, count)).slice();
    return { entries, nextPage: this.#exports.pageAfterList() || undefined };
  }

  /** Adds entries of another kernel to the cache. */
  addEntries(entries: Uint8Array): void {
    this.#list(entries.length).set(entries);
    this.#exports.insertListed(entries.length);
  }

  #list(bytesCount: number): Uint8Array {
    return new Uint8Array(this.#memory.buffer, this.#exports.listAddress(), bytesCount);
  }

  /** Number of entries in the raw-hash cache. */
  get cacheEntriesCount(): number {
    return this.#batch.header(word.cacheEntriesCount);
  }

  get cacheBytes(): number {
    return this.#batch.header(word.cacheBytes);
  }

  #instantiate(): { memory: WebAssembly.Memory; exports: WireExports } {
    const { bodyBytesMax, decompressedBytesMax, cacheBytesMax } = this.limits;
    let memory: WebAssembly.Memory | undefined;
    let exports: WireExports | undefined;
    let initialized = false;
    try {
      memory = new WebAssembly.Memory({ initial: initialPages });
      exports = new WebAssembly.Instance(this.#module, { env: { memory } }).exports as unknown as WireExports;
      initialized = exports.initialize(bodyBytesMax, decompressedBytesMax, cacheBytesMax) === 1;
    } catch (cause) {
      if (!(cause instanceof RangeError)) throw cause;
    }
    if (!memory || !exports || !initialized) {
      throw new TimbalaError(
        'WIRE_MEMORY_EXHAUSTED',
        'there is no memory to decode the write request; give the node more --memory',
      );
    }
    const header = new Uint32Array(memory.buffer, headerAddress, headerWordsCount);
    const keyAddress = present(header[word.hashKeyAddress], 'key address');
    if (!this.#key) {
      this.#key = new Uint8Array(present(header[word.hashKeyBytes], 'key length'));
      // oxlint-disable-next-line unicorn/no-array-fill-with-reference-type -- the port's fill, not Array's
      this.#random.fill(this.#key);
    }
    new Uint8Array(memory.buffer).set(this.#key, keyAddress);
    return { memory, exports };
  }

  #rebuild(): void {
    const { memory, exports } = this.#instantiate();
    this.#memory = memory;
    this.#exports = exports;
    this.#batch.attach(memory, exports);
  }

  #decodeError(result: number, version: WriteVersion): TimbalaError {
    const offset = this.#batch.header(word.errorOffset);
    switch (result) {
      case status.snappyCorrupt:
        return new TimbalaError('WIRE_CORRUPT', {
          what: `snappy: invalid block at byte ${offset} of the request`,
          consequence: nothingStored,
        });
      case status.protobufCorrupt:
        return new TimbalaError('WIRE_CORRUPT', {
          what: `protobuf: invalid ${version === 2 ? 'Request' : 'WriteRequest'} at byte ${offset} of the decompressed request`,
          consequence: nothingStored,
        });
      case status.decompressedTooLarge:
        return new TimbalaError(
          'WIRE_TOO_LARGE',
          `the request has ${this.#batch.header(word.decompressedBytes)} bytes decompressed, at most ${this.limits.decompressedBytesMax} ` +
            'are accepted; send fewer samples at once',
        );
      case status.samplesTooMany:
        return new TimbalaError(
          'WIRE_TOO_LARGE',
          'the request has more series or samples than one request may have; send fewer samples at once',
        );
      case status.labelsTooLong:
        return new TimbalaError(
          'WIRE_TOO_LARGE',
          `the labels of the new series have more than ${this.limits.decompressedBytesMax} bytes written out; send fewer samples at once`,
        );
      default:
        return new TimbalaError('WIRE_KERNEL_FAILED', `the decoder of write requests returned ${result}`);
    }
  }
}

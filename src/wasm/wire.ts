// The binding of the wire kernel (kernels/wire), which turns untrusted remote write bytes into a validated batch of
// columns. An instance has its own memory and belongs to one thread.
// All returned buffers are views of the kernel's memory. The view from `bodyBuffer` is valid until `decode`, and the
// columns of a batch until the next `decode`. `setReference` may grow the memory, which detaches all views, so get the
// columns from the batch again after it. Values are copied as bits, never as JavaScript numbers.
import { assert, mib, present, TimbalaError } from '../base/index.ts';
import { rejectedRef } from './head-contract.ts';
import type { SampleBatch } from './sample-batch.ts';
import { type ParsedExemplar, parseExemplar } from './wire-exemplars.ts';
import {
  countHistograms,
  histogramBytes,
  type HistogramsOfRow,
  readHistograms,
  type SentHistogram,
} from './wire-histograms.ts';
import { type MetricMetadata, parseMetadata, parseSeriesMetadata } from './wire-metadata.ts';
import { copyPlaces, restorePlaces } from './wire-places.ts';
import { readRejections, type WireRejection } from './wire-rejections.ts';
import type { SymbolTexts } from './wire-symbols.ts';

/** Version of remote write: 1.0 (prometheus.WriteRequest) or 2.0 (io.prometheus.write.v2.Request). */
export type WriteVersion = 1 | 2;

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
export const defaultWireLimits: WireLimits = {
  bodyBytesMax: 32 * mib,
  decompressedBytesMax: 32 * mib,
  cacheBytesMax: 256 * mib,
};

/** Randomness for the key of the raw-hash cache, such as Random of src/ports. */
export interface RandomBytes {
  fill(target: Uint8Array): void;
}

export interface SentExemplar extends ParsedExemplar {
  /** Row of the series in the batch. */
  readonly row: number;
}

/** Start timestamps of the counters, for samples and histograms, in the order of their rows. */
export interface SentStarts {
  /** Rows of the series in the batch. */
  readonly rows: Uint32Array;
  readonly timestampsMs: BigInt64Array;
  /** Start timestamps in ms, as the bits of doubles. */
  readonly valueBits: BigUint64Array;
}

/** A decoded request. Each row is a series. */
export interface WireBatch extends SampleBatch {
  /** Number of series with at least one sample or histogram in range, or with an exemplar. Includes refused series. */
  readonly rowsCount: number;
  /** Number of samples in the columns. Includes those of refused rows. */
  readonly samplesCount: number;
  /** Reference in the head, unknownRef or rejectedRef. The caller may change it. */
  readonly refs: Uint32Array;
  /** Partition of each row's series: the first 16 bits of its fingerprint. Undefined for refused rows. */
  readonly partitions: Uint16Array;

  /** Number of rows with an unknown reference. If the request repeats a series, each of its rows counts. */
  readonly newSeriesCount: number;
  newSeriesRow(index: number): number;
  /** Canonical label bytes (docs/formats/labels.md), as a view. */
  newSeriesLabels(index: number): Uint8Array;
  /** The 16 bytes of the fingerprint, as a view. */
  newSeriesFingerprint(index: number): Uint8Array;
  /** Stores the head's reference in the row and in the raw-hash cache, so that the next request finds it. */
  setReference(index: number, reference: number): void;

  /** True if the request has histograms, start timestamps or exemplars. */
  readonly hasMoreThanFloats: boolean;
  /** Number of native histograms in range. 0 for nearly all requests. */
  readonly histogramsCount: number;
  /**
   * The histograms of all series with a reference. Stale markers of histogram series are among the samples instead;
   * `staleCount` is their number.
   */
  histograms(): { readonly sent: readonly SentHistogram[]; readonly staleCount: number };
  /** For each row with histograms, also of a series without a reference: their number, and how many of them are stale markers. */
  histogramsByRow(): ReadonlyMap<number, HistogramsOfRow>;
  /**
   * Number of start timestamps other than 0, for samples in range and for histograms. Only requests of 2.0 have them.
   */
  readonly startsCount: number;
  /** Returns copies. */
  starts(): SentStarts;
  /** Number of exemplars, with those of refused series. 0 for most requests. */
  readonly exemplarsCount: number;
  exemplars(): readonly SentExemplar[];

  /** One for each reason, with the first series that was refused for it. Empty if everything was accepted. */
  readonly rejections: readonly WireRejection[];
  /** Metadata of metric families: type, help and unit. Malformed entries are left out. */
  readonly metadata: readonly MetricMetadata[];
}

// The kernel's header at headerAddress, as indexes of words (kernels/wire/layout.ts).
const headerAddress = 1024;
const headerWordsCount = 29;
const tenantAddress = 3072;
const tenantBytesMax = 64;
const word = {
  rowsCount: 0,
  samplesCount: 1,
  newSeriesCount: 2,
  metadataCount: 3,
  errorOffset: 4,
  decompressedBytes: 5,
  bodyAddress: 6,
  hashKeyAddress: 7,
  hashKeyBytes: 8,
  referencesAddress: 9,
  samplesEndAddress: 10,
  partitionsAddress: 11,
  timestampsAddress: 12,
  valuesAddress: 13,
  newSeriesAddress: 14,
  metadataAddress: 15,
  rejectionsAddress: 16,
  cacheEntriesCount: 17,
  cacheBytes: 18,
  histogramsCount: 19,
  exemplarsCount: 20,
  histogramsAddress: 21,
  symbolsCount: 22,
  symbolsAddress: 23,
  startsCount: 24,
  startsAddress: 25,
  exemplarsAddress: 26,
  convertedAddress: 27,
  convertedBytes: 28,
} as const;
type HeaderWord = keyof typeof word;

// Record of a new series: row, address and length of the canonical labels, flags, fingerprint, raw hash.
const newSeriesBytes = 48;
const newSeriesLabelsOffset = 4;
const newSeriesLabelsBytesOffset = 8;
const newSeriesFingerprintOffset = 16;
const fingerprintBytes = 16;
// Record of a start timestamp: row, 4 unused bytes, timestamp, start timestamp.
const startBytes = 24;
// Record of an exemplar: row, address and end of its message.
const exemplarBytes = 12;
// Record of a symbol: address, and the length in the low bits.
const symbolBytes = 8;
const symbolLengthMask = 0x3fffffff;

const status = {
  ok: 0,
  snappyCorrupt: 1,
  protobufCorrupt: 2,
  decompressedTooLarge: 3,
  samplesTooMany: 4,
  labelsTooLong: 5,
} as const;

const textEncoder = new TextEncoder();
const textDecoder = new TextDecoder('utf-8', { ignoreBOM: true });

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
  readonly #batch: Batch;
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
    this.#batch = new Batch(memory, exports);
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
    return new Uint8Array(this.#memory.buffer, this.#batch.word('bodyAddress'), bodyBytes);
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
      this.#rebuild();
      throw new TimbalaError(
        'WIRE_KERNEL_FAILED',
        'the decoder of write requests failed and was started again; nothing was stored',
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
    return this.#batch.word('cacheEntriesCount');
  }

  get cacheBytes(): number {
    return this.#batch.word('cacheBytes');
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
    const offset = this.#batch.word('errorOffset');
    switch (result) {
      case status.snappyCorrupt:
        return new TimbalaError(
          'WIRE_CORRUPT',
          `snappy: invalid block at byte ${offset} of the request; nothing was stored`,
        );
      case status.protobufCorrupt:
        return new TimbalaError(
          'WIRE_CORRUPT',
          `protobuf: invalid ${version === 2 ? 'Request' : 'WriteRequest'} at byte ${offset} of the decompressed request; ` +
            'nothing was stored',
        );
      case status.decompressedTooLarge:
        return new TimbalaError(
          'WIRE_TOO_LARGE',
          `the request has ${this.#batch.word('decompressedBytes')} bytes decompressed, at most ${this.limits.decompressedBytesMax} ` +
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
        return new TimbalaError('WIRE_KERNEL_FAILED', `the decoder of write requests answered ${result}`);
    }
  }
}

/** The decoded request in the kernel's memory. Its views are created again when the buffer has changed. */
class Batch implements WireBatch {
  #memory: WebAssembly.Memory;
  #exports: WireExports;
  /** A view of the whole memory. */
  #words: Uint32Array;
  #bytes: Uint8Array;
  /** Version of the current request. */
  version: WriteVersion = 1;

  constructor(memory: WebAssembly.Memory, exports: WireExports) {
    this.#memory = memory;
    this.#exports = exports;
    this.#words = new Uint32Array(memory.buffer);
    this.#bytes = new Uint8Array(memory.buffer);
  }

  attach(memory: WebAssembly.Memory, exports: WireExports): void {
    this.#memory = memory;
    this.#exports = exports;
    this.#words = new Uint32Array(0);
  }

  word(name: HeaderWord): number {
    return this.#wordAt(headerAddress + 4 * word[name]);
  }

  get rowsCount(): number {
    return this.word('rowsCount');
  }

  get samplesCount(): number {
    return this.word('samplesCount');
  }

  get refs(): Uint32Array {
    return new Uint32Array(this.#memory.buffer, this.word('referencesAddress'), this.rowsCount);
  }

  get samplesEnd(): Uint32Array {
    return new Uint32Array(this.#memory.buffer, this.word('samplesEndAddress'), this.rowsCount);
  }

  get partitions(): Uint16Array {
    return new Uint16Array(this.#memory.buffer, this.word('partitionsAddress'), this.rowsCount);
  }

  get timestampsMs(): BigInt64Array {
    return new BigInt64Array(this.#memory.buffer, this.word('timestampsAddress'), this.samplesCount);
  }

  get valueBits(): BigUint64Array {
    return new BigUint64Array(this.#memory.buffer, this.word('valuesAddress'), this.samplesCount);
  }

  get newSeriesCount(): number {
    return this.word('newSeriesCount');
  }

  newSeriesRow(index: number): number {
    return this.#wordAt(this.#newSeries(index));
  }

  newSeriesLabels(index: number): Uint8Array {
    const record = this.#newSeries(index);
    const address = this.#wordAt(record + newSeriesLabelsOffset);
    return this.#bytes.subarray(address, address + this.#wordAt(record + newSeriesLabelsBytesOffset));
  }

  newSeriesFingerprint(index: number): Uint8Array {
    const address = this.#newSeries(index) + newSeriesFingerprintOffset;
    return this.#bytes.subarray(address, address + fingerprintBytes);
  }

  setReference(index: number, reference: number): void {
    assert(index < this.newSeriesCount, 'the new series is one of the batch');
    assert(reference < rejectedRef, 'the reference is a series');
    this.#exports.setReference(index, reference);
  }

  get hasMoreThanFloats(): boolean {
    return this.histogramsCount + this.startsCount + this.exemplarsCount > 0;
  }

  get histogramsCount(): number {
    return this.word('histogramsCount');
  }

  get startsCount(): number {
    return this.version === 2 ? this.word('startsCount') : 0;
  }

  starts(): SentStarts {
    const { startsCount } = this;
    const view = new DataView(this.#memory.buffer, this.word('startsAddress'), startsCount * startBytes);
    const rows = new Uint32Array(startsCount);
    const timestampsMs = new BigInt64Array(startsCount);
    const valueBits = new BigUint64Array(startsCount);
    for (let i = 0; i < startsCount; i++) {
      rows[i] = view.getUint32(i * startBytes, true);
      timestampsMs[i] = view.getBigInt64(i * startBytes + 8, true);
      valueBits[i] = view.getBigUint64(i * startBytes + 16, true);
    }
    return { rows, timestampsMs, valueBits };
  }

  get exemplarsCount(): number {
    return this.word('exemplarsCount');
  }

  exemplars(): readonly SentExemplar[] {
    const symbols = this.#symbols;
    const first = this.word('exemplarsAddress');
    return Array.from({ length: this.exemplarsCount }, (_, i) => {
      const record = first + i * exemplarBytes;
      const message = this.#bytes.subarray(this.#wordAt(record + 4), this.#wordAt(record + 8));
      return { row: this.#wordAt(record), ...parseExemplar(message, symbols) };
    });
  }

  histogramsByRow(): ReadonlyMap<number, HistogramsOfRow> {
    return countHistograms(this.#histogramRecords);
  }

  get #histogramRecords(): DataView {
    return new DataView(this.#memory.buffer, this.word('histogramsAddress'), this.histogramsCount * histogramBytes);
  }

  histograms(): { readonly sent: readonly SentHistogram[]; readonly staleCount: number } {
    const converted = this.word('convertedAddress');
    const copied = this.#memory.buffer.slice(converted, converted + this.word('convertedBytes'));
    return readHistograms(this.#histogramRecords, this.refs, copied);
  }

  get rejections(): readonly WireRejection[] {
    return readRejections(this.#memory.buffer, this.word('rejectionsAddress'), this.#symbols);
  }

  get metadata(): readonly MetricMetadata[] {
    const count = this.word('metadataCount');
    if (count === 0) return [];
    const symbols = this.#symbols;
    const address = this.word('metadataAddress');
    const entries: MetricMetadata[] = [];
    for (let at = address; at < address + 8 * count; at += 8) {
      const start = this.#wordAt(at);
      const end = this.#wordAt(at + 4);
      const message = this.#bytes.subarray(start, end);
      const entry = symbols ? parseSeriesMetadata(message, symbols) : parseMetadata(message);
      if (entry) entries.push(entry);
    }
    return entries;
  }

  /** Undefined for version 1.0. */
  get #symbols(): SymbolTexts | undefined {
    if (this.version === 1) return undefined;
    const count = this.word('symbolsCount');
    const address = this.word('symbolsAddress');
    return (reference) => {
      if (reference >= count) return '';
      const start = this.#wordAt(address + reference * symbolBytes);
      const length = this.#wordAt(address + reference * symbolBytes + 4) & symbolLengthMask;
      return textDecoder.decode(this.#bytes.subarray(start, start + length));
    };
  }

  /** Address of the record of a new series. */
  #newSeries(index: number): number {
    assert(index < this.newSeriesCount, 'the new series is one of the batch');
    return this.word('newSeriesAddress') + index * newSeriesBytes;
  }

  #wordAt(address: number): number {
    // If the memory grows, its views become empty. To ask the memory for its buffer would be a call into the runtime.
    if (this.#words.length === 0) {
      const { buffer } = this.#memory;
      this.#words = new Uint32Array(buffer);
      this.#bytes = new Uint8Array(buffer);
    }
    return this.#words[address >>> 2] as number;
  }
}

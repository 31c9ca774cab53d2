// The only writer of a head: registry, generations, appending, and the sample records of the WAL. head-contract.ts
// explains the terms. A Head belongs to one thread. Staged columns and the result of `encodeSamples` are views of
// kernel memory.
import { addPartition, assert, partitionsBytes, partitionsCount, present, TimbalaError } from '../base/index.ts';
import {
  type AppendOutcome,
  type GenerationStats,
  type HeadStats,
  rejectedRef,
  type SeriesBody,
  type StagedBatch,
} from './head-contract.ts';
import {
  align4,
  align8,
  bodyRecordBytesMax,
  bodyHeaderBytes,
  outliningBytes,
  extentBytes,
  extentsMax,
  fingerprintBytes,
  type HeadCall,
  HeadKernel,
  initialPages,
  inputAddress,
  labelBytesMax,
  labelsMax,
  memoryFull,
  pagesPerExtent,
  scratchExtentsMax,
  type ScratchRegion,
  slotsCount,
} from './head-kernel.ts';
import { SeriesQueue } from './head-series-queue.ts';
import type { SampleBatch } from './sample-batch.ts';

export interface HeadOptions {
  /**
   * Limit for registry and generations, from 4 MiB to 3.75 GiB. Above it, calls that need memory fail with
   * HEAD_MEMORY_FULL. Scratch memory for staging, records and reads is additional, at most 256 MiB.
   */
  readonly bytesMax: number;
  /** Randomness for the secret of the hash tables. Without it, chosen label values could cause many collisions. */
  readonly random?: { fill(target: Uint8Array): void };
}

// Special results of the kernel's `register` and `append`, and states of its record decoder.
const registerFull = 0xffffffff;
const registerBadLabels = 0xfffffffe;
const appendStatus = { appended: 0, full: 1, badBatch: 2, notActive: 3 } as const;
const recordStatus = { decoded: 0, corrupt: 1, unknownVersion: 2 } as const;
const recordHeaderBytes = 16;
const recordRowBytesMax = 10;
const recordSampleBytesMax = 17;
const recordSlackBytes = 32;
/** Room for the counts in the header of a record. */
const countsBytes = 16;
/** Longest canonical encoding of one body. A histogram may have thousands of buckets. */
export const bodyBytesMax = bodyRecordBytesMax - bodyHeaderBytes;
const groupTableBytes = 2 * partitionsCount;

/** The size of a batch's descriptor, and the indexes of its words that have results (kernels/head/batch.ts). */
const descriptorBytes = 56;
const resultWord = { lateRows: 8, listLength: 9, takenCount: 10, duplicatesCount: 11, lateRowsCount: 12 } as const;

interface Staging extends StagedBatch {
  /** Addresses of the descriptor, and of the list that some functions of the kernel return. */
  readonly descriptor: number;
  readonly list: number;
}

/** The rows of one lane. */
export interface LaneColumns extends SampleBatch {
  /** For each row, that of the whole batch. */
  readonly rows: Uint32Array;
}

/** What `divideRows` needs for each lane. */
const laneEndsBytes = 16;

function stagingBytes(rowsCount: number, samplesCount: number): number {
  return descriptorBytes + 4 * align8(rowsCount * 4) + align8(rowsCount * 2) + samplesCount * 16;
}

function seedOf(random: HeadOptions['random']): [low: number, high: number] {
  const seed = new Uint32Array(2);
  random?.fill(new Uint8Array(seed.buffer));
  return [seed[0] ?? 0, seed[1] ?? 0];
}

export class Head {
  readonly #kernel: HeadKernel;
  #stagingRegion: ScratchRegion | undefined;
  #outputRegion: ScratchRegion | undefined;
  #staging: Staging | undefined;
  #queue: SeriesQueue | undefined;
  /** A bitmap by reference; see `markPassing`. */
  #passing: ScratchRegion | undefined;
  #passingBits = 0;
  /** The group of each partition, and two bitmaps for the kernel's work, which are zero between calls. */
  #grouping: ScratchRegion | undefined;

  private constructor(kernel: HeadKernel) {
    this.#kernel = kernel;
  }

  static create(module: WebAssembly.Module, options: HeadOptions): Head {
    const limitExtents = Math.min(extentsMax - scratchExtentsMax, Math.floor(options.bytesMax / extentBytes));
    assert(limitExtents * pagesPerExtent >= initialPages, `bytesMax ${options.bytesMax} is below 4 MiB`);
    const memory = new WebAssembly.Memory({
      initial: initialPages,
      maximum: (limitExtents + scratchExtentsMax) * pagesPerExtent,
      shared: true,
    });
    const kernel = new HeadKernel(module, memory);
    const laidOut = kernel.exports.initialize(limitExtents, scratchExtentsMax, ...seedOf(options.random));
    assert(laidOut, 'a fresh head fits into its initial memory');
    return new Head(kernel);
  }

  /**
   * Removes all series and reuses the memory for a new head. No generation may be live, and no thread may read the old
   * series any more.
   */
  reset(random?: HeadOptions['random']): void {
    this.#staging = undefined;
    this.clearPassing();
    const isReset = this.#kernel.exports.reset(...seedOf(random));
    assert(isReset, 'a head is reset when no generation lives in it');
  }

  /** Post this to other threads, for HeadReader.attach. */
  get memory(): WebAssembly.Memory {
    return this.#kernel.memory;
  }

  /**
   * Finds or creates a series. `labels`: canonical label bytes (docs/formats/labels.md). `fingerprint`: its 16 bytes.
   * Throws HEAD_MEMORY_FULL (nothing has changed) or HEAD_BAD_LABELS (not a canonical label set, or more than 128 KiB
   * or 512 labels).
   */
  register(labels: Uint8Array, fingerprint: Uint8Array): number {
    assert(fingerprint.length === fingerprintBytes, 'a fingerprint has 16 bytes');
    if (labels.length > labelBytesMax) throw badLabels();
    const { bytes } = this.#kernel;
    bytes.set(fingerprint, inputAddress);
    bytes.set(labels, inputAddress + fingerprintBytes);
    const ref = this.#kernel.exports.register(labels.length) >>> 0;
    if (ref === registerFull) throw memoryFull('one more series', this.#kernel);
    if (ref === registerBadLabels) throw badLabels();
    return ref;
  }

  get seriesCount(): number {
    return this.#kernel.seriesCount;
  }

  /** The queue with which many series are registered by one call. Throws HEAD_MEMORY_FULL. */
  emptyQueue(): SeriesQueue {
    this.#queue ??= new SeriesQueue(this.#kernel);
    this.#queue.clear();
    return this.#queue;
  }

  /** After the call of the queue: the reference of one of its series, or `rejectedRef` for bad labels. Throws HEAD_MEMORY_FULL. */
  queuedRef(index: number): number {
    const ref = present(this.#queue?.results[index], 'queued series');
    if (ref === registerFull) throw memoryFull('one more series', this.#kernel);
    return ref === registerBadLabels ? rejectedRef : ref;
  }

  run(call: HeadCall): void {
    this.#kernel.run(call);
  }

  /** Opens a generation in a free slot. Throws HEAD_NO_SLOT if all four slots are in use. */
  openGeneration(): number {
    const slot = this.#kernel.exports.openGeneration();
    if (slot === slotsCount) {
      throw new TimbalaError(
        'HEAD_NO_SLOT',
        `${slotsCount} generations are live; a flush must end before the next one`,
      );
    }
    return slot;
  }

  /** Ends appending to a generation. Readers may then read its slot directly. */
  freezeGeneration(slot: number): void {
    assert(this.generationStats(slot).state === 'active', `slot ${slot} is active`);
    this.#kernel.exports.freezeGeneration(slot);
  }

  /** Frees the memory of a slot. The caller must make sure that nobody reads it any more. */
  dropGeneration(slot: number): void {
    assert(this.generationStats(slot).state !== 'free', `slot ${slot} is live`);
    this.#kernel.exports.dropGeneration(slot);
  }

  /** Reserves memory for a batch, whose columns the caller then fills. Throws HEAD_MEMORY_FULL. */
  stage(rowsCount: number, samplesCount: number): StagedBatch {
    this.#staging = undefined;
    this.#stagingRegion = this.#kernel.growScratch(this.#stagingRegion, stagingBytes(rowsCount, samplesCount));
    this.#staging = this.#layOut(this.#stagingRegion.address, rowsCount, samplesCount);
    return this.#staging;
  }

  /** Stages a copy of these columns. Throws HEAD_MEMORY_FULL. */
  stageCopy(columns: SampleBatch): void {
    const staged = this.stage(columns.refs.length, columns.timestampsMs.length);
    staged.refs.set(columns.refs);
    staged.samplesEnd.set(columns.samplesEnd);
    staged.timestampsMs.set(columns.timestampsMs);
    staged.valueBits.set(columns.valueBits);
  }

  #layOut(descriptor: number, rowsCount: number, samplesCount: number): Staging {
    const rowColumnBytes = align8(rowsCount * 4);
    const groupColumnBytes = align8(rowsCount * 2);
    const refs = descriptor + descriptorBytes;
    const samplesEnd = refs + rowColumnBytes;
    const list = samplesEnd + rowColumnBytes;
    const lateRows = list + rowColumnBytes;
    const groups = lateRows + rowColumnBytes;
    const timestamps = groups + groupColumnBytes;
    const values = timestamps + samplesCount * 8;
    const { words } = this.#kernel;
    words.set([rowsCount, samplesCount, refs, samplesEnd, groups, timestamps, values, list, lateRows], descriptor / 4);
    const { buffer } = words;
    return {
      rowsCount,
      samplesCount,
      refs: new Uint32Array(buffer, refs, rowsCount),
      samplesEnd: new Uint32Array(buffer, samplesEnd, rowsCount),
      groups: new Uint16Array(buffer, groups, rowsCount),
      timestampsMs: new BigInt64Array(buffer, timestamps, samplesCount),
      valueBits: new BigUint64Array(buffer, values, samplesCount),
      descriptor,
      list,
    };
  }

  /**
   * Divides the staged batch among lanes by the low bits of its references, which are removed. Returns views of kernel memory, valid until
   * the next call on this head. Throws HEAD_MEMORY_FULL.
   */
  divideRows(laneBits: number): LaneColumns[] {
    const { descriptor, rowsCount, samplesCount } = this.#staged();
    const kernel = this.#kernel;
    const endsBytes = laneEndsBytes << laneBits;
    this.#outputRegion = kernel.growScratch(this.#outputRegion, endsBytes + stagingBytes(rowsCount, samplesCount));
    const { address } = this.#outputRegion;
    const target = this.#layOut(address + endsBytes, rowsCount, samplesCount);
    assert(kernel.exports.divideRows(descriptor, laneBits, target.descriptor, address), 'staged ranges are valid');
    const { words } = kernel;
    const lanes: LaneColumns[] = [];
    for (let at = address / 4, row = 0, sample = 0; lanes.length < 1 << laneBits; at += 2) {
      const rowsEnd = words[at] as number;
      const samplesEnd = words[at + 1] as number;
      lanes.push({
        rows: words.subarray(target.list / 4 + row, target.list / 4 + rowsEnd),
        refs: target.refs.subarray(row, rowsEnd),
        samplesEnd: target.samplesEnd.subarray(row, rowsEnd),
        timestampsMs: target.timestampsMs.subarray(sample, samplesEnd),
        valueBits: target.valueBits.subarray(sample, samplesEnd),
      });
      row = rowsEnd;
      sample = samplesEnd;
    }
    return lanes;
  }

  /** The batch from the last `stage` or `decodeSamples`. */
  get staged(): StagedBatch {
    return this.#staged();
  }

  #staged(): Staging {
    assert(this.#staging, 'a batch is staged');
    return this.#staging;
  }

  /** A result of the kernel's last call for the staged batch. */
  #result(name: keyof typeof resultWord): number {
    return this.#kernel.words[this.#staged().descriptor / 4 + resultWord[name]] as number;
  }

  /** A copy of the references that this call has listed. */
  #listedRefs(): Uint32Array<ArrayBuffer> {
    const first = this.#staged().list / 4;
    return this.#kernel.words.slice(first, first + this.#result('listLength'));
  }

  /**
   * Stores the bodies of samples before these are appended: all of them, or none (HEAD_MEMORY_FULL). Each may have at
   * most `bodyBytesMax` bytes.
   */
  keepBodies(slot: number, bodies: readonly SeriesBody[]): void {
    const kernel = this.#kernel;
    const bytesCount = bodies.reduce((sum, { encoded }) => sum + bodyHeaderBytes + align4(encoded.length), 0);
    // The kernel compares whole words, so it reads beyond the last byte.
    this.#outputRegion = kernel.growScratch(this.#outputRegion, bytesCount + 8);
    const { address } = this.#outputRegion;
    const view = new DataView(kernel.memory.buffer, address, bytesCount);
    const { bytes, seriesCount } = kernel;
    // For the padding.
    bytes.fill(0, address, address + bytesCount);
    let at = 0;
    for (const { ref, timestampMs, encoded } of bodies) {
      assert(encoded.length <= bodyBytesMax && ref < seriesCount, 'a body fits, and its series is known');
      view.setUint32(at, ref, true);
      view.setUint32(at + 4, encoded.length, true);
      view.setBigInt64(at + 8, BigInt(timestampMs), true);
      bytes.set(encoded, address + at + bodyHeaderBytes);
      at += bodyHeaderBytes + align4(encoded.length);
    }
    const isKept = kernel.exports.keepBodies(slot, bodies.length, bytesCount, address);
    if (!isKept) throw memoryFull(`${bodies.length} bodies`, kernel);
  }

  /**
   * Appends the staged batch to an active generation: all of it, or nothing (throws HEAD_MEMORY_FULL). The staged
   * columns do not change, so `encodeSamples` may be called before or after this.
   */
  append(slot: number): AppendOutcome {
    this.#checkAppend(slot, this.#kernel.exports.append(slot, this.#staged().descriptor));
    return this.appendOutcome();
  }

  /** Throws what `append` would throw. Otherwise returns the call that appends, which must be the next change of this head. */
  reserveAppend(slot: number): HeadCall {
    const { descriptor } = this.#staged();
    this.#checkAppend(slot, this.#kernel.exports.reserveAppend(slot, descriptor));
    return { name: 'append', first: slot, second: descriptor };
  }

  #checkAppend(slot: number, status: number): void {
    if (status === appendStatus.appended) return;
    assert(status !== appendStatus.notActive, `slot ${slot} is active`);
    assert(status !== appendStatus.badBatch, 'staged references, ranges and timestamps are valid');
    throw memoryFull(`a batch of ${this.#staged().samplesCount} samples`, this.#kernel);
  }

  /** The result of appending the staged batch. */
  appendOutcome(): AppendOutcome {
    const lateRows = this.#result('lateRows') / 4;
    return {
      appended: this.#result('takenCount'),
      duplicates: this.#result('duplicatesCount'),
      firstUsed: this.#listedRefs(),
      lateRows: this.#kernel.words.subarray(lateRows, lateRows + this.#result('lateRowsCount')),
    };
  }

  /**
   * Encodes the staged batch as the payload of a WAL sample record (docs/formats/log-samples.md), without unknown and
   * rejected rows. Returns a view of kernel memory, valid until the next call on this head. Copy it before any
   * asynchronous I/O.
   */
  encodeSamples(): Uint8Array {
    const { rowsCount, samplesCount, descriptor } = this.#staged();
    const bytesMax =
      recordHeaderBytes + rowsCount * recordRowBytesMax + samplesCount * recordSampleBytesMax + recordSlackBytes;
    this.#outputRegion = this.#kernel.growScratch(this.#outputRegion, bytesMax);
    const { address } = this.#outputRegion;
    const bytes = this.#kernel.exports.encodeSamples(descriptor, address);
    return this.#kernel.bytes.subarray(address, address + bytes);
  }

  /**
   * Decodes such a payload into the staged columns. Its references are those of the head that wrote it. The caller must
   * replace them in `refs` (unknownRef skips a row) before it appends. Throws LOG_SAMPLES_CORRUPT. Never reads past
   * `payload`.
   */
  decodeSamples(payload: Uint8Array): StagedBatch {
    return this.decodeRecords([payload]);
  }

  /** Like `decodeSamples`, for a batch with the rows of all these payloads in their order. */
  decodeRecords(payloads: readonly Uint8Array[]): StagedBatch {
    const kernel = this.#kernel;
    const sizeBytes = payloads.reduce((sum, { length }) => sum + countsBytes + align8(length), recordSlackBytes);
    this.#outputRegion = kernel.growScratch(this.#outputRegion, sizeBytes);
    const { exports, bytes, words } = kernel;
    let next = this.#outputRegion.address;
    let rowsCount = 0;
    let samplesCount = 0;
    const records = payloads.map((payload) => {
      const record = { payload, counts: next, source: next + countsBytes, row: rowsCount, sample: samplesCount };
      bytes.set(payload, record.source);
      this.#checkDecoded(payload, exports.decodeHeader(record.source, payload.length, record.counts));
      rowsCount += words[record.counts / 4] as number;
      samplesCount += words[record.counts / 4 + 1] as number;
      next = record.source + align8(payload.length);
      return record;
    });
    this.stage(rowsCount, samplesCount);
    const staged = this.#staged();
    for (const { payload, counts, source, row, sample } of records) {
      const status = exports.decodeSamples(source, payload.length, counts, staged.descriptor, row, sample);
      this.#checkDecoded(payload, status);
    }
    return staged;
  }

  #checkDecoded(payload: Uint8Array, status: number): void {
    if (status === recordStatus.decoded) return;
    this.#staging = undefined;
    const reason = status === recordStatus.unknownVersion ? `unknown version ${payload[0]}` : 'malformed content';
    throw new TimbalaError('LOG_SAMPLES_CORRUPT', `sample record of ${payload.length} bytes: ${reason}`);
  }

  /**
   * Describes how far each of these series is written in a generation. With this, another thread can read the active
   * generation while appending goes on (`HeadReader.openFrame`). Takes a fraction of a microsecond for each series, so
   * divide long lists.
   */
  outlineSeries(slot: number, refs: Uint32Array): Uint8Array<ArrayBuffer> {
    this.#outputRegion = this.#kernel.growScratch(this.#outputRegion, outliningBytes(refs));
    return copyOf(this.#kernel.writeFrame(slot, refs, this.#outputRegion));
  }

  stats(): HeadStats {
    return this.#kernel.stats();
  }

  generationStats(slot: number): GenerationStats {
    return this.#kernel.generationStats(slot);
  }

  /**
   * The share (0 to 1) of registered series that have no sample in a live generation and were not marked by
   * `markPassing`. If it exceeds 1/3, start a new head.
   */
  deadSeriesFraction(): number {
    const { seriesCount } = this.#kernel;
    const dead = this.#kernel.exports.deadSeries(this.#passing?.address ?? 0, this.#passingBits);
    return seriesCount === 0 ? 0 : dead / seriesCount;
  }

  /**
   * Marks the staged series as in use although this node may store no samples of them, because it sends them to other
   * nodes.
   */
  markPassing(): void {
    const { descriptor } = this.#staged();
    const { seriesCount } = this.#kernel;
    if (seriesCount > this.#passingBits) this.#growPassing(seriesCount);
    this.#kernel.exports.markRows(descriptor, this.#passing?.address ?? 0, this.#passingBits);
  }

  /** Undoes all calls of `markPassing`. */
  clearPassing(): void {
    const address = this.#passing?.address ?? 0;
    this.#kernel.bytes.fill(0, address, address + this.#passingBits / 8);
  }

  #growPassing(bitsMin: number): void {
    const old = this.#passing;
    const oldBytes = this.#passingBits / 8;
    const region = this.#kernel.takeScratch(Math.max(bitsMin / 8, 2 * oldBytes));
    const { bytes } = this.#kernel;
    bytes.fill(0, region.address, region.address + region.bytes);
    if (old) {
      bytes.copyWithin(region.address, old.address, old.address + oldBytes);
      this.#kernel.releaseScratch(old);
    }
    this.#passing = region;
    this.#passingBits = region.bytes * 8;
  }

  /** Sets the group of each partition. A group is a number below 65,536. */
  setGroups(groupOf: Uint16Array): void {
    assert(groupOf.length === partitionsCount, 'each partition has a group');
    this.#grouping ??= this.#kernel.takeScratch(groupTableBytes + 2 * partitionsBytes);
    this.#kernel.bytes.set(new Uint8Array(groupOf.buffer, groupOf.byteOffset, groupTableBytes), this.#grouping.address);
    const bitmaps = this.#grouping.address + groupTableBytes;
    this.#kernel.bytes.fill(0, bitmaps, bitmaps + 2 * partitionsBytes);
  }

  /**
   * Writes the group of each staged row to the column `groups`. Rows without samples become rejected ones. Returns a
   * copy of all groups that occur, without duplicates.
   */
  groupRows(): { readonly groups: Uint16Array<ArrayBuffer>; readonly samplesCount: number } {
    const { descriptor, list } = this.#staged();
    const { address } = present(this.#grouping, 'table of groups');
    const kernel = this.#kernel;
    const seen = address + groupTableBytes;
    kernel.exports.groupRows(descriptor, address, seen);
    const { bytes } = kernel;
    const found = new Uint16Array(bytes.buffer, list, this.#result('listLength'));
    for (const group of found) bytes[seen + (group >> 3)] = 0;
    return { groups: found.slice(), samplesCount: this.#result('takenCount') };
  }

  /**
   * Keeps only the staged rows whose groups are among `kept`. All others become rejected
   * rows. Returns a copy of the remaining references.
   */
  keepGroups(kept: Uint16Array): { readonly refs: Uint32Array<ArrayBuffer>; readonly samplesCount: number } {
    const kernel = this.#kernel;
    const wanted = present(this.#grouping, 'table of groups').address + groupTableBytes + partitionsBytes;
    const bitmap = kernel.bytes.subarray(wanted, wanted + partitionsBytes);
    for (const group of kept) addPartition(bitmap, group);
    kernel.exports.keepGroups(this.#staged().descriptor, wanted);
    for (const group of kept) bitmap[group >> 3] = 0;
    return { refs: this.#listedRefs(), samplesCount: this.#result('takenCount') };
  }

  /** The cells of the staged batch, window number × 65,536 + partition, each at least once. A copy. */
  stagedCells(): Float64Array<ArrayBuffer> {
    const { descriptor, samplesCount } = this.#staged();
    const kernel = this.#kernel;
    this.#outputRegion = kernel.growScratch(this.#outputRegion, samplesCount * 8);
    const { address } = this.#outputRegion;
    const count = kernel.exports.writeCells(descriptor, address) >>> 0;
    return kernel.floats.slice(address / 8, address / 8 + count) as Float64Array<ArrayBuffer>;
  }

  /**
   * Whether all staged timestamps can be stored. Check this before `append` if the batch comes from an untrusted
   * source.
   */
  hasValidTimestamps(): boolean {
    return this.#kernel.exports.checkTimestamps(this.#staged().descriptor) !== 0;
  }

  /** The sum, modulo 2⁶⁴, of the first halves of the fingerprints of the staged rows. */
  fingerprintSum(): bigint {
    return BigInt.asUintN(64, this.#kernel.exports.sumFingerprints(this.#staged().descriptor));
  }
}

export function badLabels(): TimbalaError {
  return new TimbalaError(
    'HEAD_BAD_LABELS',
    `the labels of a series are not a canonical set of at most ${labelBytesMax} bytes and ${labelsMax} labels`,
  );
}

/** Copies the bytes out of shared memory. */
export function copyOf(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const copy = new Uint8Array(bytes.length);
  copy.set(bytes);
  return copy;
}

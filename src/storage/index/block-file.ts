// Reads and writes files of checksummed, compressed blocks. Both files of a part have this form (docs/formats/part.md, "Blocks"). Pointers
// to the blocks are stored elsewhere. The checksum covers the block's offset, so that a block read from a wrong place is noticed.
import { crc32, constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { assert, discard, discardUnlessPooled, errorMessage, hasCode, mib, TimbalaError } from '../../base/index.ts';
import type { Disk, DiskFile } from '../../ports/index.ts';
import { writeLarge } from '../write-large.ts';
import type { LazyFile, PartCaches } from './block-cache.ts';

/** The kinds of blocks, stored in the first byte. The numbers are part of the format and must not change. */
export const blockKind = {
  frame: 1,
  columns: 2,
  timelines: 3,
  tiles: 4,
  series: 5,
  pairs: 6,
  names: 7,
  postings: 8,
  digests: 9,
  fences: 10,
  footer: 11,
  rollups: 12,
  partitions: 13,
  histograms: 14,
  outlines: 15,
  hourlyHistograms: 16,
  kept: 17,
};

/** The place of a block, including its header but not its padding. */
export interface BlockPointer {
  readonly offset: number;
  readonly bytesCount: number;
}

export const blockAlignment = 16;
export const blockHeaderBytes = 16;
/** Limit for the contents of a block. Readers check it before they allocate memory. */
const rawBytesMax = 64 * mib;
const encodingStored = 0;
const encodingZstd = 1;
/** Shorter payloads are not worth compressing. */
const compressibleBytesMin = 64;
const bufferBytesMax = 256 * 1024;

export const magicBytesCount = 8;

/** Appends blocks to a new file, through a buffer. */
export class BlockFileWriter {
  readonly #file: DiskFile;
  /** Grows up to `bufferBytesMax`, because many parts are smaller than that. */
  #buffer = new Uint8Array(4096);
  readonly #compression: { params: Record<number, number> };
  #buffered = 0;
  #flushedBytes = 0;
  #closed = false;

  /** `magic`: the eight characters at the start of the file. */
  constructor(disk: Disk, path: string, magic: string, compressionLevel: number) {
    this.#file = disk.open(path, 'create');
    this.#compression = { params: { [constants.ZSTD_c_compressionLevel]: compressionLevel } };
    this.append(new TextEncoder().encode(magic));
  }

  get sizeBytes(): number {
    return this.#flushedBytes + this.#buffered;
  }

  /** Compresses a payload as `writeBlock` would. A caller can keep blocks back this way, and needs little memory for them. */
  compress(payload: Uint8Array): CompressedPayload {
    if (payload.length >= compressibleBytesMin) {
      // With room for the longest result that is used, Node need not join pieces.
      const chunkSize = Math.max(constants.Z_MIN_CHUNK, payload.length);
      const compressed = zstdCompressSync(payload, { ...this.#compression, chunkSize });
      if (compressed.length < payload.length) {
        return { encoding: encodingZstd, bytes: compressed, rawBytesCount: payload.length };
      }
    }
    // The `slice` of a Buffer would be no copy.
    return { encoding: encodingStored, bytes: new Uint8Array(payload), rawBytesCount: payload.length };
  }

  writeBlock(kind: number, payload: Uint8Array): BlockPointer {
    return this.writeCompressed(kind, this.compress(payload));
  }

  /** Frees the bytes of `payload`. */
  writeCompressed(kind: number, payload: CompressedPayload): BlockPointer {
    assert(payload.rawBytesCount <= rawBytesMax, 'a block holds at most 64 MiB');
    this.#pad();
    const offset = this.sizeBytes;
    const header = new Uint8Array(blockHeaderBytes);
    const view = new DataView(header.buffer);
    header[0] = kind;
    header[1] = payload.encoding;
    view.setUint32(4, payload.bytes.length, true);
    view.setUint32(8, payload.rawBytesCount, true);
    view.setUint32(12, blockChecksum(header, payload.bytes, offset), true);
    this.append(header);
    this.append(payload.bytes);
    const bytesCount = blockHeaderBytes + payload.bytes.length;
    discardUnlessPooled(payload.bytes, payload.rawBytesCount);
    return { offset, bytesCount };
  }

  /** Appends bytes outside any block, for the magic and the trailer. */
  append(bytes: Uint8Array): void {
    if (this.#buffered + bytes.length > bufferBytesMax) this.#flush();
    if (bytes.length > bufferBytesMax) {
      writeLarge(this.#file, bytes, this.#flushedBytes);
      this.#flushedBytes += bytes.length;
      return;
    }
    const needed = this.#buffered + bytes.length;
    if (needed > this.#buffer.length) {
      const grown = new Uint8Array(Math.min(bufferBytesMax, Math.max(needed, this.#buffer.length * 2)));
      grown.set(this.#buffer.subarray(0, this.#buffered));
      this.#buffer = grown;
    }
    this.#buffer.set(bytes, this.#buffered);
    this.#buffered = needed;
  }

  #pad(): void {
    const over = this.sizeBytes % blockAlignment;
    if (over > 0) this.append(new Uint8Array(blockAlignment - over));
  }

  #flush(): void {
    if (this.#buffered === 0) return;
    writeLarge(this.#file, this.#buffer.subarray(0, this.#buffered), this.#flushedBytes);
    this.#flushedBytes += this.#buffered;
    this.#buffered = 0;
  }

  /** Writes the rest of the buffer, syncs the file and closes it. */
  finish(): void {
    this.#flush();
    this.#file.sync();
    this.close();
  }

  /** Closes the file, whether it is finished or not. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#file.close();
  }
}

export interface CompressedPayload {
  readonly encoding: number;
  readonly bytes: Uint8Array;
  readonly rawBytesCount: number;
}

function blockChecksum(header: Uint8Array, stored: Uint8Array, offset: number): number {
  const place = new Uint8Array(8);
  new DataView(place.buffer).setBigUint64(0, BigInt(offset), true);
  return crc32(stored, crc32(header.subarray(0, 12), crc32(place)));
}

/** Reads blocks and checks their headers and checksums. Holds no memory or open file itself: both belong to `caches`. */
export class BlockFile implements LazyFile {
  readonly disk: Disk;
  readonly path: string;
  readonly caches: PartCaches;
  /** Part of the cache keys of this file's blocks. */
  readonly serial: number;

  constructor(disk: Disk, path: string, caches: PartCaches) {
    this.disk = disk;
    this.path = path;
    this.caches = caches;
    this.serial = caches.takeSerial();
  }

  /** All that `PartCaches.forget` must be given for this file. */
  get serials(): readonly number[] {
    return [this.serial];
  }

  cacheKey(offset: number): number {
    return this.serial * 2 ** 32 + offset / blockAlignment;
  }

  sizeBytes(): number {
    return this.caches.open(this).sizeBytes();
  }

  /** Reads bytes from the file. Throws PART_CORRUPT if the file is too short. */
  readBytes(offset: number, count: number): Uint8Array<ArrayBuffer> {
    const bytes = new Uint8Array(count);
    const read = this.#read(bytes, offset);
    if (read < count) throw this.corrupt(offset, `${count} bytes expected, the file ends after ${read}`);
    return bytes;
  }

  #read(bytes: Uint8Array, offset: number): number {
    try {
      return this.caches.open(this).read(bytes, offset);
    } catch (error) {
      // A read error of the disk also means damage.
      if (hasCode(error, 'DISK_IO')) this.caches.onCorrupt(this.path);
      throw error;
    }
  }

  /** Reads a block, and returns its payload. */
  readBlock(kind: number, pointer: BlockPointer): Uint8Array {
    const block = this.#readStored(pointer);
    const payload = this.parseBlock(kind, block, pointer.offset);
    if (payload.buffer !== block.buffer) discard(block);
    return payload;
  }

  /** Compares the checksum of a block, without decompressing it. Throws PART_CORRUPT. */
  checkBlock(kind: number, pointer: BlockPointer): void {
    const block = this.#readStored(pointer);
    if (!this.isWhole(block, pointer.offset)) this.parseBlock(kind, block, pointer.offset);
    discard(block);
  }

  #readStored({ offset, bytesCount }: BlockPointer): Uint8Array {
    if (bytesCount < blockHeaderBytes || bytesCount > rawBytesMax + blockHeaderBytes) {
      throw this.corrupt(offset, `a block of ${bytesCount} bytes`);
    }
    return this.readBytes(offset, bytesCount);
  }

  /** Whether the checksum of a block is right. Unlike `parseBlock`, this reports no damage. */
  isWhole(block: Uint8Array, offset: number): boolean {
    const found = new DataView(block.buffer, block.byteOffset, blockHeaderBytes).getUint32(12, true);
    return found === blockChecksum(block, block.subarray(blockHeaderBytes), offset);
  }

  /** Returns the payload of a block that was read from `offset`. */
  parseBlock(kind: number, block: Uint8Array, offset: number): Uint8Array {
    const header = block.subarray(0, blockHeaderBytes);
    const stored = block.subarray(blockHeaderBytes);
    const view = new DataView(block.buffer, block.byteOffset, blockHeaderBytes);
    const rawBytesCount = view.getUint32(8, true);
    const found = view.getUint32(12, true);
    const expected = blockChecksum(header, stored, offset);
    if (found !== expected) {
      throw this.corrupt(offset, `CRC 0x${found.toString(16)}, expected 0x${expected.toString(16)}`);
    }
    // With a valid checksum, the block is as it was written. The other checks find pointers to a wrong block.
    if (header[0] !== kind) throw this.corrupt(offset, `a block of kind ${header[0]}, expected kind ${kind}`);
    if (view.getUint32(4, true) !== stored.length || rawBytesCount > rawBytesMax) {
      throw this.corrupt(offset, 'lengths that do not fit');
    }
    if (header[1] === encodingStored) return stored;
    if (header[1] !== encodingZstd) throw this.corrupt(offset, `encoding ${header[1]} is unknown`);
    try {
      // With room for all of it, zstd needs no buffers of its own. If the room were exactly full, Node would allocate it a second time.
      const chunkSize = Math.max(constants.Z_MIN_CHUNK, rawBytesCount + 1);
      const raw = zstdDecompressSync(stored, { chunkSize, maxOutputLength: Math.max(1, rawBytesCount) });
      if (raw.length !== rawBytesCount) throw this.corrupt(offset, `${raw.length} bytes, expected ${rawBytesCount}`);
      return raw;
    } catch (cause) {
      if (cause instanceof TimbalaError || isOutOfMemory(cause)) throw cause;
      throw this.corrupt(offset, 'its contents do not decompress', cause);
    }
  }

  corrupt(offset: number, what: string, cause?: unknown): TimbalaError {
    this.caches.onCorrupt(this.path);
    const where = `${this.path}, offset ${offset}`;
    const consequence = 'the data file cannot be read there; if this lasts, see docs/operating/errors.md';
    return new TimbalaError('PART_CORRUPT', `${where}: ${what}; ${consequence}`, { cause });
  }

  /** Runs a decoder on a block of this file, and turns its errors into PART_CORRUPT. */
  decoding<Result>(offset: number, decode: () => Result): Result {
    try {
      return decode();
    } catch (cause) {
      if (cause instanceof TimbalaError && /^(?:DECODE|PAGE|LABELS|HISTOGRAM)_/.test(cause.code)) {
        throw this.corrupt(offset, cause.message, cause);
      }
      throw cause;
    }
  }

  /** Closes the file, if it is open. */
  close(): void {
    this.caches.close(this);
  }
}

/** The checksum was right, so a lack of memory while decompressing does not mean damage. */
function isOutOfMemory(error: unknown): boolean {
  return hasCode(error, 'ZSTD_error_memory_allocation') || /allocation failed/.test(errorMessage(error));
}

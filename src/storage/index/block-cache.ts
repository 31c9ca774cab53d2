// The caches that all parts of a thread share: decoded blocks, with a limit in bytes, and open files, with a limit in number. The key of a
// block is a number made from the file's serial number and the block's offset, so that a lookup creates no string.
//
// Samples have a small cache of their own, because a long query would otherwise push out the blocks of the indexes. Unpacking samples again
// takes only a fraction of the time that the query needs to evaluate them.
import { LRUCache } from 'lru-cache';
import { assert, discard, mib } from '../../base/index.ts';
import type { Disk, DiskFile } from '../../ports/index.ts';

/** The file `pages` of a moved part. */
export interface RemoteFile {
  readonly objects: string;
  readonly sizeBytes: number;
}

interface FileRange {
  readonly offset: number;
  readonly bytesCount: number;
}

export interface RemotePages {
  /**
   * If the bucket must be asked, it is asked for the first ranges of `ahead` too. With `uncached`, it is always asked. Throws
   * BUCKET_UNAVAILABLE and OBJECT_NOT_FOUND.
   */
  read(file: RemoteFile, range: FileRange, ahead: 'uncached' | (() => Iterable<FileRange>)): Uint8Array;
}

export interface PartCachesOptions {
  /** Limit for decoded blocks and frames; 256 MiB by default. */
  readonly bytesMax?: number;
  /** Limit for open files; 256 by default. */
  readonly openFilesMax?: number;
  /** Called with the path of a file in which damage was found. */
  readonly onCorrupt?: (path: string) => void;
  /** Without it, the values of moved parts can't be read. */
  readonly remote?: RemotePages | undefined;
}

/** Something that can be cached, with an estimate of its memory. */
export interface Cached {
  readonly sizeBytes: number;
  /**
   * Frees the entry's memory when the cache drops it, so such an entry must not be used after the next `set` of its cache. A long query
   * reads gigabytes, and the garbage collector would let hundreds of megabytes pile up.
   */
  free?(): void;
}

/** Decoded numbers, whose memory is given back as soon as they leave the cache. */
export class CachedNumbers implements Cached {
  readonly numbers: Float64Array;
  readonly sizeBytes: number;

  constructor(numbers: Float64Array) {
    this.numbers = numbers;
    this.sizeBytes = numbers.byteLength + 128;
  }

  free(): void {
    discard(this.numbers);
  }
}

/** Keeps what it has read last outside the cache, because a scan needs it many times in a row. */
export interface Holder {
  letGo(): void;
}

/** A file that is opened when it is first read. It may be closed to open others, and is then opened again. */
export interface LazyFile {
  readonly disk: Disk;
  readonly path: string;
}

/** Enough for a few hundred series over a month. */
const samplesBytesUsual = 32 * mib;

/** Keys must be exact numbers, which allows for this many serials with 2³² blocks each. */
const serialsMax = 2 ** 21;
/** What holders may keep when no read is under way, as a fraction of the cache's limit. */
const heldFraction = 1 / 12;

const recentBits = 10;

/** Hashes both halves of the key. */
function recentSlot(key: number): number {
  return Math.imul(Math.imul(key / 2 ** 32, 0x85ebca6b) ^ key, 0x9e3779b1) >>> (32 - recentBits);
}

/**
 * Drops the least recently used blocks. A query asks for the same few hundred for each of its series, and a map is slow with keys of more
 * than 32 bits. So a small table in front of it has the latest ones. A hit there does not count as a use, so a busy block
 * may be dropped and read once more.
 */
class BlockCache {
  readonly #all: LRUCache<number, Cached>;
  readonly #recentKeys = new Float64Array(2 ** recentBits);
  readonly #recent: (Cached | undefined)[] = Array.from({ length: 2 ** recentBits });

  constructor(bytesMax: number) {
    this.#all = new LRUCache({
      // A size of 0 would mean that there is no limit.
      maxSize: Math.max(1, bytesMax),
      sizeCalculation: (block) => Math.max(1, block.sizeBytes),
      dispose: (block, key) => {
        this.#recent[recentSlot(key)] = undefined;
        block.free?.();
      },
    });
  }

  get sizeBytes(): number {
    return this.#all.calculatedSize;
  }

  get(key: number): Cached | undefined {
    const slot = recentSlot(key);
    const recent = this.#recent[slot];
    if (recent && this.#recentKeys[slot] === key) return recent;
    this.#recentKeys[slot] = key;
    return (this.#recent[slot] = this.#all.get(key));
  }

  set(key: number, block: Cached): void {
    this.#all.set(key, block);
  }

  resize(key: number, block: Cached, sizeBytes: number): void {
    if (this.#all.peek(key) !== block) return;
    this.#all.delete(key);
    this.#all.set(key, block, { size: sizeBytes });
  }

  forget(serials: ReadonlySet<number>): void {
    for (const key of this.#all.keys()) if (serials.has(Math.floor(key / 2 ** 32))) this.#all.delete(key);
  }
}

export class PartCaches {
  readonly #blocks: BlockCache;
  /** Frames of values, and timestamps. */
  readonly samples: BlockCache;
  readonly #openFilesMax: number;
  readonly onCorrupt: (path: string) => void;
  readonly remote: RemotePages | undefined;
  /** Least recently used first. */
  readonly #open = new Map<LazyFile, DiskFile>();
  readonly #serialsInUse = new Set<number>();
  #lastSerial = 0;
  readonly #heldBytesMax: number;
  readonly #holders = new Set<Holder>();
  #heldBytes = 0;

  constructor(options: PartCachesOptions = {}) {
    const bytesMax = options.bytesMax ?? 256 * mib;
    const samplesBytesMax = Math.ceil(Math.min(samplesBytesUsual, bytesMax / 2));
    this.samples = new BlockCache(samplesBytesMax);
    this.#blocks = new BlockCache(bytesMax - samplesBytesMax);
    this.#heldBytesMax = heldFraction * bytesMax;
    this.#openFilesMax = options.openFilesMax ?? 256;
    this.onCorrupt = options.onCorrupt ?? (() => undefined);
    this.remote = options.remote;
  }

  /** Returns a serial number that is not in use, until it is given to `forget`. Keys are serial · 2³² + n, for up to 2³² blocks. */
  takeSerial(): number {
    assert(this.#serialsInUse.size < serialsMax, 'fewer than two million files are in use at a time');
    do this.#lastSerial = (this.#lastSerial + 1) % serialsMax;
    while (this.#serialsInUse.has(this.#lastSerial));
    this.#serialsInUse.add(this.#lastSerial);
    return this.#lastSerial;
  }

  /** To be called when a holder begins to keep about `sizeBytes`. It keeps them until `trim` tells it to let go. */
  hold(holder: Holder, sizeBytes: number): void {
    this.#holders.add(holder);
    this.#heldBytes += sizeBytes;
  }

  /**
   * Lets all holders go if they keep too much. Otherwise each of the hundreds of parts that a thread has read would keep a megabyte for
   * good. To be called between reads: one that takes turns between many parts needs all their holders.
   */
  trim(): void {
    if (this.#heldBytes <= this.#heldBytesMax) return;
    for (const holder of this.#holders) holder.letGo();
    this.#holders.clear();
    this.#heldBytes = 0;
  }

  get(key: number): Cached | undefined {
    return this.#blocks.get(key);
  }

  set(key: number, block: Cached): void {
    this.#blocks.set(key, block);
  }

  /** For a block without `free` that has grown. Does nothing if it has left the cache. */
  resize(key: number, block: Cached, sizeBytes: number): void {
    this.#blocks.resize(key, block, sizeBytes);
  }

  /** Memory of all cached blocks and samples. */
  get sizeBytes(): number {
    return this.#blocks.sizeBytes + this.samples.sizeBytes;
  }

  get openFilesCount(): number {
    return this.#open.size;
  }

  /** Removes all blocks whose keys have one of these serial numbers, which must not be used any more. */
  forget(serials: ReadonlySet<number>): void {
    for (const serial of serials) this.#serialsInUse.delete(serial);
    this.#blocks.forget(serials);
    this.samples.forget(serials);
  }

  /** Returns the open file. If too many are open, closes the least recently used ones. */
  open(file: LazyFile): DiskFile {
    let handle = this.#open.get(file);
    if (handle) {
      this.#open.delete(file);
    } else {
      handle = file.disk.open(file.path, 'read');
      for (const [oldest, oldestHandle] of this.#open) {
        if (this.#open.size < this.#openFilesMax) break;
        this.#open.delete(oldest);
        oldestHandle.close();
      }
    }
    this.#open.set(file, handle);
    return handle;
  }

  close(file: LazyFile): void {
    this.#open.get(file)?.close();
    this.#open.delete(file);
  }
}

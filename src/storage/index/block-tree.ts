// Search trees over blocks, which are written once (docs/formats/index.md, "Trees"). Leaves hold the entries. The fences above them store
// the first ordinal of each child, and in some trees its first key. The root is in the part's footer, which stays in memory.
import {
  ByteReader,
  ByteWriter,
  errorMessage,
  firstNotBefore,
  lowerBound,
  present,
  reportIfBug,
  type TimbalaError,
} from '../../base/index.ts';
import type { Cached, Holder, PartCaches } from './block-cache.ts';
import { type BlockFile, type BlockFileWriter, blockKind, type BlockPointer } from './block-file.ts';

/** Size limit for a block of fences, and therefore for a root. */
const fencesBytesMax = 8 * 1024;

interface Fence extends BlockPointer {
  readonly ordinal: number;
  readonly key: Uint8Array;
}

const noKey = new Uint8Array(0);

/** Writes leaves and collects their fences. Leaves must come in the order of their ordinals and keys. */
export class BlockTreeWriter {
  readonly #file: BlockFileWriter;
  readonly #kind: number;
  #fences: Fence[] = [];

  constructor(file: BlockFileWriter, kind: number) {
    this.#file = file;
    this.#kind = kind;
  }

  /** Writes a leaf whose first entry has this ordinal and key. */
  addLeaf(payload: Uint8Array, firstOrdinal: number, firstKey: Uint8Array = noKey): void {
    const pointer = this.#file.writeBlock(this.#kind, payload);
    this.#fences.push({ ...pointer, ordinal: firstOrdinal, key: firstKey });
  }

  /** Writes the levels above the leaves to `target`, and returns the root. */
  finish(target: BlockFileWriter): Uint8Array {
    let level = 0;
    for (;;) {
      const payloads = encodeFences(this.#fences, level);
      if (payloads.length === 1) return (payloads[0] as EncodedFences).payload;
      this.#fences = payloads.map(({ payload, first }) => ({
        ...target.writeBlock(blockKind.fences, payload),
        ordinal: first.ordinal,
        key: first.key,
      }));
      level++;
    }
  }
}

interface EncodedFences {
  readonly payload: Uint8Array;
  readonly first: Fence;
}

const emptyFence: Fence = { ordinal: 0, offset: 0, bytesCount: 0, key: noKey };

function encodeFences(fences: readonly Fence[], level: number): EncodedFences[] {
  const encoded: EncodedFences[] = [];
  const writer = new ByteWriter();
  let first = fences[0] ?? emptyFence;
  let previous = emptyFence;
  let count = 0;
  const cut = (): void => {
    const head = new ByteWriter(16);
    head.u8(level);
    head.uvarint(count);
    head.bytes(writer.view());
    encoded.push({ payload: head.copy(), first });
    writer.clear();
    previous = emptyFence;
    count = 0;
  };
  for (const fence of fences) {
    if (writer.length > fencesBytesMax - 64 - fence.key.length && count > 1) {
      cut();
      first = fence;
    }
    writer.uvarint(fence.ordinal - previous.ordinal);
    writer.uvarint(fence.offset - previous.offset);
    writer.uvarint(fence.bytesCount);
    writer.uvarint(fence.key.length);
    writer.bytes(fence.key);
    previous = fence;
    count++;
  }
  cut();
  return encoded;
}

class Fences implements Cached {
  readonly level: number;
  readonly ordinals: Float64Array;
  readonly offsets: Float64Array;
  readonly bytesCounts: Uint32Array;
  readonly keys: readonly Uint8Array[];
  readonly sizeBytes: number;

  constructor(payload: Uint8Array) {
    const reader = new ByteReader(payload);
    this.level = reader.u8();
    const count = reader.uvarint();
    // An entry takes at least four bytes, so this keeps a damaged count from causing a large allocation.
    const bounded = Math.min(count, Math.ceil(reader.remaining / 4));
    this.ordinals = new Float64Array(bounded);
    this.offsets = new Float64Array(bounded);
    this.bytesCounts = new Uint32Array(bounded);
    const keys: Uint8Array[] = [];
    let ordinal = 0;
    let offset = 0;
    for (let i = 0; i < count; i++) {
      ordinal += reader.uvarint();
      offset += reader.uvarint();
      this.ordinals[i] = ordinal;
      this.offsets[i] = offset;
      this.bytesCounts[i] = reader.uvarint();
      const key = reader.bytes(reader.uvarint());
      keys.push(key.length === 0 ? noKey : key);
    }
    this.keys = keys;
    this.sizeBytes = payload.length + 128 * count;
  }

  /** The index of the last fence whose ordinal is not above `ordinal`. */
  indexOfOrdinal(ordinal: number): number {
    return lowerBound(this.ordinals, ordinal + 1, 1) - 1;
  }

  /** The index of the last fence whose key is not above `key`, or of the first one. */
  indexOfKey(key: Uint8Array): number {
    return firstNotBefore(1, this.keys.length, (at) => Buffer.compare(this.keys[at] as Uint8Array, key) <= 0) - 1;
  }
}

/** A decoded leaf with the entries `firstOrdinal` to `firstOrdinal + count − 1`. */
export interface Leaf extends Cached {
  readonly firstOrdinal: number;
  readonly count: number;
}

interface ChildPointer extends BlockPointer {
  readonly firstOrdinal: number;
}

/** Counts memory that a leaf takes after it was decoded, for entries that it has unpacked and keeps. */
export type Grow = (bytes: number) => void;

export type LeafDecoder<L extends Leaf> = (payload: Uint8Array, firstOrdinal: number, grow: Grow) => L;

/** The cache learns of growth in steps, because that costs as much as a new entry. */
const growthStepBytes = 4096;

/** Reads a tree. Its leaves are in `leafFile`, its fences in `fencesFile`. */
export class BlockTree<L extends Leaf> implements Holder {
  readonly #leafFile: BlockFile;
  readonly #fencesFile: BlockFile;
  readonly #kind: number;
  readonly #decode: LeafDecoder<L>;
  readonly #root: Fences;
  readonly #readRoot: () => Uint8Array;
  /** The leaf that was read last, because scans use the same leaf many times in a row. */
  #last: L | undefined;

  /** `readRoot` reads `root` from the file again. */
  constructor(
    leafFile: BlockFile,
    fencesFile: BlockFile,
    kind: number,
    root: Uint8Array,
    decode: LeafDecoder<L>,
    readRoot = () => root,
  ) {
    this.#readRoot = readRoot;
    this.#leafFile = leafFile;
    this.#fencesFile = fencesFile;
    this.#kind = kind;
    this.#decode = decode;
    this.#root = new Fences(root);
  }

  get caches(): PartCaches {
    return this.#leafFile.caches;
  }

  /** A key of the cache that no block has, for something that is derived from this tree. It is forgotten with the tree's file. */
  get spareKey(): number {
    return (this.#leafFile.serial + 1) * 2 ** 32 - 1 - this.#kind;
  }

  get isEmpty(): boolean {
    return this.#root.ordinals.length === 0;
  }

  /** The leaf with this ordinal. The tree must not be empty. */
  leafAt(ordinal: number): L {
    const last = this.#last;
    if (last && ordinal >= last.firstOrdinal && ordinal < last.firstOrdinal + last.count) return last;
    const fence = this.#descend((fences) => fences.indexOfOrdinal(ordinal));
    const leaf = this.#readLeaf(fence);
    if (ordinal < leaf.firstOrdinal || ordinal >= leaf.firstOrdinal + leaf.count) {
      const found = `in memory: ${describe(fence, leaf)}; read afresh: ${this.#describeAfresh(ordinal)}`;
      throw this.corrupt(ordinal, `entry ${ordinal} of section ${this.#kind} is missing (${found})`);
    }
    if (!last) this.#leafFile.caches.hold(this, leaf.sizeBytes);
    this.#last = leaf;
    return leaf;
  }

  /** Reads the way to an entry once more, from the footer on and past the cache. The difference tells a wrong file from wrong memory. */
  #describeAfresh(ordinal: number): string {
    try {
      const read = (pointer: BlockPointer): Fences => new Fences(this.#fencesFile.readBlock(blockKind.fences, pointer));
      const fence = this.#descend((fences) => fences.indexOfOrdinal(ordinal), new Fences(this.#readRoot()), read);
      return describe(
        fence,
        this.#decode(this.#leafFile.readBlock(this.#kind, fence), fence.firstOrdinal, () => undefined),
      );
    } catch (error) {
      return reportIfBug(error) ?? errorMessage(error);
    }
  }

  letGo(): void {
    this.#last = undefined;
  }

  /** The leaf that contains this key, if any does. The tree must not be empty. */
  leafForKey(key: Uint8Array): L {
    return this.#readLeaf(this.#descend((fences) => fences.indexOfKey(key)));
  }

  /** Makes a PART_CORRUPT error with the offset of this entry's block, for damage that is only found when the entry is used. */
  corrupt(ordinal: number, what: string, cause?: unknown): TimbalaError {
    const { offset } = this.#descend((fences) => fences.indexOfOrdinal(ordinal));
    return this.#leafFile.corrupt(offset, what, cause);
  }

  /** All leaves, beginning with the one that contains `ordinal`. */
  *leaves(ordinal: number, count: number): Generator<L> {
    for (let next = ordinal; next < count;) {
      const leaf = this.leafAt(next);
      yield leaf;
      next = leaf.firstOrdinal + leaf.count;
    }
  }

  /** The pointers of all blocks below the root, for a check of the whole tree. */
  *blocks(): Generator<{ readonly file: BlockFile; readonly kind: number; readonly pointer: BlockPointer }> {
    const pending: Fences[] = [this.#root];
    for (let fences = pending.pop(); fences; fences = pending.pop()) {
      for (let i = 0; i < fences.ordinals.length; i++) {
        const pointer = pointerAt(fences, i);
        if (fences.level > 0) {
          pending.push(this.#readFences(pointer));
          yield { file: this.#fencesFile, kind: blockKind.fences, pointer };
        } else {
          yield { file: this.#leafFile, kind: this.#kind, pointer };
        }
      }
    }
  }

  /** The first key and the stored size of each leaf, in order. Reads no leaf. */
  *extents(fences = this.#root): Generator<{ readonly key: Uint8Array; readonly bytesCount: number }> {
    for (const [i, key] of fences.keys.entries()) {
      const pointer = pointerAt(fences, i);
      if (fences.level > 0) yield* this.extents(this.#readFences(pointer));
      else yield { key, bytesCount: pointer.bytesCount };
    }
  }

  /** Follows the fences from the root to a leaf, as `choose` decides on each level. */
  #descend(
    choose: (fences: Fences) => number,
    root = this.#root,
    read?: (pointer: BlockPointer) => Fences,
  ): ChildPointer {
    for (let fences = root; ;) {
      const index = choose(fences);
      const pointer = pointerAt(fences, index);
      if (fences.level === 0) return pointer;
      fences = read ? read(pointer) : this.#readFences(pointer);
    }
  }

  #readFences(pointer: BlockPointer): Fences {
    const file = this.#fencesFile;
    const key = file.cacheKey(pointer.offset);
    const cached = file.caches.get(key) as Fences | undefined;
    if (cached) return cached;
    const payload = file.readBlock(blockKind.fences, pointer);
    const fences = file.decoding(pointer.offset, () => new Fences(payload));
    file.caches.set(key, fences);
    return fences;
  }

  #readLeaf(pointer: ChildPointer): L {
    const file = this.#leafFile;
    const key = file.cacheKey(pointer.offset);
    const cached = file.caches.get(key) as L | undefined;
    if (cached) return cached;
    const payload = file.readBlock(this.#kind, pointer);
    let grownBytes = 0;
    let countedBytes = 0;
    const grow: Grow = (bytes) => {
      grownBytes += bytes;
      if (grownBytes < countedBytes + growthStepBytes) return;
      file.caches.resize(key, leaf, leaf.sizeBytes + grownBytes);
      if (leaf === this.#last) file.caches.hold(this, grownBytes - countedBytes);
      countedBytes = grownBytes;
    };
    const leaf: L = file.decoding(pointer.offset, () => this.#decode(payload, pointer.firstOrdinal, grow));
    file.caches.set(key, leaf);
    return leaf;
  }
}

const describe = (fence: ChildPointer, { firstOrdinal, count }: Leaf): string =>
  `a fence for entry ${fence.firstOrdinal} at offset ${fence.offset} with ${fence.bytesCount} bytes, ` +
  `and a leaf of ${count} entries from ${firstOrdinal} on`;

function pointerAt(fences: Fences, index: number): ChildPointer {
  return {
    firstOrdinal: present(fences.ordinals[index], 'fence'),
    offset: present(fences.offsets[index], 'fence'),
    bytesCount: present(fences.bytesCounts[index], 'fence'),
  };
}

// The file `pages` of a moved part (docs/formats/bucket.md). It lies in a bucket. The blocks with timestamps and with the places of frames
// are also in the local file `kept`, so that only values are ever asked of the bucket.
import { hasCode, mib, type Steps, TimbalaError } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { PartCaches } from '../index/block-cache.ts';
import { BlockFile, BlockFileWriter, blockKind, type BlockPointer } from '../index/block-file.ts';
import { BlockTree, BlockTreeWriter, type Leaf } from '../index/block-tree.ts';
import { lostObject } from './damage.ts';
import { keptMagic, partFile } from './meta.ts';
import type { Moved } from './types.ts';

/** Whether blocks of this kind are only in the bucket. */
export const isMovedKind = (kind: number): boolean => kind === blockKind.frame || kind === blockKind.histograms;

/** A block of `pages` as it is there. Its ordinal is its offset. */
interface KeptLeaf extends Leaf {
  readonly block: Uint8Array;
}

const decodeKeptLeaf = (block: Uint8Array, firstOrdinal: number): KeptLeaf => ({
  block,
  firstOrdinal,
  count: block.length,
  sizeBytes: block.length + 128,
});

/** Writes and syncs `kept` in `directory`, with these blocks of `pages`. Each step reads one, in the order of their offsets. */
export function* writeKept(
  disk: Disk,
  directory: string,
  pages: { readBytes(offset: number, count: number): Uint8Array },
  blocks: readonly BlockPointer[],
): Steps<Omit<Moved, 'objects'>> {
  const file = new BlockFileWriter(disk, partFile.kept(directory), keptMagic, 1);
  try {
    const tree = new BlockTreeWriter(file, blockKind.kept);
    for (const { offset, bytesCount } of blocks.toSorted((a, b) => a.offset - b.offset)) {
      tree.addLeaf(pages.readBytes(offset, bytesCount), offset);
      yield;
    }
    const root = file.writeBlock(blockKind.fences, tree.finish(file));
    file.finish();
    return { keptBytes: file.sizeBytes, rootOffset: root.offset };
  } finally {
    file.close();
  }
}

export class MovedPages extends BlockFile {
  /** The blocks that will probably be read next. Undefined: those that follow in the file. */
  ahead: (() => Iterable<BlockPointer>) | undefined;
  readonly kept: BlockFile;
  readonly #moved: Moved;
  readonly #sizeBytes: number;
  #tree: BlockTree<KeptLeaf> | undefined;

  constructor(disk: Disk, directory: string, caches: PartCaches, moved: Moved, sizeBytes: number) {
    super(disk, `${partFile.pages(directory)} (${moved.objects} in the bucket)`, caches);
    this.kept = new BlockFile(disk, partFile.kept(directory), caches);
    this.#moved = moved;
    this.#sizeBytes = sizeBytes;
  }

  override get serials(): readonly number[] {
    return [this.serial, this.kept.serial];
  }

  override sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Throws BUCKET_UNAVAILABLE, PART_CORRUPT. */
  override readBlock(kind: number, pointer: BlockPointer): Uint8Array {
    if (!isMovedKind(kind)) return this.parseBlock(kind, this.#keptTree().leafAt(pointer.offset).block, pointer.offset);
    const block = this.#download(pointer, this.ahead ?? (() => [{ offset: pointer.offset, bytesCount: mib }]));
    // The cache is never synced, and an answer may be wrong once. Only a second wrong copy counts.
    return this.isWhole(block, pointer.offset)
      ? this.parseBlock(kind, block, pointer.offset)
      : this.readUncached(kind, pointer);
  }

  /** Like `readBlock`, but asks the bucket even if the cache has the block. */
  readUncached(kind: number, pointer: BlockPointer): Uint8Array {
    const block = this.#download(pointer, 'uncached');
    if (!this.isWhole(block, pointer.offset)) throw this.#lost(`the checksum at offset ${pointer.offset} is wrong`);
    return this.parseBlock(kind, block, pointer.offset);
  }

  #download(pointer: BlockPointer, ahead: 'uncached' | (() => Iterable<BlockPointer>)): Uint8Array {
    const { remote } = this.caches;
    if (!remote) throw new TimbalaError('BUCKET_UNAVAILABLE', `${this.path} can't be read without its bucket`);
    try {
      return remote.read({ objects: this.#moved.objects, sizeBytes: this.#sizeBytes }, pointer, ahead);
    } catch (error) {
      throw hasCode(error, 'OBJECT_NOT_FOUND') ? this.#lost((error as Error).message) : error;
    }
  }

  #lost(reason: string): TimbalaError {
    this.caches.onCorrupt(this.path);
    return lostObject(this.path, reason);
  }

  #keptTree(): BlockTree<KeptLeaf> {
    if (this.#tree) return this.#tree;
    const { keptBytes, rootOffset: offset } = this.#moved;
    const root = this.kept.readBlock(blockKind.fences, { offset, bytesCount: keptBytes - offset });
    return (this.#tree = new BlockTree(this.kept, this.kept, blockKind.kept, root, decodeKeptLeaf));
  }

  override close(): void {
    this.kept.close();
  }
}

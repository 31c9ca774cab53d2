// Digests of a part: for each partition, the number of samples and the sum of their hashes (docs/formats/digests.md).
import { assert, ByteReader, ByteWriter, kib, partitionsCount, present } from '../../base/index.ts';
import { type BlockFileWriter, blockKind } from '../index/block-file.ts';
import { type BlockTree, BlockTreeWriter, type Leaf } from '../index/block-tree.ts';
import { boundedCount } from '../index/series-leaves.ts';
import type { TreeRoot } from './meta.ts';
import type { PartitionDigest } from './types.ts';

const leafBytesMax = 16 * kib;

/** The partition of a fingerprint: its first two bytes, little-endian (docs/formats/labels.md). */
export function partitionOf(fingerprint: Uint8Array): number {
  return present(fingerprint[0], 'fingerprint') | (present(fingerprint[1], 'fingerprint') << 8);
}

/** The contents of a DigestTable as plain data: for each partition a count, and four words of a sum. */
export interface DigestColumns {
  readonly counts: Float64Array;
  readonly words: Uint32Array;
}

/** Adds up the digests of many series. The sums are kept in a typed array, because each addition would leave an old bigint as garbage. */
export class DigestTable {
  readonly #counts = new Float64Array(partitionsCount);
  /** The low and the high 64 bits of each sum. */
  readonly #sums = new BigUint64Array(2 * partitionsCount);
  readonly #words = new Uint32Array(this.#sums.buffer);
  /** Small parts have few of the partitions. */
  readonly #used = new Set<number>();

  add(partition: number, count: number, sum: bigint): void {
    assert(partition >= 0 && partition < partitionsCount, 'a partition is 16 bits');
    this.#count(partition, count);
    const total = this.#sumOf(partition) + sum;
    // The array keeps the lowest 64 bits of what it is given.
    this.#sums[2 * partition] = total;
    this.#sums[2 * partition + 1] = total >> 64n;
  }

  /** Like `add`, with the sum as in `PagesKernel.digestWords`. */
  addWords(partition: number, count: number, words: Uint32Array): void {
    this.#count(partition, count);
    for (let i = 0, carry = 0; i < 4; i++) {
      const total = (this.#words[4 * partition + i] as number) + (words[i] as number) + carry;
      this.#words[4 * partition + i] = total;
      carry = total > 0xffff_ffff ? 1 : 0;
    }
  }

  get columns(): DigestColumns {
    return { counts: this.#counts, words: this.#words };
  }

  addColumns({ counts, words }: DigestColumns): void {
    for (const [partition, count] of counts.entries())
      if (count > 0) this.addWords(partition, count, words.subarray(4 * partition, 4 * partition + 4));
  }

  #count(partition: number, count: number): void {
    if (this.#counts[partition] === 0) this.#used.add(partition);
    this.#counts[partition] = (this.#counts[partition] as number) + count;
  }

  /** The partitions whose digests are not these. */
  differingFrom(digests: readonly PartitionDigest[]): number[] {
    const unlisted = new Set(this.#used);
    const differing = digests.filter(({ partition, count, sum }) => {
      unlisted.delete(partition);
      return count !== this.#counts[partition] || sum !== this.#sumOf(partition);
    });
    return [...differing.map(({ partition }) => partition), ...unlisted];
  }

  #sumOf(partition: number): bigint {
    return ((this.#sums[2 * partition + 1] as bigint) << 64n) | (this.#sums[2 * partition] as bigint);
  }

  /** The digests of partitions with samples, ascending. */
  *entries(): Generator<PartitionDigest> {
    for (const partition of Uint16Array.from(this.#used).sort()) {
      const count = this.#counts[partition] as number;
      if (count > 0) yield { partition, count, sum: this.#sumOf(partition) };
    }
  }
}

/** Writes the digests, and returns the root of their tree. */
export function writeDigests(table: DigestTable, file: BlockFileWriter): TreeRoot {
  const tree = new BlockTreeWriter(file, blockKind.digests);
  const entries = new ByteWriter(leafBytesMax + 64);
  const sum = new Uint8Array(16);
  const sumView = new DataView(sum.buffer);
  let inLeaf = 0;
  let count = 0;
  let previous = 0;
  const cut = (): void => {
    const payload = new ByteWriter(entries.length + 8);
    payload.uvarint(inLeaf);
    payload.bytes(entries.view());
    tree.addLeaf(payload.view(), count - inLeaf);
    entries.clear();
    inLeaf = previous = 0;
  };
  for (const digest of table.entries()) {
    entries.uvarint(digest.partition - previous);
    entries.varint(digest.count);
    sumView.setBigUint64(0, digest.sum & 0xffffffffffffffffn, true);
    sumView.setBigUint64(8, digest.sum >> 64n, true);
    entries.bytes(sum);
    previous = digest.partition;
    inLeaf++;
    count++;
    if (entries.length >= leafBytesMax) cut();
  }
  if (inLeaf > 0) cut();
  return { entriesCount: count, root: tree.finish(file) };
}

export interface DigestsLeaf extends Leaf {
  readonly digests: readonly PartitionDigest[];
}

export function decodeDigestsLeaf(payload: Uint8Array, firstOrdinal: number): DigestsLeaf {
  const reader = new ByteReader(payload);
  const count = boundedCount(reader);
  const digests: PartitionDigest[] = [];
  let partition = 0;
  for (let i = 0; i < count; i++) {
    partition += reader.uvarint();
    const samples = reader.varint();
    const bytes = reader.bytes(16);
    const view = new DataView(bytes.buffer, bytes.byteOffset, 16);
    digests.push({ partition, count: samples, sum: (view.getBigUint64(8, true) << 64n) | view.getBigUint64(0, true) });
  }
  return { firstOrdinal, count, digests, sizeBytes: 64 * count };
}

export function readDigests(tree: BlockTree<DigestsLeaf>, count: number): PartitionDigest[] {
  return [...tree.leaves(0, count)].flatMap((leaf) => leaf.digests);
}

/** The digests of some partitions. Partitions must be ascending. The tree is ordered by ordinal, so this searches the leaves. */
export function findDigests(tree: BlockTree<DigestsLeaf>, count: number, partitions: Uint32Array): PartitionDigest[] {
  const found: PartitionDigest[] = [];
  let from = 0;
  for (let next = 0; next < partitions.length && from < count;) {
    const leaf = leafOf(tree, from, count, partitions[next] as number);
    from = leaf.firstOrdinal;
    const { digests } = leaf;
    const last = digests.at(-1)?.partition ?? 0;
    let at = 0;
    // A partition between two leaves, or before the first, has no digest.
    do {
      const partition = partitions[next++] as number;
      while ((digests[at]?.partition ?? partition) < partition) at++;
      const digest = digests[at];
      if (digest?.partition === partition) found.push(digest);
    } while (next < partitions.length && (partitions[next] as number) <= last);
  }
  return found;
}

/** The only leaf that can contain the partition: the last one from ordinal `from` on that does not begin after it. */
function leafOf(tree: BlockTree<DigestsLeaf>, from: number, count: number, partition: number): DigestsLeaf {
  let low = from;
  let high = count - 1;
  let best = tree.leafAt(low);
  while (low <= high) {
    const leaf = tree.leafAt((low + high) >>> 1);
    if ((leaf.digests[0]?.partition ?? 0) > partition) high = leaf.firstOrdinal - 1;
    else {
      best = leaf;
      low = leaf.firstOrdinal + leaf.count;
    }
  }
  return best;
}

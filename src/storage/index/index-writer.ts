// Writes the index of a part, when all its series are known: names, pairs, postings and series (docs/formats/index.md). To save memory, it
// reads the compact rows several times instead of expanding them. Besides the rows, it needs memory for the positions of one pass.
import { ByteWriter, discard, kib } from '../../base/index.ts';
import { type BlockFileWriter, blockKind } from './block-file.ts';
import { BlockTreeWriter } from './block-tree.ts';
import { compareStrings, type LabelRows, skipString, stringStart } from './label-rows.ts';
import { ByteInterner } from './byte-interner.ts';
import { encodePostings } from './postings.ts';
import { writeFrontCoded } from './string-table.ts';

/** A leaf ends when its bytes or its entries reach these limits... */
const leafBytesMax = 12 * kib;
const leafEntriesMax = 512;
/** ...or when its strings have this length in full. Readers hold the full strings, and long ones may share most of their bytes on disk. */
const leafTextBytesMax = 256 * kib;
/** Postings are written as one stream, which is cut into blocks of exactly this size. */
export const postingsBlockBytes = 16 * kib;
/** Posting lists are built in passes over all rows. A pass collects this many positions, which take 8 MiB... */
const passPositionsMin = 2 * 1024 * 1024;
/** ...or this many for each row, so that any one list fits, and the number of passes does not grow with the part. */
const passPositionsPerRow = 3;

/** A complete tree; the footer stores its root. */
interface WrittenTree {
  readonly entriesCount: number;
  readonly root: Uint8Array;
}

export interface WrittenIndex {
  readonly names: WrittenTree;
  readonly pairs: WrittenTree;
  readonly postings: WrittenTree;
  readonly series: WrittenTree;
}

export function writeIndex(rows: LabelRows, file: BlockFileWriter): WrittenIndex {
  const order = sortPairs(rows);
  const series = { entriesCount: rows.count, root: writeSeries(rows, order, file) };
  const names = { entriesCount: order.namesCount, root: writeNames(rows, order, file) };
  return { names, ...new PostingsWriter(rows, order, file).write(), series };
}

/** The final numbers of pairs: their ranks by name and value. */
interface PairOrder {
  /** The pairs by rank, as numbers of first appearance, and the rank of each of these numbers. */
  readonly sorted: Uint32Array;
  readonly ranks: Uint32Array;
  /** The number of each pair's name, by the pair's rank. Names are numbered by rank too. */
  readonly nameIds: Uint32Array;
  readonly namesCount: number;
}

function sortPairs({ pairs }: LabelRows): PairOrder {
  const { ofPair, sortedNames } = namesOf(pairs);
  const sorted = pairsByName(ofPair, sortedNames);
  const nameIds = new Uint32Array(sorted.length);
  const heads = Float64Array.from({ length: sorted.length }, (_, id) => valueHead(pairs, id));
  const compare = (a: number, b: number): number =>
    (heads[a] as number) - (heads[b] as number) || compareValues(pairs, a, b);
  let start = 0;
  for (const [nameId, name] of sortedNames.entries()) {
    let end = start;
    while (end < sorted.length && ofPair[sorted[end] as number] === name) end++;
    sorted.subarray(start, end).sort(compare);
    nameIds.fill(nameId, start, end);
    start = end;
  }
  const ranks = new Uint32Array(sorted.length);
  for (let rank = 0; rank < sorted.length; rank++) ranks[sorted[rank] as number] = rank;
  return { sorted, ranks, nameIds, namesCount: sortedNames.length };
}

/**
 * Sorts the pairs by name only. The pairs of a name stay in order of first appearance, so their values are mostly a few ascending runs,
 * which are fast to sort.
 */
function pairsByName(ofPair: Uint32Array, sortedNames: Uint32Array): Uint32Array<ArrayBuffer> {
  const counts = new Uint32Array(sortedNames.length);
  for (const name of ofPair) counts[name] = (counts[name] as number) + 1;
  const next = new Uint32Array(sortedNames.length);
  let start = 0;
  for (const name of sortedNames) {
    next[name] = start;
    start += counts[name] as number;
  }
  const sorted = new Uint32Array(ofPair.length);
  for (let id = 0; id < ofPair.length; id++) {
    const name = ofPair[id] as number;
    const at = next[name] as number;
    sorted[at] = id;
    next[name] = at + 1;
  }
  return sorted;
}

/** Numbers the names, and returns the name of each pair, and the names sorted by their bytes. */
function namesOf(pairs: ByteInterner): { readonly ofPair: Uint32Array; readonly sortedNames: Uint32Array } {
  const names = new ByteInterner(pairs.seed);
  const ofPair = new Uint32Array(pairs.count);
  for (let id = 0; id < ofPair.length; id++) {
    const bytes = pairs.segmentOf(id);
    const start = pairs.offsetOf(id);
    ofPair[id] = names.intern(bytes, start, skipString(bytes, start));
  }
  const sortedNames = Uint32Array.from({ length: names.count }, (_, name) => name);
  sortedNames.sort((a, b) =>
    compareStrings(names.segmentOf(a), names.offsetOf(a), names.segmentOf(b), names.offsetOf(b)),
  );
  return { ofPair, sortedNames };
}

/** The first six bytes of a pair's value as a number. Most values differ there, and numbers are fast to compare. */
function valueHead(pairs: ByteInterner, id: number): number {
  const bytes = pairs.segmentOf(id);
  const length = skipString(bytes, pairs.offsetOf(id));
  const start = stringStart(bytes, length);
  const end = skipString(bytes, length);
  let head = 0;
  for (let i = start; i < start + 6; i++) head = head * 256 + (i < end ? (bytes[i] as number) : 0);
  return head;
}

function compareValues(pairs: ByteInterner, a: number, b: number): number {
  const ofA = pairs.segmentOf(a);
  const ofB = pairs.segmentOf(b);
  return compareStrings(ofA, skipString(ofA, pairs.offsetOf(a)), ofB, skipString(ofB, pairs.offsetOf(b)));
}

function writeSeries(rows: LabelRows, { ranks }: PairOrder, file: BlockFileWriter): Uint8Array {
  const tree = new BlockTreeWriter(file, blockKind.series);
  const leaf = new ByteWriter(1024);
  const cursor = rows.cursor();
  let previous = new Uint32Array(32);
  let current = new Uint32Array(32);
  let previousCount = 0;
  let previousTimeline = 0;
  let position = 0;
  let inLeaf = 0;
  const cut = (): void => {
    tree.addLeaf(withCount(inLeaf, leaf), position - inLeaf);
    leaf.clear();
    inLeaf = previousCount = previousTimeline = 0;
  };
  while (cursor.next()) {
    const { count } = cursor;
    if (count > current.length) [current, previous] = [new Uint32Array(count * 2), grown(previous, count * 2)];
    for (let i = 0; i < count; i++) current[i] = ranks[cursor.ids[i] as number] as number;
    const common = Math.min(count, previousCount);
    let prefix = 0;
    while (prefix < common && current[prefix] === previous[prefix]) prefix++;
    let suffix = 0;
    // Only rows with equally many labels share a suffix.
    if (count === previousCount)
      while (suffix < count - prefix && sameFromEnd(current, previous, count, suffix)) suffix++;
    leaf.uvarint(count);
    leaf.uvarint(prefix);
    leaf.uvarint(suffix);
    for (let i = prefix; i < count - suffix; i++) {
      leaf.varint((current[i] as number) - (i < previousCount ? (previous[i] as number) : 0));
    }
    leaf.varint(cursor.timelineId - previousTimeline);
    previousTimeline = cursor.timelineId;
    previousCount = count;
    [current, previous] = [previous, current];
    position++;
    inLeaf++;
    if (inLeaf === leafEntriesMax || leaf.length >= leafBytesMax) cut();
  }
  if (inLeaf > 0) cut();
  return tree.finish(file);
}

function sameFromEnd(a: Uint32Array, b: Uint32Array, count: number, suffix: number): boolean {
  return a[count - 1 - suffix] === b[count - 1 - suffix];
}

function writeNames(rows: LabelRows, order: PairOrder, file: BlockFileWriter): Uint8Array {
  const tree = new BlockTreeWriter(file, blockKind.names);
  const leaf = new ByteWriter(1024);
  let previous: Uint8Array = new Uint8Array(0);
  let before = previous;
  let firstKey = previous;
  let inLeaf = 0;
  let textBytes = 0;
  let nameId = 0;
  const cut = (): void => {
    tree.addLeaf(withCount(inLeaf, leaf), nameId - inLeaf, firstKey);
    leaf.clear();
    previous = new Uint8Array(0);
    inLeaf = textBytes = 0;
  };
  for (let rank = 0; rank < order.sorted.length; rank++) {
    if (rank > 0 && order.nameIds[rank] === order.nameIds[rank - 1]) continue;
    const name = stringBytes(rows.pairs.bytesOf(order.sorted[rank] as number), 0);
    if (inLeaf === 0) firstKey = separator(before, name);
    writeFrontCoded(leaf, previous, name);
    leaf.uvarint(rank);
    before = previous = name;
    textBytes += name.length;
    nameId++;
    inLeaf++;
    if (inLeaf === leafEntriesMax || leaf.length >= leafBytesMax || textBytes >= leafTextBytesMax) cut();
  }
  if (inLeaf > 0) cut();
  return tree.finish(file);
}

/** The string at `start`, without its length prefix. */
function stringBytes(bytes: Uint8Array, start: number): Uint8Array {
  return bytes.subarray(stringStart(bytes, start), skipString(bytes, start));
}

/**
 * The fence key for a leaf that begins with `key`. It is the shortest prefix that sorts after `before`, the last key of the previous leaf.
 */
function separator(before: Uint8Array, key: Uint8Array): Uint8Array<ArrayBuffer> {
  let shared = 0;
  while (shared < before.length && before[shared] === key[shared]) shared++;
  return key.slice(0, shared + 1);
}

/** The key of a pair: the number of its name, big-endian, followed by its value. */
export function pairKey(nameId: number, value: Uint8Array): Uint8Array<ArrayBuffer> {
  const key = new Uint8Array(4 + value.length);
  new DataView(key.buffer).setUint32(0, nameId);
  key.set(value, 4);
  return key;
}

/** Builds a posting list for each pair from the rows, and writes pairs and lists together. */
class PostingsWriter {
  readonly #rows: LabelRows;
  readonly #order: PairOrder;
  readonly #file: BlockFileWriter;
  readonly #pairs: BlockTreeWriter;
  readonly #postings: BlockTreeWriter;
  /** The end of the stream that is not in a block yet, the number of blocks, and the length of the whole stream. */
  readonly #stream = new ByteWriter(1024);
  #streamBlocks = 0;
  #streamBytes = 0;
  readonly #leaf = new ByteWriter(1024);
  #inLeaf = 0;
  #textBytes = 0;
  #leafHead = { nameId: 0, streamOffset: 0, key: new Uint8Array(0) };
  #previousNameId = 0;
  #previousValue: Uint8Array = new Uint8Array(0);

  constructor(rows: LabelRows, order: PairOrder, file: BlockFileWriter) {
    this.#rows = rows;
    this.#order = order;
    this.#file = file;
    this.#pairs = new BlockTreeWriter(file, blockKind.pairs);
    this.#postings = new BlockTreeWriter(file, blockKind.postings);
  }

  write(): { readonly pairs: WrittenTree; readonly postings: WrittenTree } {
    const counts = this.#countSeries();
    const entriesMax = Math.max(passPositionsMin, passPositionsPerRow * this.#rows.count);
    // All passes share it. With an array for each, the allocator would often keep those of the earlier passes.
    const totalCount = counts.reduce((sum, count) => sum + count, 0);
    const positions = new Uint32Array(Math.min(entriesMax, totalCount));
    for (let first = 0; first < counts.length;) {
      let end = first;
      let entries = 0;
      while (end < counts.length && entries + (counts[end] as number) <= entriesMax) entries += counts[end++] as number;
      this.#writePairs(first, end, counts, positions);
      first = end;
    }
    discard(positions);
    if (this.#inLeaf > 0) this.#cutLeaf(counts.length);
    this.#cutStream(0);
    return {
      pairs: { entriesCount: counts.length, root: this.#pairs.finish(this.#file) },
      postings: { entriesCount: this.#streamBlocks, root: this.#postings.finish(this.#file) },
    };
  }

  /** The number of series of each pair, by the pair's rank. */
  #countSeries(): Uint32Array {
    const { ranks } = this.#order;
    const counts = new Uint32Array(ranks.length);
    for (const cursor = this.#rows.cursor(); cursor.next();) {
      for (let i = 0; i < cursor.count; i++) {
        const rank = ranks[cursor.ids[i] as number] as number;
        counts[rank] = (counts[rank] as number) + 1;
      }
    }
    return counts;
  }

  #writePairs(first: number, end: number, counts: Uint32Array, positions: Uint32Array): void {
    const { ranks } = this.#order;
    const starts = new Uint32Array(end - first + 1);
    for (let rank = first; rank < end; rank++) {
      starts[rank - first + 1] = (starts[rank - first] as number) + (counts[rank] as number);
    }
    const fill = starts.slice();
    let position = 0;
    for (const cursor = this.#rows.cursor(); cursor.next(); position++) {
      for (let i = 0; i < cursor.count; i++) {
        const rank = ranks[cursor.ids[i] as number] as number;
        if (rank < first || rank >= end) continue;
        const at = fill[rank - first] as number;
        positions[at] = position;
        fill[rank - first] = at + 1;
      }
    }
    for (let rank = first; rank < end; rank++) {
      this.#writePair(rank, positions, starts[rank - first] as number, starts[rank - first + 1] as number);
    }
  }

  #writePair(rank: number, positions: Uint32Array, from: number, to: number): void {
    const pair = this.#rows.pairs.bytesOf(this.#order.sorted[rank] as number);
    const nameId = this.#order.nameIds[rank] as number;
    const value = stringBytes(pair, skipString(pair, 0));
    if (this.#inLeaf === 0) {
      const key = separator(pairKey(this.#previousNameId, this.#previousValue), pairKey(nameId, value));
      this.#leafHead = { nameId, streamOffset: this.#streamBytes, key };
      this.#previousNameId = nameId;
      this.#previousValue = new Uint8Array(0);
    }
    const leaf = this.#leaf;
    leaf.uvarint(nameId - this.#previousNameId);
    writeFrontCoded(leaf, nameId === this.#previousNameId ? this.#previousValue : new Uint8Array(0), value);
    leaf.uvarint(to - from);
    if (to - from === 1) leaf.uvarint(positions[from] as number);
    else leaf.uvarint(this.#writeList(positions, from, to));
    this.#previousNameId = nameId;
    this.#previousValue = value;
    this.#textBytes += value.length;
    this.#inLeaf++;
    const isFull = this.#inLeaf === leafEntriesMax || leaf.length >= leafBytesMax;
    if (isFull || this.#textBytes >= leafTextBytesMax) this.#cutLeaf(rank + 1);
  }

  /** Appends a list to the stream, and returns its length. */
  #writeList(positions: Uint32Array, from: number, to: number): number {
    const before = this.#stream.length;
    encodePostings(positions, from, to, this.#stream);
    const length = this.#stream.length - before;
    this.#streamBytes += length;
    if (this.#stream.length >= postingsBlockBytes) this.#cutStream(postingsBlockBytes);
    return length;
  }

  /** Writes blocks as long as at least `bytesMin` bytes are left. With 0, writes all bytes. */
  #cutStream(bytesMin: number): void {
    const bytes = this.#stream.copy();
    let at = 0;
    while (bytes.length - at >= Math.max(1, bytesMin)) {
      this.#postings.addLeaf(bytes.subarray(at, at + postingsBlockBytes), this.#streamBlocks++);
      at = Math.min(bytes.length, at + postingsBlockBytes);
    }
    this.#stream.clear();
    this.#stream.bytes(bytes.subarray(at));
    discard(bytes);
  }

  #cutLeaf(nextRank: number): void {
    const payload = new ByteWriter(this.#leaf.length + 32);
    payload.uvarint(this.#inLeaf);
    payload.uvarint(this.#leafHead.nameId);
    payload.uvarint(this.#leafHead.streamOffset);
    payload.bytes(this.#leaf.view());
    this.#pairs.addLeaf(payload.copy(), nextRank - this.#inLeaf, this.#leafHead.key);
    this.#leaf.clear();
    this.#inLeaf = this.#textBytes = 0;
  }
}

function withCount(count: number, entries: ByteWriter): Uint8Array<ArrayBuffer> {
  const payload = new ByteWriter(entries.length + 8);
  payload.uvarint(count);
  payload.bytes(entries.view());
  return payload.copy();
}

function grown(array: Uint32Array<ArrayBuffer>, length: number): Uint32Array<ArrayBuffer> {
  const result = new Uint32Array(length);
  result.set(array);
  return result;
}

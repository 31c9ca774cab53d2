// Decodes the leaves of a part's index: names, pairs, postings and series (docs/formats/index.md). Damage ends in a DECODE_… error, before
// it can cause a large allocation.
import { ByteReader, TimbalaError } from '../../base/index.ts';
import type { Labels } from '../../model/index.ts';
import { labelsBytesUsual, longTextBytes } from '../label-memory.ts';
import type { Grow, Leaf } from './block-tree.ts';
import { type StringTable, StringTableBuilder } from './string-table.ts';

/** Limit for long strings in the label sets that a leaf keeps, per series of the leaf. */
const keptTextBytesPerRow = 128;
/** Limit for the labels of all series in a leaf. Without it, a small damaged leaf of shared labels could expand to any size. */
const leafPairsMax = 4 * 1024 * 1024;
/** Memory of a leaf's arrays without their contents. */
const objectsBytes = 1536;
const rowPairsUsual = 12;
const pointerBytes = 8;

export interface NamesLeaf extends Leaf {
  readonly names: StringTable;
  /** The first pair of each name. */
  readonly firstPairs: Uint32Array;
}

export interface PairsLeaf extends Leaf {
  readonly nameIds: Uint32Array;
  readonly values: StringTable;
  readonly seriesCounts: Uint32Array;
  /** The offset of the posting list in the stream. If the pair has a single series, the position of that series. */
  readonly listStarts: Float64Array;
  readonly listBytes: Uint32Array;
}

export interface PostingsLeaf extends Leaf {
  readonly bytes: Uint8Array;
}

export interface SeriesLeaf extends Leaf {
  /** The pairs of row i are pairs[ends[i − 1]..ends[i]). */
  readonly ends: Uint32Array;
  readonly pairs: Uint32Array;
  readonly timelines: Uint32Array;
  readonly labels: KeptLabels;
}

/** Keeps label sets of a leaf that were read before, by row. Label sets with too many long strings are not kept. */
class KeptLabels {
  readonly #rows: (Labels | undefined)[];
  readonly #grow: Grow;
  #textBytesLeft: number;

  constructor(count: number, grow: Grow) {
    this.#grow = grow;
    this.#rows = Array<Labels | undefined>(count);
    this.#textBytesLeft = keptTextBytesPerRow * count;
  }

  get(row: number): Labels | undefined {
    return this.#rows[row];
  }

  add(row: number, labels: Labels): void {
    const textBytes = longTextBytes(labels, this.#rows[row - 1]);
    if (textBytes > this.#textBytesLeft) return;
    this.#textBytesLeft -= textBytes;
    this.#rows[row] = labels;
    this.#grow(Math.max(labelsBytesUsual, pointerBytes * labels.pairs.length) + textBytes);
  }
}

export function decodeNamesLeaf(payload: Uint8Array, firstOrdinal: number, grow: Grow): NamesLeaf {
  const reader = new ByteReader(payload);
  const count = boundedCount(reader);
  const names = new StringTableBuilder(count);
  const firstPairs = new Uint32Array(count);
  for (let i = 0; i < count; i++) {
    names.readFrontCoded(reader);
    firstPairs[i] = reader.uvarint();
  }
  const table = names.finish(grow);
  return { firstOrdinal, count, names: table, firstPairs, sizeBytes: table.bytesCount + 8 * count + objectsBytes };
}

export function decodePairsLeaf(payload: Uint8Array, firstOrdinal: number, grow: Grow): PairsLeaf {
  const reader = new ByteReader(payload);
  const count = boundedCount(reader);
  let nameId = reader.uvarint();
  let stream = reader.uvarint();
  const values = new StringTableBuilder(count);
  const nameIds = new Uint32Array(count);
  const seriesCounts = new Uint32Array(count);
  const listStarts = new Float64Array(count);
  const listBytes = new Uint32Array(count);
  for (let i = 0; i < count; i++) {
    nameId += reader.uvarint();
    nameIds[i] = nameId;
    values.readFrontCoded(reader);
    seriesCounts[i] = reader.uvarint();
    const last = reader.uvarint();
    if (seriesCounts[i] === 1) {
      listStarts[i] = last;
    } else {
      listStarts[i] = stream;
      listBytes[i] = last;
      stream += last;
    }
  }
  const table = values.finish(grow);
  const sizeBytes = table.bytesCount + 24 * count + objectsBytes;
  return { firstOrdinal, count, nameIds, values: table, seriesCounts, listStarts, listBytes, sizeBytes };
}

export function decodePostingsLeaf(payload: Uint8Array, firstOrdinal: number): PostingsLeaf {
  return { firstOrdinal, count: 1, bytes: payload, sizeBytes: payload.length + 64 };
}

export function decodeSeriesLeaf(payload: Uint8Array, firstOrdinal: number, grow: Grow): SeriesLeaf {
  const reader = new ByteReader(payload);
  const count = boundedCount(reader);
  const ends = new Uint32Array(count);
  const timelines = new Uint32Array(count);
  const pairs = readRows(reader, ends, timelines).slice(0, ends[count - 1]);
  const labels = new KeptLabels(count, grow);
  const sizeBytes = 16 * count + 4 * pairs.length + objectsBytes;
  return { firstOrdinal, count, ends, pairs, timelines, labels, sizeBytes };
}

/**
 * Returns the pairs of all rows, with spare room after them. V8 compiles this loop while it first runs, and would discard it again at any
 * code that followed.
 */
function readRows(reader: ByteReader, ends: Uint32Array, timelines: Uint32Array): Uint32Array {
  let pairs = new Uint32Array(Math.min(rowPairsUsual * ends.length, leafPairsMax));
  let previousStart = 0;
  let previousCount = 0;
  let timeline = 0;
  for (let row = 0; row < ends.length; row++) {
    const start = previousStart + previousCount;
    const rowCount = reader.uvarint();
    const prefix = reader.uvarint();
    const suffix = reader.uvarint();
    if (prefix + suffix > rowCount || prefix + suffix > previousCount || start + rowCount > leafPairsMax) {
      throw new TimbalaError('DECODE_SERIES', `row ${row} has or shares more labels than there can be`);
    }
    if (start + rowCount > pairs.length) {
      const grown = new Uint32Array(2 * (start + rowCount));
      grown.set(pairs);
      pairs = grown;
    }
    for (let i = 0; i < rowCount; i++) {
      const before = i < previousCount ? (pairs[previousStart + i] as number) : 0;
      pairs[start + i] = i < prefix || i >= rowCount - suffix ? before : before + reader.varint();
    }
    timeline += reader.varint();
    timelines[row] = timeline;
    ends[row] = start + rowCount;
    previousStart = start;
    previousCount = rowCount;
  }
  return pairs;
}

/**
 * Reads the number of entries at the start of a leaf. Each entry takes at least a byte, so this keeps a damaged count from causing a large
 * allocation.
 */
export function boundedCount(reader: ByteReader): number {
  const count = reader.uvarint();
  if (count === 0 || count > reader.remaining) throw new TimbalaError('DECODE_COUNT', `${count} entries in a leaf`);
  return count;
}

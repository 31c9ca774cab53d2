// Holds the labels of a part's series while the part is written. Each series is a row of pair numbers, of which only those are stored that
// differ from the row before. Neighbours in label order share most of their labels, so a row takes only some ten bytes. Pairs are numbered
// in order of first appearance; index-writer.ts replaces these numbers when all pairs are known.
//
// A row is its timeline and its number of labels. Then comes, for each 28 labels, a mask of those that differ, and their numbers.
import { assert, ByteWriter, kib, TimbalaError } from '../../base/index.ts';
import { ByteInterner } from './byte-interner.ts';

/** The offsets of the labels in the canonical bytes of a label set. */
class LabelCuts {
  bytes: Uint8Array<ArrayBufferLike> = new Uint8Array(0);
  count = 0;
  /** For each label: the start of its name, the start of its value, and its end. */
  starts = new Uint32Array(32);
  middles = new Uint32Array(32);
  ends = new Uint32Array(32);

  parse(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.count = 0;
    for (let at = 0; at < bytes.length;) {
      if (this.count === this.starts.length) this.#grow();
      this.starts[this.count] = at;
      at = this.middles[this.count] = skipString(bytes, at);
      at = this.ends[this.count] = skipString(bytes, at);
      this.count++;
    }
  }

  #grow(): void {
    const { starts, middles, ends } = this;
    this.starts = new Uint32Array(starts.length * 2);
    this.middles = new Uint32Array(starts.length * 2);
    this.ends = new Uint32Array(starts.length * 2);
    this.starts.set(starts);
    this.middles.set(middles);
    this.ends.set(ends);
  }
}

/** The offset after a string with its length prefix (LEB128). Throws LABELS_CORRUPT. */
export function skipString(bytes: Uint8Array, start: number): number {
  const contents = stringStart(bytes, start);
  let length = 0;
  for (let i = contents - 1; i >= start; i--) length = length * 128 + ((bytes[i] as number) & 127);
  if (contents + length > bytes.length) throw new TimbalaError('LABELS_CORRUPT', `label bytes end within a string`);
  return contents + length;
}

/** The offset after a length prefix. */
export function stringStart(bytes: Uint8Array, start: number): number {
  let at = start;
  while (at < bytes.length && at - start < 5) {
    if ((bytes[at++] as number) < 128) return at;
  }
  throw new TimbalaError('LABELS_CORRUPT', `label bytes have a malformed length at ${start}`);
}

/** Estimated memory of a pair while the index is written: for sorting, its final number and its posting list. */
const pairIndexBytes = 48;
/** Estimated memory of the postings of a series with the usual number of labels. */
const rowIndexBytes = 40;
const labelsPerMask = 28;
/** Rows are kept in segments of about this size. One buffer would have to be copied as it grows, and take three times its memory. */
const segmentBytes = 256 * kib;

export class LabelRows {
  readonly pairs: ByteInterner;
  readonly #segments: Uint8Array[] = [];
  /** The rows that are in no segment yet. */
  readonly #rows = new ByteWriter(1024);
  #cuts = new LabelCuts();
  #previousCuts = new LabelCuts();
  #ids = new Uint32Array(32);
  #previousIds = new Uint32Array(32);
  #previousBytes = new Uint8Array(1024);
  #count = 0;

  constructor(seed: number) {
    this.pairs = new ByteInterner(seed);
  }

  get count(): number {
    return this.#count;
  }

  /** Memory of the rows and pairs, including what index-writer.ts will need for them. */
  get sizeBytes(): number {
    const rowsBytes = this.#segments.length * segmentBytes + this.#rows.length;
    return this.pairs.sizeBytes + rowsBytes + pairIndexBytes * this.pairs.count + rowIndexBytes * this.#count;
  }

  /** Adds the next series. Series must come in label order. */
  add(labelBytes: Uint8Array, timelineId: number): void {
    const cuts = this.#cuts;
    const previous = this.#previousCuts;
    cuts.parse(labelBytes);
    if (cuts.count > this.#ids.length) {
      this.#ids = new Uint32Array(cuts.starts.length);
      this.#previousIds = enlarged(this.#previousIds, cuts.starts.length);
    }
    const common = Math.min(cuts.count, previous.count);
    let prefix = 0;
    while (prefix < common && this.#samePair(prefix)) {
      this.#ids[prefix] = this.#previousIds[prefix] as number;
      prefix++;
    }
    assert(this.#count === 0 || this.#follows(prefix), 'series come in label order, none twice');
    for (let i = prefix; i < cuts.count; i++) {
      const same = i < common && this.#samePair(i);
      this.#ids[i] = same
        ? (this.#previousIds[i] as number)
        : this.pairs.intern(labelBytes, cuts.starts[i] as number, cuts.ends[i] as number);
    }
    this.#writeRow(timelineId);
    this.#remember(labelBytes);
  }

  /** Whether label i has the same bytes as in the series before. */
  #samePair(i: number): boolean {
    const cuts = this.#cuts;
    const previous = this.#previousCuts;
    let at = cuts.starts[i] as number;
    let other = previous.starts[i] as number;
    const end = cuts.ends[i] as number;
    if (end - at !== (previous.ends[i] as number) - other) return false;
    while (at < end) if (cuts.bytes[at++] !== previous.bytes[other++]) return false;
    return true;
  }

  /** Whether this series sorts after the one before. `i` is the first label in which they differ. */
  #follows(i: number): boolean {
    const cuts = this.#cuts;
    const previous = this.#previousCuts;
    if (i >= previous.count) return cuts.count > previous.count;
    if (i >= cuts.count) return false;
    const names = compareStrings(cuts.bytes, cuts.starts[i] as number, previous.bytes, previous.starts[i] as number);
    if (names !== 0) return names > 0;
    return compareStrings(cuts.bytes, cuts.middles[i] as number, previous.bytes, previous.middles[i] as number) > 0;
  }

  #writeRow(timelineId: number): void {
    const { count } = this.#cuts;
    const ids = this.#ids;
    const rows = this.#rows;
    rows.uvarint(timelineId);
    rows.uvarint(count);
    for (let first = 0; first < count; first += labelsPerMask) {
      const end = Math.min(count, first + labelsPerMask);
      let mask = 0;
      for (let i = first; i < end; i++) {
        if (i >= this.#previousCuts.count || ids[i] !== this.#previousIds[i]) mask |= 1 << (i - first);
      }
      rows.uvarint(mask);
      for (let i = first; mask !== 0; i++, mask >>= 1) if (mask & 1) rows.uvarint(ids[i] as number);
    }
    this.#count++;
    if (rows.length < segmentBytes) return;
    this.#segments.push(rows.copy());
    rows.clear();
  }

  #remember(labelBytes: Uint8Array): void {
    if (labelBytes.length > this.#previousBytes.length) this.#previousBytes = new Uint8Array(labelBytes.length * 2);
    this.#previousBytes.set(labelBytes);
    [this.#cuts, this.#previousCuts] = [this.#previousCuts, this.#cuts];
    this.#previousCuts.bytes = this.#previousBytes;
    [this.#ids, this.#previousIds] = [this.#previousIds, this.#ids];
  }

  cursor(): RowCursor {
    return new RowCursor([...this.#segments, this.#rows.view()], this.#count);
  }
}

/** Reads the rows in order. */
class RowCursor {
  readonly #segments: Iterator<Uint8Array>;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  #left: number;
  /** The pair numbers of the row, in order of first appearance. Only the first `count` are valid. */
  ids = new Uint32Array(32);
  count = 0;
  timelineId = 0;

  constructor(segments: readonly Uint8Array[], rowsCount: number) {
    this.#segments = segments.values();
    this.#left = rowsCount;
  }

  next(): boolean {
    if (this.#left === 0) return false;
    this.#left--;
    if (this.#at === this.#bytes.length) {
      this.#bytes = this.#segments.next().value as Uint8Array;
      this.#at = 0;
    }
    this.timelineId = this.#uvarint();
    this.count = this.#uvarint();
    if (this.count > this.ids.length) this.ids = enlarged(this.ids, this.count * 2);
    for (let first = 0; first < this.count; first += labelsPerMask) {
      for (let i = first, mask = this.#uvarint(); mask !== 0; i++, mask >>= 1)
        if (mask & 1) this.ids[i] = this.#uvarint();
    }
    return true;
  }

  /** Needs no bounds checks, because this module wrote the bytes itself. */
  #uvarint(): number {
    let value = 0;
    let scale = 1;
    for (;;) {
      const byte = this.#bytes[this.#at++] as number;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
      scale *= 128;
    }
  }
}

function enlarged(array: Uint32Array<ArrayBuffer>, length: number): Uint32Array<ArrayBuffer> {
  const grown = new Uint32Array(Math.max(length, array.length));
  grown.set(array);
  return grown;
}

/** Compares canonical label bytes in the order of `Labels.compare`. */
export function compareLabelBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  let shared = 0;
  while (shared < length && a[shared] === b[shared]) shared++;
  if (shared === length) return a.length - b.length;
  // The string with the first difference decides. It starts at the same offset in both.
  let start = 0;
  for (let end = skipString(a, 0); end <= shared; end = skipString(a, end)) start = end;
  return compareStrings(a, start, b, start);
}

/** Compares two strings with length prefixes by their contents, not by their lengths. */
export function compareStrings(a: Uint8Array, aStart: number, b: Uint8Array, bStart: number): number {
  let i = stringStart(a, aStart);
  let j = stringStart(b, bStart);
  const aEnd = skipString(a, aStart);
  const bEnd = skipString(b, bStart);
  for (; i < aEnd && j < bEnd; i++, j++) {
    if (a[i] !== b[j]) return (a[i] as number) - (b[j] as number);
  }
  return aEnd - i - (bEnd - j);
}

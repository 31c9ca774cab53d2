// Writes the values of a part. Neighbouring series form a *tile*. Within a tile, the pages of one stripe of time are stored together, in
// frames of about 64 KiB (docs/formats/part.md, "Tiles and frames").
//
// The writer decides how to store each page: as values, as a reference to an equal page, or as the difference from a page of the series
// before. A page that is copied from another part keeps its form, and only gets the new distance to the page on which it depends.
import { ByteReader, ByteWriter, discard, kib, present } from '../../base/index.ts';
import {
  pageBaseSlots,
  pageExponentMask,
  pageFlagBase,
  pageFlagStale,
  pageKind,
  pageKindMask,
} from '../../wasm/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { type BlockFileWriter, blockKind, type CompressedPayload } from '../index/block-file.ts';
import { BlockTreeWriter } from '../index/block-tree.ts';
import { CopiedOrdinals, type EncodedSeries } from './encoded-series.ts';
import type { EncodedPage } from './tile-reader.ts';
import { LeafBuffer, type PageCut } from './timeline-writer.ts';

const frameBytesTarget = 64 * kib;
const tileSeriesMax = 2048;
const tilesLeafBytesMax = 12 * kib;
/** Longest chain of differences that a reader has to follow for one page. */
const chainMax = 15;
/** A shorter page is not worth a reference. */
const referencedBytesMin = 24;
const contentSlotsMin = 256;
/** Writers use the lower half of the kernel's slots for bases, readers the upper half. */
const writerSlots = pageBaseSlots / 2;

/** A page from which the same page of a later series may be stored as a difference. */
interface Base {
  readonly frameNumber: number;
  readonly pageIndex: number;
  readonly columnId: number;
  readonly exponent: number;
  /** Number of differences between this page and one that is stored as values. */
  readonly chain: number;
  /** Offset of its first byte in the pages of its frame. */
  readonly offset: number;
  /** The page of another part that has the same mantissas. */
  readonly copied: EncodedPage | undefined;
}

const isDifference = (head: number): boolean =>
  (head & pageKindMask) === pageKind.differenceDelta || (head & pageKindMask) === pageKind.differenceSlope;

/** Collects pages of one stripe for a frame. */
class FrameBuilder {
  /** Number of the frame in its tile. A difference must have its base in the same frame. */
  readonly number: number;
  readonly firstOrdinal: number;
  readonly firstPage: number;
  readonly pages: ByteWriter;
  readonly #ordinals = new ByteWriter(128);
  readonly #lengths = new ByteWriter(256);
  #previousOrdinal = 0;
  count = 0;

  constructor(number: number, firstOrdinal: number, firstPage: number, pages = new ByteWriter(4096)) {
    this.pages = pages;
    this.number = number;
    this.firstOrdinal = firstOrdinal;
    this.firstPage = firstPage;
  }

  add(ordinal: number, page: Uint8Array): void {
    this.#ordinals.uvarint(ordinal - this.#previousOrdinal);
    this.#lengths.uvarint(page.length);
    this.pages.bytes(page);
    this.#previousOrdinal = ordinal;
    this.count++;
  }

  /** Returns a view of `payload`. */
  writeTo(payload: ByteWriter): Uint8Array {
    payload.clear();
    payload.uvarint(this.count);
    payload.bytes(this.#ordinals.view());
    payload.bytes(this.#lengths.view());
    payload.bytes(this.pages.view());
    return payload.view();
  }
}

interface ClosedFrame {
  readonly stripe: number;
  readonly firstOrdinal: number;
  readonly firstPage: number;
  readonly payload: CompressedPayload;
}

export class TileWriter {
  readonly #file: BlockFileWriter;
  readonly #kernel: PagesKernel;
  readonly #stripesCount: number;
  readonly #contents: ContentTable;
  readonly #tree: BlockTreeWriter;
  readonly #leaf = new LeafBuffer(tilesLeafBytesMax);
  /** Positions of the first series of the tile, of the first series of the leaf, and of the present series. */
  #tileStart = 0;
  #leafStart = 0;
  #position = -1;
  #rawBytes = 0;
  #framesCount = 0;
  #open: (FrameBuilder | undefined)[] = [];
  #closed: ClosedFrame[] = [];
  /** The buffers of closed frames. A frame outlives the collections of young objects, so new ones would add up to tens of megabytes. */
  readonly #spare: ByteWriter[] = [];
  readonly #payload = new ByteWriter(4096);
  /** By page number within a series. */
  #bases: (Base | undefined)[] = [];
  /** Within the present series: number of pages so far, page number in the present stripe, and that stripe. */
  #pageNumber = 0;
  #pageInStripe = 0;
  #stripe = -1;
  readonly #hashKey: Uint8Array;
  readonly #hash = new Uint8Array(16);
  readonly #copiedSeries = new CopiedOrdinals();
  readonly #scratch = new ByteWriter(16);
  #referencesCount = 0;
  #differencesCount = 0;
  #pagesCount = 0;

  /** `hashKey`: see PartOptions.contentHashKey. */
  constructor(file: BlockFileWriter, kernel: PagesKernel, stripesCount: number, hashKey: Uint8Array) {
    this.#file = file;
    this.#kernel = kernel;
    this.#stripesCount = stripesCount;
    this.#hashKey = hashKey;
    this.#contents = new ContentTable(stripesCount);
    this.#tree = new BlockTreeWriter(file, blockKind.tiles);
  }

  /** Number of pages, and how many of them are references and differences. For benchmarks. */
  get statistics(): { readonly pages: number; readonly references: number; readonly differences: number } {
    return { pages: this.#pagesCount, references: this.#referencesCount, differences: this.#differencesCount };
  }

  /** `copiedPosition`: its position in the part from which its pages are copied. */
  beginSeries(copiedPosition?: number): void {
    const seriesInTile = this.#position + 1 - this.#tileStart;
    if (seriesInTile >= tileSeriesMax || this.#rawBytes >= frameBytesTarget * this.#stripesCount) this.#finishTile();
    this.#position++;
    this.#pageNumber = 0;
    this.#pageInStripe = 0;
    this.#stripe = -1;
    if (copiedPosition !== undefined) this.#copiedSeries.set(copiedPosition, this.#position);
  }

  /** Adds a page with the values that are set in the kernel. Stripes must not descend. */
  addPage(stripe: number, cut: PageCut, isPlain = false): void {
    const frame = this.#frameFor(stripe);
    if (isPlain) this.#put(frame, this.#kernel.encodePlainValues(cut.to - cut.from), cut);
    else this.#addValues(frame, cut);
  }

  /** Like `addPage`. Decodes the page only if it depends on one that is not where it would have to be. */
  copyPage(stripe: number, cut: PageCut, series: EncodedSeries): void {
    const frame = this.#frameFor(stripe);
    const page = series.page(this.#pageNumber);
    const head = page.bytes[0] as number;
    const isReference = (head & pageKindMask) === pageKind.reference;
    if (!isReference && !isDifference(head)) return void this.#put(frame, page.bytes, cut, page);
    const reader = new ByteReader(page.bytes, isReference ? 1 : 2);
    const distance = reader.uvarint();
    const original = isReference ? this.#copiedSeries.get(series.position - distance) : undefined;
    if (original !== undefined && original < this.#position) return this.#putReference(frame, cut, head, original);
    const base = this.#baseIn(frame, cut);
    if (!isReference && base?.copied?.frameOffset === page.frameOffset && base.copied.index === page.index - distance) {
      const moved = this.#scratch;
      moved.clear();
      moved.bytes(page.bytes.subarray(0, 2));
      moved.uvarint(frame.count - base.pageIndex);
      moved.bytes(reader.bytes(reader.remaining));
      return void this.#put(frame, moved.view(), cut, page);
    }
    const count = cut.to - cut.from;
    // The page may still become a difference, from the last one that was kept.
    if (base?.copied && this.#kernel.baseOwner(this.#pageNumber) !== base) {
      base.copied.decode(count);
      this.#kernel.keepBase(this.#pageNumber, count, base);
    }
    page.decode(count);
    // Copied references may lead to a difference, so it must not become a reference itself.
    if (isReference) this.#addValues(frame, cut);
    else this.#encodePage(frame, cut, head & pageFlagBase ? page : undefined);
  }

  #addValues(frame: FrameBuilder, cut: PageCut): void {
    const count = cut.to - cut.from;
    // A copy, because the next call overwrites the kernel's result.
    const hash = this.#hash;
    hash.set(this.#kernel.hashValues(this.#hashKey, count));
    const original = this.#contents.positionOf(hash, cut.slotStartMs, count);
    if (original !== undefined) {
      this.#putReference(
        frame,
        cut,
        pageKind.reference | (this.#kernel.holdsStale(count) ? pageFlagStale : 0),
        original,
      );
    } else if (this.#encodePage(frame, cut) >= referencedBytesMin) {
      this.#contents.set(hash, cut.slotStartMs, count, this.#position);
    }
  }

  /** The frame for the next page. */
  #frameFor(stripe: number): FrameBuilder {
    this.#pageInStripe = stripe === this.#stripe ? this.#pageInStripe + 1 : 0;
    this.#stripe = stripe;
    const open = this.#open[stripe];
    if (open && open.pages.length < frameBytesTarget) return open;
    if (open) this.#closeFrame(stripe, open);
    const ordinal = this.#position - this.#tileStart;
    return (this.#open[stripe] = new FrameBuilder(this.#framesCount++, ordinal, this.#pageInStripe, this.#spare.pop()));
  }

  #closeFrame(stripe: number, frame: FrameBuilder): void {
    const { firstOrdinal, firstPage } = frame;
    const payload = frame.writeTo(this.#payload);
    this.#closed.push({ stripe, firstOrdinal, firstPage, payload: this.#file.compress(payload) });
    frame.pages.clear();
    this.#spare.push(frame.pages);
  }

  /** Adds a page that refers to an earlier series with the same values in the same slot, by its distance in positions. */
  #putReference(frame: FrameBuilder, cut: PageCut, head: number, original: number): void {
    const page = this.#scratch;
    page.clear();
    page.u8(head);
    page.uvarint(this.#position - original);
    this.#put(frame, page.view(), cut);
    this.#referencesCount++;
  }

  /** Adds the values that are set in the kernel, and returns the page's length. `decoded`: the base from which they have just come. */
  #encodePage(frame: FrameBuilder, cut: PageCut, decoded?: EncodedPage): number {
    const kernel = this.#kernel;
    const slot = this.#pageNumber;
    const count = cut.to - cut.from;
    const base = this.#baseIn(frame, cut);
    const isHeld = base !== undefined && kernel.baseOwner(slot) === base;
    const page = kernel.encodeValues(
      count,
      isHeld ? { slot, exponent: base.exponent, distance: frame.count - base.pageIndex } : undefined,
    );
    // The same values may get other mantissas. Then the differences from the decoded page are not those from this one.
    const next = this.#put(frame, page, cut, decoded && kernel.isKept(decoded.slot, count) ? decoded : undefined);
    if (next) kernel.keepBase(slot, count, next);
    return page.length;
  }

  /** The page from which the next one may be a difference. */
  #baseIn(frame: FrameBuilder, { columnId }: PageCut): Base | undefined {
    const base = this.#bases[this.#pageNumber];
    return base?.frameNumber === frame.number && base.columnId === columnId && base.chain < chainMax ? base : undefined;
  }

  /** Appends the next page of the series. Returns it as a base, if it can be one. */
  #put(frame: FrameBuilder, page: Uint8Array, { columnId }: PageCut, copied?: EncodedPage): Base | undefined {
    const slot = this.#pageNumber++;
    const pageIndex = frame.count;
    const offset = frame.pages.length;
    frame.add(this.#position - this.#tileStart, page);
    this.#rawBytes += page.length;
    this.#pagesCount++;
    const head = page[0] as number;
    const bytes = frame.pages.view();
    bytes[offset] = head & ~pageFlagBase;
    const base = isDifference(head) ? present(this.#bases[slot], 'base') : undefined;
    if (base) {
      bytes[base.offset] = present(bytes[base.offset], 'base') | pageFlagBase;
      this.#differencesCount++;
    }
    const kind = head & pageKindMask;
    if (slot >= writerSlots || !(base || kind === pageKind.delta || kind === pageKind.slope)) return undefined;
    const exponent = (page[1] as number) & pageExponentMask;
    const chain = base ? base.chain + 1 : 0;
    return (this.#bases[slot] = { frameNumber: frame.number, pageIndex, columnId, exponent, chain, offset, copied });
  }

  #finishTile(): void {
    for (const [stripe, frame] of this.#open.entries()) if (frame) this.#closeFrame(stripe, frame);
    // The frames of each stripe are already in order of their series.
    const frames = this.#closed.sort((a, b) => a.stripe - b.stripe);
    const seriesCount = this.#position + 1 - this.#tileStart;
    if (this.#leaf.isFull) this.#cutLeaf();
    this.#leaf.entry((entries) => {
      entries.uvarint(seriesCount);
      entries.uvarint(frames.length);
      let stripe = 0;
      let end = 0;
      for (const frame of frames) {
        const pointer = this.#file.writeCompressed(blockKind.frame, frame.payload);
        entries.uvarint(frame.stripe - stripe);
        entries.uvarint(frame.firstOrdinal);
        entries.uvarint(frame.firstPage);
        entries.uvarint(pointer.offset - end);
        entries.uvarint(pointer.bytesCount);
        stripe = frame.stripe;
        end = pointer.offset + pointer.bytesCount;
      }
    });
    this.#tileStart = this.#position + 1;
    this.#rawBytes = 0;
    this.#open = [];
    this.#closed = [];
    this.#bases = [];
  }

  #cutLeaf(): void {
    this.#tree.addLeaf(this.#leaf.payload(), this.#leafStart);
    this.#leaf.cut();
    this.#leafStart = this.#tileStart;
  }

  /** Writes the last tile, and the fences to `target`. */
  finish(target: BlockFileWriter): Uint8Array {
    if (this.#position >= this.#tileStart) this.#finishTile();
    if (!this.#leaf.isEmpty) this.#cutLeaf();
    for (const buffer of [this.#payload, ...this.#spare]) discard(buffer.view());
    return this.#tree.finish(target);
  }
}

/**
 * Finds pages with equal values that were written before. It is a direct-mapped cache of recent pages, by the keyed hash of their values,
 * and grows with the part up to a limit. If a page was displaced, its values are stored twice, which only costs space.
 */
class ContentTable {
  readonly #slotsMax: number;
  #slots = 0;
  #filled = 0;
  #hashes = new Uint32Array(0);
  #slotStarts = new Float64Array(0);
  #counts = new Uint16Array(0);
  #positions = new Uint32Array(0);

  constructor(stripesCount: number) {
    this.#slotsMax = Math.min(2 ** 18, 2 ** 16 * 2 ** Math.ceil(Math.log2(stripesCount)));
    this.#resize(contentSlotsMin);
  }

  /** The position of a series that had these values in this slot. */
  positionOf(hash: Uint8Array, slotStartMs: number, count: number): number | undefined {
    const slot = word(hash, 0) & (this.#slots - 1);
    if (this.#counts[slot] !== count || this.#slotStarts[slot] !== slotStartMs) return undefined;
    for (let i = 0; i < 4; i++) if (this.#hashes[slot * 4 + i] !== word(hash, i)) return undefined;
    return this.#positions[slot];
  }

  set(hash: Uint8Array, slotStartMs: number, count: number, position: number): void {
    if (this.#filled * 8 > this.#slots && this.#slots < this.#slotsMax) this.#resize(this.#slots * 2);
    const slot = word(hash, 0) & (this.#slots - 1);
    if (this.#counts[slot] === 0) this.#filled++;
    for (let i = 0; i < 4; i++) this.#hashes[slot * 4 + i] = word(hash, i);
    this.#slotStarts[slot] = slotStartMs;
    this.#counts[slot] = count;
    this.#positions[slot] = position;
  }

  #resize(slots: number): void {
    const before = {
      hashes: this.#hashes,
      slotStarts: this.#slotStarts,
      counts: this.#counts,
      positions: this.#positions,
    };
    this.#slots = slots;
    this.#hashes = new Uint32Array(slots * 4);
    this.#slotStarts = new Float64Array(slots);
    this.#counts = new Uint16Array(slots);
    this.#positions = new Uint32Array(slots);
    for (let from = 0; from < before.counts.length; from++) {
      if (before.counts[from] === 0) continue;
      const to = present(before.hashes[from * 4], 'hash') & (slots - 1);
      this.#hashes.set(before.hashes.subarray(from * 4, from * 4 + 4), to * 4);
      this.#slotStarts[to] = present(before.slotStarts[from], 'slot');
      this.#counts[to] = present(before.counts[from], 'slot');
      this.#positions[to] = present(before.positions[from], 'slot');
    }
  }
}

/** Word i of the hash's four little-endian words. */
function word(hash: Uint8Array, i: number): number {
  const at = i * 4;
  const low = (hash[at] as number) | ((hash[at + 1] as number) << 8);
  return (low | ((hash[at + 2] as number) << 16) | ((hash[at + 3] as number) << 24)) >>> 0;
}

// Writes the timestamps of a part, and equal ones only once. A *column* has the timestamps of one page; a *timeline* lists the columns of
// one series in order. All series of a scrape target share a timeline (docs/formats/part.md, "Timestamps").
import { LRUCache } from 'lru-cache';
import { ByteWriter, kib, lowerBound, mib, present } from '../../base/index.ts';
import type { SampleBuffer } from '../../model/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { type BlockFileWriter, blockKind } from '../index/block-file.ts';
import { BlockTreeWriter } from '../index/block-tree.ts';
import { CopiedOrdinals, type EncodedSeries } from './encoded-series.ts';
import { chooseSlotWidth, slotStartMs, slotWidthsMs } from './slots.ts';

/**
 * Memory for timestamps that are kept to recognize equal ones. If some were dropped, equal ones are stored twice, which only costs space.
 */
const rememberedBytesMax = 16 * mib;
const columnsLeafBytesMax = 16 * kib;
const timelinesLeafBytesMax = 12 * kib;
const leafEntriesMax = 2048;

/** The samples of a series that belong to one page: [from, to). */
export interface PageCut {
  readonly slotStartMs: number;
  readonly from: number;
  readonly to: number;
  readonly columnId: number;
}

export interface Timeline {
  readonly id: number;
  readonly pages: readonly PageCut[];
}

/** The timestamps of a timeline or column, kept for comparison. */
interface Remembered<Value> {
  readonly timestamps: Float64Array<ArrayBuffer>;
  readonly value: Value;
}

/** Finds a value by its timestamps, which are compared completely. The least recently used entries are dropped. */
class TimestampsMap<Value> {
  readonly #entries = new LRUCache<number, Remembered<Value>>({
    maxSize: rememberedBytesMax,
    sizeCalculation: ({ timestamps }) => timestamps.byteLength + 256,
  });

  /** Most neighbouring series have the same timestamps. */
  #last: Remembered<Value> | undefined;

  /** The value that was set for the first `count` timestamps. If two entries have the same key, the later one replaces the earlier. */
  get(timestamps: Float64Array, count = timestamps.length): Value | undefined {
    if (this.#last && startsWith(timestamps, count, this.#last.timestamps)) return this.#last.value;
    this.#last = this.#entries.get(keyOf(timestamps, count));
    return this.#last && startsWith(timestamps, count, this.#last.timestamps) ? this.#last.value : undefined;
  }

  set(timestamps: Float64Array<ArrayBuffer>, value: Value): void {
    this.#last = { timestamps: timestamps.slice(), value };
    this.#entries.set(keyOf(timestamps, timestamps.length), this.#last);
  }
}

/** A hash of the low 32 bits of all timestamps. Targets with the same interval may differ in a single late scrape. */
function keyOf(timestamps: Float64Array, count: number): number {
  let hash = count;
  for (let i = 0; i < count; i++) hash = Math.imul(hash ^ (hash >>> 15) ^ (timestamps[i] as number), 0x9e3779b1);
  return hash;
}

/** Whether the first `count` timestamps are exactly `these`. */
function startsWith(timestampsMs: Float64Array, count: number, these: Float64Array): boolean {
  if (count !== these.length) return false;
  // Compared from the end, where series of different scrapes differ most often.
  for (let i = count - 1; i >= 0; i--) if (timestampsMs[i] !== these[i]) return false;
  return true;
}

export class TimelineWriter {
  readonly #windowMs: number;
  readonly #kernel: PagesKernel;
  readonly #columnsFile: BlockFileWriter;
  readonly #timelinesFile: BlockFileWriter;
  readonly #columnsTree: BlockTreeWriter;
  readonly #timelinesTree: BlockTreeWriter;
  readonly #columns = new TimestampsMap<{ readonly id: number; readonly startMs: number }>();
  readonly #timelines = new TimestampsMap<Timeline>();
  readonly #columnsLeaf = new LeafBuffer(columnsLeafBytesMax);
  readonly #timelinesLeaf = new LeafBuffer(timelinesLeafBytesMax);
  readonly #copiedColumns = new CopiedOrdinals();
  readonly #copiedTimelines = new CopiedOrdinals();
  #columnsBytes = 0;

  /** Columns go to the file of pages, timelines to the index file. */
  constructor(windowMs: number, kernel: PagesKernel, columnsFile: BlockFileWriter, timelinesFile: BlockFileWriter) {
    this.#windowMs = windowMs;
    this.#kernel = kernel;
    this.#columnsFile = columnsFile;
    this.#timelinesFile = timelinesFile;
    this.#columnsTree = new BlockTreeWriter(columnsFile, blockKind.columns);
    this.#timelinesTree = new BlockTreeWriter(timelinesFile, blockKind.timelines);
  }

  get columnsCount(): number {
    return this.#columnsLeaf.entriesCount;
  }

  get timelinesCount(): number {
    return this.#timelinesLeaf.entriesCount;
  }

  /** Bytes that columns take in their file. */
  get columnsBytes(): number {
    return this.#columnsBytes;
  }

  /** Returns the timeline of these samples. Writes it if it is new. */
  timelineOf({ timestampsMs, count }: SampleBuffer): Timeline {
    const known = this.#timelines.get(timestampsMs, count);
    if (known) return known;
    const timestamps = timestampsMs.subarray(0, count);
    const timeline = this.#addTimeline(timestamps, (column, startMs) => this.#columnOf(column, startMs));
    this.#timelines.set(timestamps, timeline);
    return timeline;
  }

  /** Like `timelineOf`, but it shares nothing with other series. */
  ownTimelineOf({ timestampsMs, count }: SampleBuffer): Timeline {
    return this.#addTimeline(timestampsMs.subarray(0, count), (column, startMs) => this.#addColumn(column, startMs));
  }

  /** Like `timelineOf`. The slots stay as they are, because a column counts from the start of its slot. */
  copy(series: EncodedSeries): Timeline {
    const { columnIds, slotStartsMs, widthMs } = series.timeline;
    let to = 0;
    const pages = columnIds.map((id, page): PageCut => {
      const { samplesCount, bytes } = series.column(id);
      const columnId =
        this.#copiedColumns.get(id) ?? this.#copiedColumns.set(id, this.#writeColumn(samplesCount, bytes));
      to += samplesCount;
      return { slotStartMs: slotStartsMs[page] as number, from: to - samplesCount, to, columnId };
    });
    const id =
      this.#copiedTimelines.get(series.timelineId) ??
      this.#copiedTimelines.set(series.timelineId, this.#writeTimeline(slotWidthsMs.indexOf(widthMs), pages));
    return { id, pages };
  }

  #addTimeline(
    timestamps: Float64Array<ArrayBuffer>,
    columnOf: (timestamps: Float64Array<ArrayBuffer>, startMs: number) => number,
  ): Timeline {
    const widthIndex = chooseSlotWidth(timestamps, timestamps.length, this.#windowMs);
    const widthMs = present(slotWidthsMs[widthIndex], 'slot width');
    const pages: PageCut[] = [];
    for (let from = 0; from < timestamps.length;) {
      const startMs = slotStartMs(timestamps[from] as number, widthMs);
      const to = lowerBound(timestamps, startMs + widthMs, from + 1);
      const columnId = columnOf(timestamps.subarray(from, to), startMs);
      pages.push({ slotStartMs: startMs, from, to, columnId });
      from = to;
    }
    return { id: this.#writeTimeline(widthIndex, pages), pages };
  }

  #columnOf(timestamps: Float64Array<ArrayBuffer>, startMs: number): number {
    const known = this.#columns.get(timestamps);
    // A column counts from the start of its slot. The same timestamps may also fill a wider slot, of a series that has no others.
    if (known?.startMs === startMs) return known.id;
    const id = this.#addColumn(timestamps, startMs);
    this.#columns.set(timestamps, { id, startMs });
    return id;
  }

  #addColumn(timestamps: Float64Array, startMs: number): number {
    this.#kernel.setTimes(timestamps, 0, timestamps.length);
    return this.#writeColumn(timestamps.length, this.#kernel.encodeTimes(timestamps.length, startMs));
  }

  /** Returns its id. */
  #writeColumn(samplesCount: number, page: Uint8Array): number {
    const leaf = this.#columnsLeaf;
    leaf.entry((entries) => {
      entries.uvarint(samplesCount);
      entries.uvarint(page.length);
      entries.bytes(page);
    });
    if (leaf.isFull) this.#cutColumns();
    return leaf.entriesCount - 1;
  }

  /** Returns its id. */
  #writeTimeline(widthIndex: number, pages: readonly PageCut[]): number {
    const widthMs = present(slotWidthsMs[widthIndex], 'slot width');
    const leaf = this.#timelinesLeaf;
    leaf.entry((entries) => {
      entries.u8(widthIndex);
      entries.uvarint(pages.length);
      let slot = 0;
      let columnId = 0;
      for (const page of pages) {
        const next = page.slotStartMs / widthMs;
        entries.varint(next - slot);
        entries.varint(page.columnId - columnId);
        slot = next;
        columnId = page.columnId;
      }
    });
    if (leaf.isFull) this.#cutTimelines();
    return leaf.entriesCount - 1;
  }

  #cutColumns(): void {
    const before = this.#columnsFile.sizeBytes;
    this.#columnsTree.addLeaf(this.#columnsLeaf.payload(), this.#columnsLeaf.firstOrdinal);
    this.#columnsLeaf.cut();
    this.#columnsBytes += this.#columnsFile.sizeBytes - before;
  }

  #cutTimelines(): void {
    this.#timelinesTree.addLeaf(this.#timelinesLeaf.payload(), this.#timelinesLeaf.firstOrdinal);
    this.#timelinesLeaf.cut();
  }

  finish(): { readonly columns: Uint8Array; readonly timelines: Uint8Array } {
    if (!this.#columnsLeaf.isEmpty) this.#cutColumns();
    if (!this.#timelinesLeaf.isEmpty) this.#cutTimelines();
    return {
      columns: this.#columnsTree.finish(this.#timelinesFile),
      timelines: this.#timelinesTree.finish(this.#timelinesFile),
    };
  }
}

/** Collects the entries of a leaf, and counts those of earlier leaves. */
export class LeafBuffer {
  readonly #bytesMax: number;
  readonly #entries = new ByteWriter(256);
  #inLeaf = 0;
  #cutEntries = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get entriesCount(): number {
    return this.#cutEntries + this.#inLeaf;
  }

  get firstOrdinal(): number {
    return this.#cutEntries;
  }

  get isEmpty(): boolean {
    return this.#inLeaf === 0;
  }

  get isFull(): boolean {
    return this.#entries.length >= this.#bytesMax || this.#inLeaf >= leafEntriesMax;
  }

  entry(write: (entries: ByteWriter) => void): void {
    write(this.#entries);
    this.#inLeaf++;
  }

  /** The payload of the leaf: the number of entries, then the entries. */
  payload(): Uint8Array {
    const payload = new ByteWriter(this.#entries.length + 8);
    payload.uvarint(this.#inLeaf);
    payload.bytes(this.#entries.view());
    return payload.copy();
  }

  cut(): void {
    this.#cutEntries += this.#inLeaf;
    this.#inLeaf = 0;
    this.#entries.clear();
  }
}

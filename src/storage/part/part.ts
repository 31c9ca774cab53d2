// Reads a part. Opening it reads only meta.json and the footer of the index. The fences in the footer stay in memory (at most 64 KiB);
// everything else is read block by block through the shared cache. See docs/formats/part.md.
import { assert, hasCode, reportIfBug, type Steps } from '../../base/index.ts';
import {
  addBodies,
  type Labels,
  Matcher,
  type RollupField,
  type Rollups,
  SampleBuffer,
  valueKindLabel,
} from '../../model/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { Holder, PartCaches } from '../index/block-cache.ts';
import { BlockFile, blockKind, type BlockPointer } from '../index/block-file.ts';
import { BlockTree, type Leaf, type LeafDecoder } from '../index/block-tree.ts';
import { compareLabelBytes } from '../index/label-rows.ts';
import { type KeepsTimeline, SeriesIndex } from '../index/series-index.ts';
import { decodeNamesLeaf, decodePairsLeaf, decodePostingsLeaf, decodeSeriesLeaf } from '../index/series-leaves.ts';
import { findBorrowedColumns } from './borrowed-columns.ts';
import type { EncodedSeries } from './encoded-series.ts';
import { decodeDigestsLeaf, type DigestsLeaf, DigestTable, findDigests, partitionOf, readDigests } from './digests.ts';
import { decodePartitionsLeaf, findPositions, PartitionColumn, type PartitionsLeaf } from './partitions.ts';
import { decodeHistogramsLeaf, findHistograms, type HistogramsLeaf } from './histograms.ts';
import { type CountedTree, decodeEntriesLeaf, RollupReader } from './rollup-reader.ts';
import { type Footer, type LaterTreeName, partFile, readFooter, readMeta, type TreeName } from './meta.ts';
import { isMovedKind, MovedPages, writeKept } from './moved-pages.ts';
import { lowerBound } from './slots.ts';
import { decodeTilesLeaf, TileReader } from './tile-reader.ts';
import { decodeColumnsLeaf, TimelinesLeaf } from './timeline-leaves.ts';
import { TimelineReader, type TimestampsKey } from './timeline-reader.ts';
import type { Moved, PartitionDigest, PartMeta, TimeInterval } from './types.ts';

/**
 * Opens the part in `directory`. Throws DISK_NOT_FOUND, and PART_CORRUPT with file and offset. All calls are synchronous and must come from
 * one thread. Files are opened when they are needed, and `caches` closes some if too many are open.
 */
export function openPart(disk: Disk, directory: string, kernel: PagesKernel, caches: PartCaches): Part {
  const { meta, bytesCount } = readMeta(disk, directory);
  const pages = meta.moved
    ? new MovedPages(disk, directory, caches, meta.moved, meta.pagesBytes)
    : new BlockFile(disk, partFile.pages(directory), caches);
  const index = new BlockFile(disk, partFile.index(directory), caches);
  try {
    const footer = readFooter(index);
    if (footer.pagesBytes !== pages.sizeBytes() || meta.indexBytes !== index.sizeBytes()) {
      throw pages.corrupt(0, `sizes differ from what the footer and meta.json say`);
    }
    return new Part(directory, { meta, metaBytes: bytesCount, footer }, { pages, index }, kernel);
  } catch (error) {
    caches.forget(new Set([...pages.serials, index.serial]));
    pages.close();
    index.close();
    throw error;
  }
}

/** Series in one step of a check, which then takes its thread for about a millisecond. */
const seriesPerStep = 16;
const partitionsPerStep = 64;
/** Reading ahead in a moved part looks at no more series than this. */
const aheadSeriesMax = 16_384;

/** An open part, which never changes. A series' *position* is its rank in label order: 0 to seriesCount − 1. */
export class Part implements Holder, Disposable {
  readonly directory: string;
  readonly meta: PartMeta;
  /** Size of all files together. */
  readonly sizeBytes: number;
  /** A writer that copies its pages must use the same, because it takes over what decoding leaves there. */
  readonly kernel: PagesKernel;
  readonly #footer: Footer;
  readonly #pages: BlockFile;
  /** The same file, if it lies in a bucket. */
  readonly #moved: MovedPages | undefined;
  readonly #index: BlockFile;
  readonly #trees: readonly BlockTree<Leaf>[];
  readonly #series: SeriesIndex;
  /** For the last range for which series were selected. */
  #held: (TimeInterval & { readonly keeps: KeepsTimeline }) | undefined;
  readonly #timelines: TimelineReader;
  readonly #tiles: TileReader;
  readonly #digests: BlockTree<DigestsLeaf>;
  /** Undefined for parts of earlier versions. */
  readonly #partitions: BlockTree<PartitionsLeaf> | undefined;
  /** Undefined for parts without histograms and exemplars. */
  readonly #histograms: CountedTree<HistogramsLeaf> | undefined;
  readonly #rollups: RollupReader | undefined;
  /** Positions of series whose samples stand for histograms or exemplars. Ascending; found when they are needed. */
  #companions: Float64Array | undefined;

  /** Use `openPart`. */
  constructor(
    directory: string,
    facts: { readonly meta: PartMeta; readonly metaBytes: number; readonly footer: Footer },
    files: { readonly pages: BlockFile; readonly index: BlockFile },
    kernel: PagesKernel,
  ) {
    const { meta, metaBytes, footer } = facts;
    const { pages, index } = files;
    this.directory = directory;
    this.meta = meta;
    this.sizeBytes = meta.pagesBytes + meta.indexBytes + metaBytes;
    this.#footer = footer;
    this.#pages = pages;
    this.#moved = pages instanceof MovedPages ? pages : undefined;
    this.#index = index;
    this.kernel = kernel;
    const trees: BlockTree<Leaf>[] = [];
    const open = <L extends Leaf>(
      file: BlockFile,
      kind: number,
      root: Uint8Array,
      decode: LeafDecoder<L>,
    ): BlockTree<L> => {
      const opened = new BlockTree(file, index, kind, root, decode);
      trees.push(opened);
      return opened;
    };
    const tree = <L extends Leaf>(file: BlockFile, name: TreeName, decode: LeafDecoder<L>): BlockTree<L> =>
      open(file, blockKind[name], footer.trees[name].root, decode);
    this.#series = new SeriesIndex(
      {
        names: tree(index, 'names', decodeNamesLeaf),
        pairs: tree(index, 'pairs', decodePairsLeaf),
        postings: tree(index, 'postings', decodePostingsLeaf),
        series: tree(index, 'series', decodeSeriesLeaf),
      },
      {
        series: footer.trees.series.entriesCount,
        names: footer.trees.names.entriesCount,
        pairs: footer.trees.pairs.entriesCount,
      },
    );
    const timelines = tree(index, 'timelines', (...leaf) => new TimelinesLeaf(...leaf, footer));
    let borrowed: ReadonlyMap<number, number> | undefined;
    this.#timelines = new TimelineReader(
      timelines,
      tree(pages, 'columns', decodeColumnsLeaf),
      { timelines: footer.trees.timelines.entriesCount, series: meta.seriesCount },
      () => (meta.columnsBySlot ? undefined : (borrowed ??= findBorrowedColumns(timelines, footer))),
      kernel,
      pages.caches,
    );
    this.#tiles = new TileReader(pages, tree(pages, 'tiles', decodeTilesLeaf), kernel, (position) =>
      this.#timelines.pagesOf(this.#series.timelineId(position)),
    );
    this.#digests = tree(index, 'digests', decodeDigestsLeaf);
    const later = <L extends Leaf>(
      file: BlockFile,
      name: LaterTreeName,
      decode: LeafDecoder<L>,
    ): CountedTree<L> | undefined => {
      const found = footer.trees[name];
      return found && { tree: open(file, blockKind[name], found.root, decode), entriesCount: found.entriesCount };
    };
    this.#partitions = later(index, 'partitions', decodePartitionsLeaf)?.tree;
    this.#histograms = later(pages, 'histograms', decodeHistogramsLeaf);
    const outlines = later(index, 'outlines', decodeEntriesLeaf);
    const rollups = later(index, 'rollups', decodeEntriesLeaf);
    const hourlyHistograms = later(index, 'hourlyHistograms', decodeHistogramsLeaf);
    this.#rollups = outlines && rollups && new RollupReader({ outlines, rollups, hourlyHistograms }, kernel);
    this.#trees = trees;
  }

  /** The positions of all series that match every matcher and have samples in the range. They are ascending, so they are in label order. */
  select(matchers: readonly Matcher[], range?: TimeInterval): Uint32Array {
    return this.#series.select(matchers, this.#holding(range));
  }

  /** Whether a series has samples in the range. */
  holds(position: number, { startMs, endMs }: TimeInterval): boolean {
    this.#checkPosition(position);
    return this.#timelines.holds(this.#series.timelineId(position), startMs, endMs);
  }

  /** The number of a series' samples in the range. Does not decode values. */
  countOf(position: number, { startMs, endMs }: TimeInterval): number {
    this.#checkPosition(position);
    return this.#timelines.view(this.#series.timelineId(position), startMs, endMs).count;
  }

  /** Undefined if all series have samples in the range. */
  #holding(range: TimeInterval | undefined): KeepsTimeline | undefined {
    if (!range || (range.startMs <= this.meta.minTimeMs && range.endMs >= this.meta.maxTimeMs)) return undefined;
    const { startMs, endMs } = range;
    if (this.#held?.startMs !== startMs || this.#held.endMs !== endMs) {
      if (!this.#held) this.#pages.caches.hold(this, this.#footer.trees.timelines.entriesCount);
      this.#held = { startMs, endMs, keeps: this.#timelines.holding(startMs, endMs) };
    }
    return this.#held.keeps;
  }

  /**
   * The positions of the series in these partitions, ascending. Each partition may be given only once. Undefined if an earlier version
   * wrote the part without this information.
   */
  positionsOf(partitions: Uint32Array): Uint32Array | undefined {
    return this.#partitions && findPositions(this.#partitions, partitions);
  }

  /** Returns the same object again while it is cached. */
  labels(position: number): Labels {
    this.#checkPosition(position);
    return this.#series.labels(position);
  }

  /** A copy of the canonical bytes of the labels. */
  labelBytes(position: number): Uint8Array {
    this.#checkPosition(position);
    return this.#series.labelBytes(position).slice();
  }

  /** The number of series that do not sort after these labels. */
  seriesThrough(labelBytes: Uint8Array): number {
    let [low, high] = [0, this.meta.seriesCount];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareLabelBytes(this.#series.labelBytes(middle), labelBytes) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Undefined if the part does not have this series. */
  positionOf(labelBytes: Uint8Array): number | undefined {
    const position = this.seriesThrough(labelBytes) - 1;
    return position >= 0 && Buffer.compare(this.#series.labelBytes(position), labelBytes) === 0 ? position : undefined;
  }

  /** A copy of the series' fingerprint (16 bytes). */
  fingerprint(position: number): Uint8Array {
    this.#checkPosition(position);
    return this.kernel.fingerprint(this.#series.labelBytes(position)).slice();
  }

  /**
   * Appends the series' samples within [startMs, endMs] to `into`. All samples in `into` must be older. Updates `mayHoldStale`. Sets
   * `timestampsKey` if all samples in `into` came from parts, so that equal timestamps have equal keys. `onDamage` is called for each
   * page that can't be read, which is then left out. `following`: the series that will be read next in the same range.
   */
  read(
    position: number,
    startMs: number,
    endMs: number,
    into: SampleBuffer,
    onDamage?: (error: unknown) => void,
    following?: () => Iterable<number>,
  ): void {
    this.#checkPosition(position);
    const timelineId = this.#series.timelineId(position);
    const view = this.#timelines.view(timelineId, startMs, endMs);
    if (view.count === 0) return;
    if (this.#moved) this.#moved.ahead = undefined;
    if (this.#histograms && this.#hasHistograms(position)) {
      try {
        addBodies(into, findHistograms(this.#histograms, position, startMs, endMs));
      } catch (error) {
        if (!onDamage) throw error;
        onDamage(error);
      }
    }
    if (this.#moved) this.#moved.ahead = this.#framesOf.bind(this, position, following, startMs, endMs);
    into.reserve(view.count);
    const { timestampsMs, values } = into;
    const timeline = this.#timelines.pagesOf(timelineId);
    let at = into.count;
    let key: TimestampsKey | undefined = view.key;
    for (const piece of view.pieces) {
      try {
        timestampsMs.set(this.#timelines.timesOf(timeline, piece), at);
        const mayHoldStale = this.#tiles.decode({ position, timeline, page: piece.page }, piece.samplesCount);
        if (mayHoldStale) into.mayHoldStale = true;
      } catch (error) {
        if (!onDamage) throw error;
        onDamage(error);
        key = undefined;
        // Each further page would wait for the bucket again.
        if (hasCode(error, 'BUCKET_UNAVAILABLE')) break;
        continue;
      }
      values.set(this.kernel.valuesIn(piece.from, piece.to), at);
      at += piece.to - piece.from;
    }
    if (into.count === 0) into.timestampsKey = key;
    else if (into.timestampsKey) into.timestampsKey = key?.after(into.timestampsKey);
    into.count = at;
  }

  /** Replaces the contents of `into` by the timestamps of a series, with any values. A moved part has them on the disk. */
  readTimestamps(position: number, into: SampleBuffer): void {
    this.#checkPosition(position);
    const timelineId = this.#series.timelineId(position);
    const { count, pieces } = this.#timelines.view(timelineId, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY);
    const timeline = this.#timelines.pagesOf(timelineId);
    into.clear();
    into.reserve(count);
    for (const piece of pieces) {
      into.timestampsMs.set(this.#timelines.timesOf(timeline, piece), into.count);
      into.count += piece.to - piece.from;
    }
  }

  /**
   * A series as it is stored, valid until another one is read. Undefined if it has histograms or exemplars, which share their blocks with
   * those of other series, or a borrowed column. `following`: see `read`.
   */
  encoded(position: number, following: () => Iterable<number>): EncodedSeries | undefined {
    this.#checkPosition(position);
    const timelineId = this.#series.timelineId(position);
    const timeline = this.#timelines.pagesOf(timelineId);
    if ((this.#histograms && this.#hasHistograms(position)) || this.#timelines.borrows(timeline)) return undefined;
    if (this.#moved) this.#moved.ahead = this.#framesOf.bind(this, position, following, -Infinity, Infinity);
    return {
      position,
      timelineId,
      timeline,
      timeRange: () => this.#timelines.timeRange(timelineId),
      column: (id) => this.#timelines.encodedColumn(id),
      page: (page) => this.#tiles.encoded({ position, timeline, page }),
      outline: () => this.#rollups?.encoded('outlines', timelineId),
      rollups: () => this.#rollups?.encoded('rollups', position),
    };
  }

  /** Decodes nothing, so it may run in the middle of a `read`. */
  *#framesOf(
    first: number,
    following: (() => Iterable<number>) | undefined,
    startMs: number,
    endMs: number,
  ): Generator<BlockPointer> {
    const positions = [[first], following?.() ?? []].values().flatMap((each) => each);
    for (const position of positions.take(aheadSeriesMax)) {
      const timeline = this.#timelines.pagesOf(this.#series.timelineId(position));
      const { slotStartsMs, widthMs } = timeline;
      const end = lowerBound(slotStartsMs, 0, slotStartsMs.length, endMs + 1);
      for (let page = lowerBound(slotStartsMs, 0, end, startMs - widthMs + 1); page < end; page++) {
        yield this.#tiles.placeOf({ position, timeline, page });
      }
    }
  }

  /** False if no series has rollups. */
  get hasRollups(): boolean {
    return this.#rollups !== undefined;
  }

  /** Replaces the contents of `into` by the rollups of a series in the range. */
  readRollups(position: number, range: TimeInterval, field: RollupField, into: Rollups): void {
    this.#checkPosition(position);
    if (!this.#rollups) return into.clear();
    this.#rollups.read({ position, timelineId: () => this.#series.timelineId(position) }, range, field, into);
  }

  #hasHistograms(position: number): boolean {
    if (!this.#companions) {
      this.#companions = new Float64Array(
        this.#series.select([new Matcher(valueKindLabel, '=~', 'histogram|exemplar')]),
      );
      this.#pages.caches.hold(this, this.#companions.byteLength);
    }
    return this.#companions[lowerBound(this.#companions, 0, this.#companions.length, position)] === position;
  }

  letGo(): void {
    this.#companions = undefined;
    this.#held = undefined;
  }

  /** The first and last timestamp of a series. Does not decode values. */
  timeRange(position: number): { readonly minTimeMs: number; readonly maxTimeMs: number } {
    this.#checkPosition(position);
    const timelineId = this.#series.timelineId(position);
    return this.#timelines.timeRange(timelineId);
  }

  /** Label names of the series that `select` would return, sorted by UTF-8 bytes. */
  labelNames(matchers: readonly Matcher[] = [], range?: TimeInterval): string[] {
    return this.#series.labelNames(matchers, this.#holding(range));
  }

  /** The values of one label in those series, in the same order. With `limit`, only the first ones. */
  labelValues(name: string, matchers: readonly Matcher[] = [], range?: TimeInterval, limit?: number): string[] {
    return this.#series.labelValues(name, matchers, this.#holding(range), limit);
  }

  /** For each value of a label, the number of series that have it. Used for cardinality statistics. */
  labelValueCounts(name: string): Map<string, number> {
    return this.#series.labelValueCounts(name);
  }

  /** The digests of all partitions with samples in this part, ascending. */
  digests(): PartitionDigest[] {
    return readDigests(this.#digests, this.#footer.trees.digests.entriesCount);
  }

  /**
   * The digests of these partitions, as far as they have samples in this part. Partitions must be ascending. Reads only the leaves that
   * contain them.
   */
  digestsOf(partitions: Uint32Array): PartitionDigest[] {
    return findDigests(this.#digests, this.#footer.trees.digests.entriesCount, partitions);
  }

  /** Checks the whole part. Throws PART_CORRUPT. */
  verify(): void {
    let bytes = 0;
    for (const read of this.verifying()) bytes += read;
    assert(bytes <= this.sizeBytes, 'no block is read twice');
  }

  /**
   * Checks every checksum and every page, and recomputes digests and counts. Works in steps; each returns the number of bytes that it has
   * read for the first time. Throws PART_CORRUPT.
   */
  *verifying(): Generator<number, void, undefined> {
    for (const { file, kind, pointer } of this.#blocks()) {
      // Frames are decompressed below, when their pages are read.
      if (kind === blockKind.frame && !this.#moved) file.checkBlock(kind, pointer);
      else file.readBlock(kind, pointer);
      yield pointer.bytesCount;
    }
    const { digests, samplesCount } = yield* this.#recomputing();
    if (samplesCount !== this.meta.samplesCount) {
      throw this.#pages.corrupt(0, `${samplesCount} samples, meta.json says ${this.meta.samplesCount}`);
    }
    const stored = this.digests();
    const isEqual = ({ partition, count, sum }: PartitionDigest, index: number): boolean =>
      stored[index]?.partition === partition && stored[index].count === count && stored[index].sum === sum;
    if (stored.length !== digests.length || !digests.every(isEqual)) {
      throw this.#pages.corrupt(0, 'the digests of its pages are not those that it says');
    }
  }

  /**
   * The check of a moved part that downloads little: all local blocks, and those of the others for which `isChosen` says so. Works in
   * steps like `verifying`. Throws PART_CORRUPT, BUCKET_UNAVAILABLE.
   */
  *sampling(isChosen: (block: BlockPointer) => boolean): Generator<number, void, undefined> {
    for (const { file, kind, pointer } of this.#blocks()) {
      if (!isMovedKind(kind)) file.readBlock(kind, pointer);
      else if (!isChosen(pointer)) continue;
      else {
        // The cache may have a good copy of what the bucket has lost. A wrong answer is asked for again before it counts.
        try {
          this.#moved?.readUncached(kind, pointer);
        } catch (error) {
          reportIfBug(error);
          this.#moved?.readUncached(kind, pointer);
        }
      }
      yield pointer.bytesCount;
    }
  }

  /** Writes the file `kept` for the moved part that will replace this one. */
  writeKept(disk: Disk, directory: string): Steps<Omit<Moved, 'objects'>> {
    const kept = this.#blocks().filter(({ file, kind }) => file === this.#pages && !isMovedKind(kind));
    return writeKept(disk, directory, this.#pages, kept.map(({ pointer }) => pointer).toArray());
  }

  *#blocks(): Generator<{ readonly file: BlockFile; readonly kind: number; readonly pointer: BlockPointer }> {
    for (const tree of this.#trees) yield* tree.blocks();
    for (const pointer of this.#tiles.frames(this.meta.seriesCount)) {
      yield { file: this.#pages, kind: blockKind.frame, pointer };
    }
  }

  /** Computes the digests from the pages, without using the stored ones. */
  recomputeDigests(): { readonly digests: PartitionDigest[]; readonly samplesCount: number } {
    const steps = this.#recomputing();
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
    }
  }

  *#recomputing(): Generator<number, { digests: PartitionDigest[]; samplesCount: number }, undefined> {
    const { kernel } = this;
    const table = new DigestTable();
    const partitions = new PartitionColumn();
    const samples = new SampleBuffer();
    let samplesCount = 0;
    for (let position = 0; position < this.meta.seriesCount; position++) {
      if (position % seriesPerStep === seriesPerStep - 1) yield 0;
      if (this.#histograms && this.#hasHistograms(position)) this.#checkHistograms(position, samples);
      // A view of the kernel's result, which the digest replaces.
      const fingerprint = kernel.fingerprint(this.#series.labelBytes(position));
      const partition = partitionOf(fingerprint);
      partitions.add(partition);
      kernel.beginDigest(fingerprint);
      const count = this.#digestPages(position);
      table.addWords(partition, count, kernel.digestWords);
      samplesCount += count;
    }
    yield* this.#checkingPartitions(partitions);
    return { digests: [...table.entries()], samplesCount };
  }

  /** Adds a series to the kernel's digest, each page where it was decoded. Returns the number of its samples. */
  #digestPages(position: number): number {
    const timelineId = this.#series.timelineId(position);
    const { count, pieces } = this.#timelines.view(timelineId, -Infinity, Infinity);
    const timeline = this.#timelines.pagesOf(timelineId);
    if (this.#moved) this.#moved.ahead = this.#framesOf.bind(this, position, undefined, -Infinity, Infinity);
    for (const piece of pieces) {
      this.kernel.times.set(this.#timelines.timesOf(timeline, piece));
      this.#tiles.decode({ position, timeline, page: piece.page }, piece.samplesCount);
      this.kernel.addDigest(piece.samplesCount);
    }
    return count;
  }

  /** Goes by partitions, so that each leaf is decoded once. In the order of series, a large part's leaves would not stay in the cache. */
  *#checkingPartitions(found: PartitionColumn): Generator<number, void, undefined> {
    if (!this.#partitions) return;
    for (const { partition, positions } of found.groups()) {
      if (partition % partitionsPerStep === 0) yield 0;
      const listed = findPositions(this.#partitions, Uint32Array.of(partition));
      if (listed.length !== positions.length || listed.some((position, index) => position !== positions[index])) {
        throw this.#index.corrupt(0, `other series are listed under partition ${partition} than belong to it`);
      }
    }
  }

  /** Every sample that stands for a histogram must have one. */
  #checkHistograms(position: number, samples: SampleBuffer): void {
    samples.clear();
    this.read(position, -Infinity, Infinity, samples);
    const { bodies, timestampsMs, count } = samples;
    if (!bodies) return;
    for (let i = 0; i < count; i++) {
      if (!bodies.of(samples, i)) {
        throw this.#pages.corrupt(0, `series ${position} lacks its histogram at ${timestampsMs[i]}`);
      }
    }
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Removes the part's blocks from the cache and closes its files. */
  close(): void {
    const { caches } = this.#pages;
    const serials = new Set([...this.#pages.serials, this.#index.serial, ...this.#timelines.serials]);
    caches.forget(this.#rollups ? serials.add(this.#rollups.serial) : serials);
    this.#pages.close();
    this.#index.close();
  }

  #checkPosition(position: number): void {
    assert(position >= 0 && position < this.meta.seriesCount, 'a position is below the number of series');
  }
}

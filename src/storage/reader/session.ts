// One query's view of the storage. It implements the `Queryable` of PromQL's engine (promql/queryable.ts) by structure, because neither
// module imports the other.
//
// A session pins the generations of the head *before* it takes the catalog. A flush between the two can then only make samples appear
// twice, and merging removes duplicates. In the other order, the session could miss a generation.
import {
  addPartition,
  assert,
  holdsPartition,
  minuteMs,
  partitionsBytes,
  reportIfBug,
  TimbalaError,
} from '../../base/index.ts';
import { decodeLabels, type Labels, type Matcher, TimestampKeys, withFacts } from '../../model/index.ts';
import type { HeadFrame } from '../../wasm/index.ts';
import type { HeadExtent } from '../head/head-postings.ts';
import { labelsBytesUsual, longTextBytes } from '../label-memory.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, type Part, partitionOf, type TimeInterval } from '../part/index.ts';
import { isSelected } from '../selectors.ts';
import type { Catalog, GenerationView, HeadSnapshot } from '../protocol.ts';
import type { HorizonKind } from '../retention/horizons.ts';
import { horizonOf } from '../retention/retention.ts';
import { type DamagedParts, missing } from './damaged-parts.ts';
import type { DeletedIntervals, Deletions } from './deletions.ts';
import { labelsOfList, type LabelsOfSeries } from './list-labels.ts';
import { type HeadView, lookUpInHead, lookUpInPart, type MemberLookup } from './member-lookup.ts';
import { type MergedSeries, type ReplicaSeries, SelectionReader } from './merged-series.ts';
import { Found, labelSets, texts } from './found-labels.ts';
import { Outlines } from './outlines.ts';
import { membersWithin, roundedRange } from './part-members.ts';
import { membersOfBoth, partitionsOfBitmap, refsInPartitions } from './partition-index.ts';
import type { OpenStore } from './open-store.ts';
import type { CachedList } from './series-list-cache.ts';
import { uniteFingerprints, uniteSeries } from './series-list.ts';
import { ShownLabels } from './shown-labels.ts';
import { ActiveSource, FrozenSource, PartSource, seriesPerFrame, type Source, WitnessedSource } from './sources.ts';

/** After this many lookups, other queries of the thread may run. */
const seriesPerBreath = 1024;
/** Computing the partition of one series costs as much as reading the stored partitions of this many. */
const lookedUpFactor = 64;
/** In so short a range, to find the series with equal timestamps costs more than it saves. */
const unkeyedMsMax = 15 * minuteMs;

export interface ReadControl {
  check(): void;
  addBytes(count: number): void;
}

/** For work that no client waits for, and that limits its own memory. */
export const unlimited: ReadControl = { check: () => undefined, addBytes: () => undefined };

export interface ReadRequest {
  readonly matchers: readonly Matcher[];
  readonly startMs: number;
  readonly endMs: number;
}

export interface ReadLabelRequest {
  readonly selectors: readonly (readonly Matcher[])[];
  readonly startMs: number;
  readonly endMs: number;
  /** Only the first ones in order are needed; more may be returned. Undefined: all. */
  readonly limit?: number | undefined;
  /** For `series` only: a bitmap of 8,192 bytes with the partitions to include. Undefined: all. */
  readonly partitions?: Uint8Array | undefined;
}

interface View {
  readonly snapshot: HeadSnapshot;
  readonly catalog: Catalog;
  readonly horizonMs: number;
}

/** The parts and generations that overlap the range of a request. */
interface Overlap {
  readonly parts: readonly PartEntry[];
  readonly generations: readonly GenerationView[];
}

/** Reads names or values of labels from parts and heads. */
interface LabelTexts {
  /** In order. */
  ofPart(shown: ShownLabels, matchers: readonly Matcher[] | undefined): string[];
  ofHead(head: HeadView, extent: HeadExtent): string[];
  ofSeries(labels: Labels): string[];
}

export class ReadSession {
  readonly #store: OpenStore;
  readonly #horizon: HorizonKind;
  readonly #outlines: Outlines;
  #view: Promise<View> | undefined;
  #closed = false;
  /** Whether replicas have read samples of the head, which may not be on disk yet. */
  hasReadHead = false;

  readonly #damaged: DamagedParts | undefined;

  /** `damaged` collects damage, which is then left out of the answers. Without it, damage is an error. */
  constructor(store: OpenStore, horizon: HorizonKind, damaged?: DamagedParts) {
    this.#horizon = horizon;
    this.#store = store;
    this.#outlines = new Outlines(store.ingester);
    this.#damaged = damaged;
  }

  /** What the answers so far may lack, and why. */
  warnings(): readonly string[] {
    return this.#damaged?.warnings() ?? [];
  }

  /** Adds a warning of samples that are known to be missing. Throws PART_CORRUPT in a session that takes damage for an error. */
  noteLack(warning: string): void {
    if (!this.#damaged) throw new TimbalaError('PART_CORRUPT', warning);
    this.#damaged.lacks.add(warning);
  }

  #noteUnflushed({ unflushed }: Catalog, { matchers, startMs, endMs }: ReadRequest): void {
    for (const entry of unflushed) {
      if (entry.maxTimeMs < startMs || entry.minTimeMs > endMs) continue;
      if (entry.labelBytes?.some((bytes) => isSelected([matchers], decodeLabels(bytes))) ?? true)
        this.noteLack(`some series could not be written to a data file; ${missing(entry)}`);
    }
  }

  /** Calls `read`. If a part turns out to be damaged, calls it again without that part. */
  async #readWhole<Result>(
    view: View,
    { startMs, endMs }: { readonly startMs: number; readonly endMs: number },
    read: (overlap: Overlap) => Result | Promise<Result>,
  ): Promise<Result> {
    const { parts, generations } = overlapping(view, startMs, endMs);
    for (;;) {
      try {
        return await read({ parts: parts.filter((entry) => !this.#damaged?.isLeftOut(entry)), generations });
      } catch (error) {
        if (!this.#damaged) throw error;
        this.#damaged.leaveOut(parts, error);
      }
    }
  }

  #open(): Promise<View> {
    assert(!this.#closed, 'a closed session is not read');
    this.#view ??= this.#takeView();
    return this.#view;
  }

  async #takeView(): Promise<View> {
    const snapshot = await this.#store.snapshot();
    const catalog = await this.#store.enterCatalog(snapshot.catalogVersionMin);
    return { snapshot, catalog, horizonMs: horizonOf(catalog, this.#store.clock.nowMs()) };
  }

  /** Releases the snapshot. Series that were selected must not be read any more. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    void this.#release(this.#view);
  }

  async #release(taken: Promise<View> | undefined): Promise<void> {
    const view = await taken?.catch(reportIfBug); // a view that failed pins nothing
    if (!view) return;
    this.#store.ingester.notify('release', { snapshotId: view.snapshot.snapshotId });
    this.#store.leaveCatalog(view.catalog);
  }

  async select(requests: readonly ReadRequest[], control: ReadControl): Promise<{ series: MergedSeries[] }[]> {
    const view = await this.#open();
    return Promise.all(requests.map((request) => this.#select(view, request, control)));
  }

  /** For each request, the most series that one part or generation has. No labels are read. */
  async countSeries(requests: readonly ReadRequest[], control: ReadControl): Promise<number[]> {
    const view = await this.#open();
    const count = (request: ReadRequest): Promise<number> =>
      this.#readWhole(view, request, (all) => longest(this.#findMembers(request.matchers, all, control, request)));
    return Promise.all(requests.map(count));
  }

  async #select(view: View, request: ReadRequest, control: ReadControl): Promise<{ series: MergedSeries[] }> {
    const startMs = Math.max(request.startMs, view.horizonMs);
    const range = { startMs, endMs: request.endMs };
    this.#noteUnflushed(view.catalog, { ...request, startMs });
    return this.#readWhole(view, range, (overlap) => this.#selectOf(view, overlap, { ...request, startMs }, control));
  }

  async #selectOf(
    view: View,
    overlap: Overlap,
    { startMs, endMs, matchers }: ReadRequest,
    control: ReadControl,
  ): Promise<{ series: MergedSeries[] }> {
    const rounded = roundedRange({ startMs, endMs });
    const inHeads = overlap.generations.map(({ headId, slot }) => {
      control.check();
      return this.#store.head(headId).index.selectUnended(matchers, slot, rounded.startMs);
    });
    if (overlap.parts.length === 0 && longest(inHeads) === 0) return { series: [] };
    const key = selectionKey({ matchers, startMs, endMs }, overlap);
    const { lists } = this.#store;
    const cached = lists.get(key, inHeads);
    if (cached?.places.placeSource.length === 0) return { series: [] };
    const members = cached?.members ?? this.#orderedMembers({ ...rounded, matchers }, overlap, inHeads, control);
    // The horizon of a series is looked up once, and not for each part as its deletes are.
    const horizons = this.#store.horizons(view.catalog, this.#horizon);
    const sources = await this.#sources(view, this.#store.deletions(view.catalog, 'none'), overlap, members, control);
    control.check();
    const { list, labelsOf } = cached
      ? { list: cached, labelsOf: labelsOfList(lists, cached, sources, (bytes) => control.addBytes(bytes)) }
      : this.#listSeries(key, sources, { members, inHeads, ...sourceNumbersOf(overlap) }, control);
    const reader = new SelectionReader({
      sources,
      places: list.places,
      range: { startMs, endMs },
      fingerprintOf: (series) => this.#store.fingerprint(labelsOf(series)),
      keys: endMs - startMs > unkeyedMsMax ? new TimestampKeys() : undefined,
      horizonMsOf: startMs < horizons.latestMs ? (series) => horizons.of(labelsOf(series)) : undefined,
    });
    return { series: withFacts(reader.series(labelsOf), list.facts) };
  }

  /** For each part and each generation, the series in label order. Counts the usual memory of the longest list. */
  #orderedMembers(
    { matchers, ...range }: ReadRequest,
    { parts, generations }: Overlap,
    inHeads: readonly Uint32Array[],
    control: ReadControl,
  ): Uint32Array[] {
    const inParts = parts.map((entry) => {
      control.check();
      return membersWithin(this.#store.part(entry), matchers, range);
    });
    // The result has at least this many series. A query that is too large can therefore fail before anything is sorted or read.
    control.addBytes(labelsBytesUsual * longest([...inParts, ...inHeads]));
    const readers = generations.map(({ headId }) => this.#store.head(headId).reader);
    return [...inParts, ...readers.map((reader, i) => reader.inLabelOrder(inHeads[i] as Uint32Array))];
  }

  #listSeries(
    key: string,
    sources: readonly Source[],
    found: Omit<CachedList, 'id' | 'facts' | 'places'>,
    control: ReadControl,
  ): { list: CachedList; labelsOf: LabelsOfSeries } {
    let countedSeries = longest(found.members);
    let labelsBytes = labelsBytesUsual * countedSeries;
    let previous: Labels | undefined;
    const { labels: all, ...places } = uniteSeries(sources, (labels) => {
      const bytes = longTextBytes(labels, previous) + (countedSeries-- > 0 ? 0 : labelsBytesUsual);
      previous = labels;
      if (bytes === 0) return;
      control.addBytes(bytes);
      labelsBytes += bytes;
    });
    const list = this.#store.lists.add(key, { ...found, places });
    this.#store.lists.keepLabels(list, all, labelsBytes);
    return { list, labelsOf: (series) => all[series] as Labels };
  }

  /**
   * All series of some partitions that may have samples in the range, for replicas to compare or copy. Series without samples read as
   * empty. `of`: the sources to read. `witnessOf`: see WitnessedSource.
   */
  async selectPartitions(
    partitions: Uint32Array,
    range: TimeInterval,
    control: ReadControl,
    of: 'all' | 'head' | 'parts' = 'all',
    witnessOf?: (entry: PartEntry) => Promise<Part>,
  ): Promise<ReplicaSeries[]> {
    const view = await this.#open();
    const startMs = Math.max(range.startMs, view.horizonMs);
    const whole = overlapping(view, startMs, range.endMs);
    const overlap = { parts: of === 'head' ? [] : whole.parts, generations: of === 'parts' ? [] : whole.generations };
    if (overlap.generations.length > 0) this.hasReadHead = true;
    const members: Uint32Array<ArrayBufferLike>[] = [];
    for (const entry of overlap.parts) members.push(await this.#store.positionsOf(entry, partitions));
    for (const { headId } of overlap.generations) {
      members.push(this.#store.partitionsOfHead(headId).members(partitions));
    }
    control.check();
    const witnesses: (Part | undefined)[] = [];
    for (const [i, entry] of overlap.parts.entries())
      witnesses.push(members[i]?.length && witnessOf ? await witnessOf(entry) : undefined);
    const sources = await this.#sources(
      view,
      this.#store.deletions(view.catalog),
      { ...overlap, witnesses },
      members,
      control,
    );
    const list = uniteFingerprints(sources);
    const fingerprintOf = (series: number): Uint8Array => list.fingerprints[series] as Uint8Array;
    return new SelectionReader({ sources, places: list, range: { ...range, startMs }, fingerprintOf }).replicaSeries(
      list,
    );
  }

  /** The number of series in the largest window or generation. A series counts once for each part of the window that has it. */
  async seriesCountMax(): Promise<number> {
    const { catalog, snapshot } = await this.#open();
    const groups = [
      ...Map.groupBy(catalog.parts, ({ startMs }) => startMs).values(),
      ...Map.groupBy(snapshot.generations, ({ generation }) => generation).values(),
    ];
    const countOf = (group: readonly { readonly seriesCount: number }[]): number =>
      group.reduce((sum, { seriesCount }) => sum + seriesCount, 0);
    return groups.reduce((most, group) => Math.max(most, countOf(group)), 0);
  }

  /** The times in which heads may have samples. */
  async headRanges(): Promise<TimeInterval[]> {
    const { generations } = (await this.#open()).snapshot;
    return generations
      .filter(({ minMs, maxMs }) => minMs <= maxMs)
      .map(({ minMs, maxMs }) => ({ startMs: minMs, endMs: maxMs }));
  }

  /** The catalog, and the time before which samples are past retention. */
  async extent(): Promise<Pick<View, 'catalog' | 'horizonMs'>> {
    return this.#open();
  }

  /**
   * The partitions for which this store holds samples, as a bitmap of 8,192 bytes. A few may have no samples left. If a part cannot be
   * read, all partitions are included.
   */
  async heldPartitions(): Promise<Uint8Array> {
    const { catalog, snapshot } = await this.#open();
    const bitmap = new Uint8Array(partitionsBytes);
    for (const entry of catalog.parts) {
      const drops = this.#store.deletions(catalog).drops(entry.tombstoneSeq);
      try {
        for (const { partition, count } of this.#store.part(entry).digests()) {
          if (count !== 0 && !drops.has(partition)) addPartition(bitmap, partition);
        }
      } catch (error) {
        if (!isPartDamage(error)) throw error;
        bitmap.fill(0xff);
      }
    }
    for (const { headId, slot } of snapshot.generations) {
      const { index, reader } = this.#store.head(headId);
      for (const partition of reader.partitions(index.select([], { slots: [slot] }))) addPartition(bitmap, partition);
    }
    return bitmap;
  }

  /** Starts of the windows of `widthMs` in which parts or generations may have samples, ascending. */
  async windowStarts(widthMs: number): Promise<number[]> {
    const { catalog, snapshot, horizonMs } = await this.#open();
    const starts = new Set<number>();
    const add = (minMs: number, maxMs: number): void => {
      const first = Math.floor(Math.max(minMs, horizonMs) / widthMs);
      for (let window = first; window * widthMs <= maxMs; window++) starts.add(window * widthMs);
    };
    for (const { minTimeMs, maxTimeMs } of catalog.parts) add(minTimeMs, maxTimeMs);
    // An active generation may have grown since the snapshot, but newer samples are not part of it.
    for (const { minMs, maxMs } of snapshot.generations) if (minMs <= maxMs) add(minMs, maxMs);
    return [...starts].sort((a, b) => a - b);
  }

  /** For each part its positions, then for each generation its references. Only series with samples in the range. */
  #findMembers(
    matchers: readonly Matcher[],
    overlap: Overlap,
    control: ReadControl,
    range: TimeInterval,
  ): Uint32Array<ArrayBufferLike>[] {
    const members: Uint32Array<ArrayBufferLike>[] = [];
    for (const entry of overlap.parts) {
      control.check();
      members.push(this.#store.part(entry).select(matchers, range));
    }
    for (const generation of overlap.generations) {
      control.check();
      members.push(this.#store.head(generation.headId).index.select(matchers, headExtent([generation], range)));
    }
    return members;
  }

  /** The sources in the order of `members`: first parts, then generations. */
  async #sources(
    { snapshot, catalog }: View,
    deletions: Deletions,
    { parts, generations, witnesses }: Overlap & { readonly witnesses?: readonly (Part | undefined)[] },
    members: readonly Uint32Array<ArrayBufferLike>[],
    control: ReadControl,
  ): Promise<Source[]> {
    const sources: Source[] = parts.map((entry, i) => {
      const deleted = deletions.ofPart(entry);
      const damaged = this.#damaged;
      const onDamage = damaged && ((error: unknown) => damaged.add(entry, error));
      const doubt = catalog.doubts.find(({ id }) => id === entry.id);
      const options = { part: this.#store.part(entry), positions: members[i] as Uint32Array, deleted, doubt, onDamage };
      const witness = witnesses?.[i];
      return witness ? new WitnessedSource(options, witness) : new PartSource(options);
    });
    const deleted = deletions.ofHead;
    const ofHeads = generations.map((generation, i) => {
      const refs = members[parts.length + i] as Uint32Array<ArrayBuffer>;
      return this.#headSource(snapshot, generation, refs, deleted, control);
    });
    return [...sources, ...(await Promise.all(ofHeads))];
  }

  async #headSource(
    { snapshotId }: HeadSnapshot,
    { generation, headId, slot, active, minMs, maxMs }: GenerationView,
    refs: Uint32Array<ArrayBuffer>,
    deleted: DeletedIntervals,
    control: ReadControl,
  ): Promise<Source> {
    const { reader, index } = this.#store.head(headId);
    const range = { minMs, maxMs };
    if (!active) return new FrozenSource({ reader, index, refs, range, deleted }, slot);
    const outlines: Promise<Uint8Array<ArrayBuffer>>[] = [];
    for (let first = 0; first < refs.length; first += seriesPerFrame) {
      const some = refs.slice(first, first + seriesPerFrame);
      outlines.push(this.#outlines.ask({ snapshotId, generation, headId, refs: some }));
    }
    const frames: HeadFrame[] = [];
    for (const bytes of await Promise.all(outlines)) {
      control.addBytes(bytes.length);
      frames.push(reader.openFrame(bytes));
    }
    return new ActiveSource({ reader, index, refs, range, deleted }, frames);
  }

  async series(request: ReadLabelRequest, control: ReadControl): Promise<Labels[]> {
    const view = await this.#open();
    const shown = ofShown(view, request);
    return this.#readWhole(view, shown, (overlap) => this.#seriesOf(view, overlap, shown, control));
  }

  async #seriesOf(view: View, overlap: Overlap, request: ReadLabelRequest, control: ReadControl): Promise<Labels[]> {
    const found = new Found(labelSets, request.limit, control);
    for (const matchers of request.selectors.length > 0 ? request.selectors : [[]]) {
      for (const [i, selected] of this.#findMembers(matchers, overlap, control, request).entries()) {
        const members = await this.#inPartitions(request.partitions, overlap, i, selected);
        const lookedUp = this.#lookUp(view, overlap, i);
        // Only parts have their series in label order, so only there can the limit end the search early.
        let wanted = i < overlap.parts.length ? (request.limit ?? Infinity) : Infinity;
        for (const [place, member] of members.entries()) {
          if (wanted <= 0) break;
          if (place % seriesPerBreath === 0) {
            await this.#store.breathe();
            control.check();
          }
          if (lookedUp.isDeleted(member, request)) continue;
          wanted--;
          found.add(lookedUp.labels(member));
        }
      }
    }
    return found.sorted();
  }

  /** From the i-th list of `#findMembers`, the members in the given partitions. */
  async #inPartitions(
    bitmap: Uint8Array | undefined,
    { parts, generations }: Overlap,
    i: number,
    members: Uint32Array<ArrayBufferLike>,
  ): Promise<Uint32Array<ArrayBufferLike>> {
    if (!bitmap || bitmap.every((bits) => bits === 0xff)) return members;
    const entry = parts[i];
    if (entry && members.length * lookedUpFactor < entry.seriesCount) {
      const part = this.#store.part(entry);
      return members.filter((position) => holdsPartition(bitmap, partitionOf(part.fingerprint(position))));
    }
    if (entry) return membersOfBoth(members, await this.#store.positionsOf(entry, partitionsOfBitmap(bitmap)));
    const { headId } = generations[i - parts.length] as GenerationView;
    return refsInPartitions(this.#store.head(headId).reader, members, bitmap);
  }

  /** A lookup for the members of the i-th list of `#findMembers`. */
  #lookUp({ catalog }: View, { parts, generations }: Overlap, i: number): MemberLookup {
    const deletions = this.#store.deletions(catalog, this.#horizon);
    const entry = parts[i];
    if (entry) return lookUpInPart(this.#store.part(entry), deletions.ofPart(entry));
    const { headId, slot } = generations[i - parts.length] as GenerationView;
    return lookUpInHead(this.#store.head(headId), slot, deletions.ofHead);
  }

  labelNames(request: ReadLabelRequest, control: ReadControl): Promise<string[]> {
    return this.#gather(request, control, {
      ofPart: (shown, matchers) => shown.names(matchers),
      ofHead: ({ index }, extent) => index.labelNames(request.selectors, extent),
      ofSeries: (labels) => labels.entries().map(([name]) => name),
    });
  }

  labelValues(name: string, request: ReadLabelRequest, control: ReadControl): Promise<string[]> {
    return this.#gather(request, control, {
      ofPart: (shown, matchers) => shown.values(name, matchers, request.limit),
      ofHead: ({ index }, extent) => index.labelValues(name, request.selectors, extent),
      ofSeries: (labels) => labels.entries().flatMap(([own, value]) => (own === name ? value : [])),
    });
  }

  async #gather(request: ReadLabelRequest, control: ReadControl, from: LabelTexts): Promise<string[]> {
    const view = await this.#open();
    const shown = ofShown(view, request);
    return this.#readWhole(view, shown, (overlap) => this.#gatherOf(view, overlap, shown, control, from));
  }

  #gatherOf(
    { catalog }: View,
    { parts, generations }: Overlap,
    request: ReadLabelRequest,
    control: ReadControl,
    from: LabelTexts,
  ): string[] {
    const found = new Found(texts, request.limit, control);
    const deletions = this.#store.deletions(catalog, this.#horizon);
    for (const entry of parts) {
      control.check();
      const shown = new ShownLabels(this.#store.part(entry), entry, deletions, request);
      for (const matchers of request.selectors.length > 0 ? request.selectors : [undefined]) {
        for (const text of from.ofPart(shown, matchers)) found.add(text);
      }
    }
    const { latestMs } = this.#store.horizons(catalog, this.#horizon);
    const byHiding = Map.groupBy(generations, ({ minMs }) => Math.max(minMs, request.startMs) < latestMs);
    for (const [headId, ofHead] of Map.groupBy(byHiding.get(false) ?? [], (generation) => generation.headId)) {
      control.check();
      for (const text of from.ofHead(this.#store.head(headId), headExtent(ofHead, request))) found.add(text);
    }
    // Only after a backfill does a head have samples that retention by selector hides. Each series is then looked at.
    for (const generation of byHiding.get(true) ?? []) {
      const head = this.#store.head(generation.headId);
      const lookUp = lookUpInHead(head, generation.slot, deletions.ofHead);
      for (const matchers of request.selectors.length > 0 ? request.selectors : [[]]) {
        for (const ref of head.index.select(matchers, headExtent([generation], request))) {
          control.check();
          if (!lookUp.isDeleted(ref, request)) for (const text of from.ofSeries(lookUp.labels(ref))) found.add(text);
        }
      }
    }
    return found.sorted();
  }
}

const sourceNumbersOf = ({ parts, generations }: Overlap) => ({
  partIds: parts.map(({ id }) => id),
  oldestGeneration: Math.min(...generations.map(({ generation }) => generation)),
});

/**
 * Names the sources of a selection, and the range as far as it cuts parts. For a head, it has only the magnitude of the range's age. So a
 * rule keeps its key while time passes, and one that looks further back, and finds more series, has another.
 */
function selectionKey(request: ReadRequest, { parts, generations }: Overlap): string {
  const { startMs, endMs } = roundedRange(request);
  const ageOf = ({ maxMs }: GenerationView): number => Math.floor(Math.log2(1 + maxMs - request.startMs));
  return [
    parts.map(({ id, minTimeMs, maxTimeMs }) => `${id} ${Math.max(minTimeMs, startMs)} ${Math.min(maxTimeMs, endMs)}`),
    generations.map((each) => `${each.headId} ${each.generation} ${ageOf(each)}`),
    request.matchers,
  ].join(';');
}

/** The sources together hold at least this many different series. */
function longest(members: readonly Uint32Array<ArrayBufferLike>[]): number {
  return members.reduce((most, { length }) => Math.max(most, length), 0);
}

/** The request without the time that is past retention. */
function ofShown({ horizonMs }: View, request: ReadLabelRequest): ReadLabelRequest {
  return { ...request, startMs: Math.max(request.startMs, horizonMs) };
}

/** Selects the series of these generations, which all belong to one head. The range is left out if it covers all their samples. */
function headExtent(generations: readonly GenerationView[], range: TimeInterval): HeadExtent {
  const slots = generations.map(({ slot }) => slot);
  const isCut = ({ minMs, maxMs }: GenerationView): boolean => minMs < range.startMs || maxMs > range.endMs;
  return generations.some(isCut) ? { slots, startMs: range.startMs, endMs: range.endMs } : { slots };
}

/** Parts, then generations, each in the order of their first samples. */
function overlapping({ snapshot, catalog, horizonMs }: View, startMs: number, endMs: number): Overlap {
  const fromMs = Math.max(startMs, horizonMs);
  const parts = catalog.parts
    .filter(({ minTimeMs, maxTimeMs }) => minTimeMs <= endMs && maxTimeMs >= fromMs)
    .sort((a, b) => a.minTimeMs - b.minTimeMs || a.id - b.id);
  const generations = snapshot.generations
    // Samples that came after the snapshot need not be found.
    .filter(({ minMs, maxMs }) => minMs <= endMs && maxMs >= fromMs)
    .sort((a, b) => a.generation - b.generation);
  return { parts, generations };
}

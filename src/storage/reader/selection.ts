// Selects the series of a request: from the cache of lists, by mending a list there, or from the indexes of parts and heads.
// It decodes no labels (list-labels.ts).
//
// A damaged part can be left out only while the query selects. So each selection reads the blocks that hold its labels.
import { minuteMs } from '../../base/index.ts';
import { type Matcher, TimestampKeys, withColumns } from '../../model/index.ts';
import { selectedBytes } from '../label-memory.ts';
import type { GenerationView } from '../protocol.ts';
import { fingerprintBytes, ListLabels } from './list-labels.ts';
import { isCurrent, mendList } from './list-mending.ts';
import { type MergedSeries, SelectionReader } from './merged-series.ts';
import { membersWithin, roundedRange } from './part-members.ts';
import type { PartitionFilter } from './partition-filter.ts';
import { PortableSelection } from './portable-series.ts';
import type { CachedList } from './series-list-cache.ts';
import { lastIndexOf, lastSourceOf, type SeriesPlaces, uniteSeries } from './series-list.ts';
import type { SourceOpener } from './source-opener.ts';
import type { Source } from './sources.ts';
import type { Overlap, Search } from './view.ts';

/** In so short a range, to find the series with equal timestamps costs more than it saves. */
const unkeyedMsMax = 15 * minuteMs;

export interface ReadRequest {
  readonly matchers: readonly Matcher[];
  readonly startMs: number;
  readonly endMs: number;
}

export async function selectSeries(
  search: Search,
  request: ReadRequest,
  filter: PartitionFilter | undefined,
  opener: SourceOpener,
): Promise<{ series: MergedSeries[] }> {
  const { store, view, parts, generations, control, check } = search;
  const { startMs } = roundedRange(request);
  const inHeads = generations.map(({ headId, slot }) =>
    store.head(headId).index.selectUnended(request.matchers, slot, startMs, check),
  );
  if (parts.length === 0 && longest(inHeads) === 0) return { series: [] };
  const key = selectionKey(request, search, filter);
  const cached = store.lists.get(key);
  const current = cached && isCurrent(cached, inHeads) ? cached : undefined;
  const mended = cached && !current ? mendList(search, cached, inHeads, filter) : undefined;
  const known = current ?? mended;
  if (current?.places.placeSource.length === 0) return { series: [] };
  if (known) control.addBytes(selectedBytes * countOf(known.places));
  const members = known?.members ?? (await orderedMembers(search, request, inHeads, filter));
  const sources = await opener.open(view, store.deletions(view.catalog, 'none'), search, members, control);
  check();
  const { places, probes } =
    cached && known
      ? { places: known.places, probes: probeLabels(search, cached.probes) }
      : unite(search, sources, members);
  const readBefore = cached && mended && store.lists.labelsOf(cached);
  const list = current ?? store.lists.add(key, { members, inHeads, places, probes, ...sourceNumbersOf(search) });
  const labels = new ListLabels({ cache: store.lists, list, matchers: request.matchers, sources, control });
  if (cached && mended) labels.inherit(cached.known, readBefore, mended.origins);
  return { series: seriesOf(search, request, sources, list, labels) };
}

/** For each part and each generation, the series in label order. Counts the memory of the longest list. */
async function orderedMembers(
  { store, parts, generations, control, check }: Search,
  request: ReadRequest,
  inHeads: readonly Uint32Array[],
  filter: PartitionFilter | undefined,
): Promise<Uint32Array[]> {
  const members: Uint32Array[] = [];
  for (const entry of parts) {
    const positions = membersWithin(store.part(entry), request.matchers, roundedRange(request), check);
    members.push(filter && positions.length > 0 ? await filter.ofPart(store, entry, positions, check) : positions);
  }
  const heads = generations.map(({ headId }, i) => {
    const { reader } = store.head(headId);
    const all = inHeads[i] as Uint32Array;
    return { reader, refs: filter?.ofHead(reader, all) ?? all };
  });
  // The result has at least this many series. A query that is too large can therefore fail before anything is sorted or read.
  control.addBytes(selectedBytes * longest([...members, ...heads.map(({ refs }) => refs)]));
  for (const { reader, refs } of heads) members.push(reader.inLabelOrder(refs, check));
  return members;
}

/** Counts the memory of the series that the longest list lacks. */
function unite(
  search: Search,
  sources: readonly Source[],
  members: readonly Uint32Array[],
): Pick<CachedList, 'places' | 'probes'> {
  const places = uniteSeries(sources, search.check);
  const count = countOf(places);
  search.control.addBytes(selectedBytes * (count - longest(members)));
  // Each series has only one source.
  if (count === places.placeSource.length) return { places, probes: probeLabels(search, members) };
  const positions = search.parts.map((): number[] => []);
  for (let series = 0; series < count; series++) {
    const source = lastSourceOf(places, series);
    positions[source]?.push(members[source]?.[lastIndexOf(places, series)] as number);
  }
  return { places, probes: probeLabels(search, positions) };
}

/** Throws PART_CORRUPT. */
function probeLabels({ store, parts, check }: Search, byPart: readonly ArrayLike<number>[]): CachedList['probes'] {
  return parts.map((entry, i) => {
    const positions = byPart[i] as ArrayLike<number>;
    return positions.length > 0 ? store.part(entry).labelIndex.probeLabels(positions, check) : [];
  });
}

function seriesOf(
  search: Search,
  { startMs, endMs }: ReadRequest,
  sources: readonly Source[],
  { places, facts }: CachedList,
  labels: ListLabels,
): MergedSeries[] {
  const { store, view, horizon, parts } = search;
  const range = { startMs, endMs };
  const hasKeys = endMs - startMs > unkeyedMsMax;
  // A helper would wait for the bucket.
  const isLocal = parts.every((entry) => !store.part(entry).meta.moved);
  // The horizon of a series is looked up once, and not for each part as its deletes are.
  const horizons = store.horizons(view.catalog, horizon);
  const reader = new SelectionReader({
    sources,
    places,
    range,
    fingerprintOf: (series) =>
      new Uint8Array(labels.fingerprints().buffer, fingerprintBytes * series, fingerprintBytes),
    portable: isLocal ? new PortableSelection(search, { sources, places, range, hasKeys }) : undefined,
    keys: hasKeys ? new TimestampKeys() : undefined,
    horizonMsOf: startMs < horizons.latestMs ? (series) => horizons.of(labels.of(series)) : undefined,
  });
  return withColumns(reader.series(labels), labels, facts);
}

const countOf = ({ firstPlace }: SeriesPlaces): number => firstPlace.length - 1;

export const sourceNumbersOf = ({ parts, generations }: Overlap) => ({
  partIds: parts.map(({ id }) => id),
  oldestGeneration: Math.min(...generations.map(({ generation }) => generation)),
});

/**
 * Names the sources of a selection, and the range as far as it cuts parts. For a head, it has only the magnitude of the range's age. So a
 * rule keeps its key while time passes, and one that looks further back, and finds more series, has another.
 */
function selectionKey(
  request: ReadRequest,
  { parts, generations }: Overlap,
  filter: PartitionFilter | undefined,
): string {
  const { startMs, endMs } = roundedRange(request);
  const ageOf = ({ maxMs }: GenerationView): number => Math.floor(Math.log2(1 + maxMs - request.startMs));
  return [
    parts.map(({ id, minTimeMs, maxTimeMs }) => `${id} ${Math.max(minTimeMs, startMs)} ${Math.min(maxTimeMs, endMs)}`),
    generations.map((each) => `${each.headId} ${each.generation} ${ageOf(each)}`),
    filter?.id,
    request.matchers,
  ].join(';');
}

/** The sources together hold at least this many different series. */
function longest(members: readonly Uint32Array<ArrayBufferLike>[]): number {
  return members.reduce((most, { length }) => Math.max(most, length), 0);
}

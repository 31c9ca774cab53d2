// Packs some series of a selection, so that another thread reads exactly the same samples without selecting. The other thread pins the
// sources by a snapshot of its own, which must have the same catalog and all generations of the selection. Of an active generation it reads
// only what the selection's outlines show.
//
// packed  {bytes of the description, the description as JSON, padded to a word, series}
// series  {places count, places}
// place   {source, member, words of the outline, outline}
import { noCheck, present, TimbalaError, utf8Text } from '../../base/index.ts';
import { type Labels, TimestampKeys } from '../../model/index.ts';
import { frameOfOutlines, outlineWordsMax } from '../../wasm/index.ts';
import type { TimeInterval } from '../part/index.ts';
import type { GenerationView } from '../protocol.ts';
import type { HorizonKind } from '../retention/horizons.ts';
import { type MergedSeries, SelectionReader } from './merged-series.ts';
import type { OpenStore } from './open-store.ts';
import { lastIndexOf, lastSourceOf, type SeriesPlaces } from './series-list.ts';
import { ActiveSource, FrozenSource, PartSource, seriesPerFrame, type Source } from './sources.ts';
import type { Search, View } from './view.ts';

interface Description {
  readonly catalogVersion: number;
  readonly horizon: HorizonKind;
  readonly range: TimeInterval;
  readonly hasKeys: boolean;
  readonly partIds: readonly number[];
  readonly generations: readonly GenerationView[];
}

const placeHeaderWords = 3;

export class PortableSelection {
  readonly #describe: () => Description;
  readonly #sources: readonly Source[];
  readonly #places: SeriesPlaces;
  #description: Uint8Array | undefined;

  constructor(
    { view, horizon, parts, generations }: Search,
    {
      sources,
      places,
      range,
      hasKeys,
    }: { sources: readonly Source[]; places: SeriesPlaces } & Pick<Description, 'range' | 'hasKeys'>,
  ) {
    const catalogVersion = view.catalog.version;
    this.#describe = () => ({
      catalogVersion,
      horizon,
      range,
      hasKeys,
      partIds: parts.map(({ id }) => id),
      generations,
    });
    this.#sources = sources;
    this.#places = places;
  }

  /** Writes as many of the series as fit, from the first on. */
  pack(indexes: readonly number[], into: Uint32Array): { seriesCount: number; wordsCount: number } {
    const description = (this.#description ??= new TextEncoder().encode(JSON.stringify(this.#describe())));
    const { firstPlace, placeSource, placeIndex } = this.#places;
    let at = 1 + Math.ceil(description.length / 4);
    if (at > into.length) return { seriesCount: 0, wordsCount: 0 };
    into[0] = description.length;
    new Uint8Array(into.buffer, into.byteOffset + 4).set(description);
    let seriesCount = 0;
    for (; seriesCount < Math.min(indexes.length, seriesPerFrame); seriesCount++) {
      const series = indexes[seriesCount] as number;
      const first = firstPlace[series] as number;
      const end = firstPlace[series + 1] as number;
      if (at + 1 + (end - first) * (placeHeaderWords + outlineWordsMax) > into.length) break;
      into[at++] = end - first;
      for (let place = first; place < end; place++) {
        const number = placeSource[place] as number;
        const index = placeIndex[place] as number;
        const source = this.#sources[number] as Source;
        const outlineWords = source.copyOutline?.(index, into, at + placeHeaderWords) ?? 0;
        into[at] = number;
        into[at + 1] = source.members[index] as number;
        into[at + 2] = outlineWords;
        at += placeHeaderWords + outlineWords;
      }
    }
    return { seriesCount, wordsCount: at };
  }
}

/** The series of one source among the packed ones. */
interface Gathered {
  readonly members: number[];
  /** For each, the start and the end of its outline. */
  readonly bounds: number[];
}

/** Throws SNAPSHOT_DIFFERS, and PART_CORRUPT. So do reads of the series: damage is left to the thread that can tell the client of it. */
export function unpackSeries(store: OpenStore, view: View, words: Uint32Array): MergedSeries[] {
  const bytesCount = words[0] as number;
  const description = JSON.parse(
    utf8Text(new Uint8Array(words.buffer, words.byteOffset + 4, bytesCount)),
  ) as Description;
  const { partIds, generations, range, horizon, hasKeys } = description;
  const gathered = [...partIds, ...generations].map((): Gathered => ({ members: [], bounds: [] }));
  const firstPlace: number[] = [0];
  const placeSource: number[] = [];
  const placeIndex: number[] = [];
  for (let at = 1 + Math.ceil(bytesCount / 4); at < words.length; firstPlace.push(placeSource.length)) {
    for (let left = words[at++] as number; left > 0; left--) {
      const { members, bounds } = gathered[words[at] as number] as Gathered;
      placeSource.push(words[at] as number);
      placeIndex.push(members.push(words[at + 1] as number) - 1);
      bounds.push(at + placeHeaderWords, (at += placeHeaderWords + (words[at + 2] as number)));
    }
  }
  const places = {
    firstPlace: new Uint32Array(firstPlace),
    placeSource: new Uint32Array(placeSource),
    placeIndex: new Uint32Array(placeIndex),
  };
  const sources = openSources(store, view, description, gathered, words);
  const sourceOf = (series: number): Source => sources[lastSourceOf(places, series)] as Source;
  const labelsOf = (series: number): Labels => sourceOf(series).labels(lastIndexOf(places, series));
  const horizons = store.horizons(view.catalog, horizon);
  return new SelectionReader({
    sources,
    places,
    range,
    fingerprintOf: (series) => sourceOf(series).fingerprint(lastIndexOf(places, series)),
    keys: hasKeys ? new TimestampKeys() : undefined,
    horizonMsOf: range.startMs < horizons.latestMs ? (series) => horizons.of(labelsOf(series)) : undefined,
  }).series({ of: labelsOf, bytesOf: (series) => sourceOf(series).labelBytes(lastIndexOf(places, series)) });
}

function openSources(
  store: OpenStore,
  { catalog, snapshot }: View,
  { catalogVersion, partIds, generations }: Description,
  gathered: readonly Gathered[],
  words: Uint32Array,
): Source[] {
  const isPinned = ({ generation, headId, slot }: GenerationView): boolean =>
    snapshot.generations.some((own) => own.generation === generation && own.headId === headId && own.slot === slot);
  if (catalog.version !== catalogVersion || !generations.every(isPinned))
    throw new TimbalaError('SNAPSHOT_DIFFERS', 'the storage has changed since the series were selected');
  const deletions = store.deletions(catalog, 'none');
  const parts = partIds.map((partId, i) => {
    const entry = present(
      catalog.parts.find(({ id }) => id === partId),
      'a part of the catalog',
    );
    const doubt = catalog.doubts.find(({ id }) => id === partId);
    const positions = new Uint32Array((gathered[i] as Gathered).members);
    return new PartSource({
      part: store.part(entry),
      positions,
      deleted: deletions.ofPart(entry),
      doubt,
      onDamage: undefined,
      check: noCheck,
    });
  });
  const heads = generations.map((generation, i) => {
    const { members, bounds } = gathered[partIds.length + i] as Gathered;
    const { reader, index } = store.head(generation.headId);
    const options = { reader, index, refs: new Uint32Array(members), range: generation, deleted: deletions.ofHead };
    if (!generation.active) return new FrozenSource(options, generation.slot);
    return new ActiveSource(options, [reader.openFrame(frameOfOutlines(generation.slot, words, bounds))]);
  });
  return [...parts, ...heads];
}

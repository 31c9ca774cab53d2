// Mends a cached list after some series have joined or left the heads, as when a pod is replaced. It finds the place of each new series by
// binary search, and copies all others. So it compares no labels of the series that stay, and their columns can be taken over.
//
// The result is the list that series-list.ts would make of the same sources.
import { throttled } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { compareLabelBytes } from '../index/label-rows.ts';
import type { GenerationView } from '../protocol.ts';
import type { PartitionFilter } from './partition-filter.ts';
import type { StoredList } from './series-list-cache.ts';
import { lastIndexOf, lastSourceOf, type SeriesPlaces } from './series-list.ts';
import type { Search } from './view.ts';

/** The search for one new series costs as much as to sort several. */
const joinedFractionMax = 1 / 4;

export interface MendedList extends Pick<StoredList, 'places' | 'members'> {
  /** By series: its index in the outdated list, or -1. */
  readonly origins: Int32Array;
}

/** A series that a head has gained. */
interface Newcomer {
  readonly source: number;
  readonly ref: number;
  readonly labelBytes: Uint8Array;
  /** The first series of the outdated list that does not sort before it. */
  readonly at: number;
  /** True if that is the same series, in another source. */
  readonly isListed: boolean;
}

const bytesOf = (refs: Uint32Array): Uint8Array => new Uint8Array(refs.buffer, refs.byteOffset, refs.byteLength);

export function isCurrent(list: StoredList, inHeads: readonly Uint32Array[]): boolean {
  return list.inHeads.every((refs, i) => Buffer.compare(bytesOf(refs), bytesOf(inHeads[i] as Uint32Array)) === 0);
}

/** `inHeads`: as in the list, but of now. Undefined if a new list is better. Throws PART_CORRUPT. */
export function mendList(
  search: Search,
  list: StoredList,
  inHeads: readonly Uint32Array[],
  filter: PartitionFilter | undefined,
): MendedList | undefined {
  const { store, parts, generations, check } = search;
  const changes = inHeads.map((refs, i) => difference(list.inHeads[i] as Uint32Array, refs));
  const joinedCount = changes.reduce((sum, { joined }) => sum + joined.length, 0);
  if (joinedCount > 1 + joinedFractionMax * list.places.placeSource.length) return undefined;
  const tick = throttled(check);
  const newcomers = changes.flatMap(({ joined }, i) => {
    const { reader } = store.head((generations[i] as GenerationView).headId);
    return Array.from(filter?.ofHead(reader, joined) ?? joined, (ref): Newcomer => {
      tick();
      const labelBytes = reader.labelBytes(ref);
      return { source: parts.length + i, ref, labelBytes, ...locate(search, list, labelBytes) };
    });
  });
  newcomers.sort((a, b) => a.at - b.at || compareLabelBytes(a.labelBytes, b.labelBytes) || a.source - b.source);
  return rebuilt(list, newcomers, [...parts.map(() => undefined), ...changes.map(({ left }) => left)]);
}

/** Both are ascending. */
function difference(before: Uint32Array, now: Uint32Array): { joined: Uint32Array; left: ReadonlySet<number> } {
  const joined = [] as number[];
  const left = new Set<number>();
  let next = 0;
  for (const ref of now) {
    while (next < before.length && (before[next] as number) < ref) left.add(before[next++] as number);
    if (next < before.length && before[next] === ref) next++;
    else joined.push(ref);
  }
  for (const ref of before.subarray(next)) left.add(ref);
  return { joined: Uint32Array.from(joined), left };
}

function locate(
  { store, parts, generations }: Search,
  { places, members }: StoredList,
  labelBytes: Uint8Array,
): Pick<Newcomer, 'at' | 'isListed'> {
  let low = 0;
  for (let high = places.firstPlace.length - 1; low < high;) {
    const middle = (low + high) >>> 1;
    const source = lastSourceOf(places, middle);
    const member = members[source]?.[lastIndexOf(places, middle)] as number;
    const listed =
      source < parts.length
        ? store.part(parts[source] as PartEntry).labelView(member)
        : store.head((generations[source - parts.length] as GenerationView).headId).reader.identity(member).labelBytes;
    const order = compareLabelBytes(listed, labelBytes);
    if (order === 0) return { at: middle, isListed: true };
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return { at: low, isListed: false };
}

/** `left`: by source, the references that it has lost; undefined for a part. */
function rebuilt(
  { places, members }: StoredList,
  newcomers: readonly Newcomer[],
  left: readonly (ReadonlySet<number> | undefined)[],
): MendedList | undefined {
  const { firstPlace, placeSource, placeIndex } = places;
  const count = firstPlace.length - 1;
  const builder = new ListBuilder(places, members, newcomers);
  for (let series = 0, next = 0; series <= count; series++) {
    while (newcomers[next]?.at === series && !newcomers[next]?.isListed) {
      const { source, ref, labelBytes } = newcomers[next++] as Newcomer;
      builder.addPlace(source, ref);
      const following = newcomers[next];
      if (!following || compareLabelBytes(following.labelBytes, labelBytes) !== 0) builder.endSeries(-1);
    }
    if (series === count) break;
    let hasLeft = false;
    for (let place = firstPlace[series] as number; place < (firstPlace[series + 1] as number); place++) {
      const source = placeSource[place] as number;
      const member = (members[source] as Uint32Array)[placeIndex[place] as number] as number;
      if (left[source]?.has(member)) hasLeft = true;
      else builder.addPlace(source, member);
    }
    for (let each = newcomers[next]; each?.at === series; each = newcomers[++next])
      builder.addPlace(each.source, each.ref);
    const lastSource = builder.endSeries(series);
    // Its labels would now be read in a part, whose blocks the probes of the list may not cover.
    if (hasLeft && lastSource !== undefined && !left[lastSource]) return undefined;
  }
  return builder.finish();
}

class ListBuilder {
  readonly #places: SeriesPlaces;
  readonly #origins: Int32Array;
  readonly #members: readonly Uint32Array[];
  readonly #membersCounts: Uint32Array;
  #placesCount = 0;
  #seriesCount = 0;

  constructor(
    { firstPlace, placeSource }: SeriesPlaces,
    members: StoredList['members'],
    newcomers: readonly Newcomer[],
  ) {
    const placesMax = placeSource.length + newcomers.length;
    this.#places = {
      firstPlace: new Uint32Array(firstPlace.length + newcomers.length),
      placeSource: new Uint32Array(placesMax),
      placeIndex: new Uint32Array(placesMax),
    };
    this.#origins = new Int32Array(firstPlace.length + newcomers.length);
    const lengths = members.map(({ length }) => length);
    for (const { source } of newcomers) lengths[source] = (lengths[source] as number) + 1;
    this.#members = lengths.map((length) => new Uint32Array(length));
    this.#membersCounts = new Uint32Array(members.length);
  }

  /** Keeps the places of the current series in the order of their sources. */
  addPlace(source: number, member: number): void {
    const { firstPlace, placeSource, placeIndex } = this.#places;
    const index = this.#membersCounts[source] as number;
    this.#membersCounts[source] = index + 1;
    (this.#members[source] as Uint32Array)[index] = member;
    let place = this.#placesCount++;
    for (; place > (firstPlace[this.#seriesCount] as number) && (placeSource[place - 1] as number) > source; place--) {
      placeSource[place] = placeSource[place - 1] as number;
      placeIndex[place] = placeIndex[place - 1] as number;
    }
    placeSource[place] = source;
    placeIndex[place] = index;
  }

  /** Returns its last source. Undefined: it has no place, and is left out. */
  endSeries(origin: number): number | undefined {
    const { firstPlace, placeSource } = this.#places;
    if (firstPlace[this.#seriesCount] === this.#placesCount) return undefined;
    this.#origins[this.#seriesCount] = origin;
    firstPlace[++this.#seriesCount] = this.#placesCount;
    return placeSource[this.#placesCount - 1];
  }

  finish(): MendedList {
    const { firstPlace, placeSource, placeIndex } = this.#places;
    return {
      places: {
        firstPlace: firstPlace.subarray(0, this.#seriesCount + 1),
        placeSource: placeSource.subarray(0, this.#placesCount),
        placeIndex: placeIndex.subarray(0, this.#placesCount),
      },
      members: this.#members.map((all, source) => all.subarray(0, this.#membersCounts[source])),
      origins: this.#origins.subarray(0, this.#seriesCount),
    };
  }
}

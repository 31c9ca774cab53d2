// Merges the series of several sources into one list: one entry for each label set, in label order, with its places in the sources. The
// list depends on labels only. It can therefore be reused while the sources hold the same series.
import { compareBytes } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';

/** For each series, the sources that hold it and its index in each. */
export interface SeriesPlaces {
  /** The places of series i are firstPlace[i] ≤ p < firstPlace[i + 1], in the order of the sources. */
  readonly firstPlace: Uint32Array;
  /** For each place, the source and the series' index in it. */
  readonly placeSource: Uint32Array;
  readonly placeIndex: Uint32Array;
}

export interface SeriesList extends SeriesPlaces {
  /** Sorted by Labels.compare, without duplicates. */
  readonly labels: readonly Labels[];
}

export interface FingerprintList extends SeriesPlaces {
  /** 16 bytes each, without duplicates, in order of first appearance. */
  readonly fingerprints: readonly Uint8Array[];
}

interface LabelledSource {
  readonly seriesCount: number;
  /** In strictly ascending order. */
  labels(index: number): Labels;
}

/** `onDistinct` is called for each label set of the list when it is first found. It may throw to end the search. */
export function uniteSeries(
  sources: readonly LabelledSource[],
  onDistinct: (labels: Labels) => void = () => undefined,
): SeriesList {
  /** The label sets in order of first appearance; `order` has their indexes in label order. */
  const distinct: Labels[] = [];
  const take = (labels: Labels): number => {
    onDistinct(labels);
    return distinct.push(labels) - 1;
  };
  let order: number[] = [];
  const numbers: Uint32Array[] = [];
  for (const source of sources) {
    const ofSource = new Uint32Array(source.seriesCount);
    order = mergeIn(source, { distinct, order, take }, ofSource);
    numbers.push(ofSource);
  }
  const rank = new Uint32Array(distinct.length);
  for (const [place, number] of order.entries()) rank[number] = place;
  return { labels: order.map((number) => distinct[number] as Labels), ...arrange(rank, numbers) };
}

interface FingerprintedSource {
  readonly seriesCount: number;
  /** No two fingerprints of a source are equal. */
  fingerprint(index: number): Uint8Array;
}

/** Does the same with fingerprints, without reading labels. */
export function uniteFingerprints(sources: readonly FingerprintedSource[]): FingerprintList {
  const fingerprints: Uint8Array[] = [];
  const numberOf = new Map<number, number>();
  const numbers = sources.map((source) => {
    const ofSource = new Uint32Array(source.seriesCount);
    for (let i = 0; i < ofSource.length; i++) {
      const fingerprint = source.fingerprint(i);
      let key = shortKey(fingerprint);
      let number = numberOf.get(key);
      // If another fingerprint has this key, the next free one is used.
      while (number !== undefined && compareBytes(fingerprints[number] as Uint8Array, fingerprint) !== 0)
        number = numberOf.get(++key);
      if (number === undefined) {
        number = fingerprints.push(fingerprint) - 1;
        numberOf.set(key, number);
      }
      ofSource[i] = number;
    }
    return ofSource;
  });
  const rank = Uint32Array.from({ length: fingerprints.length }, (_, number) => number);
  return { fingerprints, ...arrange(rank, numbers) };
}

/** 30 bits of a fingerprint, apart from those of its partition. A map finds such numbers much faster than strings. */
function shortKey(fingerprint: Uint8Array): number {
  let key = 0;
  for (let i = 8; i < 12; i++) key = (key << 8) | (fingerprint[i] as number);
  return key >>> 2;
}

interface Found {
  readonly distinct: readonly Labels[];
  readonly order: readonly number[];
  /** Adds a label set to `distinct` and returns its index. */
  take(labels: Labels): number;
}

/** Merges the source into the present order. Returns the new order. */
function mergeIn(source: LabelledSource, { distinct, order, take }: Found, ofSource: Uint32Array): number[] {
  const merged: number[] = [];
  let next = 0;
  for (let index = 0; index < source.seriesCount; index++) {
    const labels = source.labels(index);
    let comparison = 1;
    while (next < order.length) {
      comparison = Labels.compare(distinct[order[next] as number] as Labels, labels);
      if (comparison >= 0) break;
      merged.push(order[next++] as number);
    }
    const isKnown = next < order.length && comparison === 0;
    const number = isKnown ? (order[next++] as number) : take(labels);
    merged.push(number);
    ofSource[index] = number;
  }
  while (next < order.length) merged.push(order[next++] as number);
  return merged;
}

/** Turns the number of each source's series into a list of places for each series. `rank` is the position in the list for each number. */
function arrange(rank: Uint32Array, numbers: readonly Uint32Array[]): SeriesPlaces {
  const firstPlace = new Uint32Array(rank.length + 1);
  for (const ofSource of numbers) {
    for (const number of ofSource) {
      const after = (rank[number] as number) + 1;
      firstPlace[after] = (firstPlace[after] as number) + 1;
    }
  }
  for (let i = 1; i < firstPlace.length; i++) firstPlace[i] = (firstPlace[i] as number) + (firstPlace[i - 1] as number);
  const placesCount = firstPlace[rank.length] as number;
  const placeSource = new Uint32Array(placesCount);
  const placeIndex = new Uint32Array(placesCount);
  const next = firstPlace.slice();
  for (const [s, ofSource] of numbers.entries()) {
    for (let i = 0; i < ofSource.length; i++) {
      const series = rank[ofSource[i] as number] as number;
      const place = next[series] as number;
      next[series] = place + 1;
      placeSource[place] = s;
      placeIndex[place] = i;
    }
  }
  return { firstPlace, placeSource, placeIndex };
}

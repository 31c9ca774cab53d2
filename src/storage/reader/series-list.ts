// Merges the series of several sources into one list: one entry for each label set, in label order, with its places in the sources. The
// list depends on labels only. It can therefore be reused while the sources hold the same series.
import { type Check, compareBytes, throttled } from '../../base/index.ts';
import { compareLabelBytes } from '../index/label-rows.ts';

/** For each series, the sources that hold it and its index in each. */
export interface SeriesPlaces {
  /** The places of series i are firstPlace[i] ≤ p < firstPlace[i + 1], in the order of the sources. */
  readonly firstPlace: Uint32Array;
  /** For each place, the source and the series' index in it. */
  readonly placeSource: Uint32Array;
  readonly placeIndex: Uint32Array;
}

/** The number of the source in which the labels of a series are read. */
export const lastSourceOf = ({ firstPlace, placeSource }: SeriesPlaces, series: number): number =>
  placeSource[(firstPlace[series + 1] as number) - 1] as number;

/** The index of the series in that source. */
export const lastIndexOf = ({ firstPlace, placeIndex }: SeriesPlaces, series: number): number =>
  placeIndex[(firstPlace[series + 1] as number) - 1] as number;

export interface FingerprintList extends SeriesPlaces {
  /** 16 bytes each, without duplicates, in order of first appearance. */
  readonly fingerprints: readonly Uint8Array[];
}

interface LabelledSource {
  readonly seriesCount: number;
  /** Canonical bytes, valid until the next call. The labels are in strictly ascending order. */
  labelView(index: number): Uint8Array;
}

/** The sources whose next series has these labels, ascending. */
interface Waiting {
  readonly labels: Uint8Array;
  readonly sources: number[];
}

/** Decodes no labels. If only one source has series, it reads none either. */
export function uniteSeries(sources: readonly LabelledSource[], check: Check): SeriesPlaces {
  const placesCount = sources.reduce((sum, { seriesCount }) => sum + seriesCount, 0);
  const firstPlace = new Uint32Array(placesCount + 1);
  const placeSource = new Uint32Array(placesCount);
  const only = sources.findIndex(({ seriesCount }) => seriesCount === placesCount);
  if (only >= 0) {
    for (let index = 0; index <= placesCount; index++) firstPlace[index] = index;
    return { firstPlace, placeSource: placeSource.fill(only), placeIndex: firstPlace.subarray(0, placesCount) };
  }
  const placeIndex = new Uint32Array(placesCount);
  const tick = throttled(check);
  const nextIndex = new Uint32Array(sources.length);
  const waiting: Waiting[] = [];
  const readNext = (number: number): void => {
    const source = sources[number] as LabelledSource;
    const index = nextIndex[number] as number;
    if (index < source.seriesCount) addWaiting(waiting, source.labelView(index), number);
  };
  for (const number of sources.keys()) readNext(number);
  let place = 0;
  let count = 0;
  for (let lowest = waiting.pop(); lowest; lowest = waiting.pop()) {
    for (const number of lowest.sources) {
      tick();
      const index = nextIndex[number] as number;
      placeSource[place] = number;
      placeIndex[place++] = index;
      nextIndex[number] = index + 1;
      readNext(number);
    }
    firstPlace[++count] = place;
  }
  return { firstPlace: firstPlace.slice(0, count + 1), placeSource, placeIndex };
}

/**
 * `waiting` is in descending order. Sources with equal labels share an entry. So a series costs one comparison if all sources have the same
 * series, as parts in a row do, and few if none has those of another.
 */
function addWaiting(waiting: Waiting[], labels: Uint8Array, source: number): void {
  let low = 0;
  for (let high = waiting.length; low < high;) {
    const middle = (low + high) >>> 1;
    const other = waiting[middle] as Waiting;
    const order = compareLabelBytes(other.labels, labels);
    if (order === 0) return insertAt(other.sources, other.sources.findLastIndex((each) => each < source) + 1, source);
    if (order > 0) low = middle + 1;
    else high = middle;
  }
  insertAt(waiting, low, { labels, sources: [source] });
}

/** Several times as fast as `splice` for short lists. */
function insertAt<Item>(list: Item[], index: number, item: Item): void {
  for (let i = list.push(item) - 1; i > index; i--) list[i] = list[i - 1] as Item;
  list[index] = item;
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
  return { fingerprints, ...arrange(fingerprints.length, numbers) };
}

/** 30 bits of a fingerprint, apart from those of its partition. A map finds such numbers much faster than strings. */
function shortKey(fingerprint: Uint8Array): number {
  let key = 0;
  for (let i = 8; i < 12; i++) key = (key << 8) | (fingerprint[i] as number);
  return key >>> 2;
}

/** Turns the number of each source's series into a list of places for each series. */
function arrange(seriesCount: number, numbers: readonly Uint32Array[]): SeriesPlaces {
  const firstPlace = new Uint32Array(seriesCount + 1);
  for (const ofSource of numbers) {
    for (const series of ofSource) firstPlace[series + 1] = (firstPlace[series + 1] as number) + 1;
  }
  for (let i = 1; i < firstPlace.length; i++) firstPlace[i] = (firstPlace[i] as number) + (firstPlace[i - 1] as number);
  const placesCount = firstPlace[seriesCount] as number;
  const placeSource = new Uint32Array(placesCount);
  const placeIndex = new Uint32Array(placesCount);
  const next = firstPlace.slice();
  for (const [s, ofSource] of numbers.entries()) {
    for (let i = 0; i < ofSource.length; i++) {
      const series = ofSource[i] as number;
      const place = next[series] as number;
      next[series] = place + 1;
      placeSource[place] = s;
      placeIndex[place] = i;
    }
  }
  return { firstPlace, placeSource, placeIndex };
}

// Keeps lists of series between queries. Dashboards ask for the same series again and again, and to find and sort them costs more than to
// read a short range. The key of a list names its sources, so only new or resumed series in the head can outdate it. The least recently
// used lists are removed when they take too much memory.
import { LRUCache } from 'lru-cache';
import type { SeriesList } from './series-list.ts';

/** A list, and what is needed to read its series again. */
export interface CachedSelection {
  readonly list: SeriesList;
  /** For each source, the positions in the part or the references in the head, in the order of their labels. */
  readonly members: readonly Uint32Array<ArrayBufferLike>[];
  /** Memory that the labels in the list take. */
  readonly labelsBytes: number;
}

/** Memory of a list without series. */
const emptyBytes = 1024;
/** Memory for the place of a series in one source. */
const placeBytes = 16;

export class SeriesListCache {
  readonly #cache: LRUCache<string, CachedSelection>;

  /** `bytesMax` limits all lists together. A larger list is not kept. */
  constructor(bytesMax: number) {
    this.#cache = new LRUCache({
      maxSize: bytesMax,
      sizeCalculation: ({ list, labelsBytes }) => emptyBytes + labelsBytes + placeBytes * list.placeSource.length,
    });
  }

  /**
   * `inHeads`: the members in the last sources, as they are now. Most servers get new series all the time, but few of them belong to a
   * given panel. Members only grow, so their counts show whether the list is complete.
   */
  get(key: string, inHeads: readonly Uint32Array[]): CachedSelection | undefined {
    const cached = this.#cache.get(key);
    return inHeads.every(({ length }, i) => length === cached?.members.at(i - inHeads.length)?.length)
      ? cached
      : undefined;
  }

  set(key: string, selection: CachedSelection): void {
    this.#cache.set(key, selection);
  }
}

// Keeps lists of series between queries. Rules and dashboards ask for the same series again and again, and to find and sort them costs more
// than to read a short range. The key of a list names its sources, and it is used again only if the heads give the same references.
//
// Labels take twenty times the memory of a list, and a query that finds its facts (model/list-facts.ts) does not read them. So they have a
// cache of their own, which drops them first.
import { LRUCache } from 'lru-cache';
import { type Labels, ListFacts } from '../../model/index.ts';
import type { SeriesPlaces } from './series-list.ts';

/** What is needed to read the series of a list again. */
interface FoundList {
  readonly places: SeriesPlaces;
  /** For each source, the positions in the part or the references in the head, in the order of their labels. */
  readonly members: readonly Uint32Array<ArrayBufferLike>[];
  /** The matching references of the last sources in all partitions, ascending. */
  readonly inHeads: readonly Uint32Array[];
  /** For each part, the result of `probeLabels` for the series whose labels are read there. */
  readonly probes: readonly (readonly number[])[];
  readonly partIds: readonly number[];
  /** Infinite if it has no head. */
  readonly oldestGeneration: number;
}

export interface CachedList extends FoundList {
  readonly id: number;
  readonly facts: ListFacts;
}

/** The labels that queries have read of a list. */
export interface ReadLabels {
  readonly bySeries: (Labels | undefined)[];
  /** Includes the usual memory of those that are not read yet. */
  bytes: number;
}

/** Memory of a list without series. */
const emptyBytes = 1024;
/** Memory for the place of a series in one source. */
const placeBytes = 16;

const bytesOf = (refs: Uint32Array): Uint8Array => new Uint8Array(refs.buffer, refs.byteOffset, refs.byteLength);

export class SeriesListCache {
  readonly #lists: LRUCache<string, CachedList>;
  /** By the id of their list. */
  readonly #labels: LRUCache<number, ReadLabels>;
  #nextId = 0;

  /** `bytesMax` limits the labels. Lists and their facts take up to half as much again. A larger list is not kept. */
  constructor(bytesMax: number) {
    this.#labels = new LRUCache({ maxSize: bytesMax });
    this.#lists = new LRUCache({ maxSize: Math.ceil(bytesMax / 2) });
  }

  get(key: string, inHeads: readonly Uint32Array[]): CachedList | undefined {
    const list = this.#lists.get(key);
    const isSame = (refs: Uint32Array, i: number): boolean =>
      Buffer.compare(bytesOf(refs), bytesOf(inHeads[i] as Uint32Array)) === 0;
    return list?.inHeads.every(isSame) ? list : undefined;
  }

  add(key: string, found: FoundList): CachedList {
    const outdated = this.#lists.peek(key);
    if (outdated) this.#labels.delete(outdated.id);
    let size = emptyBytes + key.length + placeBytes * found.places.placeSource.length;
    for (const { byteLength } of found.inHeads) size += byteLength;
    for (const { length } of found.probes) size += 8 * length;
    const grow = (bytes: number): void => {
      // The cache takes a new size only with a new value.
      if (this.#lists.peek(key)?.id === list.id) this.#lists.set(key, { ...list }, { size: (size += bytes) });
    };
    const list: CachedList = { ...found, id: this.#nextId++, facts: new ListFacts(grow) };
    this.#lists.set(key, list, { size });
    return list;
  }

  /** Frees the lists of sources that a flush or a merge has replaced. */
  forget(isGone: (list: CachedList) => boolean): void {
    for (const [key, list] of [...this.#lists].filter(([, each]) => isGone(each))) {
      this.#lists.delete(key);
      this.#labels.delete(list.id);
    }
  }

  labelsOf({ id }: CachedList): ReadLabels | undefined {
    return this.#labels.get(id);
  }

  /** To be called again when their memory has grown. */
  keepLabels({ id }: CachedList, labels: ReadLabels): void {
    this.#labels.delete(id);
    this.#labels.set(id, labels, { size: labels.bytes });
  }
}

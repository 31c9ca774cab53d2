// The labels of a list for one query. They are read only when the query asks for them, and each series from its last source: the head, if
// that has it. The reads check the query's control, so that any loop over the labels of a selection ends with its query.
import { throttled } from '../../base/index.ts';
import type { LabelColumn, Labels, ListColumns } from '../../model/index.ts';
import { labelsBytesUsual, longTextBytes, longValueBytes } from '../label-memory.ts';
import type { CachedList, ReadLabels, SeriesListCache } from './series-list-cache.ts';
import type { SeriesPlaces } from './series-list.ts';
import type { Source } from './sources.ts';
import type { ReadControl } from './view.ts';

export const fingerprintBytes = 16;

interface ListLabelsOptions {
  readonly cache: SeriesListCache;
  readonly list: CachedList;
  readonly sources: readonly Source[];
  readonly control: ReadControl;
  /** True if this query has made the list, and has then counted the usual memory of all its labels. */
  readonly isNew: boolean;
}

/** The number of the source in which the labels of a series are read. */
export const lastSourceOf = ({ firstPlace, placeSource }: SeriesPlaces, series: number): number =>
  placeSource[(firstPlace[series + 1] as number) - 1] as number;

/** The index of the series in that source. */
export const lastIndexOf = ({ firstPlace, placeIndex }: SeriesPlaces, series: number): number =>
  placeIndex[(firstPlace[series + 1] as number) - 1] as number;

export class ListLabels implements ListColumns {
  readonly #options: ListLabelsOptions;
  readonly #places: SeriesPlaces;
  readonly #count: number;
  readonly #tick = throttled(() => this.#options.control.check());
  #read: ReadLabels | undefined;

  constructor(options: ListLabelsOptions) {
    this.#options = options;
    this.#places = options.list.places;
    this.#count = this.#places.firstPlace.length - 1;
    this.#read = options.isNew ? undefined : options.cache.labelsOf(options.list);
  }

  of(series: number): Labels {
    this.#tick();
    return this.#read?.bySeries[series] ?? this.#decode(series);
  }

  #decode(series: number): Labels {
    const { cache, list, control, isNew } = this.#options;
    const count = this.#count;
    const read = this.#read ?? { bySeries: Array<Labels>(count), bytes: labelsBytesUsual * count };
    const labels = this.#sourceOf(series).labels(lastIndexOf(this.#places, series));
    const textBytes = longTextBytes(labels, read.bySeries[series - 1]);
    const bytes = textBytes + (isNew ? 0 : labelsBytesUsual);
    if (bytes > 0) control.addBytes(bytes);
    read.bySeries[series] = labels;
    read.bytes += textBytes;
    if (!this.#read || textBytes > 0) cache.keepLabels(list, (this.#read = read));
    return labels;
  }

  /** A copy of the canonical bytes. */
  bytesOf(series: number): Uint8Array {
    return this.#sourceOf(series).labelBytes(lastIndexOf(this.#places, series));
  }

  column(name: string): LabelColumn | undefined {
    const { list, sources, control } = this.#options;
    // A part without probes is the last source of no series.
    const columns = sources.map((source, i) => (list.probes[i]?.length === 0 ? undefined : source.column(name)));
    if (!columns.some(Boolean)) return undefined;
    let previous = '';
    return (series) => {
      this.#tick();
      const value = columns[lastSourceOf(this.#places, series)]?.(lastIndexOf(this.#places, series)) ?? '';
      const bytes = longValueBytes(value, previous);
      if (bytes > 0) control.addBytes(bytes);
      return (previous = value);
    };
  }

  fingerprints(): Int32Array {
    const all = new Uint8Array(fingerprintBytes * this.#count);
    for (let series = 0; series < this.#count; series++) {
      this.#tick();
      all.set(this.#sourceOf(series).fingerprint(lastIndexOf(this.#places, series)), fingerprintBytes * series);
    }
    return new Int32Array(all.buffer);
  }

  #sourceOf(series: number): Source {
    return this.#options.sources[lastSourceOf(this.#places, series)] as Source;
  }
}

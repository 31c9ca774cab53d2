// The labels of a cached list for one query. If the cache has dropped them, those of series in the head are read only when the query asks
// for them. The others are read at once, because a damaged part can be left out only while the query selects.
import type { Labels } from '../../model/index.ts';
import { labelsBytesUsual, longTextBytes } from '../label-memory.ts';
import type { CachedList, SeriesListCache } from './series-list-cache.ts';
import type { Source } from './sources.ts';

export type LabelsOfSeries = (series: number) => Labels;

/** `addBytes` counts the labels that are read, and may throw. Throws PART_CORRUPT; the returned function does not. */
export function labelsOfList(
  cache: SeriesListCache,
  list: CachedList,
  sources: readonly Source[],
  addBytes: (count: number) => void,
): LabelsOfSeries {
  const kept = cache.labelsOf(list);
  if (kept) return (series) => kept[series] as Labels;
  const { firstPlace, placeSource, placeIndex } = list.places;
  const all = Array<Labels>(firstPlace.length - 1);
  let [readCount, readBytes] = [0, 0];
  const lastPlaceOf = (series: number): number => (firstPlace[series + 1] as number) - 1;
  const read = (series: number): Labels => {
    const place = lastPlaceOf(series);
    const labels = (sources[placeSource[place] as number] as Source).labels(placeIndex[place] as number);
    const bytes = labelsBytesUsual + longTextBytes(labels, all[series - 1]);
    addBytes(bytes);
    all[series] = labels;
    readBytes += bytes;
    if (++readCount === all.length) cache.keepLabels(list, all, readBytes);
    return labels;
  };
  const partsCount = sources.length - list.inHeads.length;
  for (let series = 0; series < all.length; series++)
    if ((placeSource[lastPlaceOf(series)] as number) < partsCount) read(series);
  return (series) => all[series] ?? read(series);
}

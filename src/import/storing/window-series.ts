// Merges the indexes of a job's blocks into one sequence, in the order of the labels that the series will be stored under. It reads
// no samples, and holds only a few series of each block.
//
// Blocks of one origin form a *stream*, whose series keep their order when they get its labels, with one usual exception: {a} is before
// {a,b}, but {a,c} is after {a,b,c}. A stack mends that. If a label of the series themselves changes, as a bound or the replica label of a
// downsampled series does, all series that share the labels before it are sorted again, and some may become one. Other exceptions come
// out of order, and the caller must check for them.
import { compareBytes, firstNotBefore } from '../../base/index.ts';
import { compareLabelBytes } from '../../storage/index.ts';
import type { BlockSeries } from '../block-index.ts';
import type { BlockReading } from '../block-reading.ts';
import { originKey, type RawLabel } from '../stored-labels.ts';
import type { StoredName } from './series-names.ts';

export interface SeriesEntry {
  /** The position of the block in the job. */
  readonly place: number;
  readonly reading: BlockReading;
  readonly series: BlockSeries;
}

export interface WindowSeries {
  /** Undefined if its labels are invalid, or a raw series lies outside the area. It then comes at any time. */
  readonly name: StoredName | undefined;
  readonly isInArea: boolean;
  /** In the order of the blocks. */
  readonly entries: SeriesEntry[];
}

type NamedSeries = WindowSeries & { readonly name: StoredName };
type Naming = (labelFields: Uint8Array) => StoredName | undefined;

const compareEntries = (a: SeriesEntry, b: SeriesEntry): number =>
  a.reading.index.compareLabels(a.series, b.reading.index, b.series);
const compareNamed = (a: NamedSeries, b: NamedSeries): number =>
  compareLabelBytes(a.name.labelBytes, b.name.labelBytes);
const byPlace = (a: SeriesEntry, b: SeriesEntry): number => a.place - b.place;

/** Each label set of a stream once, with its entries. */
async function* mergedEntries(blocks: readonly Omit<SeriesEntry, 'series'>[]): AsyncGenerator<SeriesEntry[]> {
  /** The next entry of each block, grouped by their labels. The least is last. */
  const groups: SeriesEntry[][] = [];
  const firstOf = (index: number): SeriesEntry => (groups[index] as SeriesEntry[])[0] as SeriesEntry;
  for (let due = blocks; ;) {
    for (const { place, reading } of due) {
      const series = await reading.next();
      if (!series) continue;
      const entry = { place, reading, series };
      // Most series are in all blocks, and then one comparison finds the group.
      if (groups.length > 0 && compareEntries(firstOf(groups.length - 1), entry) === 0) {
        groups.at(-1)?.push(entry);
        continue;
      }
      const at = firstNotBefore(0, groups.length, (index) => compareEntries(firstOf(index), entry) > 0);
      if (at < groups.length && compareEntries(firstOf(at), entry) === 0) groups[at]?.push(entry);
      else groups.splice(at, 0, [entry]);
    }
    const least = groups.pop();
    if (!least) return;
    yield least.sort(byPlace);
    due = least;
  }
}

async function* streamSeries(
  blocks: readonly Omit<SeriesEntry, 'series'>[],
  nameOf: Naming,
): AsyncGenerator<WindowSeries> {
  /** Series that a later one may still have to precede. The least is last. */
  const waiting: NamedSeries[] = [];
  const ready: NamedSeries[] = [];
  const push = (named: NamedSeries): void => {
    while (waiting.length > 0 && compareNamed(waiting.at(-1) as NamedSeries, named) < 0)
      ready.push(waiting.pop() as NamedSeries);
    const least = waiting.at(-1);
    if (least && compareNamed(least, named) === 0) least.entries.push(...named.entries);
    else waiting.push(named);
  };
  let group: { readonly prefix: readonly RawLabel[]; readonly series: NamedSeries[] } | undefined;
  const endGroup = (): void => {
    for (const named of group?.series.sort(compareNamed) ?? []) push(named);
    group = undefined;
  };
  for await (const entries of mergedEntries(blocks)) {
    const { reading, series } = entries[0] as SeriesEntry;
    const { labeller } = reading;
    const own = reading.labelsOf(series);
    if (group && !beginsWith(own, group.prefix)) endGroup();
    const reordering = group ? -1 : labeller.firstReordering(own);
    if (reordering >= 0) group = { prefix: own.slice(0, reordering), series: [] };
    const labelFields = labeller.encode(own);
    const { isInArea } = labeller;
    // The servers of a derived series must meet in any case.
    const name = isInArea || reading.planned.origin.isDerived ? nameOf(labelFields) : undefined;
    if (!name) yield { name, isInArea, entries };
    else if (group) group.series.push({ name, isInArea, entries });
    else push({ name, isInArea, entries });
    for (const named of ready) yield named;
    ready.length = 0;
  }
  endGroup();
  yield* ready;
  yield* waiting.reverse();
}

const beginsWith = (labels: readonly RawLabel[], prefix: readonly RawLabel[]): boolean =>
  prefix.every(([name, value], i) => {
    const label = labels[i];
    return label !== undefined && compareBytes(label[0], name) === 0 && compareBytes(label[1], value) === 0;
  });

export function windowSeries(readings: readonly BlockReading[], nameOf: Naming): AsyncGenerator<WindowSeries> {
  const blocks = readings.map((reading, place) => ({ place, reading }));
  const streams = Map.groupBy(blocks, ({ reading }) => originKey(reading.planned.origin));
  const all = Array.from(streams.values(), (stream) => streamSeries(stream, nameOf));
  return all.length === 1 ? (all[0] as AsyncGenerator<WindowSeries>) : mergedStreams(all);
}

async function* mergedStreams(streams: readonly AsyncGenerator<WindowSeries>[]): AsyncGenerator<WindowSeries> {
  let due = streams;
  const heads = new Map<AsyncGenerator<WindowSeries>, NamedSeries>();
  for (;;) {
    for (const stream of due) {
      let next = await stream.next();
      for (; !next.done && !next.value.name; next = await stream.next()) yield next.value;
      if (next.done) heads.delete(stream);
      else heads.set(stream, next.value as NamedSeries);
    }
    if (heads.size === 0) return;
    const least = heads.values().reduce((a, b) => (compareNamed(b, a) < 0 ? b : a));
    const equal = [...heads].filter(([, head]) => head === least || compareNamed(head, least) === 0);
    yield { ...least, entries: equal.flatMap(([, { entries }]) => entries).sort(byPlace) };
    due = equal.map(([stream]) => stream);
  }
}

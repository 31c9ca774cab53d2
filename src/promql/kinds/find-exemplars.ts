// Finds the exemplars of series. As in queries, there is one series for all servers that scrape the same target, without the labels that
// only the storage uses.
import { type Exemplar, Labels, Matcher, valueKindLabel } from '../../model/index.ts';
import { type Copies, ReplicaLabels } from '../pairs/replica-labels.ts';
import type { QueryControl, TimeRange } from '../queryable.ts';
import { exemplarLimits, ExemplarReader, type ExemplarSource } from './exemplar-reader.ts';
import type { StoredExemplars, TimedExemplar } from './exemplar-sieve.ts';
import { ofKinds, withoutKind } from './united-kinds.ts';

export interface SeriesExemplars {
  readonly labels: Labels;
  /** Sorted by time, then by value. */
  readonly exemplars: readonly TimedExemplar[];
}

export interface FoundExemplars {
  /** Sorted by labels; series without exemplars in the range are left out. */
  readonly series: readonly SeriesExemplars[];
  /** Says so if the exemplars were thinned out. */
  readonly warnings: readonly string[];
}

export interface ExemplarRequest extends TimeRange {
  /** Each a list of matchers that must all hold; a series counts where any list does. */
  readonly selectors: readonly (readonly Matcher[])[];
}

const ofExemplars = new Matcher(valueKindLabel, '=', 'exemplar');

/** `stored`: with a series for each server. */
export async function findExemplars(
  stored: ExemplarSource,
  { selectors, startMs, endMs }: ExemplarRequest,
  control: QueryControl,
  replica = new ReplicaLabels(),
  limits = exemplarLimits(control.bytesMax),
): Promise<FoundExemplars> {
  const ofCompanions = selectors.map((matchers) => ofKinds(matchers, ofExemplars));
  const read = await new ExemplarReader(stored, ofCompanions, control, limits).read({ startMs, endMs });
  /** By labels, because several selectors may match the same series. */
  const found = new Map<string, Copies<StoredExemplars>>();
  for (const [i, matchers] of selectors.entries()) {
    const series = read.series.filter((each) => each.selectors.includes(i));
    const groups = replica.areNamedBy(matchers)
      ? series.map((each) => ({ labels: each.labels, copies: [each] }))
      : replica.group(series, control);
    for (const group of groups) {
      const key = group.labels.key();
      if (group.copies.length > (found.get(key)?.copies.length ?? 0)) found.set(key, group);
    }
  }
  const all = Array.from(found.values(), ({ labels, copies }) => ({
    labels: withoutKind(labels),
    exemplars: unite(copies.map(({ exemplars }) => exemplars)),
  }));
  const thinned =
    `EXEMPLARS_THINNED: there are more than ${limits.countMax} exemplars, so this is a sample from the ` +
    'whole range. To get all of them, query a shorter range or fewer series';
  return { series: all.sort((a, b) => Labels.compare(a.labels, b.labels)), warnings: read.isThinned ? [thinned] : [] };
}

const observationOf = ({ labels, value }: Exemplar): string => `${value} ${labels.key()}`;

/**
 * Servers that scrape the same target find the same exemplars. If the target sends no timestamps, each server uses its own time. So an
 * exemplar that an earlier server has is left out, even if its time differs.
 */
function unite(copies: readonly (readonly TimedExemplar[])[]): TimedExemplar[] {
  if (copies.length === 1) return copies.flat().sort(compare);
  const known = new Set<string>();
  const united = copies.flatMap((copy) => {
    const fresh = copy.filter((exemplar) => !known.has(observationOf(exemplar)));
    for (const exemplar of fresh) known.add(observationOf(exemplar));
    return fresh;
  });
  return united.sort(compare);
}

function compare(a: TimedExemplar, b: TimedExemplar): number {
  if (a.timestampMs !== b.timestampMs) return a.timestampMs - b.timestampMs;
  if (a.value !== b.value) return a.value < b.value ? -1 : 1;
  return Labels.compare(a.labels, b.labels);
}

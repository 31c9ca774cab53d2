// Finds the exemplars of series. As in queries, there is one series for all servers that scrape the same target, without the labels that
// only the storage uses.
import { decodeExemplars, type Exemplar, Labels, Matcher, SampleBuffer, valueKindLabel } from '../../model/index.ts';
import { type Copies, ReplicaLabels } from '../pairs/replica-labels.ts';
import type { Queryable, QueryControl, SelectedSeries, TimeRange } from '../queryable.ts';
import { ofKinds, withoutKind } from './united-kinds.ts';

export interface TimedExemplar extends Exemplar {
  readonly timestampMs: number;
}

export interface SeriesExemplars {
  readonly labels: Labels;
  /** Sorted by time, then by value. */
  readonly exemplars: readonly TimedExemplar[];
}

export interface ExemplarRequest extends TimeRange {
  /** Each a list of matchers that must all hold; a series counts where any list does. */
  readonly selectors: readonly (readonly Matcher[])[];
}

const ofExemplars = new Matcher(valueKindLabel, '=', 'exemplar');

/** Sorted by labels; series without exemplars in the range are left out. `stored`: with a series for each server. */
export async function findExemplars(
  stored: Pick<Queryable, 'select'>,
  { selectors, startMs, endMs }: ExemplarRequest,
  control: QueryControl,
  replica = new ReplicaLabels(),
): Promise<SeriesExemplars[]> {
  const requests = selectors.map((matchers) => ({ matchers: ofKinds(matchers, ofExemplars), startMs, endMs }));
  /** By labels, because several selectors may match the same series. */
  const found = new Map<string, Copies<SelectedSeries>>();
  for (const [i, { series }] of (await stored.select(requests, control)).entries()) {
    const groups = replica.areNamedBy(selectors[i] ?? [])
      ? series.map((each) => ({ labels: each.labels, copies: [each] }))
      : replica.group(series);
    for (const group of groups) {
      const key = group.labels.key();
      if (group.copies.length > (found.get(key)?.copies.length ?? 0)) found.set(key, group);
    }
  }
  const buffer = new SampleBuffer();
  const all = Array.from(found.values(), ({ labels, copies }) => ({
    labels: withoutKind(labels),
    exemplars: unite(copies.map((copy) => read(copy, buffer, control))),
  }));
  return all.filter(({ exemplars }) => exemplars.length > 0).sort((a, b) => Labels.compare(a.labels, b.labels));
}

function read(series: SelectedSeries, buffer: SampleBuffer, control: QueryControl): TimedExemplar[] {
  control.check();
  series.read(buffer);
  const found: TimedExemplar[] = [];
  for (let i = 0; i < buffer.count; i++) {
    // A damaged part may have lost the samples. A warning says so.
    const encoded = buffer.bodies?.of(buffer, i);
    if (!encoded) continue;
    control.addBytes(4 * encoded.length);
    const timestampMs = buffer.timestampsMs[i] as number;
    for (const exemplar of decodeExemplars(encoded)) found.push({ ...exemplar, timestampMs });
  }
  control.addSamples(found.length);
  control.countRead?.(found.length);
  return found;
}

const observationOf = ({ labels, value }: Exemplar): string => `${value} ${labels.key()}`;

/**
 * Servers that scrape the same target find the same exemplars. If the target sends no timestamps, each server uses its own time. So an
 * exemplar that an earlier server has is left out, even if its time differs.
 */
function unite(copies: readonly (readonly TimedExemplar[])[]): TimedExemplar[] {
  const known = new Set<string>();
  const united = copies.flatMap((copy) => {
    const fresh = copy.filter((exemplar) => !known.has(observationOf(exemplar)));
    if (copies.length > 1) for (const exemplar of fresh) known.add(observationOf(exemplar));
    return fresh;
  });
  return united.sort(compare);
}

function compare(a: TimedExemplar, b: TimedExemplar): number {
  if (a.timestampMs !== b.timestampMs) return a.timestampMs - b.timestampMs;
  if (a.value !== b.value) return a.value < b.value ? -1 : 1;
  return Labels.compare(a.labels, b.labels);
}

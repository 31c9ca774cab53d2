// Whether Timbala has every foreign sample of one metric, in any copy, to nine digits.
//
// Each hour's count and sum of each series are asked first, and one copy with equal totals suffices. Unequal totals prove nothing: the
// foreign side may deduplicate, drop NaN, or count a sample at the start of a range. So the samples of those hours are fetched, and decide.
// Where Thanos has only downsampled blocks, each hour's minimum and maximum stand for its samples.
import { hourMs, minuteMs } from '../base/index.ts';
import { type Labels, metricNameLabel } from '../model/index.ts';
import type { Counterparts } from './counterparts.ts';
import { coarsely, type Interval, type PointValue, type ResultTable } from './side.ts';
import type { MetricSlice, ProofSides } from './sides.ts';

export interface Difference {
  readonly what: string;
  /** Undefined: now. */
  readonly timeMs?: number | undefined;
  /** True if a later import could mend it. */
  readonly isMissing?: boolean;
}

export interface MetricOutcome {
  /** False if the foreign side has no sample in the interval. */
  readonly hasSamples: boolean;
  /** The starts of the hours that were compared by minimum and maximum. */
  readonly downsampledHoursMs: ReadonlySet<number>;
  readonly difference: Difference | undefined;
}

/** Stores that keep decimal digits change the last bits of a float. */
const tolerance = 1e-9;

/** `samplesCount`: of a sum, whose tolerance is that of one of its samples. Otherwise many right samples would hide a wrong one. */
function areEqual(a: PointValue | undefined, b: PointValue | undefined, samplesCount = 1): boolean {
  if (typeof a === 'number' && typeof b === 'number')
    return Object.is(a, b) || (Number.isFinite(a) && Math.abs(a - b) <= (tolerance * Math.abs(a)) / samplesCount);
  if (typeof a !== 'object' || typeof b !== 'object') return false;
  return a.length === b.length && a.every((each, at) => areEqual(each, b[at], samplesCount));
}

/** NaN or infinity in a sum hides the other samples. */
const isTelling = (sum: PointValue | undefined): boolean => Number.isFinite(typeof sum === 'object' ? sum[1] : sum);
const valueText = (value: PointValue | undefined): string =>
  typeof value === 'object' ? `a histogram with count ${value[0]} and sum ${value[1]}` : `${value}`;
const pointAt = (table: ResultTable, labels: Labels, timeMs: number) => table.get(labels.key())?.points.get(timeMs);
const timesOf = (table: ResultTable, labels: Labels): number[] => [...(table.get(labels.key())?.points.keys() ?? [])];

export const labelsIn = (table: ResultTable): Labels[] => Array.from(table.values(), ({ labels }) => labels);
export const seriesText = (metric: string, labels: Labels): string => `${labels.with(metricNameLabel, metric)}`;

/** Finds a series that Timbala's queries show twice. */
export function doubledIn(sides: ProofSides, metric: string, all: readonly Counterparts[]): Difference | undefined {
  const twins = all.values().map((each) => sides.pairing.twinsOf(each));
  const texts = twins.find((each) => each !== undefined)?.map((labels) => seriesText(metric, labels));
  return texts && { what: `Timbala has both ${texts.join(' and ')} for one series, so sums count it twice` };
}

/** True if two servers seem to have written this series. One alone keeps its interval, also where the foreign side has thinned it out. */
function hasTwoBeats(timesMs: readonly number[]): boolean {
  const gapsMs = timesMs.slice(1).map((timeMs, at) => timeMs - (timesMs[at] as number));
  const uneven = gapsMs.filter((gapMs, at) => Math.abs(gapMs - (gapsMs[at + 1] ?? gapMs)) > gapMs / 10);
  return uneven.length > Math.max(4, gapsMs.length / 2);
}

/** The interval of the slice is whole hours, or lies within one. Throws Unanswered. */
export async function proveMetric(sides: ProofSides, slice: MetricSlice): Promise<MetricOutcome> {
  const proof = new MetricProof(sides);
  const difference = await sides.firstIn(slice, hourMs, (part) => proof.compare(part));
  return { hasSamples: proof.hasSamples, downsampledHoursMs: proof.downsampledHoursMs, difference };
}

class MetricProof {
  hasSamples = false;
  readonly downsampledHoursMs = new Set<number>();
  readonly #sides: ProofSides;

  constructor(sides: ProofSides) {
    this.#sides = sides;
  }

  async compare(slice: MetricSlice): Promise<Difference | undefined> {
    const countsIn = (interval: Interval) => this.#sides.foreign.hourly('count_over_time', slice.foreign, interval);
    const counts = await countsIn(slice);
    const difference = counts.size > 0 ? await this.#compareRaw(slice, counts) : undefined;
    if (difference || !this.#sides.hasDownsampling) return difference;
    if (slice.endMs - slice.startMs >= hourMs) return this.#compareDownsampled(slice, counts);
    const startMs = Math.floor(slice.startMs / hourMs) * hourMs;
    const hour = { ...slice, startMs, endMs: startMs + hourMs };
    return this.#compareDownsampled(hour, await countsIn(hour));
  }

  /** Finds the copies of foreign series, with their counts, and the matchers that select them. */
  async #copiesOf(slice: MetricSlice, theirs: readonly Labels[]) {
    const { timbala, pairing } = this.#sides;
    this.hasSamples = true;
    const matchers = [...slice.timbala, ...pairing.matchersForRelatives(theirs)];
    const ourCounts = await timbala.hourly('count_over_time', matchers, slice);
    const all = pairing.pair(theirs, labelsIn(ourCounts));
    const doubled = doubledIn(this.#sides, slice.metric, all);
    return { matchers, ourCounts, all, doubled: doubled && { ...doubled, timeMs: slice.startMs } };
  }

  async #compareRaw(slice: MetricSlice, counts: ResultTable): Promise<Difference | undefined> {
    const { foreign, timbala, pairing } = this.#sides;
    const { matchers, ourCounts, all, doubled } = await this.#copiesOf(slice, labelsIn(counts));
    if (doubled) return doubled;
    const sums = await foreign.hourly('sum_over_time', slice.foreign, slice);
    const ourSums = await timbala.hourly('sum_over_time', matchers, slice);
    const hasEqualTotals = (server: Labels, copies: readonly Labels[], startMs: number): boolean => {
      const count = pointAt(counts, server, startMs);
      const sum = pointAt(sums, server, startMs);
      const isEqual = (copy: Labels): boolean =>
        pointAt(ourCounts, copy, startMs) === count && areEqual(sum, pointAt(ourSums, copy, startMs), Number(count));
      return count === undefined || (isTelling(sum) && copies.some(isEqual));
    };
    for (let startMs = slice.startMs; startMs < slice.endMs; startMs += hourMs) {
      const open = all.filter(
        ({ servers, copies, isContested }) =>
          !servers.every((server) => hasEqualTotals(server, isContested ? [] : copies, startMs)),
      );
      if (open.length === 0) continue;
      const hour = {
        metric: slice.metric,
        startMs,
        endMs: Math.min(slice.endMs, startMs + hourMs),
        foreign: [...slice.foreign, ...pairing.matchersFor(open.flatMap(({ servers }) => servers))],
        timbala: [...slice.timbala, ...pairing.matchersFor(open.flatMap(({ copies }) => copies))],
      };
      // VictoriaMetrics shows a stale marker as NaN. Unlike a sample of that value, it leaves the sum alone.
      const isMarker = (server: Labels, value: PointValue): boolean =>
        Number.isNaN(value) && isTelling(pointAt(sums, server, startMs) ?? 0);
      const difference = await this.#sides.firstIn(hour, minuteMs, (part) =>
        this.#compareSamples(part, open, isMarker),
      );
      if (difference) return difference;
    }
    return undefined;
  }

  async #compareSamples(
    slice: MetricSlice,
    open: readonly Counterparts[],
    isMarker: (server: Labels, value: PointValue) => boolean,
  ): Promise<Difference | undefined> {
    const theirs = await this.#sides.foreign.samples(slice.foreign, slice);
    const ours = await this.#sides.timbala.samples(slice.timbala, slice);
    /** For each contested copy, the series for which each of its samples stands. */
    const claims = new Map<Labels, Map<number, Counterparts>>();
    for (const series of open) {
      for (const server of series.servers) {
        const text = seriesText(slice.metric, server);
        const points = theirs.get(server.key())?.points ?? new Map<number, PointValue>();
        for (const [timeMs, value] of points) {
          const free = series.copies.filter((copy) => (claims.get(copy)?.get(timeMs) ?? series) === series);
          const values = free.map((copy) => pointAt(ours, copy, timeMs));
          const copy = free[values.findIndex((each) => areEqual(value, each))];
          if (copy && series.isContested) claims.getOrInsert(copy, new Map()).set(timeMs, series);
          if (copy || isMarker(server, value)) continue;
          const other = values.find((each) => each !== undefined);
          if (other !== undefined)
            return { timeMs, what: `${text} is ${valueText(value)}, but ${valueText(other)} in Timbala` };
          const lacked = series.copies.length === 0 ? 'the series' : 'this sample of';
          return { timeMs, what: `Timbala lacks ${lacked} ${text}`, isMissing: true };
        }
        const [firstMs] = points.keys();
        const isMerged = (copy: Labels): boolean => {
          const timesMs = timesOf(ours, copy);
          return timesMs.includes(firstMs ?? NaN) && hasTwoBeats(timesMs) && !hasTwoBeats([...points.keys()]);
        };
        if (slice.metric === 'up' && series.copies.some(isMerged))
          return { timeMs: firstMs, what: `two servers have written ${text} in Timbala, without a replica label` };
      }
    }
    return undefined;
  }

  /** `raw`: the foreign side's counts of raw samples. */
  async #compareDownsampled(slice: MetricSlice, raw: ResultTable): Promise<Difference | undefined> {
    const { foreign, timbala, pairing } = this.#sides;
    const windows = await foreign.hourly('count_over_time', slice.foreign, slice, coarsely);
    const bareHoursOf = (servers: readonly Labels[]): number[] =>
      [...new Set(servers.flatMap((server) => timesOf(windows, server)))].filter((startMs) =>
        servers.every((server) => pointAt(raw, server, startMs) === undefined),
      );
    if (labelsIn(windows).every((server) => bareHoursOf([server]).length === 0)) return undefined;
    const theirs = labelsIn(new Map([...raw, ...windows]));
    const { matchers, ourCounts, all, doubled } = await this.#copiesOf(slice, theirs);
    if (doubled) return doubled;
    // Thanos refuses the minimum of a downsampled histogram. Its sum tells it from a float.
    const sums = await foreign.hourly('sum_over_time', slice.foreign, slice, coarsely);
    const floats = [...sums.values()].filter(({ points }) => points.values().some((sum) => typeof sum === 'number'));
    const narrowing = floats.length < windows.size ? pairing.matchersFor(floats.map(({ labels }) => labels)) : [];
    const extremes: (readonly [theirs: ResultTable, ours: ResultTable])[] = [];
    for (const name of floats.length > 0 ? ['min_over_time', 'max_over_time'] : []) {
      const ofForeign = await foreign.hourly(name, [...slice.foreign, ...narrowing], slice, coarsely);
      extremes.push([ofForeign, await timbala.hourly(name, matchers, slice)]);
    }
    for (const series of all) {
      for (const timeMs of bareHoursOf(series.servers)) {
        this.downsampledHoursMs.add(timeMs);
        const rangesOf = (some: readonly Labels[], counts: ResultTable, side: 0 | 1) =>
          some
            .filter((labels) => pointAt(counts, labels, timeMs) !== undefined)
            .map((labels) => extremes.flatMap((tables) => pointAt(tables[side], labels, timeMs) ?? []));
        // A histogram has no range, so its presence suffices.
        const theirRanges = rangesOf(series.servers, windows, 0);
        const ourRanges = rangesOf(series.copies, ourCounts, 1);
        if (theirRanges.some((range) => ourRanges.some((other) => areEqual(range, other)))) continue;
        const text = seriesText(slice.metric, series.servers[0] as Labels);
        if (ourRanges.length === 0) return { timeMs, what: `Timbala lacks this downsampled hour of ${text}` };
        const [theirText, ourText] = [theirRanges, ourRanges].map(([range]) => range?.join(' to '));
        return { timeMs, what: `in this hour, ${text} goes from ${theirText}, but from ${ourText} in Timbala` };
      }
    }
    return undefined;
  }
}

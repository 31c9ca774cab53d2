// Makes the *derived* samples of one series of the downsampled blocks of all its servers.
//
// A window becomes as many samples as it had, or it would lack its weight in averages. Their times are invented, so they must not meet
// another server's: a later time with an older value would be a false reset. So each hour has one source. That is the finest resolution,
// and then the server with the most samples.
import { hourMs, minuteMs, sumOf } from '../../base/index.ts';
import type { SampleBuffer } from '../../model/index.ts';
import { type ImportedHistogram, sortedHistograms } from '../chunk-samples.ts';
import { hourStartOf, isInRanges, type SourceRange } from '../time-ranges.ts';
import type { FloatAggregates, HistogramAggregates } from './aggregates.ts';
import { type CounterWindow, counterWindows } from './floats.ts';
import { histogramBetween, histogramsOf } from './histograms.ts';
import { counterValues, gaugeValues, peaksIn, type WindowTotals } from './values.ts';

/** The series in one block. */
export interface WindowsSource {
  /** Equal for the blocks of one server. */
  readonly server: string;
  readonly resolutionMs: number;
  readonly deleted: readonly SourceRange[];
  /** Gets the number of samples that were made of it. */
  onSamples(count: number): void;
}

interface FloatWindow extends WindowTotals, SourceRange {
  readonly source: WindowsSource;
  /** True if a raw sample had the time `startMs`, or `endMs`. */
  readonly isFirst: boolean;
  readonly isLast: boolean;
  readonly counter: CounterWindow | undefined;
}

type SourcedHistogram = ImportedHistogram & { readonly source: WindowsSource };

/** A count that is above all real ones must not fill the memory. */
const samplesDistanceMsMin = 10;

const keyOf = ({ server, resolutionMs }: WindowsSource): string => `${resolutionMs} ${server}`;

export class DerivedSeries {
  readonly #windows: FloatWindow[] = [];
  readonly #histograms: SourcedHistogram[] = [];

  /** Keeps none of the arrays. The chunks of a source come in the order of time. */
  add(source: WindowsSource, aggregates: FloatAggregates | HistogramAggregates, isCounter: boolean): void {
    if ('histograms' in aggregates)
      return void this.#histograms.push(...histogramsOf(aggregates).map((each) => ({ ...each, source })));
    const { timesMs, counts, sums, minima, maxima, counter } = aggregates;
    const { resolutionMs } = source;
    const ofCounter = isCounter ? counterWindows(aggregates) : undefined;
    const firstMs = counter.timesMs[0] as number;
    for (const [w, endMs] of timesMs.entries()) {
      const cellMs = Math.max(Math.floor(endMs / resolutionMs) * resolutionMs, hourStartOf(endMs));
      const before = this.#windows.at(-1);
      // Early versions of Thanos wrote no first sample, and their counter has no more values than the last one.
      const isFirst = w === 0 && counter.timesMs.length > timesMs.length + 1 && firstMs >= cellMs && firstMs <= endMs;
      const afterMs = before?.source === source && before.endMs < endMs ? before.endMs + 1 : cellMs;
      const startMs = isFirst ? firstMs : Math.max(cellMs, afterMs);
      const count = Math.floor(Math.min(counts[w] as number, endMs - startMs + 1, resolutionMs / samplesDistanceMsMin));
      if (!(count > 0)) continue;
      this.#windows.push({
        source,
        startMs,
        endMs,
        isFirst,
        isLast: w === timesMs.length - 1,
        count,
        sum: sums[w] as number,
        minimum: minima[w] as number,
        maximum: maxima[w] as number,
        counter: ofCounter?.[w],
      });
    }
  }

  /** Appends the floats of the hours that lie wholly in `range`, and returns their histograms. */
  expand(range: SourceRange, into: SampleBuffer): ImportedHistogram[] {
    const isWanted = (startMs: number): boolean => startMs >= range.startMs && startMs + hourMs - 1 <= range.endMs;
    const hours = Map.groupBy(this.#windows, ({ endMs }) => hourStartOf(endMs));
    const startsMs = hours.keys().filter(isWanted).toArray();
    const windows = startsMs.sort((a, b) => a - b).flatMap((startMs) => bestOf(hours.get(startMs) as FloatWindow[]));
    let lacked = 0;
    for (const window of windows) {
      const { counter, isFirst } = window;
      if (!counter) appendWindow(window, gaugeValues(window), into);
      else {
        // Between resets in several windows in a row, the values at their ends are estimates. What one window lacks, the next makes up for.
        const peaksSum = counter.peaksSum > 0 ? Math.max(Number.MIN_VALUE, counter.peaksSum + lacked) : 0;
        const values = counterValues(window, { ...counter, peaksSum }, isFirst);
        lacked = peaksSum > 0 ? peaksSum - peaksIn(counter.from, values) : 0;
        appendWindow(window, values, into);
      }
    }
    return histogramsFor(this.#histograms, isWanted);
  }
}

/** The windows of the source that supplies an hour, in the order of time. */
function bestOf(ofHour: readonly FloatWindow[]): readonly FloatWindow[] {
  if (ofHour.length === 1) return ofHour;
  const candidates = Array.from(
    Map.groupBy(ofHour, ({ source }) => keyOf(source)),
    ([key, all]) => {
      // Blocks of one server may overlap.
      const windows: FloatWindow[] = [];
      for (const window of all.sort((a, b) => a.startMs - b.startMs || b.count - a.count))
        if (window.startMs > (windows.at(-1)?.endMs ?? -Infinity)) windows.push(window);
      const { resolutionMs } = (all[0] as FloatWindow).source;
      return { key, windows, resolutionMs, count: sumOf(windows, ({ count }) => count) };
    },
  );
  candidates.sort((a, b) => a.resolutionMs - b.resolutionMs || b.count - a.count || (a.key < b.key ? -1 : 1));
  return candidates[0]?.windows ?? [];
}

function appendWindow(window: FloatWindow, values: readonly number[], into: SampleBuffer): void {
  const { source, startMs, endMs, isFirst, isLast, count } = window;
  // An end without a known sample keeps half a step free, so that the steps go on evenly into the next window.
  const leadSteps = isFirst ? 0 : 1 / 2;
  const stepMs = (endMs + (isLast ? 0 : 1) - startMs) / (count - 1 + leadSteps + (isLast ? 0 : 1 / 2) || 1);
  const before = into.count;
  into.reserve(count);
  for (let i = 0; i < count; i++) {
    const timeMs = isLast && i === count - 1 ? endMs : startMs + Math.floor((leadSteps + i) * stepMs);
    if (into.count > before && timeMs <= (into.timestampsMs[into.count - 1] as number)) continue;
    if (source.deleted.length > 0 && isInRanges(source.deleted, timeMs)) continue;
    into.timestampsMs[into.count] = timeMs;
    into.values[into.count++] = values[i] as number;
  }
  source.onSamples(into.count - before);
}

/**
 * Rebuilt histograms are estimates, which differ a little between servers. So the server with the most hours supplies them all, and others
 * only fill its gaps.
 */
function histogramsFor(all: readonly SourcedHistogram[], isWanted: (hourMs: number) => boolean): ImportedHistogram[] {
  const candidates = Array.from(
    Map.groupBy(all, ({ source }) => keyOf(source)),
    ([key, own]) => {
      const samples = sortedHistograms(own);
      const hours = Map.groupBy(samples.keys(), (i) => hourStartOf((samples[i] as SourcedHistogram).timeMs));
      return { key, samples, hours, resolutionMs: (own[0] as SourcedHistogram).source.resolutionMs };
    },
  );
  candidates.sort((a, b) => a.resolutionMs - b.resolutionMs || b.hours.size - a.hours.size || (a.key < b.key ? -1 : 1));
  const filled = new Set<number>();
  const found: ImportedHistogram[] = [];
  for (const { samples, hours } of candidates) {
    for (const [startMs, indexes] of hours) {
      if (filled.has(startMs) || !isWanted(startMs)) continue;
      filled.add(startMs);
      for (const i of indexes) {
        const last = samples[i] as SourcedHistogram;
        const made = minutesUpTo(last, samples[i - 1]).filter(({ timeMs }) => !isInRanges(last.source.deleted, timeMs));
        last.source.onSamples(made.length);
        found.push(...made);
      }
    }
  }
  return found.sort((a, b) => a.timeMs - b.timeMs);
}

/** One sample for each minute of the window that ends with `last`, so that instant queries and short rates find the series. */
function minutesUpTo(last: SourcedHistogram, before: ImportedHistogram | undefined): ImportedHistogram[] {
  const { resolutionMs } = last.source;
  const cellMs = Math.max(Math.floor(last.timeMs / resolutionMs) * resolutionMs, hourStartOf(last.timeMs));
  const samples: ImportedHistogram[] = [];
  const between =
    before && before.timeMs >= cellMs - resolutionMs && histogramBetween(before.histogram, last.histogram);
  if (between) {
    for (let timeMs = cellMs + minuteMs - 1; timeMs < last.timeMs; timeMs += minuteMs)
      if (timeMs > before.timeMs)
        samples.push({ timeMs, histogram: between((timeMs - before.timeMs) / (last.timeMs - before.timeMs)) });
  }
  return [...samples, { timeMs: last.timeMs, histogram: last.histogram }];
}

// `anchored` and `smoothed` selectors: as the argument of a function, as the result of a query, and `smoothed` also as an instant vector.
import type { SampleBuffer } from '../../model/index.ts';
import type { Annotation, AnnotationSite } from '../annotations.ts';
import { extendedFunction, extendRange, functionsOfExtended, interpolate } from '../functions/index.ts';
import {
  extendedMixedFunction,
  type FloatHistogram,
  type HistogramAt,
  messages,
  smoothedHistogram,
} from '../histograms/index.ts';
import { type Grid, referenceMs } from '../plan/grid.ts';
import type { InstantSelectorNode, RangeNode, RangeSelectorNode } from '../plan/plan-node.ts';
import { windowRead } from '../plan/selectors.ts';
import type { Selection } from '../queryable.ts';
import { executionError } from './errors.ts';
import { HistogramWindows } from './histogram-lookup.ts';
import { orNone } from './histogram-steps.ts';
import type { SeriesHistograms } from './loaded-series.ts';
import type { OutputSeries, Row, VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import type { RangeFunctionOptions } from './range-function.ts';
import { SelectorSource } from './range-source.ts';
import { reachOfSteps, WindowLookup } from './sample-lookup.ts';
import { type RowFiller, SampleSpan } from './spans.ts';

type Windows = Pick<RangeFunctionOptions, 'reference' | 'rangeMs' | 'compute' | 'computeMixed' | 'makeRowFunction'>;

/** The windows and the function for an extended selector. Undefined for any other range. */
export function extendedWindows(name: string, range: RangeNode, { lookbackDeltaMs }: Evaluation): Windows | undefined {
  if (range.kind !== 'range-selector' || !range.extension) return undefined;
  const { extension } = range;
  const compute = extendedFunction(name, extension, lookbackDeltaMs);
  if (!compute) {
    const allowed = functionsOfExtended(extension).join(', ');
    throw executionError(`${extension} modifier can only be used with: ${allowed} - not with ${name}`);
  }
  const window = windowRead(range, lookbackDeltaMs);
  const computeMixed = extendedMixedFunction(name, { isSmoothed: extension === 'smoothed', lookbackDeltaMs });
  return { reference: window, rangeMs: window.rangeMs, compute, computeMixed, makeRowFunction: undefined };
}

/** The samples of an extended range, with a value at each of its ends. `read`: the indexes of the samples that the selector reads. */
export function extendedPoints(
  { timestampsMs, values }: SampleBuffer,
  read: { readonly first: number; readonly end: number },
  node: RangeSelectorNode,
  timeMs: number,
): { timestampsMs: Float64Array; values: Float64Array } | undefined {
  const endMs = referenceMs(node, timeMs);
  const startMs = endMs - node.rangeMs;
  const ends = { startMs, endMs, isSmoothed: node.extension === 'smoothed', isCounter: false };
  const range = extendRange({ timestampsMs, values, ...read }, ends);
  if (!range) return undefined;
  const { first, end, leftValue, rightValue } = range;
  return {
    timestampsMs: between(startMs, timestampsMs.subarray(first, end), endMs),
    values: between(leftValue, values.subarray(first, end), rightValue),
  };
}

function between(left: number, inner: Float64Array, right: number): Float64Array {
  const all = new Float64Array(inner.length + 2);
  all[0] = left;
  all.set(inner, 1);
  all[inner.length + 1] = right;
  return all;
}

/** Interpolates between the samples before and after each step. If no sample follows, the value is that of the last one. */
export class SmoothedSelectorOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly #source: SelectorSource;
  readonly #span: SampleSpan;
  /** The metric name of the current series. */
  #metricName = '';

  constructor(node: InstantSelectorNode, selection: Selection, grid: Grid, evaluation: Evaluation) {
    const { lookbackDeltaMs, loaded } = evaluation;
    const window = windowRead(node, lookbackDeltaMs);
    this.#source = new SelectorSource(node, selection, evaluation);
    this.series = this.#source.series;
    this.hasEffects = evaluation.mayHaveHistograms;
    const site = evaluation.annotations.siteAt(node.position.start);
    this.#span = SampleSpan.whole({
      grid,
      loaded,
      makeFiller: (first, end) => {
        const lookup = new WindowLookup(window, grid.slice(first, end), window.rangeMs);
        return new SmoothedFiller(lookup, lookbackDeltaMs, { site, metricNameNow: () => this.#metricName });
      },
      reach: (steps) => reachOfSteps(window, steps, window.rangeMs),
    });
  }

  read(index: number, row: Row): void {
    this.#metricName = (this.series[index] as OutputSeries).labels.metricName;
    this.#span.fill(row, (into, range) => this.#source.read(index, into, range));
  }
}

interface Told {
  readonly site: AnnotationSite;
  readonly metricNameNow: () => string;
}

class SmoothedFiller implements RowFiller {
  /** Finds the samples for each step, from `lookbackDeltaMs` before it to `lookbackDeltaMs` after it. */
  readonly #lookup: WindowLookup;
  readonly #references: Float64Array;
  readonly #lookbackDeltaMs: number;
  readonly #told: Told;

  constructor(lookup: WindowLookup, lookbackDeltaMs: number, told: Told) {
    this.#lookup = lookup;
    this.#references = lookup.references.map((endMs) => endMs - lookbackDeltaMs);
    this.#lookbackDeltaMs = lookbackDeltaMs;
    this.#told = told;
  }

  fill(row: Row, samples: SampleBuffer, histograms: SeriesHistograms): void {
    this.#fillFloats(row, samples);
    if (histograms) this.#addHistograms(row, samples, histograms);
  }

  /** Adds interpolated histograms. If a step has floats and histograms around it, it has no result. */
  #addHistograms(row: Row, samples: SampleBuffer, histograms: readonly HistogramAt[]): void {
    const { site, metricNameNow } = this.#told;
    const tell = (annotation: Annotation): void => site.tell(annotation);
    const bounds = this.#lookup.find(samples).indexes;
    const windows = new HistogramWindows(histograms, 2 * this.#lookbackDeltaMs);
    const steps = Array<FloatHistogram | undefined>(row.stepsCount).fill(undefined);
    for (const [step, nowMs] of this.#references.entries()) {
      const around = windows.at(nowMs + this.#lookbackDeltaMs);
      if (around.length === 0) continue;
      if (bounds[2 * step] === bounds[2 * step + 1]) {
        steps[step] = smoothedHistogram(around, nowMs, metricNameNow(), tell);
        continue;
      }
      tell(messages.mixedRange(metricNameNow()));
      row.presentCount -= row.presence[step] as number;
      row.presence[step] = 0;
    }
    row.histograms = orNone(steps);
  }

  #fillFloats(row: Row, { timestampsMs, values, count }: SampleBuffer): void {
    let next = 0;
    row.clear();
    for (const [step, nowMs] of this.#references.entries()) {
      while (next < count && (timestampsMs[next] as number) < nowMs) next++;
      // NaN if there is no such sample: then no comparison with it is true.
      const nextMs = next < count ? (timestampsMs[next] as number) : NaN;
      const previousMs = next > 0 ? (timestampsMs[next - 1] as number) : NaN;
      const nextValue = values[next] as number;
      const previousValue = values[next - 1] as number;
      if (nextMs === nowMs) row.values[step] = nextValue;
      else if (!(previousMs > nowMs - this.#lookbackDeltaMs)) continue;
      else if (nextMs <= nowMs + this.#lookbackDeltaMs) {
        row.values[step] = interpolate(previousMs, previousValue, nextMs, nextValue, nowMs);
      } else row.values[step] = previousValue;
      row.presence[step] = 1;
      row.presentCount++;
    }
  }
}

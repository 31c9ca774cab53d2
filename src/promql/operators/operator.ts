// The interface of all operators. The constructor of an operator finds its output series. The consumer then reads one series at a time, in
// any order, into a row that the consumer owns. A series that is not read is not computed. Selectors, functions and matched binary
// operators keep no rows; aggregations keep one for each group.
import type { Labels } from '../../model/index.ts';
import { Annotations } from '../annotations.ts';
import { Explanation } from '../explanation.ts';
import type { FloatHistogram, GrowthKernel } from '../histograms/index.ts';
import type { QueryControl } from '../queryable.ts';
import type { QueryStats } from '../result.ts';
import { stepsBytes } from './histogram-steps.ts';
import { LoadedSeries } from './loaded-series.ts';

export interface OutputSeries {
  readonly labels: Labels;
  /** With delayed name removal: the metric name is removed when the query ends. Otherwise false, because the name is removed at once. */
  readonly dropsName: boolean;
}

/** A series that is made of one or more stored series. */
export interface SourcedSeries extends OutputSeries {
  /** The labels of the first of these stored series. */
  readonly first: Labels;
}

export interface VectorOperator<S extends OutputSeries = OutputSeries> {
  readonly series: readonly S[];
  /**
   * True if reading may add annotations. Such series are read even if their values are not needed, because Prometheus evaluates everything.
   * Errors that Prometheus always reports are thrown when the operator is made.
   */
  readonly hasEffects: boolean;
  /** Replaces the contents of `row` by series `index`. A second call for the same series costs as much as the first. */
  read(index: number, row: Row): void;
}

/** Histograms by step, at least one. Never changed, because rows share them. */
export type HistogramSteps = readonly (FloatHistogram | undefined)[];

/**
 * One series over all steps of a grid. If `presence` is 0, the step has no float, and its value means nothing. Code that fills the row must
 * also set `presentCount`. So full rows, which are the usual case, need no look at `presence`.
 */
export class Row {
  readonly stepsCount: number;
  readonly values: Float64Array<ArrayBuffer>;
  readonly presence: Uint8Array<ArrayBuffer>;
  /** The number of floats. */
  presentCount = 0;
  /** Only at steps without a float, so that loops over floats skip them. Undefined, as usual: there are none. */
  histograms: HistogramSteps | undefined;

  constructor(stepsCount: number) {
    this.stepsCount = stepsCount;
    this.values = new Float64Array(stepsCount);
    this.presence = new Uint8Array(stepsCount);
  }

  /** Every step has a float. */
  get isFull(): boolean {
    return this.presentCount === this.stepsCount;
  }

  /** No step has anything. */
  get isEmpty(): boolean {
    return this.presentCount === 0 && this.histograms === undefined;
  }

  /** Floats and histograms. */
  get pointsCount(): number {
    return this.presentCount + (this.histograms?.reduce((count, each) => count + (each ? 1 : 0), 0) ?? 0);
  }

  has(step: number): boolean {
    return this.presence[step] === 1 || this.histograms?.[step] !== undefined;
  }

  /** The first step with a float; -1 if there is none. */
  get firstPresent(): number {
    return this.presence[0] === 1 ? 0 : this.presence.indexOf(1);
  }

  /** The step after the last one with a float. */
  get endPresent(): number {
    return this.presence[this.stepsCount - 1] === 1 ? this.stepsCount : this.presence.lastIndexOf(1) + 1;
  }

  clear(): void {
    this.presence.fill(0);
    this.presentCount = 0;
    this.histograms = undefined;
  }

  fill(value: number): void {
    this.values.fill(value);
    this.markFull();
  }

  /** Marks every step as having a float. */
  markFull(): void {
    if (!this.isFull) this.presence.fill(1);
    this.presentCount = this.stepsCount;
    this.histograms = undefined;
  }

  /** Marks the steps from `first` to before `end` as having a float, and all others as empty. */
  markSpan(first: number, end: number): void {
    if (this.isFull && end - first === this.stepsCount) return;
    this.presence.fill(1, first, end);
    this.clearAround(first, end);
    this.presentCount = end - first;
  }

  /** Removes the floats before `first` and from `end` on. The caller must set `presentCount`. */
  clearAround(first: number, end: number): void {
    // Even an empty `fill` calls into the runtime, and takes longer than a step does.
    if (first > 0) this.presence.fill(0, 0, first);
    if (end < this.stepsCount) this.presence.fill(0, end);
  }

  /** Copies the values of `other` to the steps from `offset` on, which must be empty. */
  addSteps(other: Row, offset: number): void {
    this.values.set(other.values, offset);
    this.presence.set(other.presence, offset);
    this.presentCount += other.presentCount;
    if (!other.histograms) return;
    const histograms = this.histograms?.slice() ?? Array<FloatHistogram | undefined>(this.stepsCount).fill(undefined);
    for (const [step, histogram] of other.histograms.entries()) if (histogram) histograms[offset + step] = histogram;
    this.histograms = histograms;
  }

  copyFrom(other: Row): void {
    this.values.set(other.values);
    this.presence.set(other.presence);
    this.presentCount = other.presentCount;
    this.histograms = other.histograms;
  }

  /** Memory of a row, for QueryControl.addBytes. */
  static bytes(stepsCount: number): number {
    return 9 * stepsCount;
  }
}

/** The state that all operators of one query share. */
export interface Evaluation {
  readonly lookbackDeltaMs: number;
  readonly delayedNameRemoval: boolean;
  /** True: start timestamps of samples show when a counter was reset. */
  readonly usesStartTimestamps: boolean;
  /** Makes `rate` of histograms faster, with the same results. */
  readonly growthKernel?: GrowthKernel | undefined;
  readonly control: QueryControl;
  readonly annotations: Annotations;
  readonly stats: QueryStats;
  readonly loaded: LoadedSeries;
  /** True if series may have histograms. An operator that adds annotations about histograms then has effects. */
  readonly mayHaveHistograms: boolean;
  /** Undefined: the query needs none. */
  readonly explanation: Explanation | undefined;
}

/** `explain`: the text of the query and a monotonic clock, if the result must have an explanation. */
export function newEvaluation(
  of: Pick<Evaluation, 'lookbackDeltaMs' | 'delayedNameRemoval' | 'control' | 'growthKernel'> &
    Partial<Pick<Evaluation, 'usesStartTimestamps'>>,
  explain?: { readonly text: string; readonly nowMs: () => number },
): Evaluation {
  const stats = {
    samplesLoadedCount: 0,
    samplesRolledUpCount: 0,
    seriesLoadedCount: 0,
    samplesReturnedCount: 0,
    samplesPeakCount: 0,
  };
  const explanation = explain && new Explanation(explain.text, stats, explain.nowMs);
  const loaded = new LoadedSeries(of.control, stats);
  const known = { usesStartTimestamps: false, mayHaveHistograms: false, ...of };
  return { ...known, annotations: new Annotations(), stats, loaded, explanation };
}

/** An operator over finished rows. */
export class RowsOperator<S extends OutputSeries = OutputSeries> implements VectorOperator<S> {
  readonly series: readonly S[];
  readonly hasEffects = false;
  readonly #rows: readonly Row[];

  /** The rows belong to the operator afterwards. */
  constructor(series: readonly S[], rows: readonly Row[]) {
    this.series = series;
    this.#rows = rows;
  }

  read(index: number, row: Row): void {
    row.copyFrom(this.#rows[index] as Row);
  }
}

/** Reads the series that no result needs, if reading them may add annotations. */
export function readForEffects(operator: VectorOperator, isNeeded: (index: number) => boolean, row: Row): void {
  if (!operator.hasEffects) return;
  for (const index of operator.series.keys()) if (!isNeeded(index)) operator.read(index, row);
}

/** Reads a series into a new row, and counts its memory. */
export function keepRow(operator: VectorOperator, index: number, stepsCount: number, { control }: Evaluation): Row {
  control.addBytes(Row.bytes(stepsCount));
  const row = new Row(stepsCount);
  operator.read(index, row);
  if (row.histograms) control.addBytes(stepsBytes(row.histograms));
  return row;
}

/** Reads all series of an operator into new rows. */
export function readAll(operator: VectorOperator, stepsCount: number, evaluation: Evaluation): Row[] {
  return operator.series.map((_, index) => keepRow(operator, index, stepsCount, evaluation));
}

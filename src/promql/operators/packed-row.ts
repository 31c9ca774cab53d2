// The form in which operators keep series. A Row has room for every step, so an operator has only a few, to work in. A packed row has
// only the steps with a value, and is never changed.
import type { QueryControl } from '../queryable.ts';
import {
  addPresence,
  histogramsBytes,
  type PackedHistograms,
  packHistograms,
  unpackHistograms,
} from './histogram-steps.ts';
import type { OutputSeries, Row, VectorOperator } from './operator.ts';
import { gather, markRuns, type StepRuns, runsBytes, runsOf, scatter } from './runs.ts';
import type { WorkMeter } from './work-meter.ts';

export interface PackedRow {
  /** The steps with a float. */
  readonly runs: StepRuns;
  /** One for each of these steps. */
  readonly values: Float64Array;
  readonly histograms?: PackedHistograms | undefined;
}

/** The steps with a float. */
export function floatRunsOf(row: Row): StepRuns {
  if (row.presentCount === 0) return [];
  const { firstPresent, endPresent } = row;
  return endPresent - firstPresent === row.presentCount ? [firstPresent, endPresent] : runsOf(row.presence);
}

/** The steps with a float or a histogram. */
export function pointRunsOf(row: Row): StepRuns {
  if (!row.histograms) return floatRunsOf(row);
  const presence = new Uint8Array(row.stepsCount);
  addPresence(presence, row);
  return runsOf(presence);
}

/** Copies a row, and counts the memory of the copy. */
export function pack(row: Row, control: QueryControl): PackedRow {
  const runs = floatRunsOf(row);
  const histograms = row.histograms && packHistograms(row.histograms);
  control.addBytes(runsBytes(runs) + 8 * row.presentCount + (histograms ? histogramsBytes(histograms) : 0));
  return { runs, values: gather(runs, row.values), histograms };
}

/** The values of a slab. Slabs grow up to this size, so that a few rows need little memory. */
const slabValuesMax = 16_384;

/** Like `pack`, for many rows that are kept equally long. They share slabs, because a buffer for each costs more than to fill it. */
export class RowPacker {
  readonly #control: QueryControl;
  #slab = new Float64Array();
  #next = 0;
  /** The last full row. Metrics such as `kube_pod_info` have thousands that are equal. */
  #lastFull: PackedRow | undefined;

  constructor(control: QueryControl) {
    this.#control = control;
  }

  pack(row: Row): PackedRow {
    const count = row.presentCount;
    if (row.histograms || 8 * count > slabValuesMax) return pack(row, this.#control);
    if (row.isFull && this.#lastFull && hasValues(row, this.#lastFull.values)) return this.#lastFull;
    if (this.#next + count > this.#slab.length) {
      const length = Math.min(slabValuesMax, 2 * this.#slab.length + count);
      this.#control.addBytes(8 * length);
      this.#slab = new Float64Array(length);
      this.#next = 0;
    }
    const runs = floatRunsOf(row);
    this.#control.addBytes(runsBytes(runs));
    const values = this.#slab.subarray(this.#next, (this.#next += count));
    const packed = { runs, values: gather(runs, row.values, values), histograms: undefined };
    if (row.isFull) this.#lastFull = packed;
    return packed;
  }
}

function hasValues({ values }: Row, others: Float64Array): boolean {
  for (let step = 0; step < values.length; step++) if (!Object.is(values[step], others[step])) return false;
  return values.length === others.length;
}

/** Replaces the contents of `into`. */
export function unpack({ runs, values, histograms }: PackedRow, into: Row): void {
  scatter(runs, values, into.values);
  if (values.length === into.stepsCount) into.markFull();
  else markRuns(runs, 1, into.presence);
  into.presentCount = values.length;
  into.histograms = histograms && unpackHistograms(histograms, into.stepsCount);
}

/** Visits the steps at which any row has a float, in order. `values` is in the order of the rows; the visitor may change it. */
export function forEachStep(
  rows: readonly PackedRow[],
  work: WorkMeter,
  visit: (step: number, values: Float64Array) => void,
): void {
  // The largest small integer, so that V8 needs no floats for steps.
  const never = 2 ** 31 - 1;
  const cursors = rows.map(({ runs, values }) => ({
    runs,
    values,
    run: 0,
    at: 0,
    step: runs[0] ?? never,
    end: runs[1] ?? never,
  }));
  const found = new Float64Array(rows.length);
  for (let step = 0; step !== never;) {
    let count = 0;
    let next = never;
    for (const cursor of cursors) {
      if (cursor.step === step) {
        found[count++] = cursor.values[cursor.at++] as number;
        if (++cursor.step === cursor.end) {
          cursor.run += 2;
          cursor.step = cursor.runs[cursor.run] ?? never;
          cursor.end = cursor.runs[cursor.run + 1] ?? never;
        }
      }
      if (cursor.step < next) next = cursor.step;
    }
    work.add(rows.length);
    if (count > 0) visit(step, count === found.length ? found : found.subarray(0, count));
    step = next;
  }
}

/** An operator over finished rows. */
export class RowsOperator<S extends OutputSeries = OutputSeries> implements VectorOperator<S> {
  readonly series: readonly S[];
  readonly rows: readonly PackedRow[];
  readonly hasEffects = false;

  constructor(series: readonly S[], rows: readonly PackedRow[]) {
    this.series = series;
    this.rows = rows;
  }

  read(index: number, row: Row): void {
    unpack(this.rows[index] as PackedRow, row);
  }
}

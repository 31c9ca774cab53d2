// Helpers for the histograms of a row.
import { type FloatHistogram, histogramBytes } from '../histograms/index.ts';
import type { HistogramSteps, Row } from './operator.ts';

/** Undefined if no step has a histogram. */
export function mapSteps(
  steps: HistogramSteps | undefined,
  map: (histogram: FloatHistogram, step: number) => FloatHistogram | undefined,
): HistogramSteps | undefined {
  return steps && orNone(steps.map((histogram, step) => histogram && map(histogram, step)));
}

/** Undefined if there is none. */
export function orNone(steps: HistogramSteps): HistogramSteps | undefined {
  return steps.some((histogram) => histogram !== undefined) ? steps : undefined;
}

/** Replaces each histogram by a number. */
export function toFloats(row: Row, valueOf: (histogram: FloatHistogram, step: number) => number): void {
  for (const [step, histogram] of row.histograms?.entries() ?? []) {
    if (!histogram) continue;
    row.values[step] = valueOf(histogram, step);
    row.presence[step] = 1;
    row.presentCount++;
  }
  row.histograms = undefined;
}

/** Marks the steps at which the row has a float or a histogram. */
export function addPresence(presence: Uint8Array, row: Row): void {
  for (let step = 0; step < presence.length; step++) {
    presence[step] = (presence[step] as number) | (row.presence[step] as number);
  }
  for (const [step, histogram] of row.histograms?.entries() ?? []) if (histogram) presence[step] = 1;
}

/** Histograms by step, without room for the other steps. */
export type PackedHistograms = ReadonlyMap<number, FloatHistogram>;

export function packHistograms(steps: HistogramSteps): PackedHistograms {
  const packed = new Map<number, FloatHistogram>();
  steps.forEach((histogram, step) => histogram && packed.set(step, histogram));
  return packed;
}

/** Undefined if there is none. */
export function unpackHistograms(packed: PackedHistograms, stepsCount: number): HistogramSteps | undefined {
  if (packed.size === 0) return undefined;
  const steps = Array<FloatHistogram | undefined>(stepsCount).fill(undefined);
  for (const [step, histogram] of packed) steps[step] = histogram;
  return steps;
}

/** The approximate memory of an entry in a Map or Set of steps. */
export const stepEntryBytes = 32;

/** For QueryControl.addBytes. */
export function histogramsBytes(packed: PackedHistograms): number {
  let bytes = 0;
  for (const histogram of packed.values()) bytes += stepEntryBytes + histogramBytes(histogram);
  return bytes;
}

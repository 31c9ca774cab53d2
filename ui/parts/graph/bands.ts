// What a graph needs to know of the samples between its steps. The code that fetches and draws them is loaded later (ui/parts/steps/).
import type uPlot from 'uplot';

/** The extremes of all samples of a line. A step stands for the time since the step before. */
export interface Band {
  /** For each of the graph's times; null where there is none. */
  readonly mins: readonly (number | null)[];
  readonly maxes: readonly (number | null)[];
  /** The mean of the whole range. Undefined if it is not finite. */
  readonly mean: number | undefined;
}

/** By the index of the line. Undefined for a line whose band is not drawn. */
export type DrawnBands = readonly (Band | undefined)[];

export type BandPainter = (plot: uPlot, bands: DrawnBands, isDark: boolean) => void;

// What a graph needs to know of exemplars. Few graphs have any, so the code that draws them is loaded later (ui/parts/exemplars/).
import type { ComponentChildren } from 'preact';
import type uPlot from 'uplot';
import type { Labels } from '../../base/series.ts';

export interface Exemplar {
  readonly series: Labels;
  /** Its own, such as the ID of a trace. */
  readonly labels: Labels;
  readonly timeS: number;
  readonly value: number;
  /** The index of the line whose colour it has. */
  readonly line: number;
}

/** The exemplars of the lines that are shown. */
export interface ExemplarLayer {
  readonly exemplars: readonly Exemplar[];
  draw(plot: uPlot): void;
  near(plot: uPlot, leftPx: number, topPx: number): Exemplar | undefined;
  /** Returns nothing if the exemplar is no longer shown. */
  describe(exemplar: Exemplar): ComponentChildren;
}

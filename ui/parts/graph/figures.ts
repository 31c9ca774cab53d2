// What a legend says about each line, and the order of the lines in it.
import { digitsFor } from '../../base/numbers.ts';
import type { PlotValues } from './plot.ts';

export const figureNames = ['last', 'min', 'mean', 'max'] as const;
export type FigureName = (typeof figureNames)[number];

export interface Figures extends Readonly<Record<FigureName, number>> {
  /** The step of the last value, if the line ends before the graph does. */
  readonly endIndex: number | undefined;
}

/** Undefined for a line without any value. */
export function figuresOf(values: PlotValues): Figures | undefined {
  const present = values.filter((value) => value !== null);
  const last = present.at(-1);
  if (last === undefined) return undefined;
  const lastIndex = values.findLastIndex((value) => value !== null);
  return {
    last,
    min: present.reduce((a, b) => Math.min(a, b)),
    // Divided first, because the sum of large values may be infinite.
    mean: present.reduce((sum, value) => sum + value / present.length, 0),
    max: present.reduce((a, b) => Math.max(a, b)),
    endIndex: lastIndex < values.length - 1 ? lastIndex : undefined,
  };
}

/** For each line, the digits that show how it changes, and that tell it from the other lines. */
export function digitsOf(all: readonly (Figures | undefined)[]): number[] {
  const drawn = all.filter((figures) => figures !== undefined);
  const ofAll = digitsFor(Math.min(...drawn.map(({ min }) => min)), Math.max(...drawn.map(({ max }) => max)));
  return all.map((figures) => Math.max(ofAll, figures ? digitsFor(figures.min, figures.max) : 0));
}

/** Indexes of the lines, the largest first. By `last`, lines that have ended follow the others: their value is not of now. */
export function orderBy(name: FigureName, all: readonly (Figures | undefined)[]): number[] {
  const groupOf = (figures: Figures | undefined): number => {
    if (!figures) return 2;
    return name === 'last' && figures.endIndex !== undefined ? 1 : 0;
  };
  return [...all.keys()].sort(
    (a, b) => groupOf(all[a]) - groupOf(all[b]) || (all[b]?.[name] ?? 0) - (all[a]?.[name] ?? 0),
  );
}

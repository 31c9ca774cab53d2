// What a legend says about each line, and the order of the lines in it.
import { digitsFor } from '../../base/numbers.ts';
import type { Band } from './bands.ts';
import type { PlotValues } from './plot.ts';

export const figureNames = ['last', 'min', 'mean', 'max'] as const;
export type FigureName = (typeof figureNames)[number];

export interface Figures extends Readonly<Record<FigureName, number>> {
  /** The step of the last value, if the line ends before the graph does. */
  readonly endIndex: number | undefined;
}

/** With a band, they are those of all samples. Undefined for a line without any value. */
export function figuresOf({
  values,
  band,
}: {
  readonly values: PlotValues;
  readonly band?: Band | undefined;
}): Figures | undefined {
  const present = values.filter((value) => value !== null);
  const last = present.at(-1);
  if (last === undefined) return undefined;
  const lastIndex = values.findLastIndex((value) => value !== null);
  // The first value may be a sample from before the range, and the last ones may be newer than the band.
  const ofBand = band ? [...band.mins, ...band.maxes, ...values.slice(1)].filter((value) => value !== null) : [];
  const all = ofBand.length > 0 ? ofBand : present;
  return {
    last,
    min: all.reduce((a, b) => Math.min(a, b)),
    // Divided first, because the sum of large values may be infinite.
    mean: band?.mean ?? present.reduce((sum, value) => sum + value / present.length, 0),
    max: all.reduce((a, b) => Math.max(a, b)),
    endIndex: lastIndex < values.length - 1 ? lastIndex : undefined,
  };
}

/** The step of the last value, if none has come for more than twice the line's longest gap. A sparse series has not stopped. */
export function stopIndexOf(values: PlotValues): number | undefined {
  const indexes = [...values.keys()].filter((index) => values[index] !== null);
  const gapMax = indexes.reduce((most, index, at) => Math.max(most, index - (indexes[at - 1] ?? index)), 1);
  const lastIndex = indexes.at(-1) ?? values.length;
  return values.length - 1 - lastIndex > 2 * gapMax ? lastIndex : undefined;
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

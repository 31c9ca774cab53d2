// Buckets of classic histograms as the cells of a heatmap: how much fell into each bucket at each step. Buckets are cumulative (`le`: all
// values up to a bound), so a cell is the difference to the bucket below. Several histograms are added up.
import { parseValue, type Series } from '../../base/series.ts';
import type { TimeWindow } from '../../base/time-window.ts';

export interface HeatRow {
  /** Values above the first, up to the second. */
  readonly above: number;
  readonly upTo: number;
  /** For each step; NaN where there is no histogram. */
  readonly values: Float64Array;
}

/** The lowest bucket first; none where the series are no buckets. */
export function heatRows(series: readonly Series[], { startS, stepS }: TimeWindow, stepsCount: number): HeatRow[] {
  const totals = new Map<number, Float64Array>();
  for (const { metric, values = [] } of series) {
    const bound = parseValue(metric['le'] ?? '');
    if (metric['le'] === undefined || Number.isNaN(bound)) continue;
    const total = totals.get(bound) ?? new Float64Array(stepsCount).fill(NaN);
    totals.set(bound, total);
    for (const [timeS, text] of values) {
      const step = Math.round((timeS - startS) / stepS);
      const value = parseValue(text);
      if (Number.isFinite(value)) total[step] = (Number.isNaN(total[step]) ? 0 : (total[step] ?? 0)) + value;
    }
  }
  const sorted = [...totals].sort(([a], [b]) => a - b);
  return sorted.map(([upTo, total], index) => {
    const [above, below] = sorted[index - 1] ?? [-Infinity, undefined];
    // Buckets of one scrape may be of different moments, so that a difference can be below 0.
    const values = total.map((value, step) => Math.max(0, value - (below ? (below[step] ?? 0) : 0)));
    return { above, upTo, values };
  });
}

/** The largest value of a cell; 0 if there is none. */
export const largestOf = (rows: readonly HeatRow[]): number =>
  rows.reduce((largest, { values }) => values.reduce((most, value) => (value > most ? value : most), largest), 0);

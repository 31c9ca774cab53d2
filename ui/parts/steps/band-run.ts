// Fetches the minimum and the maximum of each step, and the mean of the range, for the lines of a plain selector. Every sample of the
// range counts in exactly one step, and no other sample counts. The round steps lie on whole hours, which the node answers from rollups.
import { askByForm, evenIfPartial, tenantHeaders } from '../../base/node-api.ts';
import {
  type Labels,
  nameLabel,
  parseValue,
  type QueryData,
  samplesIn,
  selectorOf,
  seriesOf,
  withoutLabels,
} from '../../base/series.ts';
import { stepAt, timesOf } from '../../base/time-window.ts';
import type { Selection } from '../editor/selectors.ts';
import type { Band } from '../graph/bands.ts';
import { overTime } from '../results/plain-selector.ts';
import { linesMax } from '../results/query-graph.tsx';
import type { RangeFrame } from '../results/range-run.ts';
import { narrowed } from './narrowed.ts';
import { stretchesOf, wholeRangeOf } from './stretches.ts';

type Point = readonly [timeS: number, value: number];
type Kind = 'min' | 'max' | 'avg';

/** The finite results of one series. */
export type Extremes = Readonly<Record<Kind, Point[]>>;

export interface ExtremesRun {
  /** By `namelessKey`. */
  readonly bySeries: ReadonlyMap<string, Extremes>;
  readonly warnings: readonly string[];
}

/** The functions drop these labels. */
export const namelessKey = (labels: Labels): string =>
  selectorOf(withoutLabels(labels, { [nameLabel]: '', __type__: '', __unit__: '' }));

/** Series that differ only in their name would collide without it, so each metric is asked for by itself. */
export const selectionOfMetric = (selection: Selection, name: string): Selection =>
  selection.metric ? selection : narrowed(selection, { [nameLabel]: name });

/** `selection` has one metric. Throws ApiFailure. */
export async function askExtremes(selection: Selection, frame: RangeFrame, signal: AbortSignal): Promise<ExtremesRun> {
  const bySeries = new Map<string, Extremes>();
  const warnings: string[] = [];
  const questions = [
    ...stretchesOf(frame).flatMap((stretch) => (['min', 'max'] as const).map((kind) => ({ kind, ...stretch }))),
    { kind: 'avg', ...wholeRangeOf(frame) } as const,
  ];
  // One follows the other, because a browser has few connections to a node, and pages need them for its state too.
  for (const { kind, startS, endS, rangeS } of questions) {
    const steps = { start: startS, end: endS, step: frame.stepS };
    // Series that have no line must not push the others out.
    const parameters = { query: overTime(kind, selection, rangeS), ...steps, limit: 2 * linesMax, ...evenIfPartial };
    const answer = await askByForm<QueryData>('query_range', parameters, signal, tenantHeaders(frame.tenant));
    warnings.push(...answer.warnings);
    for (const series of seriesOf(answer.data)) {
      const key = namelessKey(series.metric);
      const extremes = bySeries.get(key) ?? { min: [], max: [], avg: [] };
      bySeries.set(key, extremes);
      for (const [timeS, text] of samplesIn(series)) {
        const value = typeof text === 'string' ? parseValue(text) : Number.NaN;
        if (Number.isFinite(value)) extremes[kind].push([timeS, value]);
      }
    }
  }
  return { bySeries, warnings };
}

/** `frame` may have moved on since the extremes were asked for. Their tail then joins the step that has taken its place. */
export function bandOf({ min, max, avg }: Extremes, frame: RangeFrame): Band {
  const aligned = (points: readonly Point[], pick: (a: number, b: number) => number): (number | null)[] => {
    const values: (number | null)[] = timesOf(frame).map(() => null);
    for (const [timeS, value] of points) {
      const index = stepAt(frame, timeS);
      if (index >= 0 && index < values.length) values[index] = pick(values[index] ?? value, value);
    }
    return values;
  };
  return { mins: aligned(min, Math.min), maxes: aligned(max, Math.max), mean: avg[0]?.[1] };
}

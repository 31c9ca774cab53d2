// The exemplars of the series that the expressions of a graph select.
import { type Loaded, useLoaded } from '../../base/loaded.ts';
import { askByForm } from '../../base/node-api.ts';
import { type Labels, parseValue } from '../../base/series.ts';
import type { TimeWindow } from '../../base/time-window.ts';
import type { Exemplar } from '../graph/exemplars.ts';
import type { Run } from './runs.ts';

/** `data` of /api/v1/query_exemplars. */
type Answered = readonly {
  readonly seriesLabels: Labels;
  readonly exemplars: readonly { readonly labels: Labels; readonly value: string; readonly timestamp: number }[];
}[];

export interface ExemplarRun {
  readonly exemplars: readonly Exemplar[];
  readonly warnings: readonly string[];
}

/** Asks for nothing unless `isWanted`. */
export function useExemplarRun(
  { frame, outcomes }: Run<TimeWindow>,
  isWanted: boolean,
): Loaded<ExemplarRun | undefined> {
  const queries = outcomes.filter(({ failure }) => !failure).map(({ expression }) => expression);
  return useLoaded(isWanted ? JSON.stringify([queries, frame]) : '', async (signal) => {
    if (!isWanted) return undefined;
    const range = { start: frame.startS, end: frame.endS };
    const answers = await Promise.all(
      queries.map((query) => askByForm<Answered | null>('query_exemplars', { query, ...range }, signal)),
    );
    // Several expressions may select the same series.
    const bySeries = new Map(
      answers.flatMap(({ data }) => data ?? []).map((each) => [JSON.stringify(each.seriesLabels), each]),
    );
    const all = [...bySeries.values()].flatMap(({ seriesLabels: series, exemplars }) =>
      exemplars.map(({ labels, value, timestamp }) => ({ series, labels, timeS: timestamp, value: parseValue(value) })),
    );
    return {
      exemplars: all.filter(({ value }) => Number.isFinite(value)),
      warnings: answers.flatMap(({ warnings }) => warnings),
    };
  });
}

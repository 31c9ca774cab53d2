// Finds the series that selectors match in a range, or only a sample of them if there are many. The sample consists of
// all series in some partitions. A hash of the labels spreads series evenly over partitions, so these represent all
// series, at any time and on any node. This limits the work.
import { partitionsCount } from '../base/index.ts';
import type { Labels, Matcher } from '../model/index.ts';
import type { QueryControl } from '../promql/index.ts';
import type { QueryContext } from './call.ts';

export interface SeriesRequest {
  /** Lists of matchers; a series matches if all matchers of one list do. Empty: every series. */
  readonly selectors: readonly (readonly Matcher[])[];
  /** Inclusive on both sides. */
  readonly startMs: number;
  readonly endMs: number;
}

export interface SeriesSample {
  /** Sorted and unique, however many parts and nodes have a series. */
  readonly series: readonly Labels[];
  /** Approximate share of the matching series in the sample: 1, 1/2, 1/4, …. */
  readonly share: number;
}

/** Up to this number, all series are examined. If there are more, at least half this number. */
const seriesWanted = 50_000;
/** Share of a first, quick look, which estimates the number of series. */
const probeFraction = 1 / 1_024;

/** The share with which `sampleSeries` returns about as many series as can be examined quickly. */
export async function chooseShare(
  context: Pick<QueryContext, 'view'>,
  request: SeriesRequest,
  control: QueryControl,
): Promise<number> {
  const { series } = await sampleSeries(context, request, probeFraction, control);
  let share = 1;
  while ((series.length / probeFraction) * share > seriesWanted && share > 1 / partitionsCount) share /= 2;
  return share;
}

export async function sampleSeries(
  { view }: Pick<QueryContext, 'view'>,
  request: SeriesRequest,
  share: number,
  control: QueryControl,
): Promise<SeriesSample> {
  return { series: await view.ofEachServer.sample({ ...request, share }, control), share };
}

// Finds out whether a range is too short for two samples of some series, and which range would do.
import { askByForm, evenIfPartial, tenantHeaders } from '../../base/node-api.ts';
import { type Labels, type QueryData, seriesOf, sizeOf } from '../../base/series.ts';
import { stepFor } from '../../base/time-window.ts';
import type { Selection } from '../editor/selectors.ts';
import { overTime } from '../results/plain-selector.ts';
import { narrowed } from './narrowed.ts';

/** The range of a graph, and whose series it shows. */
export interface ProbedRange {
  readonly endS: number;
  readonly rangeS: number;
  readonly tenant?: string | undefined;
}

/** So many of the sparsest series are looked at. */
const suspectsMax = 5;
/** The sample before the last one is looked for this far before the range, which finds it for a daily series. */
const earlierS = 2 * 86_400;
/** Scrapes are a little irregular, so a range of two intervals must not count as too short. */
const intervalFractionMax = 0.55;
/** A range of so many intervals has two samples, also if one is late. */
const intervalsCount = 2.5;

/** The series of an instant query, each with its value. Throws ApiFailure. */
export async function askValues(
  query: string,
  { endS, tenant }: Omit<ProbedRange, 'rangeS'>,
  signal: AbortSignal,
): Promise<{ readonly labels: Labels; readonly value: number }[]> {
  const parameters = { query, time: endS, ...evenIfPartial };
  const { data } = await askByForm<QueryData>('query', parameters, signal, tenantHeaders(tenant));
  return seriesOf(data).map(({ metric, value }) => ({ labels: metric, value: sizeOf(value?.[1] ?? '') }));
}

/** The time between the last two samples of one series. 0 if it has only one. */
async function lastGapS(series: Selection, range: ProbedRange, signal: AbortSignal): Promise<number> {
  const query = `min(${overTime('ts_of_last', { ...series, offsetS: 0 }, range.rangeS + earlierS)})`;
  const lastUntil = async (endS: number) => (await askValues(query, { ...range, endS }, signal))[0]?.value;
  const lastS = await lastUntil(range.endS - series.offsetS);
  const beforeS = lastS === undefined ? undefined : await lastUntil(lastS - 0.001);
  return lastS === undefined || beforeS === undefined ? 0 : lastS - beforeS;
}

/** The longest interval between the samples of a series, if `windowS` has no room for two. Throws ApiFailure. */
export async function askSparseIntervalS(
  selection: Selection,
  windowS: number,
  range: ProbedRange,
  signal: AbortSignal,
): Promise<number | undefined> {
  const limitS = intervalFractionMax * windowS;
  const of = (kind: string): string => overTime(kind, selection, range.rangeS);
  // The added second makes the mean of a series with one sample infinite, where it would be NaN.
  const meanS = `(${of('ts_of_last')} - ${of('ts_of_first')} + 1) / (${of('count')} - 1)`;
  let longestS = 0;
  for (const { labels, value } of await askValues(`topk(${suspectsMax}, ${meanS} > ${limitS})`, range, signal)) {
    // One delta is enough for a rate.
    if (labels['__temporality__'] === 'delta') continue;
    // An outage lengthens the mean or the last gap, but seldom both.
    longestS = Math.max(longestS, Math.min(value, await lastGapS(narrowed(selection, labels), range, signal)));
  }
  return longestS > limitS ? longestS : undefined;
}

/** A round range that has two samples of this interval. */
export const rangeForInterval = (intervalS: number): number => stepFor(intervalsCount * intervalS, 1);

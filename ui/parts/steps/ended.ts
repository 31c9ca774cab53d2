// Which lines of a plain selector belong to series that have ended. A line that stops proves nothing: its series may go on after the
// graph, or have few samples.
import { askByForm, evenIfPartial, tenantHeaders } from '../../base/node-api.ts';
import { type Labels, samplesIn, selectorOf, type Series } from '../../base/series.ts';
import { stepAt, timesOf } from '../../base/time-window.ts';
import { type Selection, shiftOf } from '../editor/selectors.ts';
import { stopIndexOf } from '../graph/figures.ts';
import { lookBackS } from '../results/plain-selector.ts';
import { linesMax, valuesOf } from '../results/query-graph.tsx';
import type { RangeFrame } from '../results/range-run.ts';

function hasStopped(series: Series, frame: RangeFrame): boolean {
  const timesS = samplesIn(series).map(([timeS]) => timeS);
  const lastS = timesS.at(-1) ?? 0;
  // One sample does not tell when the next is due. And a line also stops where its values become NaN.
  const hasSeveral = lastS - (timesS[0] ?? 0) >= lookBackS;
  return hasSeveral && stopIndexOf(valuesOf(series, frame, timesOf(frame).length)) === stepAt(frame, lastS);
}

/** The labels of those that have no later sample. `all` must have skipped no sample. Throws ApiFailure. */
export async function askEnded(
  selection: Selection,
  all: readonly Series[],
  frame: RangeFrame,
  signal: AbortSignal,
): Promise<Labels[]> {
  const stopped = all.filter((series) => hasStopped(series, frame)).map(({ metric }) => metric);
  if (stopped.length === 0) return [];
  const start = shiftOf(selection, frame.tailS ?? frame.endS);
  const parameters = { 'match[]': selection.selector, start, limit: 2 * linesMax, ...evenIfPartial };
  const { data, warnings } = await askByForm<Labels[]>('series', parameters, signal, tenantHeaders(frame.tenant));
  // A list that is cut or partial proves nothing.
  if (warnings.length > 0) return [];
  const goingOn = new Set(data.map(selectorOf));
  return stopped.filter((labels) => !goingOn.has(selectorOf(labels)));
}

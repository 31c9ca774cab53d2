// A recorded value depends on its server's own past, so it is at its worst just after a gap. In *recorded* series, a server that has missed
// evaluations therefore *gives way* to a later one for a while (docs/promql.md). Like shown-samples.ts, the rule looks only at timestamps,
// and only at a bounded past, so the result does not depend on where a query begins.
import { minuteMs, secondMs } from '../../base/index.ts';
import { columnOf, factOf, type Labels, type Matcher, metricNameLabel, valueIn } from '../../model/index.ts';
import type { TimeRange } from '../queryable.ts';
import { type CopyTimeline, neighbourMs, timelineWithin } from './shown-samples.ts';

/** Whether a sample gives way depends on this time before it. It covers a rule over `[5m]` that feeds another. */
export const settlingMs = 15 * minuteMs;
/** A recorded series must be selected with this much more past than a scraped one, because the neighbours of a range may give way too. */
export const pastMs = settlingMs + neighbourMs;
/** Samples of two servers stay this far apart. A result may be a scrape interval old, so a nearer one could make a counter fall. */
export const apartMs = 75 * secondMs;
/** This many samples of one server in a row show that the other has missed two. */
const inRowCount = 3;

/** Some exporters have one colon in their names, as in `vllm:…`. Their `rate(x[1m])` would get holes from `apartMs`. */
function isRecordedName(name: string, hasInstance: boolean): boolean {
  const colon = name.indexOf(':');
  return colon >= 0 && (!hasInstance || name.includes(':', colon + 1));
}

export const isRecorded = (labels: Labels): boolean => isRecordedName(labels.metricName, labels.has('instance'));

/** Tells by index which of these series are recorded, without decoding their labels. */
export function recordedIn(series: readonly { readonly labels: Labels }[]): (index: number) => boolean {
  const names = columnOf(series, metricNameLabel);
  const instances = columnOf(series, 'instance');
  return (index) => isRecordedName(valueIn(names, index), valueIn(instances, index) !== '');
}

export function hasRecorded(series: readonly { readonly labels: Labels }[]): boolean {
  return factOf(series, 'has recorded', () => {
    const hasColons = columnOf(series, metricNameLabel)?.values.texts.some((name) => name.includes(':'));
    return hasColons === true && series.keys().some(recordedIn(series));
  });
}

/** True if the metric name alone shows that the selected series are recorded. */
export function namesRecorded(matchers: readonly Matcher[]): boolean {
  return matchers.some(
    ({ name, operator, value }) => name === metricNameLabel && operator === '=' && isRecordedName(value, true),
  );
}

export function withPast<Range extends TimeRange>(range: Range): Range {
  return { ...range, startMs: range.startMs - pastMs };
}

/** The timelines in `range`, with the samples that do not give way. `timelines` must have `settlingMs` before it. */
export function settled(timelines: readonly CopyTimeline[], range: TimeRange): CopyTimeline[] {
  return timelines.map((own, server) => {
    const gone = new Set(timelines.slice(server + 1).flatMap((later) => givingWay(own.samplesMs, later.samplesMs)));
    const offeredMs = gone.size === 0 ? own.samplesMs : own.samplesMs.filter((timeMs) => !gone.has(timeMs));
    return timelineWithin({ ...own, offeredMs }, range);
  });
}

/** Of two samples with one timestamp, the later server's counts as the earlier. Prometheus servers evaluate a group at equal times. */
function givingWay(ownMs: Float64Array, laterMs: Float64Array): number[] {
  const foundMs: number[] = [];
  // The first of the later server's last three samples in a row, unless this server has had three in a row since.
  let rowMs = -Infinity;
  for (let i = 0, end = 0, ownCount = 0; i < ownMs.length; i++) {
    const timeMs = ownMs[i] as number;
    const first = end;
    while (end < laterMs.length && (laterMs[end] as number) <= timeMs) end++;
    ownCount = end > first ? 1 : ownCount + 1;
    if (end - first >= inRowCount) rowMs = laterMs[end - inRowCount] as number;
    else if (ownCount >= inRowCount) rowMs = -Infinity;
    if (timeMs - rowMs <= settlingMs && timeMs - (laterMs[end - 1] as number) <= apartMs) foundMs.push(timeMs);
  }
  return foundMs;
}

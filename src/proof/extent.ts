// The time that a comparison covers: the foreign side's samples of `up` in the asked range, as far as Timbala retains that time.
import { dayMs, hourMs, minuteMs, secondMs, TimbalaError, timeText } from '../base/index.ts';
import { formatDuration, parseDuration } from '../promql/numbers/index.ts';
import type { Interval, Side } from './side.ts';

export interface ComparedTime extends Interval {
  /** The range, cut at midnight in UTC. Each excludes its start, as a range selector does. */
  readonly days: readonly Interval[];
  /** True if Timbala's retention has shortened it. */
  readonly isCut: boolean;
}

const usualLengthMs = 30 * dayMs;
/** Newer samples may still be on their way to one of the sides. */
const lagMs = 10 * minuteMs;
/** Subqueries and many samples lie on whole seconds, and Prometheus 2 would include one at the start of a range. */
export const offBeat = (timeMs: number): number => Math.floor(timeMs / secondMs) * secondMs + 567;

export const rangeText = ({ startMs, endMs }: Interval): string => formatDuration(endMs - startMs);

/** `asked` may be infinite. Throws COMPARE_INCOMPLETE. */
export async function findExtent(foreign: Side, timbala: Side, asked: Interval, nowMs: number): Promise<ComparedTime> {
  const endMs = offBeat(Math.min(Number.isFinite(asked.endMs) ? asked.endMs : nowMs - lagMs, nowMs - secondMs));
  const wantedMs = Number.isFinite(asked.startMs) ? asked.startMs : endMs - usualLengthMs;
  // The user of a tenant may not read the flags.
  const flags = await timbala.askIfKnown<Readonly<Record<string, string>>>('status/flags');
  // The hour covers the time that this command takes.
  const keptFromMs = nowMs + hourMs - (parseDuration(flags?.['storage.tsdb.retention.time'] ?? '0s') || Infinity);
  const hasUp = async (interval: Interval): Promise<boolean> =>
    (await foreign.number(`count(count_over_time(up[${rangeText(interval)}]))`, interval.endMs)) > 0;
  const days = daysOf({ startMs: offBeat(Math.max(wantedMs, keptFromMs) - secondMs), endMs });
  while (days.length > 0 && !(await hasUp(days.at(-1) as Interval))) days.pop();
  if (days.length === 0) {
    const what = `there is no sample of up from ${timeText(Math.max(wantedMs, keptFromMs))} to ${timeText(endMs)}`;
    const remedy = "choose another time with --start and --end, within Timbala's --retention";
    throw new TimbalaError('COMPARE_INCOMPLETE', {
      place: foreign.url,
      what,
      consequence: 'nothing was compared',
      remedy,
    });
  }
  const daysCount = days.length;
  while (days.length > 1 && !(await hasUp(days[0] as Interval))) days.shift();
  const found = {
    startMs: (await outermostSecond(days[0] as Interval, 'first', hasUp)).startMs,
    endMs: (await outermostSecond(days.at(-1) as Interval, 'last', hasUp)).endMs,
  };
  return { ...found, days: daysOf(found), isCut: keptFromMs > wantedMs && days.length === daysCount };
}

function daysOf({ startMs, endMs }: Interval): Interval[] {
  const days: Interval[] = [];
  for (let fromMs = startMs; fromMs < endMs; fromMs = (days.at(-1) as Interval).endMs)
    days.push({ startMs: fromMs, endMs: Math.min(endMs, offBeat((Math.floor(fromMs / dayMs) + 1) * dayMs)) });
  return days;
}

/** Bisects an interval that has `up`. */
async function outermostSecond(
  interval: Interval,
  which: 'first' | 'last',
  hasUp: (interval: Interval) => Promise<boolean>,
): Promise<Interval> {
  const { startMs, endMs } = interval;
  if (endMs - startMs <= secondMs) return interval;
  const middleMs = startMs + Math.floor((endMs - startMs) / 2 / secondMs) * secondMs;
  const [early, late] = [
    { startMs, endMs: middleMs },
    { startMs: middleMs, endMs },
  ];
  const [outer, inner] = which === 'first' ? [early, late] : [late, early];
  return outermostSecond((await hasUp(outer)) ? outer : inner, which, hasUp);
}

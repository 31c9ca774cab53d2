// Expressions over the range that a page shows, asked anew as time goes on.
import { type Loaded, useLoaded } from '../../base/loaded.ts';
import { nodeNowMs } from '../../base/node-api.ts';
import { type TimeWindow, windowOf } from '../../base/time-window.ts';
import { type Run, runAll, seriesCount } from './runs.ts';

export interface RangeAsked {
  readonly expressions: readonly string[];
  readonly rangeS: number;
  /** Undefined: now. */
  readonly endMs?: number | undefined;
  /** Undefined: chosen by the range. */
  readonly stepS?: number | undefined;
  /** How often to ask again; undefined: never. */
  readonly refreshMs?: number | undefined;
  /** Another value asks again. */
  readonly runsCount?: number;
  /** Undefined: those that the user has chosen. */
  readonly tenant?: string | undefined;
}

/** `seriesMax`: of each expression. */
export function useRangeRun(asked: RangeAsked, seriesMax: number): Loaded<Run<TimeWindow>> {
  const { expressions, rangeS, endMs, stepS, refreshMs, runsCount, tenant } = asked;
  return useLoaded(
    JSON.stringify([expressions, rangeS, endMs, stepS, runsCount, tenant]),
    async (signal) => {
      const runOver = async (frame: TimeWindow): Promise<Run<TimeWindow>> => {
        const parameters = { start: frame.startS, end: frame.endS, step: frame.stepS, limit: seriesMax };
        return { frame, outcomes: await runAll('query_range', expressions, parameters, signal, tenant) };
      };
      const frame = windowOf(rangeS, (endMs ?? nodeNowMs()) / 1000, stepS);
      const run = await runOver(frame);
      if (endMs !== undefined || seriesCount(run.outcomes) > 0) return run;
      // Series that began after the last round step, as on a new node, are found by steps that end now.
      const shiftS = Math.ceil(nodeNowMs() / 1000) - frame.endS;
      const late = await runOver({ ...frame, startS: frame.startS + shiftS, endS: frame.endS + shiftS });
      return seriesCount(late.outcomes) > 0 ? late : run;
    },
    refreshMs,
  );
}

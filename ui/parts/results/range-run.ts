// Expressions over the range that a page shows, asked anew as time goes on.
import { type Loaded, useLoaded } from '../../base/loaded.ts';
import { nodeNowMs } from '../../base/node-api.ts';
import { type TimeWindow, windowEndingAt, windowOf } from '../../base/time-window.ts';
import { lastOfSteps } from './plain-selector.ts';
import { type Run, runAll, withTail } from './runs.ts';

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
  /** True: plain selectors too get PromQL's result, which may skip samples and series. */
  readonly isPlain?: boolean | undefined;
}

/** What a result was asked for. A page may show it while it asks for another. */
export interface RangeFrame extends TimeWindow, Pick<RangeAsked, 'rangeS' | 'tenant' | 'isPlain'> {
  /** Stays the same when the result is refreshed. */
  readonly question: string;
  /** True if the range ends now. */
  readonly isLive: boolean;
}

/** These functions would mean something else in a query of its own for the tail. */
const readsBounds = /\b(?:start|end|range)\s*\(/i;

export function windowFor({ expressions, rangeS, endMs, stepS }: RangeAsked): TimeWindow {
  const endS = endMs === undefined ? Math.ceil(nodeNowMs() / 1000) : endMs / 1000;
  return (expressions.some((text) => readsBounds.test(text)) ? windowEndingAt : windowOf)(rangeS, endS, stepS);
}

/** `seriesMax`: of each expression. */
export function useRangeRun(asked: RangeAsked, seriesMax: number): Loaded<Run<RangeFrame>> {
  const { expressions, rangeS, endMs, stepS, refreshMs, runsCount, tenant, isPlain } = asked;
  const question = JSON.stringify([expressions, rangeS, endMs, stepS, runsCount, tenant, isPlain]);
  return useLoaded(
    question,
    async (signal) => {
      const frame = { ...windowFor(asked), rangeS, tenant, isPlain, question, isLive: endMs === undefined };
      const rewrite = (expression: string): string => (isPlain ? expression : lastOfSteps(expression, frame.stepS));
      const runOver = (start: number, end: number, limit: number) =>
        runAll('query_range', expressions, { start, end, step: frame.stepS, limit }, signal, tenant, rewrite);
      // One follows the other, because a browser has few connections to a node, and pages need them for its state too.
      const outcomes = await runOver(frame.startS, frame.endS, seriesMax);
      // New series must not push the others out of the tail, because those would seem to have ended.
      const tails = frame.tailS === undefined ? [] : await runOver(frame.tailS, frame.tailS, 2 * seriesMax);
      return { frame, outcomes: outcomes.map((outcome, index) => withTail(outcome, tails[index], seriesMax)) };
    },
    refreshMs,
  );
}

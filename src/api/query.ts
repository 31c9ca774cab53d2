// /api/v1/query and /api/v1/query_range.
import type { ReadNote } from '../model/index.ts';
import type {
  EvaluatedSteps,
  ExplainedPart,
  ExplainedQuery,
  QueryResult,
  QueryValue,
  RangeQuery,
  TimeRange,
  Unmatched,
} from '../promql/index.ts';
import {
  type AnswerChunks,
  type ApiCall,
  completeness,
  optionalTimeParameter,
  type QueryContext,
  timeParameter,
} from './call.ts';
import { boundWarnings } from './bound-warnings.ts';
import { ApiError, invalidParameter } from './errors.ts';
import { labelsJson } from './chunk-writer.ts';
import { badGoBoolean, goBoolean } from './parameters.ts';
import { statsOf } from './query-stats.ts';
import { queryResultJson } from './result-json.ts';
import { waitSeconds } from './query-waits.ts';

/** Maximum number of steps, as in Prometheus: enough for 60 s over a week, or 1 h over a year. */
const stepsMax = 11_000;

export const truncatedWarning = 'results truncated due to limit';

export async function answerQuery(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const { parameters } = call;
  const limit = parameters.limit();
  const timeMs = optionalTimeParameter(context, call, 'time', call.nowMs);
  const control = call.control(timeoutParameter(context, call));
  const lookbackDeltaMs = lookbackParameter(context, call);
  const startedMs = context.monotonicMs();
  const query = {
    text: parameters.get('query'),
    timeMs,
    lookbackDeltaMs,
    usesStartTimestamps: usesStartTimestamps(call),
    explainWith: explainParameter(context, call),
  };
  const result = await context.engine.instantQuery(query, context.view, control, context.others);
  const hints = await boundWarnings(context, query.text, { startMs: timeMs, endMs: timeMs }, control);
  return answer(context, call, result, limit, startedMs, hints);
}

export async function answerQueryRange(context: QueryContext, call: ApiCall): Promise<AnswerChunks> {
  const limit = call.parameters.limit();
  const query = readRangeQuery(context, call);
  const control = call.control(timeoutParameter(context, call));
  const startedMs = context.monotonicMs();
  const result = await context.engine.rangeQuery(query, context.view, control, context.others);
  return answer(context, call, result, limit, startedMs, await boundWarnings(context, query.text, query, control));
}

/** Evaluates some steps of a call that another thread answers. */
export function evaluateSteps(context: QueryContext, call: ApiCall, steps: TimeRange): Promise<EvaluatedSteps> {
  const control = call.control(timeoutParameter(context, call));
  return context.engine.evaluateSteps(readRangeQuery(context, call), steps, context.view, control);
}

function readRangeQuery(context: QueryContext, call: ApiCall): RangeQuery {
  const { parameters } = call;
  const startMs = timeParameter(context, call, 'start');
  const endMs = timeParameter(context, call, 'end');
  if (endMs < startMs) throw invalidParameter('end', 'end timestamp must not be before start time');
  const stepMs = durationParameter(context, call, 'step');
  if (stepMs <= 0) {
    const reason = 'zero or negative query resolution step widths are not accepted. Try a positive integer';
    throw invalidParameter('step', reason);
  }
  if (Math.trunc((endMs - startMs) / stepMs) > stepsMax) {
    const reason = 'exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution';
    throw new ApiError('bad_data', `${reason} (?step=XX)`);
  }
  return {
    text: parameters.get('query'),
    startMs,
    endMs,
    stepMs,
    lookbackDeltaMs: lookbackParameter(context, call),
    usesStartTimestamps: usesStartTimestamps(call),
    explainWith: explainParameter(context, call),
  };
}

function answer(
  context: QueryContext,
  call: ApiCall,
  result: QueryResult,
  limit: number | undefined,
  startedMs: number,
  hints: readonly string[],
): AnswerChunks {
  const stats = call.parameters.get('stats');
  const warnings = [...completeness(context, call), ...result.warnings, ...hints];
  if (stats !== '' && stats !== 'true' && stats !== 'all') {
    const what = `value ${JSON.stringify(stats)} for parameter "stats" is deprecated`;
    warnings.push(`${what} and will be rejected in the next major release, use "true" or "all"`);
  }
  const value = limit === undefined ? result.value : truncated(result.value, limit);
  if (value !== result.value) warnings.push(truncatedWarning);
  call.onStats?.(result.stats);
  const statsJson =
    stats === '' ? '' : JSON.stringify(statsOf(result.stats, call.queuedMs, context.monotonicMs() - startedMs));
  const explainJson = result.explained ? explainText(result.explained, call, context.view.readNotes?.()) : '';
  return queryResultJson(value, { statsJson, explainJson, warnings, infos: result.infos }, context);
}

function explainParameter(context: QueryContext, { parameters }: ApiCall): (() => number) | undefined {
  const text = parameters.get('explain');
  if (!['', 'true', 'false'].includes(text)) {
    throw invalidParameter('explain', `cannot parse ${JSON.stringify(text)}: "true" or "false" is expected`);
  }
  return text === 'true' ? () => context.monotonicMs() : undefined;
}

/** Times are in seconds, as in `stats`. */
function explainText(
  { selectMs, parts }: ExplainedQuery,
  { waitedMs }: ApiCall,
  notes: readonly ReadNote[] | undefined,
): string {
  const alone = ({ seriesCount, examples }: Unmatched): object => ({
    series: seriesCount,
    examples: examples.map((labels) => JSON.parse(labelsJson(labels.pairs))),
  });
  const told = (part: ExplainedPart): object => ({
    query: part.text,
    series: part.seriesCount,
    points: part.pointsCount,
    samplesRead: part.samplesCount,
    samplesFromRollups: part.rolledUpCount,
    totalTime: part.durationMs / 1000,
    unmatched: part.unmatched && { left: alone(part.unmatched.left), right: alone(part.unmatched.right) },
    parts: part.parts.map(told),
  });
  const reads = notes?.map(({ way, outcome, fallback, count }) => ({ way, outcome, ...fallback, count }));
  return JSON.stringify({
    waitTime: waitedMs && waitSeconds(waitedMs),
    selectTime: selectMs / 1000,
    parts: parts.map(told),
    reads,
  });
}

/** The first `limit` series. Returns `value` itself if it has no more. */
function truncated(value: QueryValue, limit: number): QueryValue {
  if (value.kind === 'matrix' && value.series.length > limit) {
    return { kind: 'matrix', series: value.series.slice(0, limit) };
  }
  if (value.kind === 'vector' && value.labels.length > limit) {
    const { labels, values, histograms } = value;
    return {
      ...value,
      labels: labels.slice(0, limit),
      values: values.subarray(0, limit),
      histograms: histograms?.slice(0, limit),
    };
  }
  return value;
}

function durationParameter(context: QueryContext, call: ApiCall, name: string): number {
  try {
    return context.numbers.parseDurationParameter(call.parameters.get(name));
  } catch (error) {
    throw invalidParameter(name, error);
  }
}

function timeoutParameter(context: QueryContext, call: ApiCall): number | undefined {
  const text = call.parameters.get('timeout');
  if (text === '') return undefined;
  const timeoutMs = durationParameter(context, call, 'timeout');
  // A timeout of less than a millisecond is valid, too.
  if (timeoutMs <= 0 && !(Number(text) > 0)) {
    throw invalidParameter('timeout', `timeout must be positive, got ${context.numbers.formatDuration(timeoutMs)}`);
  }
  return timeoutMs;
}

/** Undefined or not positive: the engine uses its default. */
function lookbackParameter(context: QueryContext, call: ApiCall): number | undefined {
  const text = call.parameters.get('lookback_delta');
  if (text === '') return undefined;
  try {
    const lookbackMs = context.numbers.parseDurationParameter(text);
    return lookbackMs > 0 ? lookbackMs : undefined;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new ApiError('bad_data', `error parsing lookback delta duration: ${reason}`, { cause: error });
  }
}

/** Undefined: the node's flag decides. */
function usesStartTimestamps({ startTimestampsHeader: text = '' }: ApiCall): boolean | undefined {
  if (text === '') return undefined;
  const value = goBoolean(text);
  if (value !== undefined) return value;
  throw new ApiError('bad_data', `error parsing X-Prometheus-Use-Start-Timestamps header: ${badGoBoolean(text)}`);
}

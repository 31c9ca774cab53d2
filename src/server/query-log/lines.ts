// The lines of the query log. They have the fields of Prometheus, and then Timbala's own.
import {
  type ApiError,
  exportTimeMs,
  Parameters,
  type QueryEndpoint,
  type ReadStats,
  statsOf,
  tenantsOf,
} from '../../api/index.ts';
import { kib, reportIfBug, secondMs } from '../../base/index.ts';
import { tenantsText } from '../../model/index.ts';
import type { HttpRequest } from '../../ports/index.ts';
import { parseDurationParameter, parseTimestampMs } from '../../promql/numbers/index.ts';
import type { TypedQuery } from '../query/typed-query.ts';
import type { WaitingLine } from './line-file.ts';

const headerLengthMax = 200;
/** The length of a line without its parameters and its error. */
const usualLength = 1000;
/** The line of a larger form is made at once. It may be far shorter than the form, or several times longer. */
const estimatedLengthMax = 64 * kib;

/** What came of a read. */
export interface LoggedOutcome {
  readonly endedMs: number;
  readonly queuedMs: number;
  readonly evaluationMs: number;
  readonly stats: ReadStats;
  readonly error: Pick<ApiError, 'type' | 'message'> | undefined;
}

export interface LoggedRequest {
  /** Undefined for a call of a backup, whose body is not a form. */
  readonly endpoint: QueryEndpoint | undefined;
  readonly request: HttpRequest;
  readonly parameterTexts: readonly string[];
  readonly receivedMs: number;
}

const isoText = (timeMs: number): string => new Date(timeMs).toJSON() ?? String(timeMs);

function textOf(
  params: object,
  { endedMs, queuedMs, evaluationMs, stats, error }: LoggedOutcome,
  origin: object,
): string {
  return JSON.stringify({
    time: isoText(endedMs),
    level: 'INFO',
    source: 'timbala',
    msg: 'promql query logged',
    params,
    error: error?.message,
    stats: statsOf(stats, queuedMs, evaluationMs),
    ...origin,
    outcome: error?.type ?? 'success',
  });
}

const lengthOf = (texts: readonly string[], { error }: LoggedOutcome): number =>
  texts.reduce((sum, { length }) => sum + length, usualLength + (error?.message.length ?? 0));

const exactLine = (text: string): WaitingLine => ({ length: text.length, text: () => text });

/** The result does not keep the request alive. */
export function requestLine(asked: LoggedRequest, outcome: LoggedOutcome): WaitingLine {
  const { endpoint, parameterTexts, receivedMs } = asked;
  const origin = originOf(asked.request);
  const length = lengthOf(parameterTexts, outcome);
  const text = (): string => textOf(paramsOf({ endpoint, parameterTexts, receivedMs }), outcome, origin);
  return length <= estimatedLengthMax ? { length, text } : exactLine(text());
}

function originOf(request: HttpRequest): object {
  const header = (name: string): string | undefined => request.header(name)?.slice(0, headerLengthMax);
  return {
    httpRequest: {
      clientIP: request.clientAddress,
      method: request.method,
      path: request.path,
      forwardedFor: header('x-forwarded-for'),
      userAgent: header('user-agent'),
    },
    user: request.user || undefined,
    tenant: tenantsText(tenantsOf(request)),
    dashboard: header('x-dashboard-uid'),
    panel: header('x-panel-id'),
    grafanaUser: header('x-grafana-user'),
  };
}

export function ruleLine({ text, timeMs, ruleGroup }: TypedQuery, tenant: string, outcome: LoggedOutcome): WaitingLine {
  const time = isoText(timeMs);
  const params = { end: time, query: text, start: time, step: 0 };
  return { length: lengthOf([text], outcome), text: () => textOf(params, outcome, { ruleGroup, tenant }) };
}

/** The request is refused for a value that can't be parsed, and the line's error says so. */
function orUndefined<Value>(parse: () => Value): Value | undefined {
  try {
    return parse();
  } catch (error) {
    return reportIfBug(error);
  }
}

/** No text is cut, because a client could otherwise hide what it reads behind a comment. */
function paramsOf({ endpoint, parameterTexts, receivedMs }: Omit<LoggedRequest, 'request'>): object {
  const parameters = orUndefined(() => new Parameters(...parameterTexts)) ?? new Parameters();
  const timeMsOf = (text: string): number =>
    endpoint === 'export'
      ? exportTimeMs(text, receivedMs, { parseTimestampMs, parseDurationParameter })
      : parseTimestampMs(text);
  // The queries of a remote read have a range each. Other routes read only the first value.
  const timesOf = (name: string): number[] =>
    (endpoint === 'remote_read' ? parameters.all(name) : [parameters.get(name)]).flatMap((text) =>
      text === '' ? [] : (orUndefined(() => timeMsOf(text)) ?? []),
    );
  const query = parameters.get('query');
  if (endpoint === 'query') {
    const time = isoText(timesOf('time')[0] ?? receivedMs);
    return { end: time, query, start: time, step: 0 };
  }
  const edge = (name: string, order: number): string | undefined => {
    const [timeMs] = timesOf(name).sort((a, b) => order * (a - b));
    return timeMs === undefined ? undefined : isoText(timeMs);
  };
  const stepMs = endpoint === 'query_range' ? orUndefined(() => parseDurationParameter(parameters.get('step'))) : 0;
  const selectors = [...parameters.all('match[]'), ...parameters.all('match')];
  return {
    end: edge('end', -1),
    query: endpoint === 'query_range' || endpoint === 'query_exemplars' ? query : selectors.join(' or '),
    start: edge('start', 1),
    step: Math.trunc((stepMs ?? 0) / secondMs),
  };
}

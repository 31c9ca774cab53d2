// Errors of the API as in Prometheus: a type, a status code and a text. Known errors are recognised by their code.
// Unknown ones become `internal` and keep their message, because a hidden error helps nobody.
import { codeOf, type ErrorCode, errorMessage, errorText, hasCode, receivedCode, reportIfBug } from '../base/index.ts';
import type { HttpAnswer, HttpHandler } from '../ports/index.ts';

export type ErrorType =
  | 'bad_data'
  | 'unauthorized'
  | 'forbidden'
  | 'execution'
  | 'timeout'
  | 'canceled'
  | 'unavailable'
  | 'internal'
  | 'not_found'
  | 'conflict'
  | 'not_acceptable';

const statusByType: Readonly<Record<ErrorType, number>> = {
  bad_data: 400,
  unauthorized: 401,
  forbidden: 403,
  not_found: 404,
  not_acceptable: 406,
  conflict: 409,
  execution: 422,
  // The status "client closed request" of nginx, which Prometheus uses, too.
  canceled: 499,
  internal: 500,
  timeout: 503,
  unavailable: 503,
};

export class ApiError extends Error {
  readonly type: ErrorType;
  readonly status: number;

  constructor(type: ErrorType, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = 'ApiError';
    this.type = type;
    this.status = statusByType[type];
  }
}

/** Prometheus's text for an invalid parameter. */
export function invalidParameter(name: string, reason: unknown): ApiError {
  return new ApiError('bad_data', `invalid parameter ${JSON.stringify(name)}: ${errorMessage(reason)}`);
}

const typeByCode: Readonly<Partial<Record<ErrorCode, ErrorType>>> = {
  PROMQL_EXECUTION: 'execution',
  PROMQL_NOT_SUPPORTED: 'execution',
  QUERY_TOO_MANY_SAMPLES: 'execution',
  QUERY_TOO_MUCH_MEMORY: 'execution',
  QUERY_TIMEOUT: 'timeout',
  QUERY_CANCELLED: 'canceled',
  HTTP_BODY_TOO_LARGE: 'bad_data',
  INPUT_TOO_LARGE: 'bad_data',
  HTTP_DISCONNECTED: 'canceled',
  HTTP_BODY_STALLED: 'timeout',
  STORAGE_REPLAYING: 'unavailable',
  DISK_UNAVAILABLE: 'unavailable',
  DISK_FULL: 'unavailable',
  STORE_FULL: 'unavailable',
  EXPORT_INCOMPLETE: 'execution',
  READ_TOO_LARGE: 'execution',
  READ_NOT_MEMBER: 'unavailable',
  READ_INCOMPLETE: 'unavailable',
  READ_UNSETTLED: 'unavailable',
  DELETE_UNAVAILABLE: 'unavailable',
  DELETE_TOO_MANY: 'execution',
  DELETE_TOO_OLD: 'execution',
  DELETES_TOO_FREQUENT: 'execution',
  TENANTS_UNAVAILABLE: 'unavailable',
  BACKUP_CALL_INVALID: 'bad_data',
  BACKUP_BUSY: 'unavailable',
  BUCKET_UNAVAILABLE: 'unavailable',
  BUCKET_STORE_UNKNOWN: 'not_found',
  BUCKET_STORE_IN_USE: 'conflict',
  PROFILE_RUNNING: 'conflict',
  SPAN_LOST: 'unavailable',
  RESTORE_DELETES_CHANGED: 'execution',
  RESTORE_UNSETTLED: 'unavailable',
  RULES_INVALID: 'bad_data',
  LIMITS_INVALID: 'bad_data',
  RULES_UNAVAILABLE: 'unavailable',
  RULE_FAILED: 'execution',
  RULE_NOT_FOUND: 'not_found',
  RULE_TOO_LARGE: 'bad_data',
  DOCUMENT_INVALID: 'bad_data',
  DOCUMENT_NOT_FOUND: 'not_found',
  DOCUMENT_FROM_FILE: 'conflict',
  DOCUMENTS_TOO_LARGE: 'bad_data',
  DOCUMENTS_UNAVAILABLE: 'unavailable',
  TOKEN_INVALID: 'bad_data',
  TOKEN_NOT_FOUND: 'not_found',
  TOKEN_EXISTS: 'conflict',
  TOKEN_IN_FILE: 'conflict',
  ACCESS_ENDED: 'forbidden',
  WRITE_UNAVAILABLE: 'unavailable',
  WRITE_OVERLOADED: 'unavailable',
  WRITE_QUEUE_FULL: 'unavailable',
  LANE_BUSY: 'unavailable',
  RPC_CLOSED: 'unavailable',
  CLUSTER_NOT_JOINED: 'unavailable',
  LOG_IN_BUSY: 'unavailable',
  CLUSTER_STANDALONE: 'bad_data',
  CLUSTER_NOT_ACTIVE: 'execution',
  CLUSTER_NOT_LEAVING: 'execution',
  CLUSTER_NO_ROOM: 'execution',
  CLUSTER_TOO_SMALL: 'execution',
  FORWARD_BACKLOG: 'execution',
  CLUSTER_ALIVE: 'execution',
  CLUSTER_REMOVE_SELF: 'bad_data',
  CLUSTER_UNKNOWN_NODE: 'not_found',
};

/** Errors in the text of a query. */
const badQueryCodes: ReadonlySet<ErrorCode> = new Set([
  'PROMQL_PARSE',
  'PROMQL_INVALID',
  'PROMQL_DURATION',
  'PROMQL_TOO_DEEP',
  'PROMQL_TOO_LONG',
]);

/** Errors with Prometheus's texts are shown without their code. Timbala's own errors keep it. */
export function shownText(error: unknown): string {
  const isOfPrometheus =
    codeOf(error).startsWith('PROMQL_') || hasCode(error, 'QUERY_TOO_MANY_SAMPLES', 'QUERY_TIMEOUT', 'QUERY_CANCELLED');
  return isOfPrometheus ? errorText(error) : errorMessage(error);
}

/** Converts anything that an API call has thrown, and reports it if it is a bug. */
export function toApiError(error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  const code = receivedCode(typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : '');
  const message = shownText(error);
  if (badQueryCodes.has(code)) return invalidParameter('query', message);
  if (error instanceof RangeError && /allocation failed|Invalid (?:typed )?array/.test(message)) {
    return new ApiError('execution', `QUERY_TOO_MUCH_MEMORY: ${message}; narrow the query's selectors or its range`);
  }
  reportIfBug(error);
  return new ApiError(typeByCode[code] ?? 'internal', message, { cause: error });
}

export const jsonHeaders: Readonly<Record<string, string>> = { 'content-type': 'application/json' };

export const plainText = { 'content-type': 'text/plain; charset=utf-8' };

/** Adds the end of the line. */
export const textAnswer = (status: number, body: string, more: Readonly<Record<string, string>> = {}): HttpAnswer => ({
  status,
  headers: { ...plainText, ...more },
  body: `${body}\n`,
});

export function errorBody(error: ApiError): string {
  return JSON.stringify({ status: 'error', errorType: error.type, error: error.message });
}

export function errorAnswer(error: ApiError): HttpAnswer {
  return { status: error.status, headers: jsonHeaders, body: errorBody(error) };
}

export function successAnswer(data: unknown, warnings: readonly string[] = []): HttpAnswer {
  const body = JSON.stringify({ status: 'success', data, ...(warnings.length > 0 && { warnings }) });
  return { status: 200, headers: jsonHeaders, body };
}

/** Turns what `handler` throws into an answer. `onUnknown` gets the errors that no client should see. `explain` may add to a text. */
export function answeringErrors(
  handler: HttpHandler,
  onUnknown: (error: unknown) => void,
  explain = (text: string): string => text,
): HttpHandler {
  return async (request) => {
    try {
      return await handler(request);
    } catch (thrown) {
      const error = toApiError(thrown);
      if (error.type === 'internal') onUnknown(thrown);
      return errorAnswer(new ApiError(error.type, explain(error.message)));
    }
  };
}

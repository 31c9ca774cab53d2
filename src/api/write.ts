// POST /api/v1/write: remote write 1.0 and 2.0. The body of a request with invalid headers is not kept.
// The body is read into a shared buffer and passed on without decoding. 204 means that all valid samples are on disk.
import {
  codeOf,
  composeText,
  type ErrorCode,
  type ErrorFields,
  errorMessage,
  reportIfBug,
  type Span,
} from '../base/index.ts';
import { concernsSamples, samplesIn, type WriteSender } from '../model/index.ts';
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import type { WriteOutcome, WriteRejection, WrittenCounts } from '../storage/index.ts';
import { readWriteHeaders, reasonsHeader, skippedHeader, type WriteVersion } from '../wire/index.ts';
import { jsonHeaders, textAnswer } from './errors.ts';

const forwardedLengthMax = 200;

export interface WriteBody {
  readonly buffer: SharedArrayBuffer;
  readonly lengthBytes: number;
  /** Version of remote write; default: 1. */
  readonly version?: WriteVersion;
  /** Default: `default`. */
  readonly tenant?: string | undefined;
  /** Undefined: the node itself. */
  readonly sender?: WriteSender | undefined;
}

export type SendingRequest = Pick<HttpRequest, 'user' | 'clientAddress' | 'mayImport' | 'header'>;

export const senderOf = (request: SendingRequest): WriteSender => ({
  user: request.user ?? '',
  address: request.clientAddress,
  forwardedFor: request.header('x-forwarded-for')?.slice(0, forwardedLengthMax),
  isAgeLimited: request.mayImport !== true,
});

export type WriteResult =
  | { readonly outcome: WriteOutcome }
  | { readonly errorCode: ErrorCode; readonly fields: ErrorFields };

/** The way of writes to storage. The implementation limits how many of them wait. */
export interface WriteQueue {
  /** Resolves after a moment, in which a flush may have made room. */
  pause?(): Promise<void>;
  takeBuffer(lengthBytes: number): SharedArrayBuffer;
  giveBuffer(buffer: SharedArrayBuffer): void;
  /** Resolves when all accepted samples are on disk. Rejects only if the storage has ended. `span`: of a traced request. */
  write(body: WriteBody, span?: Span): Promise<WriteResult>;
}

export interface WriteLimits {
  readonly bodyBytesMax: number;
  readonly retryAfterSeconds: number;
}

/** Receives what was rejected, for logs and metrics. */
export interface WriteObserver {
  /** Rejected samples of a request whose other samples are stored. */
  skipped(request: HttpRequest, rejections: readonly WriteRejection[]): void;
  /** A request that was refused as a whole, with the code and the HTTP status of its answer. */
  refused(request: HttpRequest, code: string, status: number, message: string): void;
}

/** Tells a sender that wants reasons, after a request without series, which time is closed for it. */
const closedHeader = 'x-timbala-closed-past';

// Never 429: by default, Prometheus drops a batch after 429, and repeats it after 503.
export const statusByCode: Readonly<Partial<Record<ErrorCode, number>>> = {
  WIRE_CORRUPT: 400,
  TEXT_INVALID: 400,
  REQUEST_NOT_UNDERSTOOD: 400,
  WRITE_TYPE_UNSUPPORTED: 415,
  WIRE_TOO_LARGE: 413,
  WIRE_MEMORY_EXHAUSTED: 503,
  WRITE_OVERLOADED: 503,
  WRITE_QUEUE_FULL: 503,
  LANE_BUSY: 503,
  LOG_FAILED: 503,
  DISK_FULL: 503,
  DISK_UNAVAILABLE: 503,
  DISK_IO: 503,
  RPC_CLOSED: 503,
  STORE_BUSY: 503,
  STORE_FULL: 503,
  CLUSTER_NOT_JOINED: 503,
  WRITE_UNAVAILABLE: 503,
  HTTP_BODY_TOO_LARGE: 413,
  HTTP_DISCONNECTED: 400,
  HTTP_BODY_STALLED: 503,
  // The sender gets the status of a refused credential instead, and keeps its samples.
  ACCESS_ENDED: 503,
};

export const retryHeaders = (status: number, limits: WriteLimits): Record<string, string> =>
  status === 503 ? { 'retry-after': String(limits.retryAfterSeconds) } : {};

export function writeHandler(queue: WriteQueue, limits: WriteLimits, observer: WriteObserver): HttpHandler {
  const refuse = (request: HttpRequest, code: ErrorCode, message: string, version: WriteVersion): HttpAnswer => {
    const status = statusByCode[code] ?? 500;
    observer.refused(request, code, status, message);
    return textAnswer(status, message, { ...retryHeaders(status, limits), ...writtenHeaders(version) });
  };

  return async (request) => {
    const { version, refusal } = readWriteHeaders(request.header('content-type'), request.header('content-encoding'));
    if (refusal) {
      observer.refused(request, 'WRITE_TYPE_UNSUPPORTED', refusal.statusCode, refusal.message);
      return textAnswer(refusal.statusCode, refusal.message, writtenHeaders(version));
    }
    let buffer: SharedArrayBuffer | undefined;
    try {
      const body = await request.readBody(limits.bodyBytesMax, (lengthBytes) => {
        buffer = queue.takeBuffer(lengthBytes);
        return new Uint8Array(buffer, 0, lengthBytes);
      });
      const { span, tenant } = request;
      const sender = senderOf(request);
      const result = await queue.write(
        { buffer: body.buffer, lengthBytes: body.length, version, tenant, sender },
        span,
      );
      if ('errorCode' in result)
        return refuse(request, result.errorCode, `${result.errorCode}: ${composeText(result.fields)}`, version);
      observer.skipped(request, result.outcome.rejections);
      return answerOutcome(result.outcome, version, request.header(reasonsHeader) === 'true');
    } catch (error) {
      reportIfBug(error);
      return refuse(request, codeOf(error) in statusByCode ? codeOf(error) : 'INTERNAL', errorMessage(error), version);
    } finally {
      if (buffer) queue.giveBuffer(buffer);
    }
  };
}

/**
 * Version 1.0 gets 204 even if samples were skipped. Senders such as Telegraf would repeat the request for ever after
 * anything but 2xx, and Prometheus would count all its samples as failed. Senders of 2.0 expect 400 in this case, and
 * count by the headers.
 */
function answerOutcome(outcome: WriteOutcome, version: WriteVersion, wantsReasons: boolean): HttpAnswer {
  const headers = writtenHeaders(version, outcome.written);
  const rejections = outcome.rejections.filter(concernsSamples);
  if (wantsReasons && outcome.rejections.length > 0) {
    const told = { ...headers, ...jsonHeaders, [skippedHeader]: String(samplesIn(rejections)) };
    return { status: 200, headers: told, body: JSON.stringify(outcome.rejections) };
  }
  const closed = wantsReasons && outcome.age?.closed;
  if (closed) return { status: 204, headers: { ...headers, [closedHeader]: JSON.stringify(closed) } };
  if (rejections.length === 0) return { status: 204, headers };
  const skipped = skippedAnswer(rejections);
  if (version === 2) return { ...skipped, headers: { ...headers, ...skipped.headers } };
  return { status: 204, headers: { [skippedHeader]: String(samplesIn(rejections)) } };
}

/** For senders that do not repeat a request after 400. */
export function skippedAnswer(rejections: readonly WriteRejection[]): HttpAnswer {
  const skippedCount = samplesIn(rejections);
  const reasons = rejections.map(({ samplesCount, text }) => `${text} (${samplesCount})`);
  const message = `SAMPLES_SKIPPED: ${skippedCount} samples can not be stored, all others are; ${reasons.join('; ')}`;
  return textAnswer(400, message, { [skippedHeader]: String(skippedCount) });
}

/**
 * The headers that senders of 2.0 expect in every answer: they treat a 2xx without them as a failure. Senders of 1.0
 * get none, because they would rely on them.
 */
function writtenHeaders(version: WriteVersion, written?: WrittenCounts): Readonly<Record<string, string>> {
  if (version === 1) return {};
  const { samples, histograms, exemplars } = written ?? { samples: 0, histograms: 0, exemplars: 0 };
  return {
    'x-prometheus-remote-write-samples-written': String(samples),
    'x-prometheus-remote-write-histograms-written': String(histograms),
    'x-prometheus-remote-write-exemplars-written': String(exemplars),
  };
}

// OTLP over HTTP and gRPC. A worker translates the request to remote write, whose bodies are then
// stored like all writes. Rejected data points are reported as `partial_success`, and the others are stored.
import { codeOf, errorMessage, reportIfBug } from '../base/index.ts';
import { concernsSamples, samplesIn } from '../model/index.ts';
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import type { WriteRejection } from '../storage/index.ts';
import {
  encodeOtlpError,
  encodeOtlpResponse,
  grpcCodes,
  grpcFailure,
  otlpContentType,
  type OtlpEncoding,
  otlpEncodingOf,
  type OtlpPartialSuccess,
} from '../wire/index.ts';
import { type TranslatingDependencies, writeAll } from './translated-writes.ts';
import { retryHeaders, statusByCode, type WriteBody } from './write.ts';

export interface OtlpBody extends WriteBody {
  readonly encoding: OtlpEncoding;
  /** With gRPC, each message says itself whether it is. */
  readonly isCompressed: boolean;
}

/** Exporters discard the body of an error unless it is a `Status` message in the encoding of their request. */
export function otlpRefusal(request: HttpRequest, { status, headers }: HttpAnswer, message: string): HttpAnswer {
  const encoding = otlpEncodingOf(request.header('content-type')) ?? 'json';
  return {
    status,
    headers: { ...headers, 'content-type': otlpContentType(encoding) },
    body: encodeOtlpError(encoding, message),
  };
}

/** Exporters retry `unavailable`. They drop their data after `resourceExhausted`, because the node sends no `RetryInfo` with it. */
const grpcCodeByStatus: Readonly<Partial<Record<number, number>>> = {
  400: grpcCodes.invalidArgument,
  401: grpcCodes.unauthenticated,
  403: grpcCodes.permissionDenied,
  413: grpcCodes.resourceExhausted,
  415: grpcCodes.invalidArgument,
  429: grpcCodes.unavailable,
  503: grpcCodes.unavailable,
};

/** Gives the answer to a gRPC call the status of gRPC. Until then it has that of HTTP, which the metrics and the checks of a node know. */
export function withGrpcStatus(request: HttpRequest, answer: HttpAnswer): HttpAnswer {
  if (otlpEncodingOf(request.header('content-type')) !== 'grpc') return answer;
  const { status, body } = answer;
  const headers = { ...answer.headers, 'grpc-accept-encoding': 'gzip' };
  if (status === 200) return { ...answer, headers, trailers: { 'grpc-status': String(grpcCodes.ok) } };
  const failure = grpcFailure(grpcCodeByStatus[status] ?? grpcCodes.internal, typeof body === 'string' ? body : '');
  return { status: 200, headers: { ...headers, ...failure } };
}

export function otlpHandler({ queue, translator, limits, observer }: TranslatingDependencies<OtlpBody>): HttpHandler {
  const refuse = (request: HttpRequest, code: string, status: number, message: string): HttpAnswer => {
    observer.refused(request, code, status, message);
    return otlpRefusal(request, { status, headers: retryHeaders(status, limits) }, message);
  };

  return async (request) => {
    const encoding = otlpEncodingOf(request.header('content-type'));
    const compression =
      request
        .header(encoding === 'grpc' ? 'grpc-encoding' : 'content-encoding')
        ?.trim()
        .toLowerCase() ?? '';
    const unsupported = unsupportedText(request.header('content-type'), encoding, compression);
    if (!encoding || unsupported) return refuse(request, 'WRITE_TYPE_UNSUPPORTED', 415, unsupported);
    let buffer: SharedArrayBuffer | undefined;
    try {
      const body = await request.readBody(limits.bodyBytesMax, (lengthBytes) => {
        buffer = queue.takeBuffer(lengthBytes);
        return new Uint8Array(buffer, 0, lengthBytes);
      });
      const isCompressed = compression === 'gzip';
      const sent = { buffer: body.buffer, lengthBytes: body.length, tenant: request.tenant, encoding, isCompressed };
      const translating = request.span?.begin('translate');
      const partialSuccess = await translator.translate(sent, async ({ bodies, pointsCount, refusals }) => {
        translating?.end();
        const rejections = await writeAll(queue, bodies, request);
        observer.skipped(request, [...refusals, ...rejections]);
        return partialSuccessOf(pointsCount, refusals, rejections.filter(concernsSamples));
      });
      const headers = { 'content-type': otlpContentType(encoding) };
      return { status: 200, headers, body: encodeOtlpResponse(encoding, partialSuccess) };
    } catch (error) {
      reportIfBug(error);
      const code = codeOf(error);
      // Senders drop a request after 500, and repeat it after 503.
      return refuse(request, code, statusByCode[code] ?? 503, errorMessage(error));
    } finally {
      if (buffer) queue.giveBuffer(buffer);
    }
  };
}

/** The reason why the headers do not allow to read the request. Empty: they do. */
function unsupportedText(
  contentType: string | undefined,
  encoding: OtlpEncoding | undefined,
  compression: string,
): string {
  if (!encoding) {
    const types = `${otlpContentType('protobuf')} or ${otlpContentType('json')}`;
    return `content type ${JSON.stringify(contentType ?? '')} is not supported; send ${types}`;
  }
  if (['', 'identity', 'gzip'].includes(compression)) return '';
  return `content encoding ${JSON.stringify(compression)} is not supported; compress with gzip, or not at all`;
}

/**
 * The translation counts data points exactly. Storage counts samples, and a histogram or a summary has several. So the
 * number of rejected data points may be too high, but never higher than the number of written ones.
 */
function partialSuccessOf(
  pointsCount: number,
  refusals: readonly WriteRejection[],
  rejections: readonly WriteRejection[],
): OtlpPartialSuccess | undefined {
  const all = [...refusals, ...rejections];
  if (all.length === 0) return undefined;
  return {
    rejectedDataPoints: samplesIn(refusals) + Math.min(pointsCount, samplesIn(rejections)),
    errorMessage: all.map(({ reason, text, samplesCount }) => `${reason}: ${text} (${samplesCount} in all)`).join('; '),
  };
}

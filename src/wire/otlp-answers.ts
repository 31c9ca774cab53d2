// Answers to OTLP requests. Answers and errors are OTLP messages in the encoding of the request
// (opentelemetry-proto/docs/specification.md, "OTLP/HTTP Response"). The error of a gRPC call is only a text.
import { ByteWriter } from '../base/index.ts';
import { writeBytes, writeInteger } from './field-writer.ts';
import { grpcBodyOf, grpcType } from './grpc.ts';

export const otlpGrpcPath = '/opentelemetry.proto.collector.metrics.v1.MetricsService/Export';

export type OtlpEncoding = 'protobuf' | 'json' | 'grpc';

const mediaTypes: Readonly<Record<OtlpEncoding, string>> = {
  protobuf: 'application/x-protobuf',
  json: 'application/json',
  grpc: grpcType,
};

/** Undefined if OTLP does not use this content type. */
export function otlpEncodingOf(contentType: string | undefined): OtlpEncoding | undefined {
  const [type = ''] = (contentType ?? '').split(';');
  const wanted = type.trim().toLowerCase();
  if (wanted === mediaTypes.protobuf) return 'protobuf';
  if (wanted === grpcType || wanted === `${grpcType}+proto`) return 'grpc';
  return wanted === mediaTypes.json ? 'json' : undefined;
}

export const otlpContentType = (encoding: OtlpEncoding): string => mediaTypes[encoding];

const partialSuccessField = 1;
const rejectedField = 1;
const errorField = 2;
const statusMessageField = 2;

/** Reasons to refuse data points during the translation. */
export const otlpRefusalReasons = ['OTLP_TEMPORALITY', 'OTLP_NAME', 'HISTOGRAM_INVALID'] as const;
export type OtlpRefusalReason = (typeof otlpRefusalReasons)[number];

/** The refused part of a request. */
export interface OtlpPartialSuccess {
  readonly rejectedDataPoints: number;
  readonly errorMessage: string;
}

/** Encodes an ExportMetricsServiceResponse. `partialSuccess` is undefined if everything was stored. */
export function encodeOtlpResponse(
  encoding: OtlpEncoding,
  partialSuccess: OtlpPartialSuccess | undefined,
): string | Uint8Array {
  if (encoding === 'json') {
    if (!partialSuccess) return '{}';
    const { rejectedDataPoints, errorMessage } = partialSuccess;
    // Proto3's JSON mapping writes 64-bit integers as strings.
    return JSON.stringify({ partialSuccess: { rejectedDataPoints: String(rejectedDataPoints), errorMessage } });
  }
  const response = new ByteWriter();
  if (partialSuccess) {
    const message = new ByteWriter();
    writeInteger(message, rejectedField, partialSuccess.rejectedDataPoints);
    writeBytes(message, errorField, partialSuccess.errorMessage);
    writeBytes(response, partialSuccessField, message.view());
  }
  return encoding === 'grpc' ? grpcBodyOf(response.view()) : response.copy();
}

/** Encodes a google.rpc.Status. OTLP does not use its code. */
export function encodeOtlpError(encoding: OtlpEncoding, message: string): string | Uint8Array {
  if (encoding === 'json') return JSON.stringify({ message });
  if (encoding === 'grpc') return message;
  const status = new ByteWriter();
  writeBytes(status, statusMessageField, message);
  return status.copy();
}

// The messages and statuses of a unary gRPC call (grpc/doc/PROTOCOL-HTTP2.md). A body is one message after five bytes: whether it is
// compressed, and its length.
import { nothingStored, TimbalaError } from '../base/index.ts';

const grpcPrefixBytes = 5;

/** The length of a body that begins with these bytes. Undefined if they are too few. */
export function grpcBodyBytes(start: Uint8Array): number | undefined {
  if (start.length < grpcPrefixBytes) return undefined;
  return grpcPrefixBytes + new DataView(start.buffer, start.byteOffset).getUint32(1);
}

/** `message` is a view of `body`. Throws WIRE_CORRUPT. */
export function readGrpcBody(body: Uint8Array): { readonly message: Uint8Array; readonly isCompressed: boolean } {
  const [flag = 0] = body;
  if (grpcBodyBytes(body) !== body.length || flag > 1) {
    const what = `the ${body.length} bytes of the call are not exactly one gRPC message`;
    throw new TimbalaError('WIRE_CORRUPT', { what, consequence: nothingStored });
  }
  return { message: body.subarray(grpcPrefixBytes), isCompressed: flag === 1 };
}

export function grpcBodyOf(message: Uint8Array): Uint8Array {
  const body = new Uint8Array(grpcPrefixBytes + message.length);
  new DataView(body.buffer).setUint32(1, message.length);
  body.set(message, grpcPrefixBytes);
  return body;
}

export const grpcCodes = {
  ok: 0,
  invalidArgument: 3,
  permissionDenied: 7,
  resourceExhausted: 8,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

export const grpcType = 'application/grpc';

/** Clients refuse metadata of more than 8 KiB, and a character may take nine bytes. */
const textLengthMax = 800;

/** The headers of a call that has failed. Java's exporter retries only if it finds the status among the first headers. */
export const grpcFailure = (code: number, text: string): Record<string, string> => ({
  'content-type': grpcType,
  'grpc-status': String(code),
  'grpc-message': text
    .trim()
    .slice(0, textLengthMax)
    .toWellFormed()
    .replaceAll(/[^ -$&-~]+| $/g, encodeURIComponent),
});

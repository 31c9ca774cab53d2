// Remote read (prometheus/prompb/remote.proto): decodes requests, and encodes answers with samples. The result of each
// query has the form of a write request, so WriteRequestBuilder makes it. streamed-chunks.ts makes answers with chunks.
import { ByteReader, ByteWriter, TimbalaError } from '../base/index.ts';

export interface ReadMatcher {
  readonly name: string;
  readonly operator: '=' | '!=' | '=~' | '!~';
  readonly value: string;
}

export interface ReadQuery {
  /** Inclusive on both sides. */
  readonly startMs: number;
  readonly endMs: number;
  readonly matchers: readonly ReadMatcher[];
}

export interface RemoteReadRequest {
  readonly queries: readonly ReadQuery[];
  /** The first supported type that the client accepts. Undefined if there is none. */
  readonly answerType: ReadAnswerType | undefined;
}

export type ReadAnswerType = 'samples' | 'chunks';

const operators = ['=', '!=', '=~', '!~'] as const;
/** Indexes are the values of the enum: SAMPLES and STREAMED_XOR_CHUNKS. */
export const answerTypes: readonly ReadAnswerType[] = ['samples', 'chunks'];
const wireTypes = { varint: 0, eightBytes: 1, bytes: 2, fourBytes: 5 };
const resultTag = 0x0a;

type Field = { readonly number: number } & (
  | { readonly bytes: Uint8Array; readonly value?: undefined }
  | { readonly value: number; readonly bytes?: undefined }
);

/** `message` is not compressed. Throws WIRE_CORRUPT. */
export function decodeReadRequest(message: Uint8Array): RemoteReadRequest {
  const queries: ReadQuery[] = [];
  const types: number[] = [];
  try {
    for (const { number, bytes, value } of fieldsOf(message)) {
      if (number === 1 && bytes) queries.push(decodeQuery(bytes));
      else if (number === 2 && bytes)
        for (const reader = new ByteReader(bytes); reader.remaining > 0;) types.push(reader.uvarint());
      else if (number === 2 && value !== undefined) types.push(value);
    }
  } catch (cause) {
    throw new TimbalaError('WIRE_CORRUPT', 'the body is not a remote read request', { cause });
  }
  const accepted = types.length === 0 ? answerTypes.slice(0, 1) : types.flatMap((type) => answerTypes[type] ?? []);
  return { queries, answerType: accepted[0] };
}

function decodeQuery(message: Uint8Array): ReadQuery {
  const times = [0, 0];
  const matchers: ReadMatcher[] = [];
  for (const { number, bytes, value } of fieldsOf(message)) {
    if (value !== undefined && (number === 1 || number === 2)) times[number - 1] = value;
    else if (bytes && number === 3) matchers.push(decodeMatcher(bytes));
  }
  const [startMs = 0, endMs = 0] = times;
  return { startMs, endMs, matchers };
}

function decodeMatcher(message: Uint8Array): ReadMatcher {
  let operator: ReadMatcher['operator'] = '=';
  const texts = ['', ''];
  for (const { number, bytes, value } of fieldsOf(message)) {
    if (number === 1 && value !== undefined) operator = operators[value] ?? '=';
    else if (bytes) texts[number - 2] = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  }
  const [name = '', value = ''] = texts;
  return { name, operator, value };
}

/** Skips fields of eight and of four bytes. Throws WIRE_CORRUPT, DECODE_SHORT, DECODE_OVERLONG. */
export function* fieldsOf(message: Uint8Array): Generator<Field> {
  const reader = new ByteReader(message);
  while (reader.remaining > 0) {
    const tag = reader.uvarint();
    const number = tag >>> 3;
    switch (tag & 7) {
      case wireTypes.varint:
        yield { number, value: signedVarint(reader) };
        break;
      case wireTypes.bytes:
        yield { number, bytes: reader.bytes(reader.uvarint()) };
        break;
      case wireTypes.eightBytes:
        reader.bytes(8);
        break;
      case wireTypes.fourBytes:
        reader.bytes(4);
        break;
      default:
        throw new TimbalaError('WIRE_CORRUPT', `wire type ${tag & 7}`);
    }
  }
}

/** An int64. Negative numbers take ten bytes. */
function signedVarint(reader: ByteReader): number {
  let value = 0n;
  for (let shift = 0n; shift < 70n; shift += 7n) {
    const byte = reader.u8();
    value |= BigInt(byte & 127) << shift;
    if (byte < 128) break;
  }
  return Number(BigInt.asIntN(64, value));
}

/**
 * `results`: the samples of each query as a write request (WriteRequestBuilder). The returned message is not
 * compressed.
 */
export function encodeReadResponse(results: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const response = new ByteWriter(results.reduce((sum, { length }) => sum + length + 16, 0));
  for (const result of results) {
    response.u8(resultTag);
    response.uvarint(result.length);
    response.bytes(result);
  }
  return response.copy();
}

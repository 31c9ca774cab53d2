// Remote read (prometheus/prompb/remote.proto): decodes requests, and encodes answers with samples. The result of each
// query has the form of a write request, so WriteRequestBuilder makes it. streamed-chunks.ts makes answers with chunks.
import { ByteWriter, TimbalaError, utf8Text } from '../base/index.ts';
import { FieldReader } from './field-reader.ts';
import { writeBytes } from './field-writer.ts';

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

/** Indexes are the values of the enum. */
export const operators = ['=', '!=', '=~', '!~'] as const;
/** Indexes are the values of the enum: SAMPLES and STREAMED_XOR_CHUNKS. */
export const answerTypes: readonly ReadAnswerType[] = ['samples', 'chunks'];
const resultField = 1;

/** `message` is not compressed. Throws WIRE_CORRUPT. */
export function decodeReadRequest(message: Uint8Array): RemoteReadRequest {
  const queries: ReadQuery[] = [];
  const types: number[] = [];
  try {
    for (const reader = FieldReader.of(message); reader.next();) {
      if (reader.field === 1) queries.push(decodeQuery(reader.message()));
      else if (reader.field === 2) reader.varints(types);
      else reader.skip();
    }
  } catch (cause) {
    throw new TimbalaError('WIRE_CORRUPT', 'the body is not a remote read request', { cause });
  }
  const accepted = types.length === 0 ? answerTypes.slice(0, 1) : types.flatMap((type) => answerTypes[type] ?? []);
  return { queries, answerType: accepted[0] };
}

function decodeQuery(reader: FieldReader): ReadQuery {
  const times = [0, 0];
  const matchers: ReadMatcher[] = [];
  while (reader.next()) {
    if (reader.field === 1 || reader.field === 2) times[reader.field - 1] = Number(reader.integer());
    else if (reader.field === 3) matchers.push(decodeMatcher(reader.message()));
    else reader.skip();
  }
  const [startMs = 0, endMs = 0] = times;
  return { startMs, endMs, matchers };
}

function decodeMatcher(reader: FieldReader): ReadMatcher {
  let operator: ReadMatcher['operator'] = '=';
  const texts = ['', ''];
  while (reader.next()) {
    if (reader.field === 1) operator = operators[reader.unsigned()] ?? '=';
    else if (reader.field === 2 || reader.field === 3) texts[reader.field - 2] = utf8Text(reader.bytes());
    else reader.skip();
  }
  const [name = '', value = ''] = texts;
  return { name, operator, value };
}

/**
 * `results`: the samples of each query as a write request (WriteRequestBuilder). The returned message is not
 * compressed.
 */
export function encodeReadResponse(results: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const response = new ByteWriter(results.reduce((sum, { length }) => sum + length + 16, 0));
  for (const result of results) {
    writeBytes(response, resultField, result);
  }
  return response.copy();
}

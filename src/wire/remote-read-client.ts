// Encodes requests of remote read (prometheus/prompb/remote.proto). streamed-chunks.ts reads the answers.
import { ByteWriter } from '../base/index.ts';
import { answerTypes, type ReadAnswerType, type ReadQuery } from './remote-read.ts';
import { writeInt64, writeText } from './write-request-builder.ts';

// Protobuf tags: field number << 3 | wire type.
const requestTag = { query: 0x0a, answerType: 0x10 };
const queryTag = { start: 0x08, end: 0x10, matcher: 0x1a };
const matcherTag = { type: 0x08, name: 0x12, value: 0x1a };
const operators = ['=', '!=', '=~', '!~'] as const;

/** Returns a protobuf message, not compressed. */
export function encodeReadRequest(
  queries: readonly ReadQuery[],
  answerType: ReadAnswerType = 'samples',
): Uint8Array<ArrayBuffer> {
  const request = new ByteWriter(64 * 1024);
  const query = new ByteWriter();
  const matcher = new ByteWriter();
  for (const { startMs, endMs, matchers } of queries) {
    query.clear();
    writeInteger(query, queryTag.start, startMs);
    writeInteger(query, queryTag.end, endMs);
    for (const { name, operator, value } of matchers) {
      matcher.clear();
      writeInteger(matcher, matcherTag.type, operators.indexOf(operator));
      writeText(matcher, matcherTag.name, name);
      writeText(matcher, matcherTag.value, value);
      writeText(query, queryTag.matcher, matcher.view());
    }
    writeText(request, requestTag.query, query.view());
  }
  writeInteger(request, requestTag.answerType, answerTypes.indexOf(answerType));
  return request.copy();
}

function writeInteger(target: ByteWriter, tag: number, value: number): void {
  target.u8(tag);
  writeInt64(target, value);
}

// Encodes requests of remote read (prometheus/prompb/remote.proto). streamed-chunks.ts reads the answers.
import { ByteWriter } from '../base/index.ts';
import { answerTypes, operators, type ReadAnswerType, type ReadQuery } from './remote-read.ts';
import { writeBytes, writeInteger } from './field-writer.ts';

const requestField = { query: 1, answerType: 2 };
const queryField = { start: 1, end: 2, matcher: 3 };
const matcherField = { type: 1, name: 2, value: 3 };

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
    writeInteger(query, queryField.start, startMs);
    writeInteger(query, queryField.end, endMs);
    for (const { name, operator, value } of matchers) {
      matcher.clear();
      writeInteger(matcher, matcherField.type, operators.indexOf(operator));
      writeBytes(matcher, matcherField.name, name);
      writeBytes(matcher, matcherField.value, value);
      writeBytes(query, queryField.matcher, matcher.view());
    }
    writeBytes(request, requestField.query, query.view());
  }
  writeInteger(request, requestField.answerType, answerTypes.indexOf(answerType));
  return request.copy();
}

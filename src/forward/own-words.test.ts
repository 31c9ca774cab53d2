import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sentenceOf } from './own-words.ts';

test("the receiver's sentence is taken out of JSON, also if that is cut off", () => {
  const cases = [
    [
      String.raw`{"status":"error","errorType":"unauthorized","error":"no token \"a\"\n\u003cb\u003e"}`,
      'no token "a" <b>',
    ],
    ['{"error":{"code":403,"message":"Permission denied on the proj', 'Permission denied on the proj'],
    ['{"error":"invalid_token","error_description":"it has expired"}', 'invalid_token: it has expired'],
    ['{"code":7}', '{"code":7}'],
    ['bad series {a="b"}\n\u001B[2J', 'bad series {a="b"} [2J'],
  ] as const;
  for (const [text, sentence] of cases) assert.equal(sentenceOf(text), sentence);
});

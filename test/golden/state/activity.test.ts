// The request `activity`, as version 27 of the protocol first wrote it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../src/cluster/codec.ts';
import { activityQuestion } from '../../../src/server/query/cluster-activity.ts';

test('the request `activity` and its answer', () => {
  const golden = [
    [
      activityQuestion.request,
      '1e7b226b696e64223a22746f70222c2274656e616e7473223a22616c6c227d',
      '{"kind":"top","tenants":"all"}',
    ],
    [activityQuestion.reply, '0474727565', 'true'],
  ] as const;
  for (const [codec, hex, json] of golden) {
    assert.equal(Buffer.from(encode(codec, { json })).toString('hex'), hex);
    assert.deepEqual(decode(codec, new Uint8Array(Buffer.from(hex, 'hex'))), { json });
  }
});

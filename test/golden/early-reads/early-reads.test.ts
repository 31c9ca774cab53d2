// The messages of the formats `early` and `changes` (docs/formats/peer.md). The bytes were written from that page and the fields, not
// by the codecs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Codec, decode, encode } from '../../../src/cluster/codec.ts';
import { changedMarksReply, countedMarksReply, earlyReadRequest } from '../../../src/cluster/messages.ts';

function holds<Value>(codec: Codec<Value>, value: Value, fields: readonly string[]): void {
  const bytes = Uint8Array.from(Buffer.from(fields.join(''), 'hex'));
  assert.deepEqual(encode(codec, value), bytes);
  assert.deepEqual(decode(codec, bytes), value);
}

const range = { fromMs: 7_200_000, toMs: 7_200_001 };
const [fromHex, toHex] = ['00dd6d0000000000', '01dd6d0000000000'];

test('the answer to marks-counted has the same bytes', () => {
  const marks = { isReplaying: false, dropsCount: 2, epoch: 7, unchanged: [undefined, range.fromMs], layers: [] };
  holds(countedMarksReply, { emptiedCount: 300, marks }, ['ac02', '00', '02', '07', `020001${fromHex}`, '00']);
});

test('the answer to marks-changed has the same bytes', () => {
  const marks = { isReplaying: false, dropsCount: 2, epoch: 7, unchanged: [], layers: [] };
  const marked = [{ owners: ['a/1'], partitionSteps: [4, 300] }];
  const changes = [{ windowStartMs: range.fromMs, shape: 9, clearedSteps: [5], marked }];
  holds(changedMarksReply, { emptiedCount: 1, marks, changes }, [
    '01',
    '0002070000',
    `0101${fromHex}09`,
    '0105',
    '010103612f31',
    '0204ac02',
  ]);
});

test('the request read-early has the same bytes', () => {
  const marks = { ...range, epoch: 7, known: [{ windowStartMs: range.fromMs, shape: 9 }] };
  const segments = [{ ...range, partitions: Uint8Array.of(5) }];
  const read = { dropsCount: 2, ...range, wanted: Uint8Array.of(0xab), segments };
  holds(earlyReadRequest, { assumed: { emptiedCount: 300, marks }, read }, [
    'ac02',
    `${fromHex}${toHex}070101${fromHex}09`,
    `02${fromHex}${toHex}01ab01${fromHex}${toHex}0105`,
  ]);
});

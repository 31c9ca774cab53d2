// The answers of the format `vouchers` (docs/formats/peer.md#vouchers). The bytes were written from that page, not by the codec.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Codec, decode, encode } from '../../../src/cluster/codec.ts';
import { newestReply, vouchedMarksReply } from '../../../src/cluster/messages.ts';

function assertBytes<Value>(codec: Codec<Value>, value: Value, ...fields: string[]): void {
  const bytes = Uint8Array.from(Buffer.from(fields.join(''), 'hex'));
  assert.deepEqual(encode(codec, value), bytes);
  assert.deepEqual(decode(codec, bytes), value);
}

test('the answer to marks-vouched has the same bytes', () => {
  const marks = { isReplaying: false, dropsCount: 3, epoch: 300, unchanged: [], layers: [] };
  const changed = { emptiedCount: 7, marks, changes: [] };
  const rest = ['07', '0003ac020000', '00'];
  const vouchers = [
    [{ fromMs: Number.MAX_SAFE_INTEGER, limit: 'recent_change' }, 'ffffffffffff1f0000'],
    [{ fromMs: 7_200_000, limit: 'write_missed' }, '00dd6d000000000001'],
    [{ fromMs: Number.MIN_SAFE_INTEGER, limit: 'write_pending' }, '010000000000e0ff02'],
  ] as const;
  for (const [voucher, hex] of vouchers) assertBytes(vouchedMarksReply, { voucher, changed }, hex, ...rest);
});

test('the answer to newest has the same bytes', () => {
  assertBytes(newestReply, { newestMs: undefined }, '00');
  assertBytes(newestReply, { newestMs: 7_200_000 }, '01', '00dd6d0000000000');
});

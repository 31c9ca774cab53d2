// The answer of the format `room` (docs/formats/peer.md#room). The bytes were written from that page, not by the codec.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../src/cluster/codec.ts';
import { roomCodec } from '../../../src/cluster/rebalance/room-survey.ts';

test('the answer to room has the same bytes', () => {
  const windows = [{ maxTimeMs: 7_200_000, sizeBytes: 5 }];
  const room = {
    capacityBytes: 300,
    sizeBytes: 128,
    windows,
    filledCount: 7,
    isFilling: true,
    rest: new Uint8Array(0),
  };
  const bytes = Uint8Array.from(
    Buffer.from(['11', 'ac02', '018001', '01', '00dd6d0000000000', '05', '07', '01'].join(''), 'hex'),
  );
  assert.deepEqual(encode(roomCodec, room), bytes);
  assert.deepEqual(decode(roomCodec, bytes), room);
});

// The request of the format `bitmaps` (docs/formats/peer.md#named-bitmaps). The bytes were written from that page, not by the codec.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../src/cluster/codec.ts';
import { namedReadRequest } from '../../../src/cluster/messages.ts';

test('read-named has the same bytes', () => {
  const range = { fromMs: 1, toMs: 2 };
  const segments = [
    { ...range, partitions: { name: 'ab', bitmap: Uint8Array.of(5), listed: [] } },
    { ...range, partitions: { name: 'ab', bitmap: undefined, listed: [] } },
    { ...range, partitions: { name: '', bitmap: undefined, listed: [300] } },
  ];
  const request = { assumed: undefined, dropsCount: 3, ...range, wanted: Uint8Array.of(9), segments };
  const times = '01000000000000000200000000000000';
  const fields = ['00', '03', times, '0109', '03', times, '02616201010500', times, '0261620000', times, '000001ac02'];
  const bytes = Uint8Array.from(Buffer.from(fields.join(''), 'hex'));
  assert.deepEqual(encode(namedReadRequest, request), bytes);
  assert.deepEqual(decode(namedReadRequest, bytes), request);
});

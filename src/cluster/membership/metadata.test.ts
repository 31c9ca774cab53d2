import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decodeMetadata, encodeMetadata, type NodeMetadata } from './metadata.ts';

const digits = '0123456789abcdef';
const id = fc.oneof(
  fc.constant(''),
  fc.array(fc.constantFrom(...digits), { minLength: 31, maxLength: 31 }).map((rest) => `1${rest.join('')}`),
);
const metadata: fc.Arbitrary<NodeMetadata> = fc.record({
  clusterId: id,
  stateHash: id,
  peerAddress: fc.string({ maxLength: 60 }),
});

test('decoded metadata equals the encoded one, even if a later version has added fields', async () => {
  await fc.assert(
    fc.property(metadata, fc.uint8Array({ maxLength: 50 }), (given, later) => {
      const encoded = encodeMetadata(given);
      const extended = Uint8Array.of(...encoded, ...later);
      for (const bytes of [encoded, extended]) assert.deepEqual(decodeMetadata(bytes), { ...given });
    }),
  );
});

test('metadata that is cut, too new or from another program is not decoded', async () => {
  const encoded = encodeMetadata({ clusterId: '', stateHash: '', peerAddress: 'a:1' });
  for (let length = 0; length < encoded.length - 1; length++) {
    assert.equal(decodeMetadata(encoded.subarray(0, length)), undefined);
  }
  const newer = encoded.slice();
  newer[5] = 2;
  assert.equal(decodeMetadata(newer), undefined);
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 512 }), (bytes) => decodeMetadata(bytes) === undefined));
});

test('metadata of more than 512 bytes is refused', () => {
  const tooLong = { clusterId: '', stateHash: '', peerAddress: 'x'.repeat(500) };
  assert.throws(() => encodeMetadata(tooLong), /GOSSIP_METADATA/);
});

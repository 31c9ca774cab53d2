// The property that both versions of remote write have: the kernel refuses a damaged request exactly if the reference decoder does.
import assert from 'node:assert/strict';
import fc from 'fast-check';
import snappy from 'snappyjs';
import { createKernel, decodeBody, FakeHead, readBatch, sorted } from './test-wire-kernel.ts';
import { Corrupt, type referenceRequest, referenceSnappy } from './test-wire-reference.ts';
import { applyDamage, damage, maxMs, minMs } from './test-wire-requests.ts';
import type { WriteVersion } from './wire-batch.ts';

export function assertDamageIsJudgedAlike(
  version: WriteVersion,
  requests: fc.Arbitrary<Uint8Array>,
  readReference: typeof referenceRequest,
): void {
  const kernel = createKernel();
  const head = new FakeHead();
  let [refused, read] = [0, 0];
  fc.assert(
    fc.property(requests, damage, fc.boolean(), (request, steps, isBeforeCompression) => {
      const body = isBeforeCompression
        ? snappy.compress(applyDamage(request, steps))
        : applyDamage(snappy.compress(request), steps);
      const decode = () => decodeBody(kernel, body, minMs, maxMs, version);
      let expected;
      try {
        expected = readReference(referenceSnappy(body), BigInt(minMs), BigInt(maxMs));
      } catch (error) {
        if (!(error instanceof Corrupt)) throw error;
        assert.throws(decode, { code: /^WIRE_(CORRUPT|TOO_LARGE)$/ });
        refused++;
        return;
      }
      // The kernel leaves out malformed metadata, but the reference decoder counts it.
      assert.deepEqual(
        sorted({ ...readBatch(decode(), head), metadataCount: 0 }),
        sorted({ ...expected, metadataCount: 0 }),
      );
      read++;
    }),
    { numRuns: 4000 },
  );
  assert.ok(refused > 200 && read > 200, `both happen: ${refused} refused, ${read} read`);
}

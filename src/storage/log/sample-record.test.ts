import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { SeriesBody } from '../../wasm/index.ts';
import { joinSampleRecord, splitSampleRecord } from './sample-record.ts';

const samples = Uint8Array.of(1, 2, 3);

test('histograms and exemplars are stored with their samples, and a record without any is unchanged', async () => {
  assert.equal(joinSampleRecord(samples, []), samples);
  assert.deepEqual(splitSampleRecord(samples), { samples, bodies: [] });
  const body = fc.record({
    ref: fc.nat({ max: 2 ** 32 - 3 }),
    timestampMs: fc.maxSafeInteger(),
    encoded: fc.uint8Array(),
  });
  await fc.assert(
    fc.property(fc.array(body, { minLength: 1 }), fc.nat(), (bodies, cut) => {
      const record = joinSampleRecord(samples, bodies);
      const split = splitSampleRecord(record);
      assert.deepEqual(Array.from(split.samples), Array.from(samples));
      const plain = (each: SeriesBody): unknown => ({ ...each, encoded: Array.from(each.encoded) });
      assert.deepEqual(split.bodies.map(plain), bodies.map(plain));
      const end = 1 + (cut % (record.length - 1));
      assert.throws(() => splitSampleRecord(record.subarray(0, end)), /LOG_SAMPLES_CORRUPT/);
    }),
  );
});

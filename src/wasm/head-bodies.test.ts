// Bodies in a head, compared with a list of all that were stored.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testRandom } from '../../test/support/seeds.ts';
import { hasCode, mib } from '../base/index.ts';
import { encodeLabels, Labels } from '../model/index.ts';
import type { SeriesBody } from './head-contract.ts';
import { Head, bodyBytesMax } from './head.ts';
import { HeadReader } from './head-reader.ts';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';

const module = loadTestModule('head');

function createHead(seriesCount: number, bytesMax: number): { head: Head; reader: HeadReader } {
  const head = Head.create(module, { bytesMax });
  for (let i = 0; i < seriesCount; i++) {
    head.register(encodeLabels(Labels.of({ __name__: 'm', i: String(i) })), new Uint8Array(16).fill(i));
  }
  return { head, reader: HeadReader.attach(module, head.memory) };
}

const plain = (found: readonly { timestampMs: number; encoded: Uint8Array }[]): string[] =>
  found.map(({ timestampMs, encoded }) => `${timestampMs} ${Buffer.from(encoded).toString('hex')}`).sort();

test('bodies of any size are found by series and range, each once', () => {
  const random = testRandom(3);
  const { head, reader } = createHead(20, 64 * mib);
  const slot = head.openGeneration();
  const kept: SeriesBody[] = [];
  for (let round = 0; round < 40; round++) {
    const batch = Array.from({ length: 1 + random.below(30) }, (_, i) => {
      const length = random.below(20) === 0 ? random.below(bodyBytesMax) : random.below(200);
      const encoded = new Uint8Array(length).fill(random.below(256)).map((byte, i) => byte + i);
      const ref = random.below(19);
      // The bodies of the first series come in order; those of the next ones do so for a while.
      const isInOrder = round < 50 - 4 * ref;
      return { ref, timestampMs: (isInOrder ? 30 * round + i : random.below(1000)) - 500, encoded };
    });
    head.keepBodies(slot, batch);
    head.keepBodies(slot, batch.slice(-3)); // sent again
    kept.push(...batch);
  }
  for (let ref = 0; ref < 20; ref++) {
    for (const [startMs, endMs] of [
      [-Infinity, Infinity],
      [-100, 250],
      [501, 900],
    ] as const) {
      const expected = kept.filter(
        (each) => each.ref === ref && each.timestampMs >= startMs && each.timestampMs <= endMs,
      );
      assert.deepEqual(plain(reader.bodies(slot, ref, startMs, endMs)), plain(expected), `series ${ref}`);
    }
  }
});

test('a generation without bodies stays without, also if it reuses the slot of one with some', () => {
  const { head, reader } = createHead(1, 64 * mib);
  const slot = head.openGeneration();
  assert.deepEqual(reader.bodies(slot, 0, 0, 9), []);
  head.keepBodies(slot, [{ ref: 0, timestampMs: 1, encoded: new Uint8Array(3) }]);
  head.freezeGeneration(slot);
  assert.equal(reader.bodies(slot, 0, 0, 9).length, 1);
  head.dropGeneration(slot);
  assert.equal(head.openGeneration(), slot);
  assert.deepEqual(reader.bodies(slot, 0, 0, 9), []);
});

test('without free memory, a batch of bodies is refused as a whole, and earlier ones stay', () => {
  const { head, reader } = createHead(2, 4 * mib);
  const slot = head.openGeneration();
  const encoded = new Uint8Array(60_000).fill(7);
  let count = 0;
  const keepTwo = (): void =>
    head.keepBodies(
      slot,
      [0, 1].map((ref) => ({ ref, timestampMs: count, encoded })),
    );
  assert.throws(
    () => {
      for (; count < 1000; count++) keepTwo();
    },
    (error) => hasCode(error, 'HEAD_MEMORY_FULL'),
  );
  assert.ok(count > 5, `${count} were kept`);
  for (const ref of [0, 1]) assert.equal(reader.bodies(slot, ref, 0, Infinity).length, count);
});

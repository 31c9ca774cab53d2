import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testRandom } from '../../test/support/seeds.ts';
import { SeededRandom } from '../base/index.ts';
import { compareValueBits, SampleBodies, Labels, SampleBuffer, standInOf } from './index.ts';
import { companionOf, isCompanion } from './companions.ts';
import { encodeHistogram } from './histogram-bytes.ts';
import { countingBytes, countingHistograms } from '../../test/fixtures/model/histograms.ts';

const [plain] = countingHistograms(new SeededRandom(1), 1, 9) as [ReturnType<typeof countingHistograms>[number]];

test('of two histograms, the one with the larger count wins, for any counts', () => {
  const counts = [0, 1, 2, 1000, 2 ** 40, Number.POSITIVE_INFINITY];
  const standIns = counts.map((count) => standInOf(encodeHistogram({ ...plain, hasFloatCounts: true, count })));
  for (const [i, a] of standIns.entries()) {
    for (const [j, b] of standIns.entries()) {
      assert.equal(Math.sign(compareValueBits(a.high, a.low, b.high, b.low)), Math.sign(i - j));
    }
  }
  const { high } = standInOf(encodeHistogram({ ...plain, hasFloatCounts: true, count: Number.NaN }));
  assert.ok(high < 0x7ff00000, 'a stand-in is no NaN, which could be a stale marker');
});

test('a sample finds its own histogram among several at one timestamp', () => {
  const encoded = [plain, { ...plain, sum: 1 }, { ...plain, sum: 2 }].map(encodeHistogram) as [Uint8Array, Uint8Array];
  const samples = new SampleBuffer(2);
  samples.count = 2;
  samples.timestampsMs.set([5, 6]);
  const { high, low } = standInOf(encoded[1]);
  samples.valueHalves.set([low, high, low, high]);
  const bodies = new SampleBodies();
  for (const each of [...encoded, ...encoded]) bodies.add({ timestampMs: 5, encoded: each });
  assert.equal(bodies.of(samples, 0), encoded[1]);
  assert.equal(bodies.of(samples, 1), undefined);
});

test('bodies are found whatever the order in which they are added and asked for', () => {
  const random = testRandom(2);
  const samples = new SampleBuffer(50);
  const bodies = new SampleBodies();
  const meant = countingBytes(random, 50, 9);
  for (const [i, encoded] of meant.entries()) {
    const { high, low } = standInOf(encoded);
    samples.timestampsMs[i] = i;
    samples.valueHalves.set([low, high], 2 * i);
  }
  const added = new Set<number>();
  for (let round = 0; round < 100; round++) {
    const timestampMs = random.below(50);
    const isMeant = random.below(3) > 0;
    bodies.add({
      timestampMs,
      encoded: isMeant ? (meant[timestampMs] as Uint8Array) : encodeHistogram({ ...plain, sum: -1 }),
    });
    if (isMeant) added.add(timestampMs);
    for (let i = random.below(50); i < 50; i += 1 + random.below(2)) {
      assert.equal(bodies.of(samples, i), added.has(i) ? meant[i] : undefined);
    }
  }
});

test('a companion has the labels of its series and one more', () => {
  const labels = Labels.of({ __name__: 'm', a: '1', __replica__: 'x' });
  assert.ok(isCompanion(companionOf(labels)) && !isCompanion(labels));
  assert.ok(isCompanion(companionOf(Labels.of({}))));
  assert.ok(companionOf(labels).without('__value_kind__').equals(labels));
});

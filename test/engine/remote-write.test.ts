// Both versions of remote write must store equal samples, and report refused ones alike.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NativeHistogram } from '../../src/model/index.ts';
import type { WriteOutcome } from '../../src/storage/index.ts';
import { bytesField, labelField, metricField, sampleField } from '../fixtures/wasm/wire-requests.ts';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { encodeHistogramMessage, wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { appendKept, body, labelsOf, openWorld, readAll, type Sample, startMs, type World } from '../crash/world.ts';
import { testRandom } from '../support/seeds.ts';

const noOnLogCut = { onLogCut: () => Promise.resolve(new Uint8Array(0)) };

const bodyOfSecond = (series: readonly SymbolizedSeries[]): Uint8Array => wrapSnappy(encodeSymbolizedRequest(series));

const write = (world: World, request: Uint8Array, version: 1 | 2): Promise<WriteOutcome> =>
  world.clock.runUntil(world.storage.ingester.write(request, version));

test('the same samples are stored alike from 1.0 and 2.0, on a single node and in a cluster', async () => {
  const random = testRandom(5);
  const samples = Array.from({ length: 300 }, (_, i): Sample => ({
    series: random.below(40),
    timestampMs: startMs - 15_000 * i,
    bits: BigInt(random.below(1 << 30)),
  }));
  const first = await openWorld(new SimDisk());
  const second = await openWorld(new SimDisk());
  const member = await openWorld(new SimDisk(), { replication: noOnLogCut });
  for (let from = 0; from < samples.length; from += 50) {
    const some = samples.slice(from, from + 50);
    const outcome = await write(first, body(some), 1);
    assert.deepEqual(outcome.written, { samples: 50, histograms: 0, exemplars: 0 });
    const request = bodyOfSecond(
      some.map(({ series, timestampMs, bits }) => ({
        labels: labelsOf(series).pairs,
        timestampsMs: [timestampMs],
        values: new Float64Array(BigUint64Array.of(bits).buffer),
        metadata: { type: 1, help: `Number ${series}.`, unit: '' },
      })),
    );
    assert.deepEqual(await write(second, request, 2), outcome);
    const { replication } = member.storage.ingester;
    const decoded = replication.decode(request, { version: 2 });
    assert.deepEqual(decoded.written, outcome.written);
    await member.clock.runUntil(appendKept(member, decoded));
  }
  const expected = await readAll(first);
  assert.equal(expected.size, 300);
  assert.deepEqual(await readAll(second), expected);
  assert.deepEqual(await readAll(member), expected);
  assert.equal(second.storage.ingester.metadata.page('m0').entries.length, 1);
});

const histogram: NativeHistogram = {
  schema: 3,
  hasFloatCounts: false,
  isGauge: false,
  isReset: false,
  count: 4,
  sum: 1.5,
  zeroThreshold: 0.001,
  zeroCount: 1,
  customBounds: [],
  positive: { indexes: [1, 5], counts: [1, 2] },
  negative: { indexes: [], counts: [] },
};

test('histograms of both versions are stored, and an invalid one does not affect others', async () => {
  const messages = [
    encodeHistogramMessage(histogram, startMs),
    encodeHistogramMessage({ ...histogram, count: 5 }, startMs),
    encodeHistogramMessage(histogram, startMs + 1),
  ];
  const labelFields = (series: number): Buffer =>
    Buffer.concat([metricField(`m${series % 3}`), labelField('series', `${series}`)]);
  const byFirst = wrapSnappy(
    Buffer.concat([
      bytesField(1, Buffer.concat([labelFields(1), ...messages.map((message) => bytesField(4, message))])),
      bytesField(1, Buffer.concat([labelFields(2), sampleField(startMs)])),
    ]),
  );
  const bySecond = bodyOfSecond([
    { labels: labelsOf(1).pairs, histograms: messages },
    { labels: labelsOf(2).pairs, timestampsMs: [startMs], values: Float64Array.of(1) },
  ]);
  for (const [request, version] of [
    [byFirst, 1],
    [bySecond, 2],
  ] as const) {
    const world = await openWorld(new SimDisk());
    const { samplesCount, rejections, written } = await write(world, request, version);
    assert.deepEqual([samplesCount, written], [3, { samples: 1, histograms: 2, exemplars: 0 }]);
    assert.deepEqual(
      rejections.map(({ reason, samplesCount: count }) => [reason, count]),
      [['HISTOGRAM_INVALID', 1]],
    );
    assert.match(
      rejections[0]?.text ?? '',
      /^series m1\{series="1"\}: 4 observations are in its buckets, but it counts 5$/,
    );
    assert.deepEqual([...(await readAll(world)).keys()].sort(), [`1 ${startMs}`, `1 ${startMs + 1}`, `2 ${startMs}`]);
  }
});

test('the end of a histogram series is a stale marker, which its sender counts as a histogram', async () => {
  const world = await openWorld(new SimDisk());
  const staleMarker = 0x7ff0000000000002n;
  const message = Buffer.from(encodeHistogramMessage({ ...histogram, sum: 7 }, startMs));
  // A number in JavaScript might not keep the marker's bits.
  message.writeBigUInt64LE(staleMarker, message.indexOf(Buffer.from(Float64Array.of(7).buffer)));
  const request = bodyOfSecond([{ labels: labelsOf(1).pairs, histograms: [message] }]);
  const { rejections, written } = await write(world, request, 2);
  assert.deepEqual([rejections, written], [[], { samples: 0, histograms: 1, exemplars: 0 }]);
  assert.deepEqual(await readAll(world), new Map([[`1 ${startMs}`, staleMarker]]));
});

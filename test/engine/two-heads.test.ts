// What the second head is for: writes go on during a slow flush, and requests that the first head has decoded are still stored.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib } from '../../src/base/index.ts';
import type { IngesterLimits } from '../../src/storage/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import {
  appendKept,
  body,
  histogramSample,
  labelsOf,
  openWorld,
  readAll,
  type Sample,
  startMs,
  type World,
} from '../crash/world.ts';

const headBytesMax = 8 * mib;

const sample = (series: number, timestampMs: number): Sample => ({ series, timestampMs, bits: BigInt(series) });

/** No flush ends before `endFlushes`. */
async function openStalled(limits: Partial<IngesterLimits>): Promise<World & { endFlushes: () => void }> {
  const { promise: marks, resolve } = Promise.withResolvers<Uint8Array>();
  const world = await openWorld(new SimDisk(), {
    limits: { lanesCount: 1, headBytesMax, ...limits },
    replication: { onLogCut: () => marks },
  });
  await world.clock.runUntil(world.storage.ingester.replayed);
  return { ...world, endFlushes: () => resolve(new Uint8Array(1)) };
}

const ways: Readonly<Record<string, (world: World, request: Uint8Array) => Promise<unknown>>> = {
  'a single node': ({ storage }, request) => storage.ingester.write(request),
  async 'a coordinator'(world, request) {
    const { replication } = world.storage.ingester;
    const decoded = replication.decode(request);
    await appendKept(world, decoded).finally(() => replication.release(decoded.writeId));
  },
};

for (const [name, write] of Object.entries(ways)) {
  test(`during a flush, ${name} refuses writes only when both heads are full`, async () => {
    const world = await openStalled({});
    const { ingester } = world.storage;
    let storedCount = 0;
    const writeNext = async (): Promise<void> => {
      const timestampsMs = Float64Array.from({ length: 400 }, (_, i) => startMs - 1_000_000 + storedCount / 5 + i);
      const series = [0, 1, 2, 3, 4].map((number) => ({
        labels: labelsOf(number).pairs,
        timestampsMs,
        // These values do not compress.
        values: timestampsMs.map((timeMs) => Math.sin(timeMs * (number + 1))),
      }));
      await world.clock.runUntil(write(world, wrapSnappy(encodeWriteRequest(series))));
      storedCount += 2000;
    };
    const fill = async (): Promise<never> => {
      for (;;) await writeNext();
    };
    await assert.rejects(fill(), { code: 'LANE_BUSY' });
    const { headBytes, headSamplesCount, generationsCount } = ingester.status();
    assert.ok(headBytes > 0.75 * 2 * headBytesMax, `${headBytes} bytes`);
    assert.deepEqual([headSamplesCount, generationsCount], [storedCount, 4]);

    world.endFlushes();
    await world.clock.runUntil(ingester.flushNow());
    await writeNext();
  });
}

test('during a flush, the limit of samples does not make a node with room refuse writes', async () => {
  const world = await openStalled({ generationSamplesMax: 1, headBytesMax: 2 * headBytesMax });
  const { ingester } = world.storage;
  const write = (series: number) => world.clock.runUntil(ingester.write(body([sample(series, startMs)])));
  for (let series = 0; series < 20; series++) await write(series);
  world.endFlushes();
  await world.clock.runUntil(ingester.flushNow());
  assert.equal((await readAll(world)).size, 20);
});

test('the second head takes over if further flushes have used up the generations of the first', async () => {
  const { storage, clock } = await openStalled({ headBytesMax: 2 * headBytesMax });
  for (let series = 0; series < 7; series++) {
    await clock.runUntil(storage.ingester.write(body([sample(series, startMs)])));
    void storage.ingester.flushNow();
  }
  await clock.runUntil(storage.ingester.write(body([sample(7, startMs)])));
  assert.equal(storage.ingester.status().generationsCount, 8);
});

/** Leaves most series of the head without samples, so that a flush replaces it. */
async function replaceHead({ storage: { ingester }, clock }: World, firstSeries: number): Promise<void> {
  for (const count of [3000, 1]) {
    await clock.runUntil(
      ingester.write(body(Array.from({ length: count }, (_, i) => sample(firstSeries + i, startMs - count)))),
    );
    await clock.runUntil(ingester.flushNow());
  }
}

for (const lanesCount of [1, 4]) {
  test(`requests and payloads outlive their head, with ${lanesCount} lanes`, async () => {
    const limits = { headBytesMax: 2 * headBytesMax, lanesCount, seriesForLanes: 0 };
    const world = await openWorld(new SimDisk(), { limits });
    const { replication } = world.storage.ingester;
    const buckets = { indexes: [0], counts: [2] };
    const empty = { indexes: [], counts: [] };
    const histogram = {
      schema: 0,
      count: 2,
      sum: 1,
      zeroThreshold: 0,
      zeroCount: 0,
      customBounds: [],
      positive: buckets,
      negative: empty,
      hasFloatCounts: false,
      isGauge: false,
      isReset: false,
    };
    const requestAt = (timeMs: number): Sample[] => [
      sample(1, timeMs),
      sample(2, timeMs),
      histogramSample(3, timeMs, histogram),
    ];
    const decode = (timeMs: number) =>
      world.clock.runUntil(Promise.resolve(replication.decodeWhenAllowed(body(requestAt(timeMs)))));
    const kept = await decode(startMs);
    const owed = await decode(startMs + 1);
    const renewed = await decode(startMs + 2);
    const payloadOf = ({ writeId, groups }: typeof kept) => replication.payloadOf(writeId, groups);
    const payload = payloadOf(owed);

    await replaceHead(world, 10_000);
    const present = replication.renewed(payloadOf(renewed));
    assert.notEqual(present.dictionary, payload.dictionary);
    await world.clock.runUntil(appendKept(world, kept));
    for (const each of [payload, present]) await world.clock.runUntil(replication.appendOwn(each, 'internal'));
    const found = await readAll(world, startMs);
    const expected = [0, 1, 2].flatMap((laterMs) => requestAt(startMs + laterMs));
    assert.deepEqual(
      found,
      new Map(expected.map(({ series, timestampMs, bits }) => [`${series} ${timestampMs}`, bits])),
    );

    await replaceHead(world, 20_000);
    assert.throws(() => replication.renewed(payload), { code: 'PEER_DICTIONARY' });
  });
}

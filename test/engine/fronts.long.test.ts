// A storage whose writes are decoded by fronts must answer and store the same as one without, whenever the fronts answer or die.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, hourMs, mib, SeededRandom } from '../../src/base/index.ts';
import { createChannel, ThreadWorkers } from '../../src/node/index.ts';
import { IngesterThreads, threadStarter } from '../../src/server/storage/ingester-threads.ts';
import type { StorageStart } from '../../src/server/common/role.ts';
import { HeldFronts } from '../fixtures/storage/fronts.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import {
  appendKept,
  body,
  deleteSeries,
  modules,
  openWorld,
  readAll,
  type Sample,
  startMs,
  type World,
  type WorldOptions,
} from '../crash/world.ts';
import { testSeeds } from '../support/seeds.ts';

const always = { startFractionMin: 0, bodyBytesMin: 0 };
const replication = { onLogCut: () => Promise.resolve(new Uint8Array(0)) };

const scrape = (first: number, count: number, timestampMs: number): Sample[] =>
  Array.from({ length: count }, (_, i) => ({ series: first + i, timestampMs, bits: BigInt(first + i) }));
const stored = (samples: readonly Sample[]): Map<string, bigint> =>
  new Map(samples.map(({ series, timestampMs, bits }) => [`${series} ${timestampMs}`, bits]));

/** The fronts are ready when this resolves. */
async function openWithFronts(options: WorldOptions = {}, bodyBytesMin = 0): Promise<[World, HeldFronts]> {
  const clock = new SimClock(startMs);
  const held = new HeldFronts(clock);
  const fronts = { ...always, bodyBytesMin, count: 3, spawn: held.spawn };
  const world = await openWorld(new SimDisk(), { ...options, clock, fronts });
  await assert.rejects(world.storage.ingester.write(new Uint8Array(1000).fill(0xff)), { code: 'WIRE_CORRUPT' });
  await held.answerAll();
  return [world, held];
}

/** Resolves with what the client is told. */
async function send(world: World, request: Uint8Array, isMember: boolean): Promise<unknown> {
  const { ingester } = world.storage;
  try {
    if (!isMember) return await ingester.write(request);
    const { writeId, groups, samplesCount, rejections } = await ingester.replication.decodeWhenAllowed(request);
    await appendKept(world, { writeId, groups });
    ingester.replication.release(writeId);
    return { samplesCount, rejections };
  } catch (error) {
    return errorMessage(error);
  }
}

/** Requests share new series and samples, so their answers depend on their order. Some are short, refused in part, or damaged. */
function randomRequest(random: SeededRandom): Uint8Array {
  const timestampMs = random.below(10) === 0 ? startMs + hourMs : startMs - 1000 * random.below(4);
  const request = body(scrape(random.below(300), 1 + random.below(40), timestampMs));
  return random.below(10) === 0 ? request.subarray(0, -1) : request;
}

for (const isMember of [false, true]) {
  test(`fronts change no answer and no sample of a ${isMember ? 'member' : 'single node'}`, async () => {
    for (const seed of testSeeds(3)) {
      const random = new SeededRandom(seed);
      const options = isMember ? { replication } : {};
      const [world, fronts] = await openWithFronts(options, 300);
      const plain = await openWorld(new SimDisk(), options);
      const answers: Promise<unknown>[] = [];
      const expected: Promise<unknown>[] = [];
      let answersCount = 0;
      for (let step = 0; step < 200; step++) {
        const front = fronts.running[random.below(3)];
        if (step === 120 || step === 160) front?.die();
        else if (random.below(3) > 0) {
          answersCount += Math.min(1, front?.answers.length ?? 0);
          front?.answers.shift()?.();
        } else {
          const request = randomRequest(random);
          answers.push(send(world, request, isMember));
          expected.push(send(plain, request, isMember));
        }
        await setImmediate();
      }
      assert.ok(answersCount > 20, `fronts have answered ${answersCount} times`);
      await fronts.answerAll();
      assert.deepEqual(
        await world.clock.runUntil(Promise.all(answers)),
        await plain.clock.runUntil(Promise.all(expected)),
      );
      assert.deepEqual(await readAll(world), await readAll(plain));
    }
  });
}

test('references that a front has found are not used in the next head', async () => {
  const [world, fronts] = await openWithFronts({ limits: { headBytesMax: 16 * mib } });
  const { ingester } = world.storage;
  const all: Sample[] = [];
  const write = (samples: readonly Sample[]): Promise<unknown> => {
    all.push(...samples);
    return ingester.write(body(samples));
  };
  const finish = (work: Promise<unknown>): Promise<unknown> =>
    fronts.answerAll().then(() => world.clock.runUntil(work));
  let replacementsCount = 0;
  for (let round = 0; round < 8; round++) {
    await finish(write(scrape(round * 300, 300, startMs - 2000)));
    const { seriesCount } = ingester.status();
    const known = write(scrape(round * 300, 10, startMs - 1000));
    await world.clock.runUntil(ingester.flushNow());
    if (ingester.status().seriesCount < seriesCount) replacementsCount++;
    await finish(known);
    await finish(write(scrape(round * 300, 20, startMs)));
  }
  assert.ok(replacementsCount > 0);
  assert.deepEqual(await readAll(world), stored(all));
});

test('a delete removes the samples of a request that arrived before it', async () => {
  const [world, fronts] = await openWithFronts();
  const written = world.storage.ingester.write(body(scrape(0, 2, startMs)));
  const deleted = deleteSeries(world, 0, 0, startMs);
  await world.clock.advance(10_000);
  await fronts.answerAll();
  await world.clock.runUntil(Promise.all([written, deleted]));
  assert.deepEqual(await readAll(world), stored(scrape(1, 1, startMs)));
});

test('if the node stops while fronts decode, their requests are refused, and the fronts end', async () => {
  const [world, fronts] = await openWithFronts();
  const writes = Array.from({ length: 20 }, (_, i) => world.storage.ingester.write(body(scrape(i, 1, startMs))));
  const refusals = writes.map((write) => assert.rejects(write, /LANE_BUSY: the node is stopping/));
  await world.clock.runUntil(Promise.all([...refusals, world.storage.close()]));
  assert.equal(fronts.running.length, 0);
  assert.equal((await readAll(await openWorld(world.disk))).size, 0);
});

test('a front in a real thread decodes writes', async (context) => {
  const workers = new ThreadWorkers(new URL('../../src/cli/worker.ts', import.meta.url));
  const [mainEnd, ingesterEnd] = createChannel();
  const threads = new IngesterThreads(mainEnd, workers, { modules, logLevel: 'error' } as StorageStart);
  context.after(() => threads.close().then(() => mainEnd.close()));
  const spawn = threadStarter(ingesterEnd, createChannel);
  const world = await openWorld(new SimDisk(), { fronts: { ...always, count: 1, spawn: () => spawn('front') } });
  const all: Sample[] = [];
  // The front gets a copy of a body that is not shared. The ingester itself can only decode it before `write` returns.
  for (let round = 0, byFrontCount = 0; byFrontCount < 3; round++) {
    const samples = scrape(byFrontCount * 5, 10, startMs - round);
    all.push(...samples);
    const request = body(samples);
    const state = { isStored: false };
    const written = world.storage.ingester.write(request).finally(() => (state.isStored = true));
    request.fill(0xff);
    if (world.storage.ingester.status().pendingBytes === 0) byFrontCount++;
    while (!state.isStored) await Promise.all([world.clock.advance(1), sleep(10)]);
    await written;
  }
  assert.deepEqual(await readAll(world), stored(all));
});

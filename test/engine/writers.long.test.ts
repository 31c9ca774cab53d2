// The pool of writers: with real threads and a real disk, and inline where time must be exact.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { gib, hourMs, minuteMs, RpcPeer, secondMs } from '../../src/base/index.ts';
import { NodeDisk, SystemRandom, ThreadWorkers } from '../../src/node/index.ts';
import { createInlineChannel, type WorkerHandle } from '../../src/ports/index.ts';
import { planMemory } from '../../src/server/common/memory-plan.ts';
import type { WriterHandlers } from '../../src/storage/compactor/writer-protocol.ts';
import { openStorage, WriterPool } from '../../src/storage/index.ts';
import { alignedWindow } from '../../src/storage/windows.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, modules, openWorld, quietLog, readAll, type Sample, startMs, type World } from '../crash/world.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { oneLane } from '../support/lanes.ts';

const seriesCount = 40;
const memory = { rangeSeriesMax: 12 };
const scrape = (timestampMs: number): Sample[] =>
  Array.from({ length: seriesCount }, (_, series) => ({ series, timestampMs, bits: BigInt(series) }));

/** Lets virtual time pass while real threads work, but too little to end an idle one. */
async function until(clock: SimClock, isDone: () => boolean): Promise<void> {
  while (!isDone()) await Promise.all([clock.advance(1), sleep(10)]);
}

async function finish(clock: SimClock, work: Promise<unknown>): Promise<void> {
  const state = { isSettled: false };
  void Promise.allSettled([work]).then(() => (state.isSettled = true));
  await until(clock, () => state.isSettled);
  await work;
}

test('threads flush and merge, and one that dies loses nothing and leaves nothing', async (context) => {
  const dataDirectory = temporaryDirectory('writers');
  const sound = new ThreadWorkers(new URL('../../src/cli/worker.ts', import.meta.url));
  const dying = new ThreadWorkers(new URL('dying-writer.ts', import.meta.url));
  context.after(async () => {
    await Promise.all([sound.terminateAll(), dying.terminateAll()]);
    removeDirectory(dataDirectory);
  });
  const started: string[] = [];
  const spawn = (kind: string): WorkerHandle => {
    const workers = started.includes(kind) ? sound : dying;
    started.push(kind);
    return workers.spawn('writer', { dataDirectory, modules, memory: planMemory(gib, 9), logLevel: 'error', kind });
  };
  const errors: string[] = [];
  const log = {
    ...quietLog,
    error: (event: string, fields = {}) => errors.push(`${event} ${JSON.stringify(fields)}`),
  };
  const disk = new NodeDisk(dataDirectory);
  const clock = new SimClock(startMs);
  const ports = { disk, clock, log, modules, random: new SystemRandom() };
  const storage = await openStorage({
    ...ports,
    retention: { timeMs: 100 * hourMs },
    memory,
    pool: { count: 3, spawn },
  });
  const { ingester, compactor } = storage;

  await finish(clock, ingester.write(body(scrape(startMs - 2))));
  const flushed = ingester.flushNow();
  await until(clock, () => errors.length > 0);
  assert.match(errors.join(), /^flush-failed .*WRITER_DIED: the thread that wrote a flush has ended: .* status 1/);
  assert.deepEqual(disk.list('parts'), []);
  await clock.advance(10 * secondMs);
  await finish(clock, flushed);
  await finish(clock, ingester.write(body(scrape(startMs - 1))));
  await finish(clock, ingester.flushNow());

  await assert.rejects(finish(clock, compactor.compactNow()), { code: 'WRITER_DIED' });
  assert.equal(disk.list('parts').length, 2);
  await finish(clock, compactor.compactNow());
  assert.deepEqual(started, ['flush', 'flush', 'merge', 'merge', 'merge']);
  assert.equal(compactor.status().partsCount, 4);
  assert.equal((await readAll({ storage, clock })).size, 2 * seriesCount);
  await finish(clock, storage.close());
});

test('a pool that is closed gives up its job without reporting a death, and starts no other', async (context) => {
  const dataDirectory = temporaryDirectory('writers');
  context.after(() => removeDirectory(dataDirectory));
  const workers = new ThreadWorkers(new URL('../../src/cli/worker.ts', import.meta.url));
  const start = { dataDirectory, modules, memory: planMemory(gib, 9), logLevel: 'error' };
  const spawn = context.mock.fn((kind: string) => workers.spawn('writer', { ...start, kind }));
  const [compactorEnd, poolEnd] = createInlineChannel();
  const pool = new WriterPool(poolEnd, { clock: new SimClock(startMs), count: 2, spawn });
  const compactor = new RpcPeer<WriterHandlers>(compactorEnd, { progress: () => undefined });
  new NodeDisk(dataDirectory).makeDirectory('parts');
  const nothing = { inputIds: [], tombstones: [], drops: [], tombstoneSeq: 0, range: {}, hull: {} };
  const order = {
    jobId: 1,
    job: { kind: 'merge' as const, window: alignedWindow(startMs, 0), ...nothing },
    terms: { isRepeated: false, plain: [], leftOut: [] },
  };
  const refused = assert.rejects(compactor.call('write', order), { code: 'STORAGE_CLOSED' });
  await sleep(0);
  await pool.close();
  await refused;
  await assert.rejects(compactor.call('write', order), { code: 'STORAGE_CLOSED' });
  assert.equal(spawn.mock.callCount(), 1);
});

async function store({ clock, storage }: World, timestampMs: number): Promise<void> {
  await clock.runUntil(storage.ingester.write(body(scrape(timestampMs))));
  await clock.runUntil(storage.ingester.flushNow());
}

test('writers start on demand, are used again, and end when they are idle', async () => {
  const world = await openWorld(new SimDisk(), { memory, writersCount: 3, limits: oneLane });
  const { clock, storage, writers } = world;
  await clock.advance(minuteMs);
  assert.deepEqual([...writers.values()], []);
  for (const agoMs of [1, 2]) await store(world, startMs - agoMs);
  assert.deepEqual([...writers.values()], ['flush']);
  await clock.runUntil(storage.compactor.compactNow());
  assert.deepEqual([...writers.values()], ['flush', 'merge', 'merge']);
  await clock.advance(2 * minuteMs);
  assert.deepEqual([...writers.values()], []);
});

test('with one writer, it flushes, and the compactor merges', async () => {
  const world = await openWorld(new SimDisk(), { memory, writersCount: 1 });
  for (const agoMs of [1, 2]) await store(world, startMs - agoMs);
  await world.clock.runUntil(world.storage.compactor.compactNow());
  assert.deepEqual([[...world.writers.values()], world.storage.compactor.status().partsCount], [['flush'], 4]);
});

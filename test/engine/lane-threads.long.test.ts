// Real threads that work for the lanes of a head.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { mib, minuteMs } from '../../src/base/index.ts';
import { encodeLabels, Labels, SampleBuffer } from '../../src/model/index.ts';
import { ThreadWorkers } from '../../src/node/index.ts';
import { createInlineChannel, type WorkerHandle } from '../../src/ports/index.ts';
import { LaneThreads, serveLanes } from '../../src/storage/head/lane-threads.ts';
import {
  type HeadCall,
  type LaneRunner,
  Lanes,
  LanesReader,
  type LaneWork,
  PagesKernel,
} from '../../src/wasm/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { modules, quietLog } from '../crash/world.ts';

const seriesCount = 2000;
const pages = new PagesKernel(modules.pages);

/** A head whose lanes have threads. It counts the calls that they have made. */
class ThreadedHead {
  readonly clock = new SimClock(0);
  readonly fatal: unknown[] = [];
  readonly handles: WorkerHandle[] = [];
  readonly threads: LaneThreads;
  readonly head: Lanes;
  readonly slot: number;
  callsCount = 0;
  ownCallsCount = 0;
  #scrapesCount = 0;

  constructor(spawn: () => WorkerHandle, count = 3) {
    this.threads = new LaneThreads({
      clock: this.clock,
      log: quietLog,
      count,
      countMax: 4,
      spawn: () => this.handles[this.handles.push(spawn()) - 1] as WorkerHandle,
      onFatal: (error) => this.fatal.push(error),
    });
    const run: LaneRunner['run'] = (work) => {
      const make: LaneWork['make'] = (lane, call) => {
        this.ownCallsCount++;
        work.make(lane, call);
      };
      const isMade = this.threads.run({ ...work, make });
      if (isMade) this.callsCount += work.calls.length;
      return isMade;
    };
    this.head = new Lanes(modules.head, { bytesMax: 256 * mib, lanesCount: 8, runner: { run } });
    this.slot = this.head.openGeneration();
  }

  /** Half of its series are new. */
  scrape(meanwhile?: () => void): void {
    const scrape = this.#scrapesCount++;
    const refs = this.#register((scrape * seriesCount) / 2, seriesCount);
    this.head.stageCopy({
      refs,
      samplesEnd: refs.map((_, row) => row + 1),
      timestampsMs: new BigInt64Array(seriesCount).fill(BigInt(scrape)),
      valueBits: new BigUint64Array(seriesCount),
    });
    assert.equal(this.head.append(this.slot, meanwhile).appended, seriesCount);
  }

  #register(first: number, count: number): Uint32Array {
    const registration = this.head.registration();
    for (let series = first; series < first + count; series++) {
      // Long enough that the threads grow the memory.
      const labels = encodeLabels(Labels.of({ series: String(series).padEnd(600) }));
      registration.add(labels, pages.fingerprint(labels));
    }
    return registration.finish();
  }

  async scrapeUntil(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      const before = this.callsCount;
      this.scrape();
      await sleep(this.callsCount === before ? 200 : 0);
    }
  }

  check(): void {
    const reader = new LanesReader(modules.head, this.head.memories);
    const samples = new SampleBuffer();
    const count = ((this.#scrapesCount + 1) * seriesCount) / 2;
    assert.equal(this.head.stats().seriesCount, count);
    for (const [series, ref] of this.#register(0, count).entries()) {
      const last = Math.floor((2 * series) / seriesCount);
      samples.clear();
      reader.readUnmerged(this.slot, ref, 0, this.#scrapesCount, samples);
      const expected = [last - 1, last].filter((scrape) => scrape >= 0 && scrape < this.#scrapesCount);
      assert.deepEqual([...samples.timestampsMs.subarray(0, samples.count)], expected);
    }
    assert.deepEqual(this.fatal, []);
  }
}

function realThreads(context: TestContext): () => WorkerHandle {
  const workers = new ThreadWorkers(new URL('lane-thread.ts', import.meta.url));
  context.after(() => workers.terminateAll());
  return () => workers.spawn('lane', modules.head);
}

test('threads register and append, and end when they are idle', async (context) => {
  const threaded = new ThreadedHead(realThreads(context));
  await threaded.scrapeUntil(() => threaded.callsCount - threaded.ownCallsCount > 500);
  threaded.check();
  await threaded.clock.advance(10 * minuteMs);
  threaded.threads.tick();
  assert.deepEqual(await Promise.all(threaded.handles.map(({ ended }) => ended)), [undefined, undefined, undefined]);
});

test('a replay gets threads on a node that otherwise has none, and gives them back', async (context) => {
  const threaded = new ThreadedHead(realThreads(context), 0);
  threaded.scrape();
  assert.equal(threaded.handles.length, 0);
  await threaded.threads.withAll(async () => {
    await threaded.scrapeUntil(() => threaded.callsCount - threaded.ownCallsCount > 100 && threaded.ownCallsCount > 0);
    // The threads must have ended their calls when the error arrives, or the next scrape would change the lanes beside them.
    for (let count = 0; count < 5; count++)
      assert.throws(() => threaded.scrape(assert.fail), { code: 'ERR_ASSERTION' });
  });
  assert.deepEqual(await Promise.all(threaded.handles.map(({ ended }) => ended)), Array.from({ length: 4 }));
  threaded.scrape();
  assert.equal(threaded.handles.length, 4);
  threaded.check();
});

test('a call that fails in a thread ends the process', async (context) => {
  const threaded = new ThreadedHead(realThreads(context));
  await threaded.scrapeUntil(() => threaded.callsCount > 0);
  const outside: HeadCall = { name: 'registerQueued', first: 2 ** 31 - 8, second: 1 };
  // If the threads are slow, this one takes the call, and leaves it.
  const run = (): boolean =>
    threaded.threads.run({
      memories: threaded.head.memories,
      calls: [outside],
      threadsCount: 3,
      make: () => undefined,
    });
  assert.throws(
    () => {
      while (run());
    },
    { code: 'LANE_FAILED' },
  );
  assert.match(String(threaded.fatal), /LANE_FAILED/);
});

test('the ingester makes the calls that no thread takes, and replaces threads that have died', async () => {
  const deaths: ((error: unknown) => void)[] = [];
  // They run in this thread, so they can take nothing while it waits.
  const threaded = new ThreadedHead(() => {
    const [channel, threadEnd] = createInlineChannel();
    const { promise: ended, resolve: end } = Promise.withResolvers<unknown>();
    serveLanes(threadEnd, modules.head, new SimClock(0));
    deaths.push(end);
    return { channel, ended, interrupt: () => undefined, terminate: async () => end(undefined) };
  });
  await threaded.scrapeUntil(() => threaded.callsCount > 0);
  assert.equal(threaded.ownCallsCount, threaded.callsCount);
  deaths[0]?.(new Error('out of memory'));
  await threaded.handles[1]?.ended;
  threaded.scrape();
  assert.equal(threaded.handles.length, 3);
  threaded.threads.tick();
  threaded.scrape();
  assert.equal(threaded.handles.length, 6);
  threaded.check();
});

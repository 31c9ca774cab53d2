// A reader keeps its snapshot of the head between sessions, and may be too busy to read its messages. Its answers are current all the same.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SimRandom } from '../../sim/random.ts';
import { Matcher } from '../../src/model/index.ts';
import { type Channel, createInlineChannel } from '../../src/ports/index.ts';
import { encodeSelectors, Reader } from '../../src/storage/index.ts';
import { deleteSeries, modules, quietLog, readAll, startMs } from '../crash/world.ts';
import { AgedStore } from './aged-store.ts';

/** The reader's end of a channel. It lists the methods that the reader calls, and can hold back what arrives. */
class ReaderEnd implements Channel {
  readonly called: string[] = [];
  readonly other: Channel;
  readonly #own: Channel;
  #held: (() => void)[] | undefined;

  constructor() {
    [this.#own, this.other] = createInlineChannel();
  }

  post(message: unknown): void {
    this.called.push((message as { method: string }).method);
    this.#own.post(message);
  }

  onMessage(handler: (message: unknown) => void): void {
    this.#own.onMessage((message) => (this.#held ? this.#held.push(() => handler(message)) : handler(message)));
  }

  /** Returns the function that delivers them. */
  holdMessages(): () => void {
    const held = (this.#held = [] as (() => void)[]);
    return () => {
      this.#held = undefined;
      for (const deliver of held) deliver();
    };
  }

  close(): void {
    this.#own.close();
  }
}

/** The reader has read the first sample of series 1. */
async function storeWithReader() {
  const store = await AgedStore.empty({});
  const { storage, disk, clock } = store.world;
  const ingester = new ReaderEnd();
  const compactor = new ReaderEnd();
  storage.ingester.serve(ingester.other);
  storage.compactor.serve(compactor.other);
  const ports = { disk, clock, random: new SimRandom(1), log: quietLog, modules };
  const reader = await store.run(Reader.open({ ...ports, ingester, compactor }));
  const write = (series: number, afterMs: number) =>
    store.write([{ series, timestampMs: startMs + afterMs, bits: 1n }]);
  const countSamples = async (): Promise<number> => (await readAll({ clock, storage: { ...storage, reader } })).size;
  await write(1, 0);
  assert.equal(await countSamples(), 1);
  return { store, storage, reader, ingester, compactor, write, countSamples };
}

test('a reader finds new, later and late samples without a call to the ingester', async () => {
  const { ingester, write, countSamples } = await storeWithReader();
  for (const [index, [series, afterMs]] of (
    [
      [1, 5000],
      [2, 0],
      [1, -5000],
    ] as const
  ).entries()) {
    await write(series, afterMs);
    assert.equal(await countSamples(), index + 2);
  }
  assert.deepEqual(ingester.called, ['snapshot']);
});

test('an idle reader keeps no flushed generation in memory', async () => {
  const { store, storage, write, countSamples } = await storeWithReader();
  await store.flush();
  assert.equal(storage.ingester.status().generationsCount, 1);
  await write(1, 5000);
  assert.equal(await countSamples(), 2);
});

test('a busy reader waits for the catalog of a delete that has bypassed the ingester', async () => {
  const { store, storage, reader, compactor } = await storeWithReader();
  const deliver = compactor.holdMessages();
  const selectors = encodeSelectors([[new Matcher('series', '=', '1')]]);
  await store.run(storage.compactor.applyDeletes([{ id: '1'.repeat(32), selectors, startMs, endMs: startMs }]));
  using session = reader.openSession();
  const extent = session.extent();
  await setImmediate();
  deliver();
  assert.equal((await extent).catalog.tombstones.length, 1);
});

test('a session that has pinned a generation does not take a catalog in which its delete is settled', async () => {
  const { store, reader, compactor, write } = await storeWithReader();
  const deliver = compactor.holdMessages();
  await store.flush();
  await write(1, 5000);
  using session = reader.openSession();
  // The session now has its snapshot, and waits for the catalog of that flush.
  const ranges = session.headRanges();
  await setImmediate();
  await store.run(deleteSeries(store.world, 1, startMs, startMs + 5000));
  deliver();
  assert.deepEqual(await ranges, []);
});

// On a small machine, the compactor answers nothing during a flush. A member begins one when it is ready, often before its first query
// worker has loaded its code.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../sim/random.ts';
import { type Channel, createInlineChannel } from '../../src/ports/index.ts';
import { Reader } from '../../src/storage/index.ts';
import { modules, quietLog, readAll, startMs } from '../crash/world.ts';
import { AgedStore } from './aged-store.ts';

/** What the other end sends is never read. */
const deaf = (end: Channel): Channel => ({
  post: (message) => end.post(message),
  onMessage: () => undefined,
  close: () => end.close(),
});

test('a reader that was connected before a flush opens and reads without an answer of the compactor', async () => {
  const store = await AgedStore.empty({});
  const { world } = store;
  const { storage, disk, clock } = world;
  await store.write([{ series: 1, timestampMs: startMs, bits: 1n }]);
  await store.flush();
  const [ingester, ofIngester] = createInlineChannel();
  const [compactor, ofCompactor] = createInlineChannel();
  storage.ingester.serve(ofIngester);
  storage.compactor.serve(deaf(ofCompactor));
  await store.write([{ series: 2, timestampMs: startMs, bits: 2n }]);
  await store.flush();
  const ports = { disk, clock, random: new SimRandom(1), log: quietLog, modules };
  const reader = await store.run(Reader.open({ ...ports, ingester, compactor }));
  const found = await readAll({ ...world, storage: { ...storage, reader } });
  assert.equal(found.size, 2);
  assert.deepEqual(found, await readAll(world));
});

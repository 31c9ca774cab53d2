import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, RpcPeer } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { createInlineChannel } from '../../ports/index.ts';
import { loadTestModules } from '../../../test/fixtures/wasm/modules.ts';
import { SimClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { SimRandom } from '../../../sim/random.ts';
import { silentLog } from '../../../sim/silent-log.ts';
import type { Cached } from '../index/block-cache.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { Part, PartCaches } from '../part/index.ts';
import { bitsOf, sourceOf, writeTestPart } from '../../../test/fixtures/storage/parts.ts';
import type { Catalog } from '../protocol.ts';
import { OpenStore } from './open-store.ts';

const window = { startMs: 0, endMs: 2 * hourMs };
const counts = { seriesCount: 1, samplesCount: 1, sizeBytes: 1 };
const entry: PartEntry = { ...window, ...counts, id: 1, level: 0, minTimeMs: 0, maxTimeMs: 0, tombstoneSeq: 0 };
const ageLimit = { sizeHorizonMs: -Infinity, storedUntilMs: -Infinity, retentionMs: Infinity };
const catalog: Catalog = {
  ...ageLimit,
  version: 1,
  parts: [entry],
  drops: [],
  tombstones: [],
  horizons: [],
  doubts: [],
  unflushed: [],
};

function openStore(): OpenStore {
  const disk = new SimDisk();
  disk.makeDirectory('parts');
  writeTestPart(disk, 'parts/1', window, sourceOf([{ labels: Labels.of({ job: 'a' }), samples: [[0, bitsOf(1)]] }]));
  const [ingester] = createInlineChannel();
  const [compactor] = createInlineChannel();
  const ports = { disk, clock: new SimClock(0), random: new SimRandom(1), log: silentLog, modules: loadTestModules() };
  return new OpenStore({ ...ports, ingester, compactor }, new RpcPeer(compactor), {
    catalog,
    newestVersion: new Int32Array(new SharedArrayBuffer(4)),
  });
}

test('a block that is wrong only in memory fails one read, and is then read from the disk again', ({ mock }) => {
  const store = openStore();
  const set = mock.method(PartCaches.prototype, 'set');
  const digests = store.part(entry).digests();
  assert.equal(digests.length, 1);
  Object.assign(set.mock.calls.at(-1)?.arguments[1] as Cached, { count: 0 });
  assert.throws(() => store.part(entry).digests(), /PART_CORRUPT.*entry 0 of section 9 is missing/);
  assert.deepEqual(store.part(entry).digests(), digests);
  store.close();
});

test('a suspect stays open as it was while a session may use it, and no longer', async ({ mock }) => {
  const store = openStore();
  const close = mock.method(Part.prototype, 'close');
  const closed = (): unknown[] => close.mock.calls.map((call) => call.this);
  const older = await store.enterCatalog();
  store.setCatalog({ ...catalog, version: 2 });
  const newer = await store.enterCatalog();
  const first = store.part(entry);
  store.suspect('parts/1/index');
  const second = store.part(entry);
  store.leaveCatalog(older);
  store.setCatalog({ ...catalog, version: 3 });
  assert.equal(closed().length, 0);
  store.leaveCatalog(newer);
  assert.ok(closed().length === 1 && closed()[0] === first);
  store.suspect('parts/1/index');
  store.close();
  assert.ok(closed().length === 2 && closed()[1] === second);
});

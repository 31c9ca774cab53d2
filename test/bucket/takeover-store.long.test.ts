// Storage takes over the objects of a lost store: which parts it chooses, what it reads, and crashes and faults at every step.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import type { DigestOfPartition } from '../../src/model/index.ts';
import { digestTotals } from '../../src/storage/partitions/digest-totals.ts';
import { bucketFaults } from '../../sim/bucket.ts';
import { SimDisk } from '../../sim/disk.ts';
import { quietLog, startMs } from '../crash/world.ts';
import { BucketStore, type Filling, oldMs } from './store.ts';

/** A store outside a cluster has no id there. */
const lostStores = [''];

async function lostStore(filling: Filling = {}): Promise<BucketStore> {
  const lost = await (await BucketStore.filled({ windowsMs: [oldMs], ...filling })).configure();
  // The only sample that has not moved.
  lost.model.delete(`0 ${startMs}`);
  return lost;
}

/** An empty store that should come to have the samples of the lost one. It has a copy of the bucket, unless it `shares` that. */
async function heirOf(lost: BucketStore, shares = false): Promise<BucketStore> {
  const disk = Object.assign(new SimDisk(), { identityText: `after ${lost.moves.store}` });
  return (await lost.startFrom(disk, shares ? lost.bucket.stored : new Map(lost.bucket.stored))).configure();
}

/** Takes over all that the store lacks. `decide` runs before each commit. */
async function takeOver(heir: BucketStore, decide?: (stored: DigestOfPartition[]) => Promise<void>): Promise<void> {
  const { takeover } = heir.compactor;
  try {
    for (const window of await heir.run(takeover.claim(lostStores))) {
      const stored = await heir.run(takeover.fetch({ startMs: window.startMs, deleteIds: [] }));
      await decide?.(stored);
      await heir.run(takeover.commit());
    }
  } finally {
    await takeover.release();
  }
}

/** What a member with the samples of this store would compare them with. */
async function digestsIn(store: BucketStore, like: readonly DigestOfPartition[]): Promise<DigestOfPartition[]> {
  const partitions = Uint32Array.from(like, ({ partition }) => partition);
  const totals = await store.run(digestTotals(store.world.storage.reader, partitions, oldMs, oldMs + 32 * dayMs));
  return totals.map((digest, index) => ({ partition: partitions[index] ?? 0, ...digest }));
}

test('of a window, the current parts are taken, a late sample counts once, and so does a part that was made from another', async () => {
  const lost = await lostStore({ seriesCount: 20, samplesCount: 500 });
  for (let series = 0; series < 4; series++) await lost.delete(series, oldMs, oldMs + 32 * dayMs);
  await lost.pass(2 * hourMs);
  const timestampMs = oldMs + 1;
  const bits = lost.model.get(`9 ${oldMs + 1}`) ?? 0n;
  await lost.write([9, 30].map((series) => ({ series, timestampMs, bits })));
  await lost.flush();
  await lost.pass(2 * hourMs);
  assert.deepEqual([lost.inBucket().length, lost.named().length], [3, 2]);
  const heir = await heirOf(lost);
  await takeOver(heir, async (stored) => {
    const right = await digestsIn(lost, stored);
    assert.notDeepEqual(stored, right);
    assert.deepEqual(await heir.run(heir.compactor.takeover.hideDeleted()), right);
  });
  assert.deepEqual(heir.named(), lost.named());
  assert.ok(heir.bucket.requests.every(({ kind, key }) => kind !== 'put' || key.startsWith('stores/')));
  await heir.assertWhole();
  assert.deepEqual(await heir.run(heir.compactor.takeover.claim(lostStores)), []);
});

test('deletes hide samples in the parts if they come later, or if all are to, and what is left is compared with own parts', async () => {
  const lost = await lostStore();
  const heir = await heirOf(lost);
  const { takeover } = heir.compactor;
  await Promise.all([heir, lost].map((store) => store.delete(1, oldMs, oldMs + hourMs)));
  await takeOver(heir, async (stored) => {
    const right = await digestsIn(lost, stored);
    const differing = stored.filter(({ sum }, index) => sum !== right[index]?.sum).map(({ partition }) => partition);
    assert.deepEqual(await heir.run(takeover.hideDeleted()), right);
    const left = [...heir.model].filter(([key]) => key.startsWith('1 '));
    for (const some of [left.slice(1), left.slice(0, 1)]) {
      assert.equal(await heir.run(takeover.addsSamples(Uint32Array.from(differing))), true);
      await heir.write(some.map(([key, bits]) => ({ series: 1, timestampMs: Number(key.slice(2)), bits })));
      await heir.flush();
    }
    assert.equal(await heir.run(takeover.addsSamples(Uint32Array.from(differing))), false);
  });
  await heir.assertWhole();
  const other = await heirOf(await lostStore());
  await takeOver(other, () => other.delete(2));
  await other.assertWhole();
});

test('claimed objects outlast the removal of the lost store, pass on to the next heir, and go with the last part', async () => {
  const lost = await lostStore();
  const first = await heirOf(lost, true);
  await takeOver(first, async () => {
    const other = await heirOf(lost, true);
    assert.equal((await other.run(other.compactor.moves.giveUp(lost.moves.store, []))).removedBytes, 0);
  });
  const second = await heirOf(first, true);
  await takeOver(second);
  await second.run(second.compactor.moves.giveUp(first.moves.store, []));
  await second.assertWhole();
  await second.delete(1);
  await second.pass(16 * hourMs);
  assert.deepEqual(
    [second.inBucket(), second.inBucket().some((name) => lost.named().includes(name))],
    [second.named(), false],
  );
});

test('a lost store that runs after all keeps the objects that its heir needs', async () => {
  const lost = await lostStore();
  const heir = await heirOf(lost, true);
  await takeOver(heir);
  await lost.delete(1);
  await lost.pass(16 * hourMs);
  assert.notDeepEqual(lost.named(), heir.named());
  await heir.assertWhole();
});

test('an heir writes nothing to a bucket that has none of its objects', async () => {
  const heir = await heirOf(await lostStore());
  await takeOver(heir);
  const moved = await (await heir.startFrom(heir.world.disk.afterCrash(undefined), new Map())).configure();
  assert.match(moved.moves.failure, /the bucket was emptied, or is not the bucket/);
  assert.equal(moved.bucket.stored.size, 0);
});

test('an heir warns if the bucket has nothing of the lost store', async (t) => {
  const heir = await heirOf(await lostStore());
  const warn = t.mock.method(quietLog, 'warn');
  await heir.run(heir.compactor.takeover.claim(lostStores));
  assert.deepEqual(await heir.run(heir.compactor.takeover.claim(['another'])), []);
  const warnings = warn.mock.calls.map((call) => call.arguments);
  assert.deepEqual(warnings, [['lost-store-not-in-bucket', { lostStores: ['another'] }]]);
});

test('nothing is committed if an object is missing, cut or damaged where it is read, or goes meanwhile', async () => {
  const lost = await lostStore();
  for (const [key, { bytes, writtenMs }] of lost.bucket.stored
    .entries()
    .filter(([each]) => each.startsWith('parts/'))) {
    const zeroedFrom = (at: number): Uint8Array =>
      bytes.slice().fill(0, at, key.includes('pages') ? undefined : at + 8);
    for (const spoiled of [undefined, bytes.subarray(1), zeroedFrom(0), zeroedFrom(bytes.length >> 1)]) {
      const heir = await heirOf(lost);
      if (spoiled) heir.bucket.stored.set(key, { bytes: spoiled, writtenMs });
      else heir.bucket.stored.delete(key);
      await takeOver(heir).catch((error: Error) => assert.match(error.message, /^PART_CORRUPT/));
      assert.deepEqual(heir.world.disk.list('parts'), [], key);
    }
  }
  const heir = await heirOf(lost);
  const takeValues = async (): Promise<void> => void heir.bucket.stored.delete(`parts/${lost.named()[0]}/pages.000000`);
  await assert.rejects(takeOver(heir, takeValues), { code: 'OBJECT_NOT_FOUND' });
});

test('a crash or an error at every step of the disk, and each fault at every request: the next attempt completes it', async (t) => {
  const lost = await lostStore({ seriesCount: 2, samplesCount: 5 });
  const trial = await heirOf(lost);
  const operationsBefore = trial.world.disk.operationsCount;
  const requestsBefore = trial.bucket.requests.length;
  await takeOver(trial);
  const operationsCount = trial.world.disk.operationsCount - operationsBefore;
  const requestsCount = trial.bucket.requests.length - requestsBefore;
  const attempt = async (text: string, seed: number, spoil: (heir: BucketStore) => void): Promise<void> => {
    const heir = await heirOf(lost);
    spoil(heir);
    await takeOver(heir).catch(() => undefined);
    heir.world.disk.crash();
    const again = await (await heir.copy({ random: new SeededRandom(seed) })).configure();
    await takeOver(again);
    await again.pass(minuteMs);
    const [ofLost] = await again.run(again.compactor.moves.stores());
    assert.deepEqual([again.named(), ofLost?.neededBytes], [lost.named(), ofLost?.sizeBytes], text);
    assert.deepEqual(await again.query(), { count: again.model.size, warnings: [] }, text);
  };
  for (let step = 1; step <= operationsCount; step++) {
    for (const kind of ['crash', 'io'] as const) {
      await attempt(`${kind} at ${step}`, step, ({ world: { disk } }) => {
        disk.fault = { atOperation: disk.operationsCount + step, kind };
      });
    }
  }
  for (let step = 1; step <= requestsCount; step++) {
    for (const fault of bucketFaults.filter((each) => each !== 'slow')) {
      await attempt(`${fault} at ${step}`, step, ({ bucket }) => {
        bucket.faultOf = () => (bucket.requests.length === requestsBefore + step ? fault : undefined);
      });
    }
  }
  t.diagnostic(`${operationsCount} operations of the disk, ${requestsCount} requests`);
});

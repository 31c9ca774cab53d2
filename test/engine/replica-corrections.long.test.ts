// Also in a cluster, deleted samples can be written again. A member hides the samples that it held when it learned of the delete, and none
// that are appended later. Flushes, merges, restarts and repeated messages about the delete do not change that.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasCode, hourMs, kib, mib } from '../../src/base/index.ts';
import type { DeleteRequest, LocalStore } from '../../src/cluster/contracts.ts';
import { Matcher } from '../../src/model/index.ts';
import type { Log } from '../../src/ports/index.ts';
import { openReplicaStorage } from '../fixtures/distributed/replica-storage.ts';
import { encodeSelectors } from '../../src/storage/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { SimRandom } from '../../sim/random.ts';
import { body, modules, readAll, type Sample, startMs, type World } from '../crash/world.ts';
import { crashFromDeleteOn } from './crash-after-delete.ts';

const atMs = startMs - 5000;
const sample = (series: number, bits: number): Sample => ({ series, timestampMs: atMs, bits: BigInt(bits) });
const deleteOf = (id: string, series: string): DeleteRequest => ({
  id,
  matchers: encodeSelectors([[new Matcher('series', '=~', series)]]),
  fromMs: atMs - 1000,
  toMs: atMs + 1000,
});
const first = deleteOf('a', '1|2|3');
const wrong = [sample(1, 9), sample(2, 1), sample(3, 5), sample(4, 7)];
/** One value is lower, one is higher, one is the same as before. The fourth sample was not deleted. */
const right = [sample(1, 1), sample(2, 9), sample(3, 5)];
const values = (...samples: readonly Sample[]): Map<string, bigint> =>
  new Map(samples.map(({ series, bits }) => [`${series} ${atMs}`, bits]));
const corrected = values(...right, sample(4, 7));

const log: Log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => log };

interface Member extends World {
  readonly store: LocalStore;
}

/** Starts a member of a cluster that has decided these deletes. */
async function start(disk: SimDisk, deletes: readonly DeleteRequest[]): Promise<Member> {
  const clock = new SimClock(startMs);
  const fatal: unknown[] = [];
  const wire = { bodyBytesMax: 64 * kib, decompressedBytesMax: 64 * kib, cacheBytesMax: 64 * kib };
  const { storage, store } = await clock.runUntil(
    openReplicaStorage({
      disk,
      clock,
      log,
      modules,
      random: new SimRandom(1),
      retention: { timeMs: 365 * 24 * hourMs },
      limits: { headBytesMax: 16 * mib, wire },
      onFatal: (error) => fatal.push(error),
    }),
  );
  const member = { disk, clock, storage, store, fatal };
  store.onLogCut = () => new Uint8Array();
  await within(member, hear(member, deletes));
  return member;
}

/** Does what the protocols do when deletes come into force, and at every start with all deletes in force. */
async function hear({ store }: Member, deletes: readonly DeleteRequest[]): Promise<void> {
  await store.applyDeletes(deletes);
  store.settleDeletes();
}

async function write({ store }: Member, samples: readonly Sample[]): Promise<void> {
  const decoded = await store.decode(body(samples));
  try {
    assert.equal(decoded.rejection, undefined);
    await decoded.append(new Set(decoded.partitions));
  } finally {
    decoded.release();
  }
}

/** Lets time pass until the work is done, or until the machine has crashed. */
async function within<Result>({ clock, disk }: World, work: Promise<Result>): Promise<Result> {
  const state = { isSettled: false };
  const settle = (): void => void (state.isSettled = true);
  work.then(settle, settle);
  for (let step = 0; step < 100_000 && !disk.crashed; step++) {
    await clock.advance(1);
    if (state.isSettled) return work;
  }
  throw new Error('the machine is down');
}

test('corrected values stay in memory, in parts, after merges and after restarts, however often the delete is repeated', async () => {
  for (const isFlushed of [false, true]) {
    let member = await start(new SimDisk(), []);
    const check = async (): Promise<void> => assert.deepEqual(await readAll(member), corrected);
    await within(member, write(member, wrong));
    if (isFlushed) await within(member, member.storage.ingester.flushNow());
    await within(member, hear(member, [first]));
    assert.deepEqual(await readAll(member), values(sample(4, 7)));
    await within(member, write(member, right));
    await check();
    await within(member, hear(member, [first]));
    await check();
    member = await start(member.disk.afterCrash(undefined), [first]);
    await check();
    await within(member, member.storage.ingester.flushNow());
    await within(member, member.storage.compactor.compactNow());
    await check();
    const past = { byTimeMs: Number.NEGATIVE_INFINITY, bySizeMs: Number.NEGATIVE_INFINITY };
    await within(member, member.store.dropBefore(past, [first]));
    await within(member, member.storage.compactor.compactNow());
    member = await start(member.disk.afterCrash(undefined), [first]);
    await check();
    await within(member, member.store.dropBefore(past, []));
    await within(member, member.storage.compactor.compactNow());
    assert.equal(member.storage.compactor.status().tombstonesCount, 0, 'forgotten once the record no longer names it');
    await check();
  }
});

test('a directory that has lost its deletes becomes a new store, which its peers compare and fill', async () => {
  const member = await start(new SimDisk(), []);
  await within(member, write(member, wrong));
  await within(member, hear(member, [first]));
  await within(member, write(member, right));
  await within(member, member.storage.ingester.flushNow());
  const disk = member.disk.afterCrash(undefined);
  for (const name of ['MANIFEST', 'MANIFEST.copy']) disk.removeFile(name);
  const again = await start(disk, [first]);
  assert.notEqual(again.store.id, member.store.id);
  assert.equal((await readAll(again)).get(`4 ${atMs}`), 7n);
});

test('writes on their way to disk are older than a delete, and writes that wait for it are older than the next', async () => {
  const member = await start(new SimDisk(), []);
  const { store } = member;
  const append = async (samples: readonly Sample[]): Promise<() => Promise<unknown>> => {
    const decoded = await within(member, store.decode(body(samples)));
    return () => decoded.append(new Set(decoded.partitions));
  };
  const older = await append(wrong);
  const newer = await append(right);
  await within(member, store.applyDeletes([first]));
  const appended = older();
  store.settleDeletes();
  const waiting = newer();
  waiting.catch(() => undefined); // checked below
  const applied = store.applyDeletes([first, deleteOf('b', '1')]);
  store.settleDeletes();
  await assert.rejects(within(member, waiting), (error) => hasCode(error, 'STORE_BUSY'));
  await within(member, Promise.all([appended, applied]));
  store.settleDeletes();
  await within(member, write(member, right));
  assert.deepEqual(await readAll(member), corrected);
});

test('after a crash at any operation from a delete on, deleted samples stay deleted and corrected values are kept', () =>
  crashFromDeleteOn({
    async live(disk, progress) {
      const member = await start(disk, []);
      await within(member, write(member, wrong));
      progress.deleteAt = disk.operationsCount;
      await within(member, hear(member, [first]));
      progress.isDeleted = true;
      await within(member, write(member, right.slice(0, 2)));
      progress.isCorrected = true;
      await within(member, member.storage.ingester.flushNow());
      await within(member, member.storage.compactor.compactNow());
      await within(member, member.storage.close());
    },
    // The cluster state is on disk before a delete is in force.
    readAfter: async (disk, { isDeleted }) => readAll(await start(disk, isDeleted ? [first] : [])),
    deletedKey: `3 ${atMs}`,
    corrected: values(...right.slice(0, 2), sample(4, 7)),
  }));

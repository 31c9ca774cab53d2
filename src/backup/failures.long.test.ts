// Every complete backup verifies, and has the samples of its time, whatever fails and whatever else uses the store meanwhile.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { type ObjectOperation, SimObjectStore } from '../../sim/object-store.ts';
import { testSeeds } from '../../test/support/seeds.ts';
import { dayMs, SeededRandom, TimbalaError } from '../base/index.ts';
import { setV8Flags } from '../node/index.ts';
import { findLists, readList } from './list.ts';
import { pruneBackups } from './prune.ts';
import { addDigests, noSamples } from './spans.ts';
import { borderMs, scratch, TestOrigin } from '../../test/fixtures/backup/origin.ts';
import { verifyBackup } from './verify.ts';

setV8Flags(true);

// Hashes from the thread pool would arrive in another turn in every run, and a seed could not be repeated.
// No mock, because that would keep every call in memory.
Object.assign(crypto.subtle, {
  digest: async (_: string, bytes: Uint8Array) => createHash('sha256').update(bytes).digest(),
});

const keepsNewest = { allMs: 0, dailyMs: 0, monthlyMs: 0 };
const upA = { __name__: 'up', job: 'a' };

interface Scene {
  readonly origin: TestOrigin;
  readonly objects: SimObjectStore;
}

let prepared: SimObjectStore['objects'] | undefined;

/** Two old backups, and a day that has changed since each. So a run keeps and writes pieces, and a prune removes some. */
async function prepare(): Promise<Scene> {
  const origin = new TestOrigin().fill([-9, -8, 0]);
  const objects = new SimObjectStore(origin, new Map(prepared));
  for (const value of [1, 2]) {
    if (!prepared) await origin.backUp(objects);
    origin.set(upA, borderMs + 5, value);
    origin.time += 10 * dayMs;
  }
  prepared ??= new Map(objects.objects);
  return { origin, objects };
}

/** Objects are never replaced, so the samples of a backup are read only once. */
const read = new Set<string>();

/** Returns the number of complete backups. */
async function verifyAll(objects: SimObjectStore, what: string): Promise<number> {
  let count = 0;
  for (const { name } of await findLists(objects)) {
    const list = await readList(objects, name);
    if (list?.state !== 'complete') continue;
    const { faults, samplesCount } = await verifyBackup(objects, list, read.has(name) ? undefined : scratch());
    assert.deepEqual(faults, [], what);
    assert.ok(read.has(name) || samplesCount === 36 || samplesCount === 37, `${what}: ${samplesCount} samples`);
    read.add(name);
    count++;
  }
  assert.ok(count > 0, `${what}: a backup is left`);
  return count;
}

async function runAndPrune({ origin }: Scene, client: SimObjectStore): Promise<void> {
  const { list } = await origin.backUp(client);
  const total = list.spans.reduce((sum, { totals }) => addDigests(sum, totals?.all ?? noSamples), noSamples);
  assert.deepEqual(total, origin.totalsOf({ startMs: -Infinity, endMs: Infinity }).all);
  await pruneBackups(client, keepsNewest);
}

const clientOf = ({ origin, objects }: Scene): SimObjectStore => new SimObjectStore(origin, objects.objects);

/** A client that stops before the first operation that matches, until it is told to resume. */
function pausing(scene: Scene, matches: (operation: ObjectOperation) => boolean) {
  const client = clientOf(scene);
  const paused = Promise.withResolvers<void>();
  const resumed = Promise.withResolvers<void>();
  client.onOperation = (operation) => {
    if (!matches(operation)) return undefined;
    paused.resolve();
    return resumed.promise;
  };
  return { client, paused: paused.promise, resume: resumed.resolve };
}

for (const fault of ['crash', 'failure'] as const) {
  test(`after a ${fault} before or after each operation of a run and its prune`, async () => {
    for (let point = 0, isReached = true; isReached; point++) {
      const scene = await prepare();
      const client = clientOf(scene);
      let count = 0;
      client.onOperation = () => {
        count++;
        if (fault === 'crash' ? count > point : count === point + 1) throw new TimbalaError('OBJECTS_FAILED', fault);
      };
      const [outcome] = await Promise.allSettled([runAndPrune(scene, client)]);
      isReached = count > point;
      assert.equal(
        outcome.status === 'rejected' && outcome.reason.code,
        isReached && 'OBJECTS_FAILED',
        `point ${point}`,
      );
      assert.ok(isReached || point > 80, `only ${point} points`);
      assert.equal(scene.origin.openCount, 0);
      await verifyAll(scene.objects, `point ${point}`);
      await runAndPrune(scene, scene.objects);
      assert.equal(await verifyAll(scene.objects, `after point ${point}`), 1);
    }
  });
}

test('a run is held up at each of its operations, while a second one replaces a day and a prune removes the old one', async () => {
  for (let point = 0, isReached = true; isReached; point++) {
    const scene = await prepare();
    const { origin, objects } = scene;
    const client = clientOf(scene);
    let count = 0;
    let held: Promise<void> | undefined;
    const dayMsOfChange = borderMs - 9 * dayMs;
    // The day changes back, so that the first run may keep a piece which the second does not.
    const other = async (): Promise<void> => {
      origin.set(upA, dayMsOfChange, -1);
      await runAndPrune(scene, objects);
      origin.fill([-9]);
    };
    client.onOperation = () => (count++ === point ? (held = other()) : held);
    await origin.backUp(client);
    await pruneBackups(client, keepsNewest);
    isReached = count > point;
    await verifyAll(objects, `point ${point}`);
  }
});

test('a run keeps no piece that a prune is about to remove, though it has seen it in an unfinished list', async () => {
  for (let point = 0, isReached = true; isReached; point++) {
    const scene = await prepare();
    const { origin, objects } = scene;
    // The first runner names the old piece of a day, and then replaces it.
    const changed = new TestOrigin().fill([-9, -8, 0]);
    changed.time = origin.time - 5000;
    changed.set(upA, borderMs - 8 * dayMs, -1);
    const first = pausing(scene, ({ kind, key }) => kind === 'put' && key.startsWith('pieces/'));
    const firstRun = changed.backUp(first.client);
    await first.paused;
    const pruner = pausing(scene, ({ kind, key }) => kind === 'remove' && key.startsWith('pieces/'));
    let pruning: Promise<unknown> | undefined;
    let count = 0;
    const second = clientOf(scene);
    second.onOperation = async () => {
      if (count++ !== point) return;
      first.resume();
      await firstRun;
      // Another prune has removed the old lists.
      for (const { key } of (await findLists(objects)).slice(-2)) await objects.remove(key);
      pruning = pruneBackups(pruner.client, keepsNewest);
      await Promise.race([pruner.paused, pruning]);
    };
    await origin.backUp(second);
    isReached = count > point;
    first.resume();
    pruner.resume();
    await Promise.all([firstRun, pruning]);
    await verifyAll(objects, `point ${point}`);
  }
});

test('two runners and a prune in random turns, each of which may crash', async () => {
  let failedCount = 0;
  for (const seed of testSeeds(Number(process.env['TIMBALA_TEST_SEEDS'] ?? 50))) {
    const random = new SeededRandom(seed);
    const scene = await prepare();
    const busy = (): SimObjectStore => {
      const client = clientOf(scene);
      let left = random.below(400);
      client.onOperation = async () => {
        for (let turns = random.below(12) === 0 ? random.below(300) : random.below(2); turns > 0; turns--) await tick();
        if (left-- <= 0) throw new TimbalaError('OBJECTS_FAILED', 'crash');
      };
      return client;
    };
    // The second runner sees another state of one day.
    const second = new TestOrigin().fill([-9, -8, 0]);
    second.time = scene.origin.time + 5000;
    second.set(upA, borderMs - 8 * dayMs, -1);
    const outcomes = await Promise.allSettled([
      runAndPrune(scene, busy()),
      runAndPrune({ ...scene, origin: second }, busy()),
      pruneBackups(busy(), keepsNewest),
    ]);
    for (const outcome of outcomes) {
      if (outcome.status === 'rejected')
        assert.equal(outcome.reason.code, 'OBJECTS_FAILED', `seed ${seed}: ${outcome.reason}`);
    }
    if (outcomes.some(({ status }) => status === 'rejected')) failedCount++;
    await verifyAll(scene.objects, `seed ${seed}`);
  }
  assert.ok(failedCount > 0);
});

// A bucket that misbehaves, and a node that crashes at every step of a move: no sample is lost, no answer is wrong without a warning, and
// no object is left after a day. TIMBALA_TEST_SEEDS=1000 runs more of the random cases.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, SeededRandom } from '../../src/base/index.ts';
import { movedUntilMs, waitingBytes } from '../../src/storage/index.ts';
import { bucketFaults } from '../../sim/bucket.ts';
import { casesCount, testSeeds } from '../support/seeds.ts';
import { BucketStore, oldMs, usualAfterMs } from './store.ts';

const seedsCount = Number(process.env['TIMBALA_TEST_SEEDS'] ?? casesCount(2, 6));

/** Lets the store finish with a bucket that works. */
async function assertSettles(store: BucketStore, afterMs: number, text: string): Promise<void> {
  store.bucket.faultOf = () => undefined;
  await store.configure(afterMs);
  await store.pass(16 * hourMs);
  const { movable, failure } = store.moves;
  const { leavingBytes, returningBytes } = waitingBytes(movable, movedUntilMs(store.world.clock.nowMs(), afterMs));
  assert.deepEqual([leavingBytes, returningBytes, failure, store.inBucket()], [0, 0, '', store.named()], text);
  if (afterMs === Infinity) assert.equal(store.bucket.stored.size, 0, text);
  assert.equal(store.compactor.status().partsDamagedTotal, 0, text);
  await store.assertWhole(text);
}

for (const [way, afterMs] of [
  ['to the bucket', usualAfterMs],
  ['back', Infinity],
] as const) {
  /** A store before its one move, and the operations of disk and bucket that the move takes. */
  const prepare = async () => {
    const stored = await BucketStore.filled({ windowsMs: [oldMs] });
    if (afterMs === Infinity) await stored.configure();
    const trial = await stored.copy({ isAlone: true });
    const from = trial.world.disk.operationsCount;
    await trial.configure(afterMs);
    assert.equal(trial.moves.movesTotal, 1);
    return {
      stored,
      operationsCount: trial.world.disk.operationsCount - from,
      requestsCount: trial.bucket.requests.length,
    };
  };

  test(`a crash or an error of the disk at every step of a move ${way}`, async (t) => {
    const { stored, operationsCount, requestsCount } = await prepare();
    for (let step = 1; step <= 2 * operationsCount + requestsCount; step++) {
      const store = await stored.copy({ isAlone: true });
      const { disk } = store.world;
      const kind = step <= operationsCount ? 'crash' : 'io';
      const number = ((step - 1) % operationsCount) + 1;
      if (step <= 2 * operationsCount) disk.fault = { atOperation: disk.operationsCount + number, kind };
      // The request on its way still arrives, and no later one does.
      store.bucket.faultOf = () => {
        if (disk.crashed) return 'fails';
        if (store.bucket.requests.length !== step - 2 * operationsCount) return undefined;
        disk.crash();
        return 'answer-lost';
      };
      await store.configure(afterMs);
      disk.crash();
      const again = await store.copy({ random: new SeededRandom(step) });
      await again.assertWhole(`step ${step}`);
      await assertSettles(again, afterMs, `step ${step}`);
    }
    t.diagnostic(`${operationsCount} operations of the disk, ${requestsCount} requests`);
  });

  test(`each fault of the bucket at every request of a move ${way}`, async () => {
    const { stored, requestsCount } = await prepare();
    for (const fault of bucketFaults) {
      for (let number = 1; number <= requestsCount; number++) {
        const store = await stored.copy({ isAlone: true });
        store.bucket.faultOf = () => (store.bucket.requests.length === number ? fault : undefined);
        await store.configure(afterMs);
        await store.assertWhole(`${fault} at ${number}`);
        await assertSettles(store, afterMs, `${fault} at ${number}`);
      }
    }
  });
}

test(`${seedsCount} random lives with late samples, deletes, crashes and a bucket that misbehaves`, async (t) => {
  const seen = { warned: 0, moves: 0 };
  for (const seed of testSeeds(seedsCount)) {
    const random = new SeededRandom(seed);
    let store = await BucketStore.filled({ writersCount: seed % 3 });
    let afterMs = usualAfterMs;
    const misbehave = (): Promise<unknown> => {
      // Several wrong answers in a row are damage, by definition.
      const faults = bucketFaults.filter((fault) => fault !== 'garbled');
      store.bucket.faultOf = () => (random.float() < 0.1 ? faults[random.below(faults.length)] : undefined);
      return store.configure(afterMs);
    };
    await misbehave();
    for (let step = 0; step < 30; step++) {
      const choice = random.below(8);
      if (choice === 0) await store.delete(random.below(6), oldMs, oldMs + random.below(3) * hourMs);
      else if (choice === 1) {
        await store.write(
          Array.from({ length: 40 }, (_, i) => ({ series: 7, timestampMs: oldMs + dayMs + step * 100 + i, bits: 5n })),
        );
        await store.flush();
      } else if (choice === 2) {
        seen.moves += store.moves.movesTotal;
        store.world.disk.crash();
        store.bucket.faultOf = () => 'fails';
        store = await store.copy({ random });
        await misbehave();
      } else if (choice === 3) await store.configure((afterMs = random.below(3) === 0 ? Infinity : usualAfterMs));
      else await store.pass(random.below(choice === 4 ? 14 * hourMs : hourMs));
      if ((await store.query()).warnings.length > 0) seen.warned++;
    }
    await assertSettles(store, afterMs, `seed ${seed}`);
    seen.moves += store.moves.movesTotal;
    // Retries and the cache hide nearly all single faults, so each life ends with an outage.
    const cold = await (await store.configure()).coldCopy();
    cold.bucket.faultOf = () => 'fails';
    assert.notDeepEqual((await cold.query()).warnings, [], `seed ${seed}`);
  }
  t.diagnostic(`${seen.moves} moves, ${seen.warned} answers with a warning`);
  assert.ok(seen.moves > seedsCount);
});

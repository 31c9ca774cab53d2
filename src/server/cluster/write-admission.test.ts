import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { codeOf, secondMs } from '../../base/index.ts';
import { sleep } from '../../ports/index.ts';
import { WriteAdmission } from './write-admission.ts';

const capacityPerSecond = 50;

/** A coordinator in a cluster with one thread. A write needs it to be decoded and to be stored, and then waits for a disk. */
class Coordinator {
  readonly clock = new SimClock(0);
  readonly admission = new WriteAdmission(this.clock);
  diskMs = 0;
  stalledUntilMs = 0;
  #busyUntilMs = 0;

  #work(share: number): Promise<void> {
    const nowMs = this.clock.monotonicMs();
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs) + (share * secondMs) / capacityPerSecond;
    return sleep(this.clock, this.#busyUntilMs - nowMs);
  }

  /** The counts go on for writes that end later. */
  async offer(perSecond: number, seconds: number, tenant = 'shop') {
    const { clock, admission } = this;
    const seen = { begunCount: 0, refusedCount: 0, waitMsMax: 0, workMsMax: 0 };
    const send = async (): Promise<void> => {
      const sentMs = clock.monotonicMs();
      admission.check(tenant);
      await admission.run(tenant, async (onDecoded) => {
        const begunMs = clock.monotonicMs();
        seen.begunCount++;
        seen.waitMsMax = Math.max(seen.waitMsMax, begunMs - sentMs);
        await this.#work(0.25);
        onDecoded();
        await this.#work(0.75);
        await sleep(clock, Math.max(this.diskMs, this.stalledUntilMs - clock.monotonicMs()));
        seen.workMsMax = Math.max(seen.workMsMax, clock.monotonicMs() - begunMs);
      });
    };
    for (let count = 0; count < perSecond * seconds; count++) {
      send().catch((error: unknown) => {
        assert.equal(codeOf(error), 'WRITE_OVERLOADED');
        seen.refusedCount++;
      });
      await sleep(clock, secondMs / perSecond);
    }
    return seen;
  }

  bear(perSecond: number, seconds: number): ReturnType<Coordinator['offer']> {
    return this.clock.runUntil(this.offer(perSecond, seconds));
  }
}

async function overloaded(): Promise<Coordinator> {
  const node = new Coordinator();
  await node.bear(3 * capacityPerSecond, 16);
  return node;
}

test('under overload the cluster stays busy, no write is late enough for hints, and the rest is refused', async () => {
  const seen = await (await overloaded()).bear(3 * capacityPerSecond, 20);
  assert.ok(seen.begunCount > 18 * capacityPerSecond, `${seen.begunCount} begun`);
  assert.ok(seen.refusedCount > 38 * capacityPerSecond, `${seen.refusedCount} refused`);
  assert.ok(seen.workMsMax < 0.7 * secondMs, `a write took ${seen.workMsMax} ms`);
  assert.ok(seen.waitMsMax < 2 * secondMs, `a write waited ${seen.waitMsMax} ms`);
});

test('a node is behind from the first second of an overload until its refusals have ended, and not before', async () => {
  const node = new Coordinator();
  await node.bear(capacityPerSecond / 2, 2);
  assert.equal(node.admission.isBehind, false);
  await node.bear(3 * capacityPerSecond, 1);
  assert.equal(node.admission.isBehind, true);
  await node.bear(3 * capacityPerSecond, 15);
  await node.clock.advance(4 * secondMs);
  assert.equal(node.admission.isBehind, true, 'the line is gone, but refused senders come back');
  await node.clock.advance(2 * secondMs);
  assert.equal(node.admission.isBehind, false);
});

test('overload ends by itself, and a burst is then taken whole', async () => {
  const node = await overloaded();
  await node.bear(10, 7);
  const burst = await node.bear(200, 1);
  await node.clock.advance(5 * secondMs);
  assert.deepEqual([burst.begunCount, burst.refusedCount], [200, 0]);
});

test('a stall of 3.5 s refuses nothing', async () => {
  const node = new Coordinator();
  node.stalledUntilMs = 3.5 * secondMs;
  const seen = await node.bear(25, 12);
  assert.deepEqual([seen.begunCount, seen.refusedCount], [300, 0]);
});

test('if disks are slow but threads are not, more writes run at once', async () => {
  const node = new Coordinator();
  node.diskMs = secondMs;
  assert.equal((await node.bear(30, 15)).refusedCount, 0);
  assert.equal((await node.bear(30, 5)).waitMsMax, 0);
});

test('a write that has waited for ten seconds is refused, and never begins', async () => {
  const node = new Coordinator();
  node.stalledUntilMs = 12 * secondMs;
  const seen = await node.bear(20, 1);
  await node.clock.advance(20 * secondMs);
  assert.deepEqual([seen.begunCount, seen.refusedCount], [16, 4]);
});

test('a tenant that overloads the cluster neither delays nor displaces another', async () => {
  const node = await overloaded();
  const [flood, modest] = await node.clock.runUntil(Promise.all([node.offer(150, 10), node.offer(10, 10, 'bank')]));
  assert.ok(flood.refusedCount > 0);
  assert.equal(modest.refusedCount, 0);
  assert.ok(modest.waitMsMax < 0.7 * secondMs, `a write waited ${modest.waitMsMax} ms`);
});

test('a write that fails gives its place to the next', async () => {
  const { admission } = new Coordinator();
  const fail = (): Promise<void> => admission.run('shop', () => Promise.reject(new Error('corrupt')));
  await Promise.all(Array.from({ length: 100 }, () => assert.rejects(fail, /corrupt/)));
});

/** Fills all places with writes that take so long, and returns how many writes begin at once after them. */
async function placesAfterRound(tookMs: number): Promise<number> {
  const { admission, clock } = new Coordinator();
  const late = async (onDecoded: () => void): Promise<void> => {
    await sleep(clock, tookMs);
    onDecoded();
  };
  await clock.runUntil(Promise.all(Array.from({ length: 16 }, () => admission.run('shop', late))));
  let begunCount = 0;
  for (let count = 0; count < 16; count++) void admission.run('shop', () => new Promise(() => begunCount++));
  return begunCount;
}

test('writes that are late together remove places in proportion to their delay', async () => {
  assert.deepEqual(await Promise.all([400, 500, 800, 4_000].map(placesAfterRound)), [16, 13, 8, 2]);
});

// The limit of copies beside a model of a disk, whose writes take a time that depends on the rate of the copies.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { mib, minuteMs, secondMs, SeededRandom } from '../../base/index.ts';
import { sleep } from '../../ports/index.ts';
import { Pacer } from './pacer.ts';

const writeIntervalMs = 100;

class Sender {
  readonly clock = new SimClock(0);
  readonly pacer = new Pacer(this.clock, mib);
  /** `rate`: of the copies, in MiB/s. */
  latencyMs: (rate: number) => number = () => 5;

  /** Lets time pass in which this many MiB/s are there to be sent. Returns how many were sent. */
  async run(durationMs: number, offeredRate: number): Promise<number> {
    const { clock, pacer } = this;
    const endMs = clock.monotonicMs() + durationMs;
    let sentBytes = 0;
    const copy = async (): Promise<void> => {
      while (clock.monotonicMs() < endMs) {
        // Twenty chunks a second, at any rate, keep the test quick.
        const chunkBytes = Math.min(offeredRate * mib, pacer.bytesPerSecond) / 20;
        await Promise.all([pacer.take(chunkBytes), sleep(clock, (secondMs * chunkBytes) / mib / offeredRate)]);
        sentBytes += chunkBytes;
      }
    };
    const write = async (): Promise<void> => {
      while (clock.monotonicMs() < endMs) {
        const before = sentBytes;
        await sleep(clock, writeIntervalMs);
        const rate = ((sentBytes - before) / mib) * (secondMs / writeIntervalMs);
        pacer.writes.stored.note(clock.monotonicMs() - this.latencyMs(rate));
      }
    };
    await clock.runUntil(Promise.all([offeredRate > 0 ? copy() : undefined, write()]));
    return sentBytes / mib / (durationMs / secondMs);
  }
}

function assertWithin(rate: number, min: number, max: number): void {
  assert.ok(rate >= min && rate <= max, `${rate} MiB/s`);
}

test('the limit grows for as long as it holds copies back, and no further', async () => {
  const sender = new Sender();
  await sender.run(minuteMs, 10);
  assert.equal(sender.pacer.bytesPerSecond, 64 * mib);
  assertWithin(await sender.run(secondMs, 1000), 60, 80);
  await sender.run(20 * secondMs, 1000);
  assertWithin(await sender.run(minuteMs, 1000), 990, 1010);
  assertWithin(sender.pacer.bytesPerSecond / mib, 1000, 1250);
});

test('a busy node halves the limit from the measured rate, once a second, and not below the lowest', async () => {
  const sender = new Sender();
  const { pacer } = sender;
  await sender.run(5 * secondMs, 10);
  pacer.slowDown();
  // One busy node complains of every copy that it is sent.
  pacer.slowDown();
  assertWithin(pacer.bytesPerSecond / mib, 4.5, 5.5);
  for (let times = 0; times < 10; times++) {
    await sender.clock.advance(2 * secondMs);
    pacer.slowDown();
  }
  assert.equal(pacer.bytesPerSecond, mib);
  await sender.run(30 * secondMs, 100);
  assertWithin(await sender.run(secondMs, 100), 95, 105);
});

test('the rate falls to what a slow disk takes beside the writes, and stays there', async () => {
  const sender = new Sender();
  sender.latencyMs = (rate) => (rate > 20 ? 300 : 5);
  await sender.run(minuteMs, 0);
  await sender.run(10 * secondMs, 1000);
  assertWithin(await sender.run(10 * minuteMs, 1000), 8, 20);
});

for (const [what, latencyMs] of [
  ['slow', () => 400],
  ['slow and uneven', (random) => 50 + random.below(500)],
  ['stalled every few seconds', (random) => (random.below(30) === 0 ? 1000 : 5)],
] as const satisfies readonly [string, (random: SeededRandom) => number][]) {
  test(`writes that are always ${what} hold no copies back, also if the node has never been without copies`, async () => {
    for (const calmMs of [minuteMs, 0]) {
      const sender = new Sender();
      const random = new SeededRandom(1);
      sender.latencyMs = () => latencyMs(random);
      if (calmMs > 0) await sender.run(calmMs, 0);
      await sender.run(minuteMs, 200);
      assertWithin(await sender.run(3 * minuteMs, 200), 120, 205);
    }
  });
}

test('writes that become slow for another reason hold copies back only for a while', async () => {
  const sender = new Sender();
  await sender.run(minuteMs, 0);
  await sender.run(minuteMs, 200);
  sender.latencyMs = () => 400;
  assertWithin(await sender.run(20 * secondMs, 200), 1, 50);
  await sender.run(minuteMs, 200);
  assertWithin(await sender.run(minuteMs, 200), 190, 205);
});

test('a receiver finds its writes slowed only while more than the lowest rate arrives from one node', async () => {
  for (const [rate, isSlowed] of [
    [1, false],
    [10, true],
  ] as const) {
    const clock = new SimClock(0);
    const pacer = new Pacer(clock, mib);
    for (let seconds = 0; seconds < 5; seconds++) {
      for (const sender of ['a', 'b', 'c']) pacer.noteReceived(sender, rate * mib);
      pacer.writes.coordinated.note(clock.monotonicMs() - 300);
      await clock.advance(secondMs);
    }
    assert.equal(pacer.areWritesSlowed, isSlowed);
  }
});

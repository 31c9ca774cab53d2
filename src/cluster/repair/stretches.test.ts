// Repair of a store of ten years: it reads only the times that differ, and its work does not grow with the years before.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionsCount, type Sample } from '../../../sim/cluster/data.ts';
import { dayMs, hourMs, minuteMs, windowMs } from '../../base/index.ts';
import type { Extent } from '../../model/index.ts';
import { windowStartOf } from '../contracts.ts';
import { partMsMax, roundedDown } from './stretches.ts';
import { type TestOwner, TestOwners } from '../../../test/fixtures/cluster/owners.ts';

/** A sample in each partition at each of these times. */
const samplesAt = (timesMs: readonly number[]): Sample[] =>
  timesMs.flatMap((timestampMs) =>
    Array.from({ length: partitionsCount }, (_, series) => ({ series, timestampMs, value: series })),
  );

interface Stage {
  readonly owners: TestOwners;
  readonly a: TestOwner;
  readonly b: TestOwner;
  readonly nowMs: number;
  /** What a and b have read samples of, and the starts of the totals that they have computed. */
  readonly read: Extent[];
  readonly totalsFromMs: number[];
}

/** Three owners with the same ten years. */
async function stage(): Promise<Stage> {
  const owners = await TestOwners.start(['a', 'b', 'c'], { auditPeriodMs: 1000 * dayMs });
  const nowMs = windowStartOf(owners.world.clock.nowMs());
  const years = samplesAt(Array.from({ length: 365 }, (_, index) => nowMs - (3 + 10 * index) * dayMs));
  const read: Extent[] = [];
  const totalsFromMs: number[] = [];
  for (const owner of owners.owners.values()) {
    const { store } = owner;
    const digests = store.digests.bind(store);
    const scan = store.scan.bind(store);
    const digestsOf = store.digestsOf.bind(store);
    store.digests = (extent) => digests(read[read.push(extent) - 1] as Extent);
    store.scan = (extent) => scan(read[read.push(extent) - 1] as Extent);
    store.digestsOf = (partitions, startMs, endMs) => {
      // The daily comparison asks about all time, and has an end.
      if (endMs > nowMs) totalsFromMs.push(startMs);
      return digestsOf(partitions, startMs, endMs);
    };
    owner.hold(years);
  }
  return { owners, a: owners.get('a'), b: owners.get('b'), nowMs, read, totalsFromMs };
}

/** Clients write for two days, while b is away. */
function writeTwoDays({ owners, a, nowMs }: Stage): void {
  for (let timeMs = nowMs - 2 * dayMs; timeMs < nowMs - windowMs; timeMs += windowMs) {
    a.write(samplesAt([timeMs]));
    owners.get('c').hold(samplesAt([timeMs]));
  }
}

async function repair({ owners, a, b }: Stage): Promise<void> {
  a.repairer.start();
  assert.ok(await owners.world.runSettledUntil(() => a.state.marks.count === 0, 10 * minuteMs));
  a.repairer.stop();
  for (let partition = 0; partition < partitionsCount; partition++)
    assert.equal(b.holds(partition), a.holds(partition));
}

test('repair after two days of absence reads only windows that differ, and compares no earlier years', async () => {
  const staged = await stage();
  const { a, nowMs, read, totalsFromMs } = staged;
  writeTwoDays(staged);
  assert.equal(a.state.marks.kinds().partitionsCount, partitionsCount);
  await repair(staged);
  assert.ok(read.length > 0);
  for (const { startMs } of read) assert.ok(startMs >= roundedDown(nowMs - 2 * dayMs, 8 * dayMs), `${startMs}`);
  assert.ok(Math.min(...totalsFromMs) >= roundedDown(nowMs - 2 * dayMs, partMsMax));
});

test('marks that cover all time, as after a restart, find old differences without reading the years between', async () => {
  const staged = await stage();
  const { a, nowMs, read } = staged;
  writeTwoDays(staged);
  const oldMs = nowMs - 2000 * dayMs + hourMs;
  a.hold(samplesAt([oldMs]).slice(0, 1));
  for (let partition = 0; partition < partitionsCount; partition++) a.state.marks.markPartition(partition);
  await repair(staged);
  const old = read.filter(({ startMs }) => startMs < roundedDown(nowMs - 2 * dayMs, 8 * dayMs));
  assert.ok(old.length > 0);
  for (const { partitions, startMs, endMs } of old) {
    assert.deepEqual([...partitions], [0]);
    assert.ok(startMs >= roundedDown(oldMs, partMsMax) && endMs <= roundedDown(oldMs, partMsMax) + partMsMax);
  }
  assert.ok(a.askedCount('check') < 100, `${a.askedCount('check')} questions`);
});

test('equal recent times confirm no mark of the owner, which may be about older ones', async () => {
  const staged = await stage();
  const { owners, a, b, nowMs } = staged;
  writeTwoDays(staged);
  b.hold([...a.store.disk.samples.values(), ...samplesAt([nowMs - 1001 * dayMs])]);
  b.state.marks.markPartition(0);
  a.repairer.start();
  assert.ok(await owners.world.runSettledUntil(() => a.state.marks.count === 0, 10 * minuteMs));
  a.repairer.stop();
  assert.deepEqual(b.state.marks.get({ partition: 0, windowStartMs: undefined })?.confirmed, []);
});

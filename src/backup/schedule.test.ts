// Schedules of several members on one simulated place, in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { SimObjectStore } from '../../sim/object-store.ts';
import { SimRandom } from '../../sim/random.ts';
import { dayMs, hourMs, minuteMs, TimbalaError } from '../base/index.ts';
import type { Clock, Log } from '../ports/index.ts';
import { BackupSchedule, type BackupSettings } from './schedule.ts';
import { TestOrigin } from './test-origin.ts';

/** Hashes are computed in real time, so virtual time moves only when every schedule waits for its timer. */
class Members {
  readonly origin = new TestOrigin().fill([1]);
  readonly objects = new SimObjectStore(this.origin);
  readonly clients = [0, 1, 2].map(() => new SimObjectStore(this.origin, this.objects.objects));
  readonly events: string[] = [];
  readonly #startMs = this.origin.time;
  readonly #timers = new Map<number, { readonly dueMs: number; readonly run: () => void }>();
  readonly schedules: readonly BackupSchedule[];

  constructor(changes: Partial<BackupSettings> = {}) {
    this.schedules = this.clients.map((client, rank) => this.#scheduleOf(client, rank, changes));
  }

  #scheduleOf(client: SimObjectStore, rank: number, changes: Partial<BackupSettings>): BackupSchedule {
    const note = (event: string): void =>
      void this.events.push(`${(this.origin.time - this.#startMs) / minuteMs} ${rank} ${event}`);
    const clock = {
      nowMs: () => this.origin.time,
      monotonicMs: () => this.origin.time,
      setTimer: (delayMs: number, run: () => void) => {
        this.#timers.set(rank, { dueMs: this.origin.time + delayMs, run });
        return { cancel: () => this.#timers.delete(rank) };
      },
    } as unknown as Clock;
    const keep = { allMs: 7 * hourMs, dailyMs: 0, monthlyMs: 0 };
    const settings = { place: { url: '' }, everyMs: 6 * hourMs, atMs: 0, keep, ...changes };
    const ports = {
      clock,
      log: { info: note, warn: note, error: note } as unknown as Log,
      random: new SimRandom(rank),
    };
    const standing = async () => ({ id: this.origin.id, rank });
    return new BackupSchedule(settings, { ...ports, origin: this.origin, openObjects: async () => client, standing });
  }

  /** Returns these events of the time, each with its minute and its member. */
  async pass(durationMs: number, shown = /done|failed/): Promise<string[]> {
    const endMs = this.origin.time + durationMs;
    for (;;) {
      const [rank, timer] = [...this.#timers].sort(([, a], [, b]) => a.dueMs - b.dueMs)[0] ?? [];
      if (rank === undefined || !timer || timer.dueMs >= endMs) break;
      this.#timers.delete(rank);
      this.origin.time = timer.dueMs;
      timer.run();
      while (!this.#timers.has(rank)) await tick();
    }
    this.origin.time = endMs;
    return this.events.splice(0).filter((event) => shown.test(event));
  }
}

test('only the first member runs, at the multiples of the interval, and prunes; all know the last backup', async () => {
  const members = new Members();
  const done = ['0 0 backup-done', '360 0 backup-done', '720 0 backup-done', '720 0 backups-pruned'];
  assert.deepEqual(await members.pass(13 * hourMs, /done|failed|pruned/), done);
  for (const schedule of members.schedules) {
    const { last, nextMs, failure } = schedule.status();
    assert.deepEqual(
      [last?.beganMs, nextMs, failure],
      [members.origin.time - hourMs, members.origin.time + 5 * hourMs, null],
    );
  }
});

test('with a time of day, the first backup begins at once, and later ones at that time', async () => {
  const members = new Members({ everyMs: dayMs, atMs: 3.5 * hourMs });
  assert.equal(members.origin.time % dayMs, 12 * hourMs);
  assert.deepEqual(await members.pass(2 * dayMs), ['0 0 backup-done', '930 0 backup-done', '2370 0 backup-done']);
});

test('the next member steps in if the first is away, or cannot reach the place', async () => {
  const members = new Members();
  members.schedules[0]?.stop();
  (members.clients[1] as SimObjectStore).onOperation = () => {
    throw new TimbalaError('OBJECTS_DENIED', 'wrong keys');
  };
  assert.deepEqual(await members.pass(hourMs), [
    '0 1 backup-failed',
    '1 1 backup-failed',
    '6 1 backup-failed',
    '6 2 backup-done',
    '26 1 backup-failed',
  ]);
  assert.match(members.schedules[1]?.status().failure ?? '', /wrong keys/);
  (members.clients[1] as SimObjectStore).onOperation = () => undefined;
  await members.pass(2 * minuteMs);
  assert.equal(members.schedules[1]?.status().failure, null);
});

test('a run that keeps failing is repeated, and after an hour without progress another member takes it up', async () => {
  const members = new Members();
  (members.clients[0] as SimObjectStore).onOperation = ({ key }) => {
    if (key.startsWith('pieces/metadata')) throw new TimbalaError('OBJECTS_FAILED', 'no answer');
  };
  const failed = [0, 1, 6, 26].map((minute) => `${minute} 0 backup-failed`);
  assert.deepEqual(await members.pass(3 * hourMs), [...failed, '89 1 backup-done']);
  assert.deepEqual(
    members.schedules.map((schedule) => schedule.status().failure),
    [null, null, null],
  );
});

test('a prune that fails is shown until the next run, and the backup counts', async () => {
  const members = new Members();
  await members.objects.put('backups/20200101T000000Z-00.json', Uint8Array.of(1));
  assert.deepEqual(await members.pass(hourMs), ['0 0 backup-done', '0 0 backup-failed']);
  const { last, failure } = members.schedules[0]?.status() ?? assert.fail();
  assert.ok(last);
  assert.match(failure ?? '', /20200101T000000Z-00.json does not match its hash/);
});

test('the backups of another cluster are no success, and stay', async () => {
  const members = new Members();
  await members.pass(minuteMs);
  const before = new Map(members.objects.objects);
  members.origin.id = 'b'.repeat(32);
  await members.pass(30 * hourMs);
  assert.deepEqual(members.objects.objects, before);
  const { last, failure } = members.schedules[0]?.status() ?? assert.fail();
  assert.deepEqual([last, failure?.slice(0, 18)], [null, 'BACKUP_OTHER_OWNER']);
});
